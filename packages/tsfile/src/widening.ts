/* A series that was widened to DOUBLE keeps its integer columns. These functions convert them when they are used. */
import { assert } from "@ringtide/common";
import type { SeriesType } from "./series-types.ts";
import { type Column, type ColumnStatistics, DataType, type Value } from "./types.ts";

/** A DOUBLE represents every integer up to this magnitude. */
const MAX_EXACT_INTEGER = 2n ** 53n;

export function isIntegerType(type: SeriesType): boolean {
  return type === DataType.INT32 || type === DataType.INT64;
}

/** True for an integer beyond ±2^53. */
export function isLargeInteger(value: Value | null | undefined): value is bigint {
  return typeof value === "bigint" && (value > MAX_EXACT_INTEGER || value < -MAX_EXACT_INTEGER);
}

/** Returns one of the column's integers beyond ±2^53, if it has any. */
export function largeIntegerOf({ min, max }: ColumnStatistics): bigint | undefined {
  return [max, min].find(isLargeInteger);
}

/** Returns a stored column in the type of its series. */
export function columnAs(column: Column, type: DataType): Column {
  if (column.type === type) return column;
  assert(type === DataType.DOUBLE, "a column has the type of its series, unless that was widened");
  const { present } = column;
  if (column.type === DataType.INT32) return { type, values: new Float64Array(column.values), present };
  assert(column.type === DataType.INT64, "only integers are widened");
  // Reading 32-bit halves avoids a bigint for each value.
  const { buffer, byteOffset, length } = column.values;
  const words = new Int32Array(buffer, byteOffset, 2 * length);
  const values = new Float64Array(length);
  for (let i = 0; i < length; i++)
    values[i] = (words[2 * i + 1] as number) * 2 ** 32 + ((words[2 * i] as number) >>> 0);
  return { type, values, present };
}

/** Like `columnAs`. The sum is a double for every type. */
export function statisticsAs(statistics: ColumnStatistics, type: SeriesType): ColumnStatistics {
  if (typeof statistics.first !== "bigint" || type !== DataType.DOUBLE) return statistics;
  const { first, last, min, max } = statistics;
  return { ...statistics, first: Number(first), last: Number(last), min: Number(min), max: Number(max) };
}

export function valueAs(value: Value, type: SeriesType): Value {
  return typeof value === "bigint" && type === DataType.DOUBLE ? Number(value) : value;
}
