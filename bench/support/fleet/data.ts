import { gaussian, seeded } from "../data-kinds.ts";
import { INTEGERS, type Shape } from "./shapes.ts";
import { tagSetOf } from "./tags.ts";
import { MINUTE_MS, START_MS, STEP_MS } from "./times.ts";

export const FIELDS: readonly string[] = [
  "usage_user",
  "usage_system",
  "usage_idle",
  "usage_nice",
  "usage_iowait",
  "usage_irq",
  "usage_softirq",
  "usage_steal",
  "usage_guest",
  "usage_guest_nice",
];
/** The text fields of the shape `texts`. The first has few distinct values, and the second many. */
const TEXTS: readonly string[] = ["run_state", "last_event"];
const STATES = ["running", "idle", "draining", "updating", "degraded"];
const HOSTS_PER_INSERT = 1000;
const KINDS = 9;
const MAX_DELAY_MS = 100;

export type Cell = string | number | null;

/** Adds a 32-bit integer to a hash. */
export function mix(hash: number, part: number): number {
  const mixed = Math.imul(hash ^ part, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
}

/** A pseudorandom integer below `limit` that depends only on the arguments. */
function hashBelow(limit: number, timeMs: number, host: number, field: number): number {
  return (mix(mix(mix(1, host), timeMs), field) >>> 0) % limit;
}

/** TSBS sends nanoseconds, which are too many for a number. */
export const nanosecondsOf = (timeMs: number): string => `${timeMs}000000`;

/** One request: a row for each of these hosts. */
export interface Insert {
  readonly timeMs: number;
  readonly hosts: readonly number[];
}

/**
 * The data of TSBS cpu-only, or another shape of it. Each host has a row every 10 s. Each field is a random walk with
 * standard normal steps, clamped to [0, 100]. A row is identified by its host and its nominal time, from which only the
 * shape `own-times` deviates. Hosts and rows that are added after the load repeat the values of the load.
 */
export class Fleet {
  readonly shape: Shape;
  /** The hosts of the load. */
  readonly hosts: number;
  /** The numeric fields, followed by the texts if the shape has them. */
  readonly fields: readonly string[];
  readonly regularFromMs: number;
  /** The end of the load. */
  readonly endMs: number;
  /** The nominal times of all rows, ascending. */
  readonly #timesMs: number[];
  readonly #earlierSteps: ReadonlyMap<number, number>;
  readonly #loadedSteps: number;
  /** In hundredths, by time, host and field. */
  readonly #values: Uint16Array;
  /** A host has a row at each nominal time from `firstMs` to `lastMs`. */
  readonly #members: { readonly tagSet: string; readonly firstMs: number; lastMs: number }[];
  /** The host that gets the next added row. */
  #nextHost = 0;

  constructor(hosts: number, minutes: number, shape: Shape = INTEGERS) {
    const { regularFromMs = START_MS, earlierTimesMs = [] } = shape;
    this.shape = shape;
    this.hosts = hosts;
    this.fields = shape.hasTexts ? [...FIELDS, ...TEXTS] : FIELDS;
    this.regularFromMs = regularFromMs;
    this.endMs = regularFromMs + minutes * MINUTE_MS;
    this.#timesMs = [...earlierTimesMs];
    for (let timeMs = regularFromMs; timeMs < this.endMs; timeMs += STEP_MS) this.#timesMs.push(timeMs);
    this.#earlierSteps = new Map(earlierTimesMs.map((timeMs, step) => [timeMs, step]));
    this.#loadedSteps = this.#timesMs.length;
    this.#members = Array.from({ length: hosts }, (_, host) => ({
      tagSet: tagSetOf(host),
      firstMs: this.firstMs,
      lastMs: this.lastMs,
    }));
    const series = hosts * FIELDS.length;
    this.#values = new Uint16Array(series * this.#loadedSteps);
    const random = seeded(1);
    const levels = Float64Array.from({ length: series }, () => 100 * random());
    for (let point = 0; point < this.#values.length; point++) {
      const level = Math.min(100, Math.max(0, (levels[point % series] as number) + gaussian(random)));
      levels[point % series] = level;
      this.#values[point] = 100 * level;
    }
  }

  /** The nominal time of the oldest row. */
  get firstMs(): number {
    return this.#timesMs[0] as number;
  }

  /** The nominal time of the newest row. */
  get lastMs(): number {
    return this.#timesMs.at(-1) as number;
  }

  /** Includes the added hosts. */
  get currentHosts(): number {
    return this.#members.length;
  }

  isExpired(timeMs: number): boolean {
    return timeMs < (this.shape.expiredBeforeMs ?? Number.NEGATIVE_INFINITY);
  }

  /** The nominal times of the rows in a range that have not expired. */
  timesIn(fromMs: number, toMs: number): number[] {
    return this.#timesMs.filter((timeMs) => timeMs >= fromMs && timeMs < toMs && !this.isExpired(timeMs));
  }

  /** The nominal time of a host's newest row. */
  lastMsOf(host: number): number {
    return this.#members[host]?.lastMs ?? Number.NaN;
  }

  /** The time that a row is written with. Hosts are written in about the order of their times. */
  timestampOf(timeMs: number, host: number): number {
    if (!this.shape.hasOwnTimes) return timeMs;
    const offsetMs = Math.floor(((host % this.hosts) * (STEP_MS - MAX_DELAY_MS)) / this.hosts);
    return timeMs + offsetMs + hashBelow(MAX_DELAY_MS, timeMs, host, 0);
  }

  /** The value of a numeric field, whether or not the shape omits it. */
  valueAt(timeMs: number, host: number, field: number): number {
    const step =
      timeMs < this.regularFromMs
        ? (this.#earlierSteps.get(timeMs) as number)
        : (this.#earlierSteps.size + (timeMs - this.regularFromMs) / STEP_MS) % this.#loadedSteps;
    const value = (this.#values[(step * this.hosts + (host % this.hosts)) * FIELDS.length + field] as number) / 100;
    return this.shape.hasDoubles ? value : Math.floor(value);
  }

  /** Returns null if the host has no such row, or the row has no such field. `field` is an index of `fields`. */
  cellAt(timeMs: number, host: number, field: number): Cell {
    const member = this.#members[host];
    if (member === undefined || timeMs < member.firstMs || timeMs > member.lastMs) return null;
    if (this.shape.hasKinds && field >= FIELDS.length - (host % KINDS)) return null;
    if (this.shape.hasNulls && hashBelow(10, timeMs, host, field) === 0) return null;
    if (field < FIELDS.length) return this.valueAt(timeMs, host, field);
    if (field > FIELDS.length) return `job ${hashBelow(100_000, timeMs, host, field)} finished`;
    return STATES[hashBelow(STATES.length, Math.floor(timeMs / MINUTE_MS), host, field)] as string;
  }

  pointsOf({ timeMs, hosts }: Insert): number {
    let points = 0;
    for (const host of hosts)
      for (const field of this.fields.keys()) if (this.cellAt(timeMs, host, field) !== null) points++;
    return points;
  }

  /** With `fieldCountOf`, a host has only its first fields. */
  linesOf({ timeMs, hosts }: Insert, fieldCountOf?: (host: number) => number): Buffer {
    const suffix = this.shape.hasDoubles ? "" : "i";
    const lines = hosts.map((host) => {
      const values: string[] = [];
      for (let field = 0; field < (fieldCountOf?.(host) ?? this.fields.length); field++) {
        const cell = this.cellAt(timeMs, host, field);
        if (cell !== null)
          values.push(`${this.fields[field]}=${typeof cell === "string" ? `"${cell}"` : cell + suffix}`);
      }
      return `cpu,${this.#members[host]?.tagSet} ${values} ${nanosecondsOf(this.timestampOf(timeMs, host))}\n`;
    });
    return Buffer.from(lines.join(""));
  }

  /** The requests of the load, in time order. */
  *inserts(): Generator<Insert> {
    for (const timeMs of this.#timesMs.slice(0, this.#loadedSteps))
      for (let first = 0; first < this.hosts; first += HOSTS_PER_INSERT) {
        const length = Math.min(HOSTS_PER_INSERT, this.hosts - first);
        yield { timeMs, hosts: Array.from({ length }, (_, i) => first + i) };
      }
  }

  /** Adds a row to each of the next `count` hosts, or fewer at the end of the fleet. Returns the request to send. */
  addRows(count: number): Insert {
    if (this.#nextHost === 0) this.#timesMs.push(this.lastMs + STEP_MS);
    const first = this.#nextHost;
    const members = this.#members.slice(first, first + count);
    for (const member of members) member.lastMs = this.lastMs;
    this.#nextHost = (first + members.length) % this.#members.length;
    return { timeMs: this.lastMs, hosts: members.map((_, i) => first + i) };
  }

  /** Adds a host with one row, at the time that all other hosts have reached. Returns the request to send. */
  addHost(): Insert {
    const host = this.#members.length;
    const timeMs = this.lastMsOf(host - 1);
    this.#members.push({ tagSet: tagSetOf(host), firstMs: timeMs, lastMs: timeMs });
    return { timeMs, hosts: [host] };
  }
}
