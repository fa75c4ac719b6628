import { assert } from "@ringtide/common";
import { decodedBytesOf } from "./block/block.ts";
import { hasBit } from "./columns.ts";
import { columnOf, sliceBatch, takeColumn, takeRows, takeTimes } from "./rows.ts";
import { areInOneEra, splitByEra, type Times, timesFromBigints, timesFromNumbers } from "./times.ts";
import { type Column, type ColumnBatch, MAX_BLOCK_ROWS, MAX_INSERT_DECODED_BYTES, type TimeVector } from "./types.ts";

/**
 * Puts the rows in ascending order of time, with one row per time. Where several rows have the same time, each column
 * takes its last non-null value in row order. Returns the batch itself when it is in order already.
 */
export function sortBatchByTime(batch: ColumnBatch): ColumnBatch {
  const { times } = batch;
  assert(times !== undefined, "the batch must have times");
  const order = timeOrder(times.offsets);
  return order === undefined ? batch : dedupe(batch, order);
}

/** Returns the row numbers in order of time, with equal times in row order, or undefined if the times strictly ascend. */
export function timeOrder(offsets: Float64Array): Uint32Array | undefined {
  for (let i = 1; i < offsets.length; i++)
    if ((offsets[i] as number) <= (offsets[i - 1] as number)) return mergeRuns(offsets, ascendingRuns(offsets));
  return undefined;
}

/** The starts of the maximal strictly ascending runs. */
function ascendingRuns(offsets: Float64Array): Uint32Array {
  let count = 1;
  for (let i = 1; i < offsets.length; i++) if ((offsets[i] as number) <= (offsets[i - 1] as number)) count++;
  const runs = new Uint32Array(count);
  let n = 1;
  for (let i = 1; i < offsets.length; i++) if ((offsets[i] as number) <= (offsets[i - 1] as number)) runs[n++] = i;
  return runs;
}

/**
 * Row numbers in time order; rows with equal times keep their order. This is a stable merge sort that begins with
 * the runs.
 */
function mergeRuns(offsets: Float64Array, starts: Uint32Array): Uint32Array {
  const rows = offsets.length;
  let source = new Uint32Array(rows);
  let target = new Uint32Array(rows);
  for (let i = 0; i < rows; i++) source[i] = i;
  for (let step = 1; step < starts.length; step *= 2) {
    for (let r = 0; r < starts.length; r += 2 * step) {
      const from = starts[r] as number;
      const middle = r + step < starts.length ? (starts[r + step] as number) : rows;
      const to = r + 2 * step < starts.length ? (starts[r + 2 * step] as number) : rows;
      mergeTwo(offsets, source, target, from, middle, to);
    }
    [source, target] = [target, source];
  }
  return source;
}

function mergeTwo(
  offsets: Float64Array,
  source: Uint32Array,
  target: Uint32Array,
  from: number,
  middle: number,
  to: number,
): void {
  let a = from;
  let b = middle;
  let out = from;
  while (a < middle && b < to) {
    const rowA = source[a] as number;
    const rowB = source[b] as number;
    if ((offsets[rowB] as number) < (offsets[rowA] as number)) {
      target[out++] = rowB;
      b++;
    } else {
      target[out++] = rowA;
      a++;
    }
  }
  while (a < middle) target[out++] = source[a++] as number;
  while (b < to) target[out++] = source[b++] as number;
}

/** Takes the rows in the given order and keeps one row per time. */
function dedupe(batch: ColumnBatch, order: Uint32Array): ColumnBatch {
  assert(batch.times !== undefined, "the batch must have times");
  const { offsets } = batch.times;
  // ends[g] is the position in `order` after the last row of the g-th time.
  const ends = new Uint32Array(order.length);
  let groups = 0;
  for (let i = 1; i <= order.length; i++)
    if (i === order.length || offsets[order[i] as number] !== offsets[order[i - 1] as number]) ends[groups++] = i;
  const lastRows = new Uint32Array(groups);
  for (let g = 0; g < groups; g++) lastRows[g] = order[(ends[g] as number) - 1] as number;
  return {
    rows: groups,
    times: takeTimes(batch.times, lastRows),
    columns: batch.columns.map((_, c) => {
      const column = columnOf(batch, c);
      const isPlain = column.present === undefined || groups === order.length;
      return takeColumn(column, isPlain ? lastRows : lastValues(column, order, ends, groups));
    }),
  };
}

/** For each time, the last row in which the column has a value, or the last row when there is none. */
function lastValues(column: Column, order: Uint32Array, ends: Uint32Array, groups: number): Uint32Array {
  const rows = new Uint32Array(groups);
  let from = 0;
  for (let g = 0; g < groups; g++) {
    const end = ends[g] as number;
    let i = end - 1;
    while (i > from && !hasBit(column.present, order[i] as number)) i--;
    rows[g] = order[hasBit(column.present, order[i] as number) ? i : end - 1] as number;
    from = end;
  }
  return rows;
}

/**
 * Turns a caller's rows, in any order, into batches that each fit in a block. The batches are in time order, with one
 * row per time: the later row wins, column by column. No batch spans two eras. Throws like timesFromNumbers and
 * timesFromBigints.
 */
export function* tabletBatches(times: Times, columns: readonly Column[]): Generator<ColumnBatch> {
  const all = { rows: times.length, times: undefined, columns };
  if (areInOneEra(times)) yield* ordered({ ...all, times: vectorOf(times) });
  else
    for (const { rows } of splitByEra(times))
      yield* ordered({ ...takeRows(all, rows), times: vectorOf(pick(times, rows)) });
}

function* ordered(batch: ColumnBatch): Generator<ColumnBatch> {
  yield* halve(sortBatchByTime(batch));
}

/** Halves the batch until each part fits a block. */
function* halve(batch: ColumnBatch): Generator<ColumnBatch> {
  const { rows } = batch;
  if (rows === 1 || (rows <= MAX_BLOCK_ROWS && decodedBytesOf(batch) <= MAX_INSERT_DECODED_BYTES)) {
    yield batch;
    return;
  }
  yield* halve(sliceBatch(batch, 0, rows >>> 1));
  yield* halve(sliceBatch(batch, rows >>> 1, rows));
}

function vectorOf(times: Times): TimeVector {
  return isBigints(times) ? timesFromBigints(times) : timesFromNumbers(times);
}

function pick(times: Times, rows: Uint32Array): number[] | bigint[] {
  const all: ArrayLike<number | bigint> = times;
  return Array.from(rows, (row) => all[row]) as number[] | bigint[];
}

function isBigints(times: ArrayLike<number> | ArrayLike<bigint>): times is ArrayLike<bigint> {
  return typeof times[0] === "bigint";
}
