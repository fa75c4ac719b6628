/* Reads the clock and the calendar of a time zone. All times here are milliseconds since 1970. */

import type { TimeUnit } from "../ast/ast.ts";
import { cachedOffsetsOf } from "./calendar.ts";
import { localToEpochMs, type OffsetAt } from "./times.ts";

const DAY_MS = 86_400_000;
/** Times further from 1970 have no date. */
export const MAX_CALENDAR_MS = 8e15;

/** A unit can begin only where the local clock shows a multiple of this length, or where the clock is changed. */
export const RESOLUTION_MS: Readonly<Record<TimeUnit, number>> = {
  second: 1000,
  minute: 60_000,
  hour: 3_600_000,
  day: DAY_MS,
  week: DAY_MS,
  month: DAY_MS,
  quarter: DAY_MS,
  year: DAY_MS,
};

const MAX_CACHED_CLOCKS = 16;
const clocks = new Map<string, LocalClock>();

export class LocalClock {
  readonly #offsetAt: OffsetAt;

  /** Clocks are shared, because each column of a wide query would otherwise look up the same offsets. */
  static of(zone: string): LocalClock {
    const known = clocks.get(zone);
    if (known !== undefined) return known;
    const clock = new LocalClock(zone);
    if (clocks.size === MAX_CACHED_CLOCKS) clocks.clear();
    clocks.set(zone, clock);
    return clock;
  }

  private constructor(zone: string) {
    this.#offsetAt = cachedOffsetsOf(zone);
  }

  /** Returns what the clock shows, counted as if it were UTC. */
  toLocal(ms: number): number {
    return ms + this.#offsetAt(ms) * 1000;
  }

  /** Returns the start of the unit that contains the time. Weeks start on Monday. */
  truncate(ms: number, unit: TimeUnit): number {
    const local = this.toLocal(ms);
    const elapsed = modulo(local, RESOLUTION_MS[unit]);
    // Keeping the offset distinguishes the two hours that have the same name when the clock goes back.
    if (RESOLUTION_MS[unit] < DAY_MS) return ms - elapsed;
    const date = new Date(local - elapsed);
    if (unit === "week") date.setUTCDate(date.getUTCDate() - ((date.getUTCDay() + 6) % 7));
    else if (unit === "month") date.setUTCDate(1);
    else if (unit === "quarter") date.setUTCMonth(date.getUTCMonth() - (date.getUTCMonth() % 3), 1);
    else if (unit === "year") date.setUTCMonth(0, 1);
    return localToEpochMs(date.getTime(), this.#offsetAt);
  }

  /** Returns the first later time at which the clock shows a multiple of the resolution, or is changed. */
  nextBoundary(ms: number, resolutionMs: number): number {
    if (ms < -MAX_CALENDAR_MS) return -MAX_CALENDAR_MS;
    if (ms > MAX_CALENDAR_MS) return Number.POSITIVE_INFINITY;
    const offset = this.#offsetAt(ms);
    let next = ms + resolutionMs - modulo(ms + offset * 1000, resolutionMs);
    if (this.#offsetAt(next - 1) === offset) return next;
    for (let before = ms; next - before > 1; ) {
      const middle = before + Math.floor((next - before) / 2);
      if (this.#offsetAt(middle) === offset) before = middle;
      else next = middle;
    }
    return next;
  }
}

function modulo(value: number, divisor: number): number {
  return ((value % divisor) + divisor) % divisor;
}
