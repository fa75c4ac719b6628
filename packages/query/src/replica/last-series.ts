import type { LastNames } from "@ringtide/tsfile";
import { batchBytes } from "../columns.ts";
import type { DeviceSeries, ResolvedSeries } from "../model.ts";
import { runsOfDevices, seriesBytes } from "../series.ts";
import { choiceKey } from "../wire/properties.ts";
import { seriesToRead } from "./read-series.ts";
import type { ReplicaContext } from "./resolve.ts";

/** A replica's series for SELECT LAST, cached for the next query with the same patterns and privileges. */
export interface LastSeries {
  readonly key: string;
  /** The schema version in which the series were resolved. */
  readonly version: symbol;
  readonly devices: readonly (DeviceSeries & { readonly measurements: readonly string[] })[];
  /** The first series for each combination of patterns. The coordinator needs no others. */
  readonly named: readonly ResolvedSeries[];
  readonly count: number;
  /** True if an alias matched. Such results are not cached, because the reader learns aliases during resolution. */
  readonly hasAliases: boolean;
  /** The memory charged to the query, and its peak before matches of several patterns were deduplicated. */
  readonly heldBytes: number;
  readonly peakBytes: number;
  /** The series that had rows in the latest response, and their names. */
  readonly shown?: { readonly series: readonly ResolvedSeries[]; readonly names: LastNames };
}

/** The cache memory per series and per device, in addition to what a query is charged for the series. */
const SERIES_BYTES = 64;
const DEVICE_BYTES = 192;

function keyOf({ fragment, reader }: ReplicaContext): string {
  const { patterns, filterPatterns, visible, numbersSeries, hasProperties, maxMemoryBytes } = fragment;
  return JSON.stringify([
    reader.group,
    patterns,
    filterPatterns,
    choiceKey(fragment),
    visible,
    numbersSeries,
    hasProperties,
    maxMemoryBytes,
  ]);
}

/** Returns the cached series, if they are current. They are charged the same memory as freshly resolved ones. */
export function cachedLastSeries(context: ReplicaContext): LastSeries | undefined {
  const { reader, budget, lastSeries: cache } = context;
  const kept = cache.get(keyOf(context)) as LastSeries | undefined;
  if (kept?.version !== reader.schema.version) return undefined;
  budget.reserve(kept.peakBytes);
  budget.release(kept.peakBytes - kept.heldBytes);
  return kept;
}

/** Resolves the series, and caches them. */
export async function resolveLastSeries(context: ReplicaContext): Promise<LastSeries> {
  const found = { key: keyOf(context), version: context.reader.schema.version, ...(await find(context)) };
  keep(context, found);
  return found;
}

async function find(context: ReplicaContext): Promise<Omit<LastSeries, "key" | "version">> {
  const all = await seriesToRead(context);
  const devices: LastSeries["devices"][number][] = [];
  const firsts = new Map<string, ResolvedSeries>();
  let [heldBytes, peakBytes, hasAliases] = [0, 0, false];
  for (const { device, series } of runsOfDevices(all)) {
    devices.push({ device, series, measurements: series.map(({ measurement }) => measurement) });
    for (const one of series) {
      if (context.pacer.isDue) await context.pacer.pace();
      const kind = one.patterns.join();
      if (!firsts.has(kind)) firsts.set(kind, one);
      heldBytes += seriesBytes(one);
      peakBytes += seriesBytes(one) * one.patterns.length;
      hasAliases ||= one.storedPath !== undefined;
    }
  }
  return { devices, named: Array.from(firsts.values()), count: all.length, hasAliases, heldBytes, peakBytes };
}

export function keep({ reader, lastSeries: cache }: ReplicaContext, found: LastSeries): void {
  const { key, version, devices, count, hasAliases, peakBytes, shown } = found;
  if (hasAliases || version !== reader.schema.version) return;
  const namesBytes = shown === undefined ? 0 : batchBytes(shown.names.batch);
  cache.put(key, found, 2 * key.length + peakBytes + count * SERIES_BYTES + devices.length * DEVICE_BYTES + namesBytes);
}
