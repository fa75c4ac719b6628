import { type Column, type ColumnBatch, concatBatches, rowsOf, sliceBatch, takeRows } from "@ringtide/tsfile";
import { spreadColumn } from "../../columns.ts";
import { rowsWithValue } from "../points.ts";

/**
 * Computes a column from an input column and its INT64 timestamps. It keeps state across batches, which must arrive in
 * ascending time order.
 */
export type Alongside = (column: Column, times: () => Column) => Column;

/** Creates the function with fresh state. The parameters include all defaults. */
export type NeighbourMaker = (parameters: ReadonlyMap<string, string>) => Alongside;

/** `compute` returns a column with one row per point, and may use each point's predecessor. */
export function ofValues(compute: (values: Column) => Column): NeighbourMaker {
  return () =>
    acrossBatches(
      (column) => [column] as const,
      ([values]) => compute(values),
    );
}

/** Like `ofValues`, but `compute` also receives the timestamps as INT64. */
export function ofValuesAndTimes(compute: (values: Column, times: Column) => Column): NeighbourMaker {
  return () =>
    acrossBatches(
      (column, times) => [column, times()] as const,
      ([values, times]) => compute(values, times),
    );
}

/** Prepends the previous batch's last point to each batch. Null rows are skipped. */
function acrossBatches<Columns extends readonly Column[]>(
  columnsOf: (column: Column, times: () => Column) => Columns,
  compute: (columns: Columns) => Column,
): Alongside {
  let last: ColumnBatch | undefined;
  return (column, times) => {
    const count = rowsOf(column);
    const all = { rows: count, times: undefined, columns: columnsOf(column, times) };
    const rows = column.present === undefined ? undefined : rowsWithValue(column, count);
    const points = rows === undefined ? all : takeRows(all, rows);
    const joined = last === undefined ? points : concatBatches([last, points]);
    if (joined.rows > 0) last = takeRows(joined, Uint32Array.of(joined.rows - 1));
    const computed = { rows: joined.rows, times: undefined, columns: [compute(joined.columns as Columns)] };
    const [values] = sliceBatch(computed, joined.rows - points.rows, joined.rows).columns as [Column];
    return rows === undefined ? values : spreadColumn(values, Int32Array.from(rows), count);
  };
}
