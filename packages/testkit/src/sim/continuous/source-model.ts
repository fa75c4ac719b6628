import type { Session } from "@ringtide/client";
import { type Clock, RingtideError } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { withDeadline } from "../../workload/deadline.ts";

export const DEVICES = ["d0", "d1", "d2"] as const;
export const WINDOW_MS = 1000;
/** Rows arrive up to this much late, or up to a fifth of it early. */
const LATE_MS = 10_000;
const WRITE_LIMIT_MS = 3000;
/** Sums of more rows would not be exact. */
const MAX_ROWS = 50;

/**
 * Models the rows that continuous queries read. The n-th row of a window has the value 2^n, so a sum identifies exactly
 * which rows it includes.
 */
export class SourceModel {
  readonly #wallMs: () => number;
  /** The time at which each row was acknowledged, by device and window. Infinity if the outcome is unknown. */
  readonly #acknowledgedMs = new Map<string, number[]>();

  constructor(wallMs: () => number) {
    this.#wallMs = wallMs;
  }

  /** Writes a row to a window near the present. */
  async write(session: Session, clock: Clock, random: SeededRandom): Promise<void> {
    const device = random.pick(DEVICES);
    const start = windowAt(this.#wallMs() + random.between(-LATE_MS, LATE_MS / 5));
    const rows = this.#rowsOf(device, start);
    if (rows.length === MAX_ROWS) return;
    const row = rows.push(Number.POSITIVE_INFINITY) - 1;
    const sql = `INSERT INTO root.live.${device}(time, s) VALUES (${start + row}, ${2 ** row})`;
    try {
      await withDeadline(clock, WRITE_LIMIT_MS, (signal) => session.execute(sql, { signal }));
      rows[row] = this.#wallMs();
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
    }
  }

  /** Checks the sum of a window that was last computed at or after `readMs`. Returns the problem, or undefined. */
  judge(device: string, start: number, sum: number, readMs: number): string | undefined {
    const rows = this.#rowsOf(device, start);
    if (!Number.isInteger(sum) || sum < 0 || sum >= 2 ** rows.length)
      return `${sum} is not a sum of any of its ${rows.length} rows`;
    const missing = rows.findIndex((atMs, row) => atMs < readMs && Math.floor(sum / 2 ** row) % 2 === 0);
    if (missing < 0) return undefined;
    return `${sum} lacks row ${missing}, acknowledged at ${Math.round(rows[missing] ?? 0)}`;
  }

  #rowsOf(device: string, start: number): number[] {
    const key = `${device} ${start}`;
    const rows = this.#acknowledgedMs.get(key) ?? [];
    this.#acknowledgedMs.set(key, rows);
    return rows;
  }
}

export function windowAt(timeMs: number): number {
  return Math.floor(timeMs / WINDOW_MS) * WINDOW_MS;
}
