import { assert } from "@ringtide/common";
import {
  aggregateRange,
  type ColumnBatch,
  type ColumnStatistics,
  clearBit,
  columnAt,
  computeStatistics,
  EMPTY_STATISTICS,
  joinStatistics,
  lowerBound,
  presenceBytes,
  statisticsAs,
  type TimeVector,
  withoutLongTexts,
} from "@ringtide/tsfile";
import { CachedStatistics } from "../sources/cached-statistics.ts";
import { DeletedRows, type Source, type Wanted } from "../sources/source.ts";
import type { SummarizedSpan } from "./spans.ts";

/** Rows [from, to) of a batch of one series. Each has a value. */
export interface LatePoints {
  readonly batch: ColumnBatch;
  readonly from: number;
  readonly to: number;
}

/**
 * Builds the statistics of all points of a series within the span of one block: the block's own, and the late points
 * that other sources have there. The block's values are needed only if some are deleted or overwritten.
 */
export class BlockSummary {
  readonly span: SummarizedSpan;
  readonly source: Source;
  readonly #series: Wanted;
  /** For the points that deletions leave of the block. Undefined if no deletion touches it, or if it is in memory. */
  readonly #remainder: CachedStatistics | undefined;
  /** The statistics of the block's remaining points. Undefined until `subtract` has computed them. */
  #own: ColumnStatistics | undefined;
  #late = EMPTY_STATISTICS;
  /** The times of late points at which the block has a row too, ascending. */
  readonly #shared: number[] = [];

  constructor(span: SummarizedSpan, series: Wanted) {
    const { source, first, last, deletions, statistics } = span;
    this.#series = series;
    this.span = span;
    this.source = source;
    if (deletions.length > 0 && source.place !== undefined) {
      const range = { base: source.base, sources: [source], from: first, to: last };
      this.#remainder = new CachedStatistics(range, [series], deletions);
    }
    this.#own = deletions.length === 0 ? statisticsAs(statistics, series.type) : this.#remainder?.get()?.[0];
  }

  get sharesTimes(): boolean {
    return this.#shared.length > 0;
  }

  /** True if `subtract` must be called before `statistics`. */
  get needsValues(): boolean {
    return this.#own === undefined;
  }

  /** Adds late points, in time order. `blockRows` has the block's times, and may be omitted if they are regular. */
  addLate({ batch, from, to }: LatePoints, blockRows?: ColumnBatch): void {
    const times = timesOf(batch);
    this.#late = joinStatistics(this.#late, withoutLongTexts(aggregateRange(columnAt(batch, 0), times, from, to)));
    if (blockRows === undefined) this.#findInRegular(times.offsets, from, to);
    else this.#findIn(timesOf(blockRows).offsets, times.offsets, from, to);
    if (this.sharesTimes) this.#own = undefined;
  }

  #findInRegular(late: Float64Array, from: number, to: number): void {
    for (let i = from; i < to; i++)
      if (hasRegularRowAt(this.source, late[i] as number)) this.#shared.push(late[i] as number);
  }

  #findIn(own: Float64Array, late: Float64Array, from: number, to: number): void {
    let row = lowerBound(own, late[from] as number);
    for (let i = from; i < to; i++) {
      const time = late[i] as number;
      while ((own[row] as number) < time) row++;
      if (own[row] === time) this.#shared.push(time);
    }
  }

  /** Removes the deleted points, and those that late points overwrite. `batch` has the block's column of the series. */
  subtract(batch: ColumnBatch): void {
    const times = timesOf(batch);
    const column = columnAt(batch, 0);
    const present = new Uint8Array(presenceBytes(batch.rows));
    if (column.present === undefined) present.fill(0xff);
    else present.set(column.present);
    for (const { from, to } of new DeletedRows(times, this.span.deletions).of(this.#series.id))
      for (let row = from; row < to; row++) clearBit(present, row);
    let row = 0;
    for (const time of this.#shared) {
      while ((times.offsets[row] as number) < time) row++;
      clearBit(present, row);
    }
    this.#own = statisticsAs(withoutLongTexts(computeStatistics({ ...column, present }, times)), this.#series.type);
    if (!this.sharesTimes) this.#remainder?.put([this.#own]);
  }

  get statistics(): ColumnStatistics {
    assert(this.#own !== undefined, "deleted and overwritten points were subtracted");
    return mergeStatistics(this.#own, this.#late);
  }
}

/** For a source with regular times. */
export function hasRegularRowAt({ first, last, rows }: Source, time: number): boolean {
  const step = rows === 1 ? 1 : (last - first) / (rows - 1);
  // Exact for integers below 2^52, and several times faster than the remainder of doubles.
  return time >= first && time <= last && Math.floor((time - first) / step) * step === time - first;
}

/** Like `joinStatistics`, for two sets of points whose times may interleave. */
export function mergeStatistics(a: ColumnStatistics, b: ColumnStatistics): ColumnStatistics {
  if (b.count === 0) return a;
  if (a.count === 0) return b;
  const [earlier, later] = a.firstTime < b.firstTime ? [a, b] : [b, a];
  const { count, firstTime, first, min, max, sum, lost = 0 } = joinStatistics(earlier, later);
  const { lastTime, last } = a.lastTime > b.lastTime ? a : b;
  return { count, firstTime, lastTime, first, last, min, max, sum, lost };
}

export function timesOf({ times }: ColumnBatch): TimeVector {
  assert(times !== undefined, "a source has times");
  return times;
}
