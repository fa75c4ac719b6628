import { assert } from "@ringtide/common";
import {
  aggregateRange,
  type ColumnBatch,
  type ColumnStatistics,
  clearBit,
  columnAt,
  computeStatistics,
  type DataType,
  EMPTY_STATISTICS,
  joinStatistics,
  lowerBound,
  presenceBytes,
  statisticsAs,
  type TimeVector,
} from "@ringtide/tsfile";
import { DeletedRows, type Source } from "../sources/source.ts";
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
  /** The type of the series. `#own` and the cached remainder have that of the block, which may be narrower. */
  readonly #type: DataType;
  /** The statistics of the block's remaining points. Undefined until `subtract` has computed them. */
  #own: ColumnStatistics | undefined;
  #late = EMPTY_STATISTICS;
  /** The times of late points at which the block has a row too, ascending. */
  readonly #shared: number[] = [];

  constructor(span: SummarizedSpan, type: DataType) {
    this.#type = type;
    this.span = span;
    this.source = span.source;
    this.#own = withoutDeleted(span);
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
    this.#late = joinStatistics(this.#late, aggregateRange(columnAt(batch, 0), times, from, to));
    if (blockRows === undefined) this.#findInRegular(times.offsets, from, to);
    else this.#findIn(timesOf(blockRows).offsets, times.offsets, from, to);
    if (this.sharesTimes) this.#own = undefined;
  }

  #findInRegular(late: Float64Array, from: number, to: number): void {
    const { first, last, rows } = this.source;
    const step = rows === 1 ? 1 : (last - first) / (rows - 1);
    for (let i = from; i < to; i++) {
      const time = late[i] as number;
      // Exact for integers below 2^52, and several times faster than the remainder of doubles.
      if (Math.floor((time - first) / step) * step === time - first) this.#shared.push(time);
    }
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
    const seriesId = this.source.seriesIds[this.span.column] as number;
    for (const { from, to } of new DeletedRows(times, this.span.deletions).of(seriesId))
      for (let row = from; row < to; row++) clearBit(present, row);
    let row = 0;
    for (const time of this.#shared) {
      while ((times.offsets[row] as number) < time) row++;
      clearBit(present, row);
    }
    this.#own = computeStatistics({ ...column, present }, times);
    const newest = this.span.deletions.at(-1);
    if (newest === undefined || this.sharesTimes) return;
    const remainder = { newest: { index: newest.index, nth: newest.nth ?? 0 }, statistics: this.#own };
    this.source.place?.keepRemainder(this.source, this.span.column, remainder);
  }

  get statistics(): ColumnStatistics {
    const own = this.#own && statisticsAs(this.#own, this.#type);
    const late = this.#late;
    assert(own !== undefined, "deleted and overwritten points were subtracted");
    if (late.count === 0) return own;
    if (own.count === 0) return late;
    const [earlier, later] = own.firstTime < late.firstTime ? [own, late] : [late, own];
    const { count, firstTime, first, min, max, sum, lost = 0 } = joinStatistics(earlier, later);
    const { lastTime, last } = own.lastTime > late.lastTime ? own : late;
    return { count, firstTime, lastTime, first, last, min, max, sum, lost };
  }
}

/** The statistics of a span without its deleted points. Undefined if the values must be read. */
function withoutDeleted({ source, column, statistics, deletions }: SummarizedSpan): ColumnStatistics | undefined {
  const newest = deletions.at(-1);
  if (newest === undefined) return statistics;
  const known = source.place?.remainderOf(source, column);
  const isCurrent = known?.newest.index === newest.index && known.newest.nth === (newest.nth ?? 0);
  return isCurrent ? known.statistics : undefined;
}

export function timesOf({ times }: ColumnBatch): TimeVector {
  assert(times !== undefined, "a source has times");
  return times;
}
