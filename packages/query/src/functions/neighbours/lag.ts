import { type ColumnBatch, columnAt, concatBatches, rowsOf, sliceBatch, takeRows } from "@ringtide/tsfile";
import { batchBytes, spreadColumn } from "../../columns.ts";
import { rowsWithValue } from "../points.ts";
import type { NeighbourMaker } from "./neighbours.ts";

/** Implements lag. It keeps a copy of the last `rows` values for the next batch. */
export const lag: NeighbourMaker = (parameters, onBuffered) => {
  const distance = Number(parameters.get("rows"));
  const skipsNulls = parameters.get("ignoreNull")?.toLowerCase() !== "false";
  let buffered: ColumnBatch | undefined;
  return (column) => {
    const rows = rowsOf(column);
    const counted = skipsNulls ? rowsWithValue(column, rows) : new Uint32Array(rows).map((_, row) => row);
    const values = takeRows({ rows, times: undefined, columns: [column] }, counted);
    const all = buffered === undefined ? values : concatBatches([buffered, values]);
    const ready = Math.max(0, all.rows - distance);
    const rest = new Uint32Array(all.rows - ready).map((_, row) => ready + row);
    buffered = takeRows(all, rest);
    onBuffered?.(batchBytes(buffered));
    const targets = new Int32Array(counted.subarray(counted.length - ready));
    return spreadColumn(columnAt(sliceBatch(all, 0, ready), 0), targets, rows);
  };
};
