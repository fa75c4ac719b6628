import { gaussian, seeded } from "../data-kinds.ts";
import { tagSetOf } from "./tags.ts";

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
export const START_MS = Date.UTC(2016, 0, 1);
export const STEP_MS = 10_000;
export const MINUTE_MS = 60_000;
const HOSTS_PER_INSERT = 1000;

/** TSBS sends nanoseconds, which are too many for a number. */
export const nanosecondsOf = (timeMs: number): string => `${timeMs}000000`;

/** One request: a row for each of these hosts. */
export interface Insert {
  readonly timeMs: number;
  readonly hosts: readonly number[];
  /** Queries read only `cpu`, which is the default. */
  readonly measurement?: string;
}

/**
 * The data of TSBS cpu-only. Each host has a row every 10 s. Each field is a random walk with standard normal steps,
 * clamped to [0, 100] and reported as an integer.
 */
export class Fleet {
  readonly hosts: number;
  readonly endMs: number;
  readonly points: number;
  /** By time, host and field. */
  readonly #values: Uint8Array;
  readonly #tagSets: readonly string[];

  constructor(hosts: number, minutes: number) {
    const series = hosts * FIELDS.length;
    this.hosts = hosts;
    this.endMs = START_MS + minutes * MINUTE_MS;
    this.points = (series * minutes * MINUTE_MS) / STEP_MS;
    this.#values = new Uint8Array(this.points);
    this.#tagSets = Array.from({ length: hosts }, (_, host) => tagSetOf(host));
    const random = seeded(1);
    const levels = Float64Array.from({ length: series }, () => 100 * random());
    for (let point = 0; point < this.points; point++) {
      const level = Math.min(100, Math.max(0, (levels[point % series] as number) + gaussian(random)));
      levels[point % series] = level;
      this.#values[point] = level;
    }
  }

  valueAt(timeMs: number, host: number, field: number): number {
    return this.#values[(((timeMs - START_MS) / STEP_MS) * this.hosts + host) * FIELDS.length + field] as number;
  }

  /** With `fieldCountOf`, a host has only its first fields. */
  linesOf({ timeMs, hosts, measurement = "cpu" }: Insert, fieldCountOf?: (host: number) => number): Buffer {
    const lines = hosts.map((host) => {
      const fields = fieldCountOf === undefined ? FIELDS : FIELDS.slice(0, fieldCountOf(host));
      const values = fields.map((name, field) => `${name}=${this.valueAt(timeMs, host, field)}i`);
      return `${measurement},${this.#tagSets[host]} ${values} ${nanosecondsOf(timeMs)}\n`;
    });
    return Buffer.from(lines.join(""));
  }

  /** All requests, in time order. */
  *inserts(): Generator<Insert> {
    for (let timeMs = START_MS; timeMs < this.endMs; timeMs += STEP_MS)
      for (let first = 0; first < this.hosts; first += HOSTS_PER_INSERT) {
        const length = Math.min(HOSTS_PER_INSERT, this.hosts - first);
        yield { timeMs, hosts: Array.from({ length }, (_, i) => first + i) };
      }
  }
}
