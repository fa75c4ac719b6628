/** The requests that Prometheus would send for a fleet of exporters. */
import { ByteWriter, concatBytes, murmur3 } from "@ringtide/common";
import { labelField, snappy } from "../../test/support/prometheus-messages.ts";

const METRICS = 100;
const SERIES_PER_METRIC = 10;
const SHARDS = 4;
const SAMPLES_PER_REQUEST = 2000;
const INTERVAL_MS = 15_000;
/** A sample with a time of this century, with its tags and length. */
const SAMPLE_BYTES = 18;
const MODES = ["idle", "user", "system", "iowait", "steal"];

export interface Scrapes {
  readonly series: number;
  readonly samples: number;
  readonly sum: number;
  readonly endMs: number;
  /** The bodies of each shard: those that create the series, and all others. */
  readonly first: readonly (readonly Uint8Array[])[];
  readonly later: readonly (readonly Uint8Array[])[];
}

const labelFields = new Map<string, Uint8Array>();

function knownLabel(name: string, value: string): Uint8Array {
  const key = `${name}=${value}`;
  const field = labelFields.get(key) ?? labelField(name, value);
  labelFields.set(key, field);
  return field;
}

/** An instance has 1,000 series, with eight labels each. */
function labelsOf(series: number, metrics: readonly string[]): Uint8Array {
  const instance = Math.floor(series / (METRICS * SERIES_PER_METRIC));
  const labels = {
    __name__: metrics[Math.floor(series / SERIES_PER_METRIC) % METRICS] as string,
    cpu: String(series % 2),
    env: "production",
    instance: `10.0.${instance >> 8}.${instance & 255}:9100`,
    job: "node",
    mode: MODES[(series >> 1) % MODES.length] as string,
    rack: `rack-${instance % 20}`,
    region: `eu-west-${instance % 3}`,
  };
  return concatBytes(Object.entries(labels).map(([name, value]) => knownLabel(name, value)));
}

/** Half of the series are counters, a quarter are gauges with two decimals, and a quarter are constant. */
function valueAt(series: number, scrape: number): number {
  const noise = (Math.imul(series * 31 + scrape, 0x9e3779b1) >>> 20) % 1000;
  const kind = Math.floor(series / SERIES_PER_METRIC) % 4;
  if (kind < 2) return series * 100 + scrape * 1000 + noise;
  return kind === 2 ? noise / 100 : series % 7;
}

/** After the scrape that creates the series, there are `count` more. They end a few minutes ago. */
export function scrapesOf(series: number, count: number): Scrapes {
  const metrics = Array.from({ length: METRICS }, (_, i) => `node_subsystem_${i}_seconds_total`);
  const labels = Array.from({ length: series }, (_, i) => labelsOf(i, metrics));
  const shards = Array.from(Map.groupBy(labels.keys(), (i) => murmur3(String(i), 0) % SHARDS).values());
  const endMs = Math.floor(Date.now() / 1000) * 1000 - 300_000;
  let sum = 0;
  const bodyOf = (members: readonly number[], scrape: number): Uint8Array => {
    const out = new ByteWriter();
    for (const i of members) {
      const own = labels[i] as Uint8Array;
      // Each instance is scraped at its own offset.
      const offsetMs = (Math.floor(i / (METRICS * SERIES_PER_METRIC)) * 73) % INTERVAL_MS;
      const value = valueAt(i, scrape);
      sum += value;
      out
        .u8(0x0a)
        .varint(own.length + SAMPLE_BYTES)
        .raw(own);
      out
        .u8(0x12)
        .u8(SAMPLE_BYTES - 2)
        .u8(0x09)
        .f64(value);
      out.u8(0x10).varint(endMs - (count + 1 - scrape) * INTERVAL_MS + offsetMs);
    }
    return snappy(out.view());
  };
  const bodiesOf = (members: readonly number[], scrape: number): Uint8Array[] =>
    Array.from({ length: Math.ceil(members.length / SAMPLES_PER_REQUEST) }, (_, i) =>
      bodyOf(members.slice(i * SAMPLES_PER_REQUEST, (i + 1) * SAMPLES_PER_REQUEST), scrape),
    );
  const first = shards.map((members) => bodiesOf(members, 0));
  const later = shards.map((members) => Array.from({ length: count }, (_, i) => bodiesOf(members, i + 1)).flat());
  return { series, samples: series * (count + 1), sum, endMs, first, later };
}
