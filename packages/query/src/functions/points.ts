import { assert } from "@ringtide/common";
import {
  areInOneEra,
  type Column,
  type ColumnBatch,
  columnAt,
  DataType,
  emptyColumn,
  isPresent,
  rowsOf,
  splitByEra,
  type TimeVector,
  takeRows,
  timesFromBigints,
} from "@ringtide/tsfile";
import { halvesOf } from "./numbers.ts";

/**
 * The non-null points of a series in time order, as an INT64 column of timestamps and a column of values. Unlike
 * ordinary rows, points of several eras fit in one batch.
 */
export type Points = ColumnBatch;

/** Returns the indexes of the non-null rows, ascending. */
export function rowsWithValue(column: Column, rows: number): Uint32Array {
  const found = new Uint32Array(rows);
  let count = 0;
  for (let row = 0; row < rows; row++) if (isPresent(column, row)) found[count++] = row;
  return found.subarray(0, count);
}

export function pointsIn(batch: ColumnBatch, column: Column): Points {
  return pointsOf(timeColumn(batch), column);
}

/** Builds points from timestamps and values, dropping null rows. */
export function pointsOf(times: Column, values: Column): Points {
  const rows = rowsOf(values);
  const all = { rows, times: undefined, columns: [times, values] };
  return values.present === undefined ? all : takeRows(all, rowsWithValue(values, rows));
}

export function timesOf(points: Points): Column {
  return columnAt(points, 0);
}

export function timesIn(points: Points): BigInt64Array {
  const times = timesOf(points);
  assert(times.type === DataType.INT64, "the first column of points holds INT64 timestamps");
  return times.values;
}

export function valuesOf(points: Points): Column {
  return columnAt(points, 1);
}

/** Returns the first timestamp, and each point's offset from it. The offsets are exact within one era. */
export function ticksIn(points: Points): { readonly first: bigint; readonly ticks: Float64Array } {
  const times = timesIn(points);
  const halves = halvesOf(times);
  const [low = 0, high = 0] = halves;
  const ticks = new Float64Array(points.rows);
  for (let row = 0; row < ticks.length; row++)
    ticks[row] = ((halves[row * 2 + 1] as number) - high) * 2 ** 32 + ((halves[row * 2] as number) >>> 0) - (low >>> 0);
  return { first: times[0] ?? 0n, ticks };
}

/** Converts points to batches of rows, one per era, in the same order. */
export function rowsOfPoints(points: Points): readonly ColumnBatch[] {
  const times = timesIn(points);
  if (points.rows === 0) return [];
  if (areInOneEra(times)) return [{ rows: points.rows, times: timesFromBigints(times), columns: [valuesOf(points)] }];
  const eras = splitByEra(times).flatMap(({ rows }) => rowsOfPoints(takeRows(points, rows)));
  return (times[0] as bigint) > (times.at(-1) as bigint) ? eras.reverse() : eras;
}

/** Returns the timestamps of the rows as an INT64 column. */
export function timeColumn({ rows, times }: ColumnBatch): Column {
  if (times === undefined) return emptyColumn(DataType.INT64, rows);
  return { type: DataType.INT64, values: ticksOf(times), present: undefined };
}

/** Writes 32-bit halves, because a BigInt per row is slow. */
function ticksOf({ base, offsets }: TimeVector): BigInt64Array {
  const ticks = new BigInt64Array(offsets.length);
  const halves = halvesOf(ticks);
  // The low half of an era's start is 0.
  const high = Number(base >> 32n);
  for (let i = 0; i < offsets.length; i++) {
    const offset = offsets[i] as number;
    halves[i * 2] = offset;
    halves[i * 2 + 1] = high + Math.floor(offset / 2 ** 32);
  }
  return ticks;
}
