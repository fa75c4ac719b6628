import { RingtideError } from "@ringtide/common";
import { type Column, columnAt, DataType, sliceBatch, takeRows, typeName, type Value, valueAt } from "@ringtide/tsfile";
import type { MemoryBudget } from "../../budget.ts";
import { differencesOf } from "../neighbours/differences.ts";
import { doublesOf, halvesOf } from "../numbers.ts";
import { extremesOf } from "../order.ts";
import { type Points, timesIn, valuesOf } from "../points.ts";
import { type Chooser, HeldPoints } from "./chooser.ts";

/** Computes the result points for consecutive buckets. Only the last bucket may have fewer than `size` points. */
export type OfBuckets = (points: Points, size: number) => Points;

/** Splits the points of a series into buckets of equal size. */
export class Buckets implements Chooser {
  readonly #size: number;
  readonly #compute: OfBuckets;
  readonly #held: HeldPoints;

  constructor(size: number, compute: OfBuckets, budget: MemoryBudget) {
    this.#size = size;
    this.#compute = compute;
    this.#held = new HeldPoints(budget);
  }

  get isOpen(): boolean {
    return this.#held.rows > 0;
  }

  add(points: Points): Points | undefined {
    this.#held.add(points);
    if (this.#held.rows < this.#size) return undefined;
    const all = this.#held.take() ?? points;
    const inFull = all.rows - (all.rows % this.#size);
    // Copy the remainder: it may be held for a long time, and a slice would retain the full buckets.
    this.#held.add(
      takeRows(
        all,
        Uint32Array.from({ length: all.rows - inFull }, (_, row) => inFull + row),
      ),
    );
    return this.#compute(sliceBatch(all, 0, inFull), this.#size);
  }

  end(): Points | undefined {
    const points = this.#held.take();
    return points === undefined ? undefined : this.#compute(points, this.#size);
  }
}

/** Writes the chosen rows of [from, to) to `out` at `place`, ascending, and returns the next free position. */
type ChooseRows = (from: number, to: number, out: Uint32Array, place: number) => number;

/** Chooses at most `most` points from each bucket. */
export function choosing(most: number, prepare: (points: Points) => ChooseRows): OfBuckets {
  return (points, size) => {
    const choose = prepare(points);
    const rows = new Uint32Array(Math.min(points.rows, Math.ceil(points.rows / size) * most));
    let count = 0;
    for (let from = 0; from < points.rows; from += size)
      count = choose(from, Math.min(from + size, points.rows), rows, count);
    return takeRows(points, rows.subarray(0, count));
  };
}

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

interface Numbers {
  readonly values: Float64Array;
  /** The ticks since the previous point. */
  readonly ticks: Float64Array;
}

/** Writes an outlier score for the rows in [from, to). */
type Score = (numbers: Numbers, from: number, to: number, scores: Float64Array) => void;

const SCORES = {
  /** The distance from the mean. */
  avg: ({ values }, from, to, scores) => {
    let sum = 0;
    for (let row = from; row < to; row++) sum += values[row] as number;
    const mean = sum / (to - from);
    for (let row = from; row < to; row++) scores[row] = Math.abs((values[row] as number) - mean);
  },
  /** The distance from the line between the first and the last point. */
  stendis: ({ values, ticks }, from, to, scores) => {
    let width = 0;
    for (let row = from + 1; row < to; row++) width += ticks[row] as number;
    const start = values[from] as number;
    const height = (values[to - 1] as number) - start;
    const length = Math.hypot(width, height);
    let x = 0;
    for (let row = from + 1; row < to - 1; row++) {
      x += ticks[row] as number;
      scores[row] = Math.abs(height * x - width * ((values[row] as number) - start)) / length;
    }
  },
  /** How sharply the line through the points turns. */
  cos: ({ values, ticks }, from, to, scores) => {
    for (let row = from + 1; row < to - 1; row++) {
      const [x1, x2] = [ticks[row] as number, ticks[row + 1] as number];
      const y1 = (values[row] as number) - (values[row - 1] as number);
      const y2 = (values[row + 1] as number) - (values[row] as number);
      scores[row] = -(x1 * x2 + y1 * y2) / (Math.hypot(x1, y1) * Math.hypot(x2, y2));
    }
  },
  /** The distances from both neighbors, in ticks and in values. */
  prenextdis: ({ values, ticks }, from, to, scores) => {
    for (let row = from + 1; row < to - 1; row++) {
      const y1 = Math.abs((values[row] as number) - (values[row - 1] as number));
      const y2 = Math.abs((values[row + 1] as number) - (values[row] as number));
      scores[row] = (ticks[row] as number) + y1 + (ticks[row + 1] as number) + y2;
    }
  },
} satisfies Record<string, Score>;

type ScoreName = keyof typeof SCORES;

/** Selects the `wanted` highest-scoring points of each bucket. In a tie, the earliest wins. */
export function outliers(type: string, wanted: number): (points: Points) => ChooseRows {
  const name = type as ScoreName;
  const score: Score = SCORES[name];
  return (points) => {
    const numbers = { values: doublesOf(valuesOf(points)), ticks: doublesOf(differencesOf(columnAt(points, 0))) };
    const scores = new Float64Array(points.rows);
    return (from, to, out, place) => {
      const [first, last] = candidates(from, to, wanted, name === "avg");
      const rows = Uint32Array.from({ length: last - first }, (_, at) => first + at);
      if (rows.length > wanted) {
        score(numbers, from, to, scores);
        for (const row of rows) if (Number.isNaN(scores[row])) scores[row] = Number.NEGATIVE_INFINITY;
        rows.sort((a, b) => (scores[b] as number) - (scores[a] as number) || a - b);
      }
      const chosen = rows.subarray(0, wanted).sort();
      out.set(chosen, place);
      return place + chosen.length;
    };
  };
}

/** All scores except `avg` need neighbors, so the ends of a bucket are candidates only if it has few points. */
function candidates(from: number, to: number, wanted: number, hasMean: boolean): readonly [from: number, to: number] {
  const count = to - from;
  if (hasMean || count <= wanted) return [from, to];
  return count === wanted + 1 ? [from, to - 1] : [from + 1, to - 1];
}

/** Picks a pseudorandom point per bucket, seeded by its first timestamp, so that results are repeatable on any node. */
export function randomPoints(points: Points): ChooseRows {
  const times = halvesOf(timesIn(points));
  return (from, to, out, place) => {
    out[place] = from + (scrambled(times[from * 2] as number) % (to - from));
    return place + 1;
  };
}

/** Hashes a number uniformly onto [0, 2^32), even if inputs are close together. */
export function scrambled(value: number): number {
  const half = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const most = Math.imul(half ^ (half >>> 13), 0xc2b2ae35);
  return (most ^ (most >>> 16)) >>> 0;
}

/** Picks the first and last point of each bucket, and the minimum and maximum of the points between them. */
export function outlinePoints(points: Points): ChooseRows {
  const extremes = extremesOf(valuesOf(points));
  return (from, to, out, place) => {
    const chosen = to - from <= 4 ? Array.from({ length: to - from }, (_, at) => from + at) : outlineOf(from, to);
    out.set(chosen, place);
    return place + chosen.length;
  };

  function outlineOf(from: number, to: number): readonly number[] {
    const [least, greatest] = extremes(from + 1, to - 1);
    // If the minimum and maximum are the same point, add the last inner point instead.
    const others = least === greatest ? [least, to - 2] : [Math.min(least, greatest), Math.max(least, greatest)];
    return [...new Set([from, ...others, to - 1])];
  }
}
