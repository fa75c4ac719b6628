/** The data of `fleet --load-only`: TSBS cpu-only, and variants that are harder to ingest. */
import { gaussian, seeded } from "../data-kinds.ts";
import { FIELDS, nanosecondsOf } from "./data.ts";
import { tagSetOf } from "./tags.ts";
import { START_MS, STEP_MS } from "./times.ts";

/**
 * - percent: an integer random walk in [0, 100]
 * - gauge: an integer random walk in [0, 1,000]
 * - bytes: an integer random walk in [0, 8 GiB]
 * - counter: an integer that grows by about 50 per row
 * - float: a random walk in [0, 100] with all its digits
 */
type FieldKind = "percent" | "gauge" | "bytes" | "counter" | "float";

interface Field {
  readonly name: string;
  readonly kind: FieldKind;
}

interface Measurement {
  readonly name: string;
  /** The tags after those of the host, each with a leading comma. */
  readonly moreTags: string;
  readonly fields: readonly Field[];
}

export interface Variant {
  readonly name: string;
  readonly measurements: readonly Measurement[];
  /** The default size. */
  readonly hosts: number;
  readonly points: number;
  /** The rows of each timestamp come in a new random order. */
  readonly isShuffled?: boolean;
  /** The fraction of the rows that arrive late, by up to MAX_LATE_STEPS. */
  readonly lateShare?: number;
}

const MAX_LATE_STEPS = 60;
const WALKS: Readonly<Record<Exclude<FieldKind, "counter">, { readonly max: number; readonly step: number }>> = {
  percent: { max: 100, step: 1 },
  gauge: { max: 1000, step: 5 },
  bytes: { max: 2 ** 33, step: 2 ** 27 },
  float: { max: 100, step: 1 },
};

function measurement(name: string, moreTags: string, names: Partial<Record<FieldKind, string>>): Measurement {
  const fields = Object.entries(names).flatMap(([kind, list]) =>
    list.split(/\s+/).map((field): Field => ({ name: field, kind: kind as FieldKind })),
  );
  return { name, moreTags, fields };
}

const CPU = measurement("cpu", "", { percent: FIELDS.join(" ") });

/** Nine measurements with 101 fields, modeled on TSBS devops. */
const DEVOPS: readonly Measurement[] = [
  CPU,
  measurement("diskio", ",serial=694-511-162", {
    counter: "reads writes read_bytes write_bytes read_time write_time io_time",
  }),
  measurement("disk", ",path=/dev/sda1,fstype=ext4", {
    bytes: "total free used",
    percent: "used_percent",
    gauge: "inodes_total inodes_free inodes_used",
  }),
  measurement("kernel", "", {
    counter: "boot_time interrupts context_switches processes_forked disk_pages_in disk_pages_out",
  }),
  measurement("mem", "", {
    bytes: "total available used free cached buffered",
    float: "used_percent available_percent buffered_percent",
  }),
  measurement("net", ",interface=eth0", {
    counter: "bytes_sent bytes_recv packets_sent packets_recv err_in err_out drop_in drop_out",
  }),
  measurement("nginx", ",port=8080,server=nginx_1", {
    counter: "accepts handled requests",
    percent: "active reading waiting writing",
  }),
  measurement("postgresql", "", {
    gauge: `numbackends xact_commit xact_rollback blks_read blks_hit tup_returned tup_fetched tup_inserted tup_updated
      tup_deleted conflicts temp_files temp_bytes deadlocks blk_read_time blk_write_time`,
  }),
  measurement("redis", ",port=6379,server=redis_1", {
    counter: "uptime_in_seconds total_connections_received expired_keys evicted_keys keyspace_hits keyspace_misses",
    bytes: "used_memory used_memory_rss used_memory_peak used_memory_lua",
    percent: "mem_fragmentation_ratio",
    gauge: `instantaneous_ops_per_sec instantaneous_input_kbps instantaneous_output_kbps connected_clients
      rdb_changes_since_last_save sync_full sync_partial_ok sync_partial_err pubsub_channels pubsub_patterns
      latest_fork_usec connected_slaves master_repl_offset repl_backlog_active repl_backlog_size repl_backlog_histlen
      used_cpu_sys used_cpu_user used_cpu_sys_children used_cpu_user_children`,
  }),
];

