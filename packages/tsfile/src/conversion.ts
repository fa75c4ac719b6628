/*
 * The rule for converting numbers. Two numeric types have a `commonType`, to which a series or a column can be widened
 * unless it has a large integer. A copy converts a value to any numeric type in which it stays equal.
 */
import { assert } from "@ringtide/common";
import { columnFromValues, valuesIn } from "./columns.ts";
import { type SeriesType, type Typed, typeName } from "./series-types.ts";
import { type Column, type ColumnStatistics, DataType, type Value } from "./types.ts";

/** A DOUBLE represents every integer up to this magnitude. */
const MAX_EXACT_INTEGER = 2n ** 53n;
const CANONICAL_NAN = 0x7ff8000000000000n;

export function isIntegerType(type: SeriesType): boolean {
  return type === DataType.INT32 || type === DataType.INT64;
}

/** DATE and TIMESTAMP are stored as integers, but are not numeric. */
export function isNumericType(type: SeriesType): boolean {
  return isIntegerType(type) || type === DataType.FLOAT || type === DataType.DOUBLE;
}

/** Returns the type of a column that holds values of both types, or undefined if they cannot share one. */
export function commonType(a: DataType, b: DataType): DataType | undefined;
export function commonType(a: SeriesType, b: SeriesType): SeriesType | undefined;
export function commonType(a: SeriesType, b: SeriesType): SeriesType | undefined {
  if (a === b) return a;
  if (isIntegerType(a) && isIntegerType(b)) return DataType.INT64;
  return isNumericType(a) && isNumericType(b) ? DataType.DOUBLE : undefined;
}

export function widensTo(have: SeriesType, want: SeriesType): boolean {
  return have !== want && commonType(have, want) === want;
}

/** True if `want` holds every value of type `have`. */
export function alwaysFits(have: SeriesType, want: SeriesType): boolean {
  return have === want || (have !== DataType.INT64 && widensTo(have, want));
}

/** A change of a series' type. These names are sent between nodes. */
export type TypeChange = "integerToDouble" | "int32ToInt64" | "floatToDouble";

/** Returns the change that lets a series take values of another type. Undefined if it needs none, or none helps. */
export function typeChangeFor(series: SeriesType, values: SeriesType): TypeChange | undefined {
  const common = commonType(series, values);
  if (common === undefined || common === series) return undefined;
  if (common === DataType.INT64) return "int32ToInt64";
  return series === DataType.FLOAT ? "floatToDouble" : "integerToDouble";
}

export function typeAfter(change: TypeChange): DataType {
  return change === "int32ToInt64" ? DataType.INT64 : DataType.DOUBLE;
}

/** True for an integer beyond ±2^53. */
export function isLargeInteger(value: Value | null | undefined): value is bigint {
  return typeof value === "bigint" && (value > MAX_EXACT_INTEGER || value < -MAX_EXACT_INTEGER);
}

/** Returns one of the column's integers beyond ±2^53, if it has any. */
export function largeIntegerOf({ min, max }: ColumnStatistics): bigint | undefined {
  return [max, min].find(isLargeInteger);
}

/** True for a DOUBLE that may be the result of rounding an INT64. */
export function mayBeRounded(value: Value | null | undefined): boolean {
  return typeof value === "number" && Math.abs(value) >= 2 ** 53 && Math.abs(value) <= 2 ** 63;
}

/** Returns an equal value of a numeric type, or undefined if there is none. */
export function exactValue(value: Value, type: DataType): number | bigint | undefined {
  if (typeof value === "bigint" && type === DataType.INT64) return value;
  if (typeof value !== "bigint" && typeof value !== "number") return undefined;
  const number = Number(value);
  if (isLargeInteger(value) && BigInt(number) !== value) return undefined;
  switch (type) {
    case DataType.INT32:
      return number === (number | 0) ? number | 0 : undefined;
    case DataType.INT64:
      // A larger number may have been rounded, and an INT64 would present its digits as exact.
      return Number.isSafeInteger(number) ? BigInt(number) : undefined;
    case DataType.FLOAT:
      return Object.is(Math.fround(number), number) ? number : undefined;
    default:
      return type === DataType.DOUBLE ? number : undefined;
  }
}

/** True if a copy may convert a column to `want`. A DATE or TIMESTAMP needs a type that holds all its stored values. */
export function isConvertible({ type, meaning }: Typed, want: DataType): boolean {
  return meaning === undefined ? commonType(type, want) !== undefined : alwaysFits(type, want);
}

