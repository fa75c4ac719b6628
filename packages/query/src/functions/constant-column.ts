import type { Literal } from "@ringtide/sql";
import { type Column, columnFromValues, DataType, emptyColumn, type SeriesType } from "@ringtide/tsfile";
import { repeated } from "../columns.ts";

export function constantColumn(type: SeriesType, literal: Literal, rows: number): Column {
  if (literal.kind === "null") return emptyColumn(type, rows);
  const one = columnFromValues(type, [literal.value]);
  switch (one.type) {
    case DataType.BOOLEAN:
      return { ...one, values: new Uint8Array(rows).fill(one.values[0] as number) };
    case DataType.INT32:
      return { ...one, values: new Int32Array(rows).fill(one.values[0] as number) };
    case DataType.INT64:
      return { ...one, values: new BigInt64Array(rows).fill(one.values[0] as bigint) };
    case DataType.FLOAT:
      return { ...one, values: new Float32Array(rows).fill(one.values[0] as number) };
    case DataType.DOUBLE:
      return { ...one, values: new Float64Array(rows).fill(one.values[0] as number) };
    case DataType.TEXT:
    case DataType.BLOB:
      return { ...one, values: repeated(one.values.bytes, rows) };
  }
}
