import { type Column, rowsOf, takeRows } from "@ringtide/tsfile";
import { spreadColumn } from "../../columns.ts";
import { comparerOf, isNaNAt } from "../order.ts";

/** Keeps the first value, and each value that differs from its predecessor. NaN differs from everything. */
export function changesOf(column: Column): Column {
  const rows = rowsOf(column);
  const compare = comparerOf(column);
  const changed = new Uint32Array(rows);
  let count = 0;
  for (let row = 0; row < rows; row++)
    if (row === 0 || compare(row, row - 1) !== 0 || isNaNAt(column, row) || isNaNAt(column, row - 1))
      changed[count++] = row;
  const places = changed.subarray(0, count);
  const [values] = takeRows({ rows, times: undefined, columns: [column] }, places).columns;
  return spreadColumn(values as Column, Int32Array.from(places), rows);
}
