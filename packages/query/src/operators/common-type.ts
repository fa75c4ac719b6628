import type { FunctionName } from "@ringtide/sql";
import { DataType, type SeriesType, type Value } from "@ringtide/tsfile";

const INTEGERS: readonly SeriesType[] = [DataType.INT32, DataType.INT64];
const NUMBERS: readonly SeriesType[] = [...INTEGERS, DataType.FLOAT, DataType.DOUBLE];

/** Returns the type of a column that holds values of both types, or undefined if they cannot share one. */
export function commonType(a: SeriesType, b: SeriesType): SeriesType | undefined {
  if (a === b) return a;
  if (INTEGERS.includes(a) && INTEGERS.includes(b)) return DataType.INT64;
  return NUMBERS.includes(a) && NUMBERS.includes(b) ? DataType.DOUBLE : undefined;
}

/** Converts a value for a column of the common type. */
export function widened(value: Value | null | undefined, type: SeriesType): Value | null | undefined {
  return typeof value === "bigint" && type === DataType.DOUBLE ? Number(value) : value;
}

/** True for the aggregates that use only the timestamps of points, and can therefore combine series of any types. */
export function ignoresValues(name: FunctionName | undefined): boolean {
  return name === "count" || name === "min_time" || name === "max_time";
}
