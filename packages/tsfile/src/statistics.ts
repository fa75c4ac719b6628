import { blobText } from "./blobs.ts";
import { bytesAt, countBits, hasBit, rowsOf, textAt, wordsOf } from "./columns.ts";
import { doubles, loops, summary } from "./loops.ts";
import {
  type Column,
  type ColumnStatistics,
  DataType,
  MAX_BLOCK_ROWS,
  MAX_STATISTICS_TEXT_BYTES,
  type TimeVector,
  type Value,
} from "./types.ts";

/** Statistics of all rows. Without times, firstTime and lastTime are 0. */
export function computeStatistics(column: Column, times: TimeVector | undefined): ColumnStatistics {
  return aggregateRange(column, times, 0, rowsOf(column));
}

interface Numbers {
  readonly min: number | bigint | undefined;
  readonly max: number | bigint | undefined;
  readonly sum: number;
}

const NO_NUMBERS: Numbers = { min: undefined, max: undefined, sum: 0 };
const TWO_32 = 4294967296;

/** Statistics of a column without values. */
export const EMPTY_STATISTICS: ColumnStatistics = {
  count: 0,
  firstTime: 0,
  lastTime: 0,
  first: undefined,
  last: undefined,
  ...NO_NUMBERS,
};

/** True if the first or the last value is a long text that was omitted. */
export function lacksTexts({ count, first, last }: ColumnStatistics): boolean {
  return count > 0 && (first === undefined || last === undefined);
}

/** Omits long texts from statistics that were computed from rows, for a caller that keeps many of them. */
export function withoutLongTexts(statistics: ColumnStatistics): ColumnStatistics {
  const { first, last } = statistics;
  if (!isLongText(first) && !isLongText(last)) return statistics;
  return { ...statistics, first: isLongText(first) ? undefined : first, last: isLongText(last) ? undefined : last };
}

function isLongText(value: Value | undefined): boolean {
  return typeof value === "string" && value.length > MAX_STATISTICS_TEXT_BYTES;
}

/** The lesser of two values, where −0 is less than 0. Undefined means no value. */
function lesser<T extends number | bigint>(a: T | undefined, b: T | undefined): T | undefined {
  if (a === undefined) return b;
  if (b === undefined || a < b) return a;
  return b < a || Object.is(b, -0) ? b : a;
}

function greater<T extends number | bigint>(a: T | undefined, b: T | undefined): T | undefined {
  if (a === undefined) return b;
  if (b === undefined || a > b) return a;
  return b > a || Object.is(a, -0) ? b : a;
}

/** Combines the statistics of two adjacent spans of one column. */
export function joinStatistics(earlier: ColumnStatistics, later: ColumnStatistics): ColumnStatistics {
  if (earlier.count === 0) return later;
  if (later.count === 0) return earlier;
  const { sum, lost } = addSums(earlier, later);
  return {
    count: earlier.count + later.count,
    firstTime: earlier.firstTime,
    lastTime: later.lastTime,
    first: earlier.first,
    last: later.last,
    min: lesser(earlier.min, later.min),
    max: greater(earlier.max, later.max),
    sum,
    lost,
  };
}

type Sum = Pick<ColumnStatistics, "sum" | "lost">;

/**
 * Adds two sums and keeps the rounding error (Knuth's two-sum). So the error does not grow with the number of spans.
 */
function addSums(a: Sum, b: Sum): { readonly sum: number; readonly lost: number } {
  const sum = a.sum + b.sum;
  const part = sum - a.sum;
  const error = a.sum - (sum - part) + (b.sum - part);
  // An infinite or NaN sum has no rounding error to keep.
  return { sum, lost: Number.isFinite(sum) ? (a.lost ?? 0) + (b.lost ?? 0) + error : 0 };
}

/** Statistics of the rows [from, to). */
export function aggregateRange(
  column: Column,
  times: TimeVector | undefined,
  from: number,
  to: number,
): ColumnStatistics {
  const { present } = column;
  const count = present === undefined ? to - from : countBits(present, from, to);
  if (count <= 0) return EMPTY_STATISTICS;
  let first = from;
  let last = to - 1;
  while (!hasBit(present, first)) first++;
  while (!hasBit(present, last)) last--;
  const firstTime = times === undefined ? 0 : (times.offsets[first] as number);
  const lastTime = times === undefined ? 0 : (times.offsets[last] as number);
  const ends = endValues(column, first, last);
  const { min, max, sum } = numbersOf(column, first, last + 1);
  return { count, firstTime, lastTime, first: ends.first, last: ends.last, min, max, sum };
}

