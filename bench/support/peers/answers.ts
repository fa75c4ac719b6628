import { type ColumnBatch, columnFromValues, DataType } from "@ringtide/tsfile";
import type { CaseName } from "../query-cases.ts";

/** Rows of values, without times and names. */
export type Rows = readonly (readonly number[])[];

/** Converts a peer's result to the batches that our client would return. */
export function batchesOf(name: CaseName, rows: Rows): ColumnBatch[] {
  switch (name) {
    case "count1000":
    case "avg1000":
    case "max1000": // one row with a column for each series
      return [batchOf(rows.flat().map((value) => [value]))];
    case "last1000": {
      // a row for each series, with its name before the value
      const values = rows.flat();
      return [batchOf([values, values])];
    }
    default:
      return [batchOf((rows[0] ?? []).map((_, column) => rows.map((row) => row[column] as number)))];
  }
}

export function batchOf(columns: readonly (readonly number[])[]): ColumnBatch {
  return {
    rows: columns[0]?.length ?? 0,
    times: undefined,
    columns: columns.map((values) => columnFromValues(DataType.DOUBLE, values)),
  };
}
