import { RingtideError } from "@ringtide/common";
import { type Column, columnAt, DataType, takeRows, typeName, type Value, valueAt } from "@ringtide/tsfile";
import { doublesOf, halvesOf } from "../numbers.ts";
import { extremesOf } from "../order.ts";
import { type Points, valuesOf } from "../points.ts";
import type { OfBuckets } from "./buckets.ts";

/** Reduces rows [from, to) of a column to one number. */
type Joined = (from: number, to: number) => number;

/** The bucket aggregates. Each result has the timestamp of its bucket's first point. */
export const BUCKET_AGGREGATES = {
  avg: ofNumbers((values) => (from, to) => sumOf(values, from, to) / (to - from)),
  variance: ofNumbers((values) => (from, to) => {
    const mean = sumOf(values, from, to) / (to - from);
    let squares = 0;
    for (let row = from; row < to; row++) squares += ((values[row] as number) - mean) ** 2;
    return squares / (to - from);
  }),
  sum: (points, size) => withValues(points, size, sumsOf(valuesOf(points), startsOf(points, size), size)),
  min: ofRows((values) => {
    const extremes = extremesOf(values);
    return (from, to) => extremes(from, to)[0];
  }),
  max: ofRows((values) => {
    const extremes = extremesOf(values);
    return (from, to) => extremes(from, to)[1];
  }),
  extreme: ofRows((values) => {
    const extremes = extremesOf(values);
    return (from, to) => {
      const [least, greatest] = extremes(from, to);
      return isFarther(valueAt(values, least), valueAt(values, greatest)) ? least : greatest;
    };
  }),
} satisfies Record<string, OfBuckets>;

/** True if `least` is farther from 0 than `greatest`. */
function isFarther(least: Value | null, greatest: Value | null): boolean {
  if (typeof least === "bigint" && typeof greatest === "bigint") return -least > greatest;
  return -Number(least) > Number(greatest);
}

function startsOf({ rows }: Points, size: number): Uint32Array {
  return Uint32Array.from({ length: Math.ceil(rows / size) }, (_, bucket) => bucket * size);
}

/** Returns one point per bucket. */
function withValues(points: Points, size: number, values: Column): Points {
  const starts = startsOf(points, size);
  return { rows: starts.length, times: undefined, columns: [columnAt(takeRows(points, starts), 0), values] };
}

/** The function that `prepare` returns picks the row that supplies a bucket's value. */
function ofRows(prepare: (values: Column) => Joined): OfBuckets {
  return (points, size) => {
    const rowOf = prepare(valuesOf(points));
    const rows = startsOf(points, size).map((from) => rowOf(from, Math.min(from + size, points.rows)));
    return withValues(points, size, valuesOf(takeRows(points, rows)));
  };
}

function ofNumbers(prepare: (values: Float64Array) => Joined): OfBuckets {
  return (points, size) => {
    const join = prepare(doublesOf(valuesOf(points)));
    const values = Float64Array.from(startsOf(points, size), (from) => join(from, Math.min(from + size, points.rows)));
    return withValues(points, size, { type: DataType.DOUBLE, values, present: undefined });
  };
}

function sumOf(values: Float64Array, from: number, to: number): number {
  let sum = 0;
  for (let row = from; row < to; row++) sum += values[row] as number;
  return sum;
}

/** Sums have the type of the series. */
function sumsOf(column: Column, starts: Uint32Array, size: number): Column {
  const { type } = column;
  if (type === DataType.INT64) return { type, values: wholeSums(column.values, starts, size), present: undefined };
  const doubles = doublesOf(column);
  const sums = Float64Array.from(starts, (from) => sumOf(doubles, from, Math.min(from + size, doubles.length)));
  switch (type) {
    case DataType.INT32:
      if (sums.some((sum) => sum !== (sum | 0))) throw tooLarge(type);
      return { type, values: new Int32Array(sums), present: undefined };
    case DataType.FLOAT:
      return { type, values: new Float32Array(sums), present: undefined };
    default:
      return { type: DataType.DOUBLE, values: sums, present: undefined };
  }
}

/** Sums the 32-bit halves, because a BigInt per row is slow. No bucket is large enough to lose precision. */
function wholeSums(values: BigInt64Array, starts: Uint32Array, size: number): BigInt64Array {
  const halves = halvesOf(values);
  return BigInt64Array.from(starts, (from) => {
    let [low, high] = [0, 0];
    for (let at = from * 2; at < Math.min(from + size, values.length) * 2; at += 2) {
      low += (halves[at] as number) >>> 0;
      high += halves[at + 1] as number;
    }
    const sum = BigInt(high) * 2n ** 32n + BigInt(low);
    if (sum !== BigInt.asIntN(64, sum)) throw tooLarge(DataType.INT64);
    return sum;
  });
}

function tooLarge(type: DataType): RingtideError {
  const name = typeName(type);
  return new RingtideError("VALUE_OUT_OF_RANGE", `the sum of a bucket overflows ${name}: use 'type'='avg'`);
}
