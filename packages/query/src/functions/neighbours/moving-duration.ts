/* Implements moving_average with a duration: the mean of the values in (time - duration, time]. */

import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { LocalClock, MAX_CALENDAR_MS } from "@ringtide/sql";
import { DataType, isPresent } from "@ringtide/tsfile";
import { doublesOf, halvesOf } from "../numbers.ts";
import type { NeighbourMaker } from "./neighbours.ts";

const HALF_SPAN = 2 ** 32;
/** Three numbers, in arrays that grow in steps. */
const POINT_BYTES = 48;

export const movingAverageByDuration: NeighbourMaker = (parameters, onBuffered) => {
  const recent = new RecentValues(Number(parameters.get("duration")));
  const offsetAt = zoneOffsets(parameters);
  return (column, times) => {
    const values = doublesOf(column);
    const halves = halvesOf(times().values as BigInt64Array);
    const means = new Float64Array(values.length);
    for (let row = 0; row < values.length; row++) {
      if (!isPresent(column, row)) continue;
      const high = (halves[row * 2 + 1] as number) * HALF_SPAN;
      const low = (halves[row * 2] as number) >>> 0;
      means[row] = recent.add(high, low + offsetAt(high + low), values[row] as number);
    }
    onBuffered?.(recent.count * POINT_BYTES);
    return { type: DataType.DOUBLE, values: means, present: column.present?.slice() };
  };
};

/** Days are measured on the local clock. Otherwise `7d` would cover eight daily windows after a day of 23 hours. */
function zoneOffsets(parameters: ReadonlyMap<string, string>): (ticks: number) => number {
  const zone = parameters.get("zone");
  if (zone === undefined) return () => 0;
  const clock = LocalClock.of(zone);
  const ticksPerMs = Number(TICKS_PER_MS[parameters.get("precision") as Precision]);
  return (ticks) => {
    const ms = Math.floor(ticks / ticksPerMs);
    return Math.abs(ms) > MAX_CALENDAR_MS ? 0 : (clock.toLocal(ms) - ms) * ticksPerMs;
  };
}

/**
 * A queue of two stacks, which sums its values without subtracting any: a NaN or a huge value would spoil all later sums.
 * Each entry is three numbers. The first two add up to its time, which one double cannot hold in nanoseconds.
 */
class RecentValues {
  readonly #duration: number;
  /** The oldest entry is on top. The third number is the sum of its value and those below it. */
  readonly #older: number[] = [];
  readonly #newer: number[] = [];
  #sumOfNewer = 0;

  constructor(duration: number) {
    this.#duration = duration;
  }

  get count(): number {
    return (this.#older.length + this.#newer.length) / 3;
  }

  /** Returns the mean that ends with this value. */
  add(high: number, low: number, value: number): number {
    const older = this.#older;
    this.#newer.push(high, low, value);
    this.#sumOfNewer += value;
    for (;;) {
      if (older.length === 0) this.#moveToOlder();
      const top = older.length - 3;
      const age = high - (older[top] as number) + (low - (older[top + 1] as number));
      if (age < this.#duration) return ((older[top + 2] as number) + this.#sumOfNewer) / this.count;
      older.length = top;
    }
  }

  #moveToOlder(): void {
    const newer = this.#newer;
    for (let at = newer.length - 3, sum = 0; at >= 0; at -= 3) {
      sum += newer[at + 2] as number;
      this.#older.push(newer[at] as number, newer[at + 1] as number, sum);
    }
    newer.length = 0;
    this.#sumOfNewer = 0;
  }
}