/** Converts numbers to a numeric type. Those that would change become null, and `unfit` is the first of them. */
export function convertExactly(
  column: Column,
  type: DataType,
): { readonly column: Column; readonly unfit: Value | undefined } {
  if (alwaysFits(column.type, type)) return { column: columnAs(column, type), unfit: undefined };
  let unfit: Value | undefined;
  const values = valuesIn(column).map((value) => {
    if (value === null) return null;
    const exact = exactValue(value, type);
    if (exact === undefined) unfit ??= value;
    return exact ?? null;
  });
  return { column: columnFromValues(type, values), unfit };
}

/** Returns the end of a message about values of type `have` that the series at `path` cannot hold. */
export function inexactReason(path: string, have: DataType, want: DataType): string {
  const change = typeChangeFor(want, have);
  if (change === undefined) return ": integers beyond ±2^53 would be rounded";
  return `: some values do not fit. To widen it, run ALTER TIMESERIES ${path} SET DATA TYPE ${typeName(typeAfter(change))}`;
}

/** Returns a column in its own or a wider type. It rounds large integers, which a widened series never has. */
export function columnAs(column: Column, type: DataType): Column {
  if (column.type === type) return column;
  const { present } = column;
  if (column.type === DataType.INT32 && type === DataType.INT64)
    return { type, values: int64sOf(column.values), present };
  assert(type === DataType.DOUBLE, "a column has the type of its series, unless that was widened");
  if (column.type === DataType.INT32) return { type, values: new Float64Array(column.values), present };
  if (column.type === DataType.FLOAT) return { type, values: doublesOf(column.values), present };
  assert(column.type === DataType.INT64, "only numbers are widened");
  // Reading 32-bit halves avoids a bigint for each value.
  const { buffer, byteOffset, length } = column.values;
  const words = new Int32Array(buffer, byteOffset, 2 * length);
  const values = new Float64Array(length);
  for (let i = 0; i < length; i++)
    values[i] = (words[2 * i + 1] as number) * 2 ** 32 + ((words[2 * i] as number) >>> 0);
  return { type, values, present };
}

function int64sOf(integers: Int32Array): BigInt64Array {
  const words = new Int32Array(2 * integers.length);
  for (let i = 0; i < integers.length; i++) {
    words[2 * i] = integers[i] as number;
    words[2 * i + 1] = (integers[i] as number) >> 31;
  }
  return new BigInt64Array(words.buffer);
}

function doublesOf(floats: Float32Array): Float64Array {
  const values = new Float64Array(floats);
  // JavaScript does not define the bits of a converted NaN, and replicas must write the same bytes.
  const bits = new BigUint64Array(values.buffer);
  for (let i = 0; i < values.length; i++) if (Number.isNaN(values[i])) bits[i] = CANONICAL_NAN;
  return values;
}

/** Like `columnAs`. The sum is a double for every type. */
export function statisticsAs(statistics: ColumnStatistics, type: SeriesType): ColumnStatistics {
  if (statistics.first === undefined || !needsConversion(statistics.first, type)) return statistics;
  const { first, last, min, max } = statistics;
  const convert = (value: Value | undefined) => valueAs(value as Value, type) as number | bigint;
  return { ...statistics, first: convert(first), last: convert(last), min: convert(min), max: convert(max) };
}

/** Like `columnAs`, for one value. */
export function valueAs(value: Value, type: SeriesType): Value {
  if (!needsConversion(value, type)) return value;
  return typeof value === "number" ? BigInt(value) : Number(value);
}

function needsConversion(value: Value, type: SeriesType): boolean {
  return type === DataType.DOUBLE ? typeof value === "bigint" : type === DataType.INT64 && typeof value === "number";
}

/** Converts a column as IoTDB's inserts do, which may round integers. Undefined if there is no such conversion. */
export function castColumn(column: Column, want: string | undefined): Column | undefined {
  const { type, values, present } = column;
  if (type === DataType.TEXT && want === "BLOB") return { type: DataType.BLOB, values, present };
  if (type === DataType.INT32 && want === "FLOAT")
    return { type: DataType.FLOAT, values: Float32Array.from(values), present };
  if (want !== "INT64" && want !== "DOUBLE") return undefined;
  return widensTo(type, DataType[want]) ? columnAs(column, DataType[want]) : undefined;
}
