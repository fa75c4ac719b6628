import { type Column, type ColumnStatistics, DataType, type TimeVector } from "@ringtide/tsfile";
import type { Gathered } from "./aggregates.ts";

type Numbers = Float64Array | Float32Array | Int32Array;

/** Longer runs are faster in `aggregateRange`, which uses SIMD. */
const MAX_ROWS = 256;

/** Returns the values of a column if `NumberSummary` can add that many of its rows. */
export function plainNumbers({ type, values, present }: Column, rows: number): Numbers | undefined {
  const isNumber = type === DataType.DOUBLE || type === DataType.FLOAT || type === DataType.INT32;
  return isNumber && present === undefined && rows <= MAX_ROWS ? values : undefined;
}

/**
 * The statistics of a window, updated in place. A fleet has a few rows per device and file, so objects for each such run
 * would cost several times as much as its values. The results equal those of `aggregateRange` and `joinStatistics`.
 */
export class NumberSummary implements Gathered, ColumnStatistics {
  firstBase = 0n;
  lastBase = 0n;
  count = 0;
  firstTime = 0;
  lastTime = 0;
  first = 0;
  last = 0;
  sum = 0;
  lost = 0;
  #min = Number.POSITIVE_INFINITY;
  #max = Number.NEGATIVE_INFINITY;

  /** Starts again with a window's first point, which must also be added. */
  begin(base: bigint, time: number, value: number): this {
    this.firstBase = base;
    this.firstTime = time;
    this.first = value;
    this.count = 0;
    this.sum = 0;
    this.lost = 0;
    this.#min = Number.POSITIVE_INFINITY;
    this.#max = Number.NEGATIVE_INFINITY;
    return this;
  }

  /** Continues a summary of the same series. */
  static after({ firstBase, statistics }: Gathered): NumberSummary {
    const summary = new NumberSummary().begin(firstBase, statistics.firstTime, statistics.first as number);
    summary.count = statistics.count;
    summary.sum = statistics.sum;
    summary.lost = statistics.lost ?? 0;
    summary.#min = (statistics.min as number | undefined) ?? Number.POSITIVE_INFINITY;
    summary.#max = (statistics.max as number | undefined) ?? Number.NEGATIVE_INFINITY;
    return summary;
  }

  get statistics(): ColumnStatistics {
    return this;
  }

  /** Undefined if all values are NaN. */
  get min(): number | undefined {
    return this.#min <= this.#max ? this.#min : undefined;
  }

  get max(): number | undefined {
    return this.#min <= this.#max ? this.#max : undefined;
  }

  /**
   * Adds the rows [from, to), of which there is at least one. They must follow the rows added so far. Without
   * `needsExtremes`, `min` and `max` ignore them.
   */
  add(values: Numbers, times: TimeVector, from: number, to: number, needsExtremes: boolean): void {
    let added = 0;
    for (let row = from; row < to; row++) added += values[row] as number;
    if (needsExtremes) this.#addExtremes(values, from, to);
    // The same as `addSums`.
    const sum = this.sum + added;
    const part = sum - this.sum;
    this.lost = Number.isFinite(sum) ? this.lost + (this.sum - (sum - part) + (added - part)) : 0;
    this.sum = sum;
    this.count += to - from;
    this.lastBase = times.base;
    this.lastTime = times.offsets[to - 1] as number;
    this.last = values[to - 1] as number;
  }

  #addExtremes(values: Numbers, from: number, to: number): void {
    let min = this.#min;
    let max = this.#max;
    for (let row = from; row < to; row++) {
      const value = values[row] as number;
      // NaN fails both comparisons. `Math` orders the two zeros.
      if (value <= min) min = value === 0 ? Math.min(min, value) : value;
      if (value >= max) max = value === 0 ? Math.max(max, value) : value;
    }
    this.#min = min;
    this.#max = max;
  }
}