/** 130 minutes of cpu-only with 4,000 hosts. */
const POINTS = 31_200_000;

export const VARIANTS: readonly Variant[] = [
  { name: "cpu-only", measurements: [CPU], hosts: 4000, points: POINTS },
  { name: "shuffled", measurements: [CPU], hosts: 4000, points: POINTS, isShuffled: true },
  { name: "devops", measurements: DEVOPS, hosts: 4000, points: POINTS },
  { name: "late", measurements: [CPU], hosts: 4000, points: POINTS, lateShare: 0.05 },
  { name: "devices", measurements: [measurement("meter", "", { percent: "level" })], hosts: 200_000, points: 3e6 },
];

export const fieldsPerHost = ({ measurements }: Variant): number =>
  measurements.reduce((sum, { fields }) => sum + fields.length, 0);

export interface Workload {
  readonly bodies: readonly Buffer[];
  readonly points: number;
  readonly endMs: number;
  /** The number of points in each field, over all hosts. */
  readonly pointsPerField: number;
  /** For each measurement, the sum of each field over all hosts. */
  readonly sums: ReadonlyMap<Measurement, readonly number[]>;
}

/** One measurement of one host. */
interface Device {
  readonly key: string;
  readonly fields: readonly Field[];
  readonly levels: number[];
  /** Shared by the devices of a measurement. */
  readonly sums: number[];
}

function nextLine({ key, fields, levels, sums }: Device, time: string, random: () => number): string {
  let line = key;
  for (let i = 0; i < fields.length; i++) {
    const { name, kind } = fields[i] as Field;
    const previous = levels[i] as number;
    const level =
      kind === "counter"
        ? previous + 50 + gaussian(random)
        : Math.min(WALKS[kind].max, Math.max(0, previous + WALKS[kind].step * gaussian(random)));
    levels[i] = level;
    const value = kind === "float" ? level : Math.floor(level);
    sums[i] = (sums[i] as number) + value;
    line += `${i === 0 ? " " : ","}${name}=${value}${kind === "float" ? "" : "i"}`;
  }
  return `${line} ${time}\n`;
}

function shuffle(items: unknown[], random: () => number): void {
  for (let i = items.length - 1; i > 0; i--) {
    const other = Math.floor(random() * (i + 1));
    [items[i], items[other]] = [items[other], items[i]];
  }
}

/** Generates all request bodies in advance, so that the sender does not compete with the server for the CPU. */
export function generateWorkload(variant: Variant, hosts: number, steps: number, linesPerBody: number): Workload {
  const random = seeded(1);
  const sums = new Map(variant.measurements.map((each) => [each, each.fields.map(() => 0)]));
  const tagSets = Array.from({ length: hosts }, (_, host) => tagSetOf(host));
  const devices = [...sums].flatMap(([{ name, moreTags, fields }, fieldSums]) =>
    tagSets.map((tagSet): Device => {
      const levels = fields.map(({ kind }) => (kind === "counter" ? 0 : WALKS[kind].max * random()));
      return { key: `${name},${tagSet}${moreTags}`, fields, levels, sums: fieldSums };
    }),
  );
  const bodies: Buffer[] = [];
  const lines: string[] = [];
  const endBody = (): void => void bodies.push(Buffer.from(lines.splice(0).join(""), "latin1"));
  const send = (line: string): void => {
    if (lines.push(line) === linesPerBody) endBody();
  };
  /** The late lines, by the step after which they are sent. */
  const lateLines = Array.from({ length: steps }, (): string[] => []);
  for (let step = 0; step < steps; step++) {
    const time = nanosecondsOf(START_MS + step * STEP_MS);
    if (variant.isShuffled) shuffle(devices, random);
    for (const device of devices) {
      const line = nextLine(device, time, random);
      if (variant.lateShare === undefined || random() >= variant.lateShare) send(line);
      else lateLines[Math.min(steps - 1, step + 1 + Math.floor(random() * MAX_LATE_STEPS))]?.push(line);
    }
    for (const line of lateLines[step]?.splice(0) ?? []) send(line);
  }
  if (lines.length > 0) endBody();
  const pointsPerField = hosts * steps;
  const points = pointsPerField * fieldsPerHost(variant);
  return { bodies, points, endMs: START_MS + steps * STEP_MS, pointsPerField, sums };
}
