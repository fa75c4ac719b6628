import type { Session } from "@ringtide/client";
import { type Clock, RingtideError } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { withDeadline } from "../../workload/deadline.ts";

export const DEVICES = ["d0", "d1", "d2"] as const;
export const WINDOW_MS = 1000;
/** Rows come late by up to this time, or early by a part of it. */
const LATE_MS = 10_000;
const WRITE_LIMIT_MS = 3000;
/** Sums of more would not be exact. */
const MAX_ROWS = 50;

/**
 * The rows that continuous queries read. The n-th row of a window has the value 2^n, so a sum tells exactly which rows
 * are in it.
 */
export class SourceModel {
  readonly #wallMs: () => number;
  /** By device and window: when each row was acknowledged. Infinity: it may or may not be there. */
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

  /** What is wrong with the sum of a window that was last computed at `readMs` or later. Undefined: nothing. */
  judge(device: string, start: number, sum: number, readMs: number): string | undefined {
    const rows = this.#rowsOf(device, start);
    if (!Number.isInteger(sum) || sum < 0 || sum >= 2 ** rows.length)
      return `${sum} is no sum of its ${rows.length} rows`;
    const missing = rows.findIndex((atMs, row) => atMs < readMs && Math.floor(sum / 2 ** row) % 2 === 0);
    if (missing < 0) return undefined;
    return `${sum} lacks row ${missing}, acknowledged ${Math.round(readMs - (rows[missing] ?? 0))} ms before its run was due`;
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