function endValues(column: Column, first: number, last: number): Pick<ColumnStatistics, "first" | "last"> {
  switch (column.type) {
    case DataType.BOOLEAN:
      return { first: column.values[first] === 1, last: column.values[last] === 1 };
    case DataType.TEXT:
      return { first: textAt(column.values, first), last: textAt(column.values, last) };
    case DataType.BLOB:
      return { first: blobText(bytesAt(column.values, first)), last: blobText(bytesAt(column.values, last)) };
    case DataType.INT32:
    case DataType.INT64:
    case DataType.FLOAT:
    case DataType.DOUBLE:
      return { first: column.values[first], last: column.values[last] };
  }
}

function numbersOf(column: Column, from: number, to: number): Numbers {
  switch (column.type) {
    case DataType.BOOLEAN:
    case DataType.TEXT:
    case DataType.BLOB:
      return NO_NUMBERS;
    case DataType.INT64:
      return longNumbers(column.values, column.present, from, to);
    case DataType.INT32:
    case DataType.FLOAT:
    case DataType.DOUBLE:
      if (column.present === undefined && to - from > FEW) return allNumbers(column.values, from, to);
      return presentNumbers(column.values, column.present, from, to);
  }
}

type SmallNumbers = Float64Array | Float32Array | Int32Array;

/** Up to this many values, a plain loop is faster. */
const FEW = 16;

/** Min, max and sum of `values[from, to)`, of which there is at least one. */
function allNumbers(values: SmallNumbers, from: number, to: number): Numbers {
  summary[0] = Infinity;
  summary[1] = -Infinity;
  summary[2] = 0;
  for (let at = from; at < to; at += MAX_BLOCK_ROWS) {
    const end = Math.min(to, at + MAX_BLOCK_ROWS);
    doubles.set(values.subarray(at, end)); // an exact conversion for all three types
    loops.summarize(end - at);
  }
  const [min, max, sum] = summary as unknown as readonly [number, number, number];
  return signed(min, max, sum, values, undefined, from, to);
}

/** Like allNumbers, for a range that may contain nulls. */
function presentNumbers(values: SmallNumbers, present: Uint8Array | undefined, from: number, to: number): Numbers {
  // One loop over one type of array serves all types.
  const isDouble = values instanceof Float64Array;
  const all = isDouble ? values : new Float64Array(values.subarray(from, to));
  const shift = isDouble ? 0 : from;
  let min = Infinity;
  let max = -Infinity;
  let sum = 0;
  for (let row = from; row < to; row++) {
    if (!hasBit(present, row)) continue;
    const value = all[row - shift] as number;
    sum += value;
    // NaN fails both comparisons, so min and max ignore it.
    if (value < min) min = value;
    if (value > max) max = value;
  }
  return signed(min, max, sum, values, present, from, to);
}

/** Corrects the sign of a zero min or max: comparisons treat −0 and +0 as equal, but statistics distinguish them. */
function signed(
  min: number,
  max: number,
  sum: number,
  values: SmallNumbers,
  present: Uint8Array | undefined,
  from: number,
  to: number,
): Numbers {
  if (min > max) return { min: undefined, max: undefined, sum };
  const least = min === 0 ? (hasZero(values, present, from, to, -0) ? -0 : 0) : min;
  const greatest = max === 0 ? (hasZero(values, present, from, to, 0) ? 0 : -0) : max;
  return { min: least, max: greatest, sum };
}

/** True when a present value is a zero with the sign of `zero`. */
function hasZero(
  values: SmallNumbers,
  present: Uint8Array | undefined,
  from: number,
  to: number,
  zero: number,
): boolean {
  // The plain comparison is much faster than Object.is, and excludes most values.
  for (let i = from; i < to; i++) if (values[i] === 0 && Object.is(values[i], zero) && hasBit(present, i)) return true;
  return false;
}

/** Flipping this bit makes a signed comparison of low halves an unsigned one. */
const SIGN_BIT = 1 << 31;

/**
 * Min, max and sum of 64-bit integers, compared by 32-bit halves. The sum rounds each value to the nearest double.
 * Row `from` has a value.
 */
function longNumbers(values: BigInt64Array, present: Uint8Array | undefined, from: number, to: number): Numbers {
  const words = wordsOf(values);
  let min = from;
  let max = from;
  let minHigh = words[2 * from + 1] as number;
  let minLow = (words[2 * from] as number) ^ SIGN_BIT;
  let maxHigh = minHigh;
  let maxLow = minLow;
  let sum = 0;
  for (let i = from; i < to; i++) {
    if (present !== undefined && (((present[i >>> 3] as number) >>> (i & 7)) & 1) === 0) continue;
    const low = (words[2 * i] as number) ^ SIGN_BIT;
    const high = words[2 * i + 1] as number;
    sum += high * TWO_32 + ((words[2 * i] as number) >>> 0);
    if (high < minHigh || (high === minHigh && low < minLow)) {
      min = i;
      minHigh = high;
      minLow = low;
    }
    if (high > maxHigh || (high === maxHigh && low > maxLow)) {
      max = i;
      maxHigh = high;
      maxLow = low;
    }
  }
  return { min: values[min], max: values[max], sum };
}
