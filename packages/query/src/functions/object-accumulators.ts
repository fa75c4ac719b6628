/* The aggregates whose state is an object per cell, and the accumulator that adapts them. */

import { assert, RingtideError } from "@ringtide/common";
import type { Comparison } from "@ringtide/sql";
import {
  type Column,
  columnFromValues,
  DataType,
  isPresent,
  type SeriesType,
  storedType,
  type Value,
  valueAs,
  valueAt,
} from "@ringtide/tsfile";
import { INTEGRAL_RULE } from "../held-model.ts";
import type { Accumulator, Hold, InputRows, WindowSpan } from "./accumulator.ts";
import { comesBefore, type Key, keysOf } from "./order.ts";

/** The state of one aggregate in one cell. */
export interface CellObject {
  /** Adds the rows [from, to). */
  add(rows: InputRows, from: number, to: number): void;
  /** Adds the state of another series in the same window, for GROUP BY LEVEL. */
  merge(other: this): void;
  /** See `Accumulator.link`. */
  link?(window: WindowSpan, previous: this | undefined): void;
  /** See `Accumulator.interrupt`. */
  interrupt?(): void;
  value(): Value | undefined;
}

/** The memory of an object without the values that it holds. */
const OBJECT_BYTES = 256;

const HOLDS_VALUES =
  "median, percentile and count_distinct hold the values that they read: narrow the paths or the time range";

/** Creates an object for each cell with rows. It has no `state`: moving values between threads would gain nothing. */
export class ObjectAccumulator implements Accumulator {
  readonly cellBytes = 16;
  readonly #create: (hold: Hold) => CellObject;
  readonly #hold: Hold;
  readonly #objects: (CellObject | undefined)[] = [];
  readonly #bufferedBytes: number[] = [];

  constructor(create: (hold: Hold) => CellObject, hold: Hold) {
    this.#create = create;
    this.#hold = hold;
  }

  resize(cells: number): void {
    while (this.#objects.length < cells) {
      this.#objects.push(undefined);
      this.#bufferedBytes.push(0);
    }
  }

  #objectOf(cell: number): CellObject {
    const known = this.#objects[cell];
    if (known !== undefined) return known;
    const hold: Hold = (bytes, advice) => {
      (this.#bufferedBytes[cell] as number) += bytes;
      this.#hold(bytes, advice);
    };
    hold(OBJECT_BYTES);
    const object = this.#create(hold);
    this.#objects[cell] = object;
    return object;
  }

  update(rows: InputRows): void {
    const { count, ids, from, to } = rows.runs;
    for (let run = 0; run < count; run++)
      this.#objectOf(ids[run] as number).add(rows, from[run] as number, to[run] as number);
  }

  link(cell: number, window: WindowSpan, previous: number | undefined): void {
    this.#objectOf(cell).link?.(window, previous === undefined ? undefined : this.#objects[previous]);
  }

  interrupt(cell: number): void {
    this.#objects[cell]?.interrupt?.();
  }

  release(cells: Uint32Array): void {
    let bytes = 0;
    for (const cell of cells) {
      bytes += this.#bufferedBytes[cell] as number;
      this.#bufferedBytes[cell] = 0;
      this.#objects[cell] = undefined;
    }
    this.#hold(-bytes);
  }

  /** `others` has the accumulators of further series, whose state is merged into the results. */
  finish(cells: Uint32Array, type: SeriesType, others: readonly ObjectAccumulator[]): Column {
    const empty = this.#create(() => undefined);
    const values = Array.from(cells, (cell) => {
      const value = others.length === 0 ? (this.#objects[cell] ?? empty).value() : this.#mergedValue(cell, others);
      return value === undefined ? undefined : valueAs(value, storedType(type));
    });
    return columnFromValues(type, values);
  }

  #mergedValue(cell: number, others: readonly ObjectAccumulator[]): Value | undefined {
    let bufferedBytes = 0;
    const merged = this.#create((bytes, advice) => {
      bufferedBytes += bytes;
      this.#hold(bytes, advice);
    });
    for (const series of [this, ...others]) {
      const object = series.#objects[cell];
      if (object !== undefined) merged.merge(object);
    }
    this.#hold(-bufferedBytes);
    return merged.value();
  }
}

const COMPARED: Readonly<Record<Comparison, (rows: number, count: number) => boolean>> = {
  "<": (rows, count) => rows < count,
  "<=": (rows, count) => rows <= count,
  ">": (rows, count) => rows > count,
  ">=": (rows, count) => rows >= count,
  "=": (rows, count) => rows === count,
  "!=": (rows, count) => rows !== count,
};

/** Evaluates `rows <comparison> count`. */
export function comparesTo(rows: number, comparison: Comparison, count: number): boolean {
  return COMPARED[comparison](rows, count);
}

/** Implements count_if: counts the runs of consecutive true rows whose length satisfies `keep`. */
export class TrueRuns implements CellObject {
  readonly #ignoresNull: boolean;
  readonly #comparison: Comparison;
  readonly #rows: number;
  #runs = 0;
  #length = 0;

  constructor(parameters: ReadonlyMap<string, string>) {
    const [, comparison = ">=", rows = "1"] = /^(\D+)(\d+)$/.exec(parameters.get("keep") ?? "") ?? [];
    this.#ignoresNull = parameters.get("ignoreNull")?.toLowerCase() !== "false";
    this.#comparison = comparison as Comparison;
    this.#rows = Number(rows);
  }

  add({ column: condition }: InputRows, from: number, to: number): void {
    if (condition.type !== DataType.BOOLEAN) throw new TypeError("the count_if condition must be BOOLEAN");
    for (let row = from; row < to; row++) {
      const isThere = isPresent(condition, row);
      if (!isThere && this.#ignoresNull) continue;
      if (isThere && condition.values[row] === 1) {
        this.#length++;
        continue;
      }
      this.interrupt();
    }
  }

  interrupt(): void {
    this.#runs += this.#open;
    this.#length = 0;
  }

  merge(other: TrueRuns): void {
    this.#runs += other.#runs + other.#open;
  }

  /** 1 if the unfinished run counts, otherwise 0. */
  get #open(): number {
    return this.#length > 0 && comparesTo(this.#length, this.#comparison, this.#rows) ? 1 : 0;
  }

  value(): Value {
    return this.#runs + this.#open;
  }
}

/** Implements max_by and min_by: the value of the first column where the second is greatest or least. */
export class ValueAtExtreme implements CellObject {
  readonly #isGreatest: boolean;
  #extreme: Key | undefined;
  #base = 0n;
  #offset = 0;
  #value: Value | undefined;

  constructor(isGreatest: boolean) {
    this.#isGreatest = isGreatest;
  }

  add({ columns: [values, by], times }: InputRows, from: number, to: number): void {
    if (values === undefined || by === undefined) throw new TypeError("max_by and min_by need two columns");
    const keyAt = keysOf(by);
    let found: number | undefined;
    for (let row = from; row < to; row++) {
      if (!isPresent(by, row)) continue;
      const key = keyAt(row);
      const offset = times.offsets[row] as number;
      if (Number.isNaN(key) || !this.#isBeyond(key, times.base, offset)) continue;
      this.#extreme = key;
      this.#base = times.base;
      this.#offset = offset;
      found = row;
    }
    if (found !== undefined) this.#value = valueAt(values, found) ?? undefined;
  }

  merge(other: ValueAtExtreme): void {
    if (other.#extreme === undefined) return;
    if (!this.#isBeyond(other.#extreme, other.#base, other.#offset)) return;
    this.#extreme = other.#extreme;
    this.#base = other.#base;
    this.#offset = other.#offset;
    this.#value = other.#value;
  }

  /** True if the key beats the current extreme. Among equal keys, the earliest wins. */
  #isBeyond(key: Key, base: bigint, offset: number): boolean {
    if (this.#extreme === undefined) return true;
    if (key === this.#extreme) return base === this.#base ? offset < this.#offset : base < this.#base;
    const isGreater =
      typeof key === "string" || typeof this.#extreme === "string"
        ? comesBefore(String(this.#extreme), String(key))
        : key > this.#extreme;
    return isGreater === this.#isGreatest;
  }

  value(): Value | undefined {
    return this.#value;
  }
}

/** Implements count_time: counts the rows in which any column has a value. */
export class FilledRows implements CellObject {
  #rows = 0;

  add({ columns }: InputRows, from: number, to: number): void {
    const full = columns.some(({ present }) => present === undefined);
    if (full) this.#rows += to - from;
    else for (let row = from; row < to; row++) if (columns.some((column) => isPresent(column, row))) this.#rows++;
  }

  merge(other: FilledRows): void {
    this.#rows += other.#rows;
  }

  value(): Value {
    return this.#rows;
  }
}

interface Point {
  readonly time: bigint;
  readonly value: number;
}

/**
 * Implements integral with the trapezoidal rule. Points of one time add no area: the line arrives at the first of them
 * and leaves from the last.
 */
export class Area implements CellObject {
  /** In ticks. */
  readonly #unit: number;
  /** True if a value holds until the next point, instead of approaching it. */
  readonly #hasSteps: boolean;
  #sum = 0;
  #last: Point | undefined;
  #window: WindowSpan | undefined;
  /** The nearest earlier window with rows, until this one has a point. */
  #previous: Area | undefined;
  #isContinued = false;
  /** The sum of the areas of the series that were merged into this one. */
  #ofOthers: number | undefined;

  constructor(parameters: ReadonlyMap<string, string>) {
    this.#unit = Number(parameters.get("unit"));
    this.#hasSteps = parameters.get(INTEGRAL_RULE) === "steps";
    assert(this.#unit > 0, "a call of integral has its unit in ticks");
  }

  link(window: WindowSpan, previous: Area | undefined): void {
    this.#window = window;
    this.#previous = previous;
  }

  add({ column, doubles, times: { base, offsets } }: InputRows, from: number, to: number): void {
    let first = from;
    while (first < to && !isPresent(column, first)) first++;
    if (first === to) return;
    let offset = offsets[first] as number;
    let value = doubles[first] as number;
    this.#reach({ time: base + BigInt(offset), value });
    let sum = this.#sum;
    for (let row = first + 1; row < to; row++) {
      if (!isPresent(column, row)) continue;
      const next = doubles[row] as number;
      sum += this.#trapezoid(value, next, (offsets[row] as number) - offset);
      offset = offsets[row] as number;
      value = next;
    }
    this.#sum = sum;
    this.#last = { time: base + BigInt(offset), value };
  }

  /** Adds the area between the last point so far and the first of a run of rows. */
  #reach(point: Point): void {
    while (this.#previous !== undefined && this.#previous.#last === undefined)
      this.#previous = this.#previous.#previous;
    const start = this.#last ?? (this.#previous === undefined ? undefined : this.#previous.#cutToward(point));
    this.#previous = undefined;
    if (start !== undefined) this.#sum += this.#trapezoid(start.value, point.value, Number(point.time - start.time));
  }

  /** Adds the line to the next window's point up to the end of this window, and returns where it was cut. */
  #cutToward(next: Point): Point {
    const last = this.#last;
    assert(last !== undefined && this.#window !== undefined, "the previous window is linked and has a point");
    const time = this.#window.last + 1n;
    const ticks = Number(time - last.time);
    const slope = this.#hasSteps ? 0 : (next.value - last.value) / Number(next.time - last.time);
    const value = time === next.time ? next.value : slope * ticks + last.value;
    this.#sum += this.#trapezoid(last.value, value, ticks);
    this.#isContinued = true;
    return { time, value };
  }

  #trapezoid(a: number, b: number, ticks: number): number {
    return ticks === 0 ? 0 : (this.#hasSteps ? a : 0.5 * (a + b)) * (Math.abs(ticks) / this.#unit);
  }

  merge(other: Area): void {
    const area = other.value();
    if (area !== undefined) this.#ofOthers = (this.#ofOthers ?? 0) + Number(area);
  }

  value(): Value | undefined {
    // As in InfluxDB, a line that ends at the very start of a window gives that window no value.
    const hasArea = this.#last !== undefined && (this.#isContinued || this.#last.time !== this.#window?.first);
    return hasArea ? this.#sum + (this.#ofOthers ?? 0) : this.#ofOthers;
  }
}

/** Implements integral of held values. The second input has the length of each row's interval. */
export class IntervalArea implements CellObject {
  /** In ticks. */
  readonly #unit: number;
  #sum = 0;
  #hasValue = false;

  constructor(parameters: ReadonlyMap<string, string>) {
    this.#unit = Number(parameters.get("unit"));
  }

  add({ column, columns, doubles }: InputRows, from: number, to: number): void {
    const lengths = columns[1]?.values as Float64Array;
    for (let row = from; row < to; row++) {
      const length = lengths[row] as number;
      if (length === 0 || !isPresent(column, row)) continue;
      this.#sum += (doubles[row] as number) * length;
      this.#hasValue = true;
    }
  }

  merge(other: IntervalArea): void {
    this.#sum += other.#sum;
    this.#hasValue ||= other.#hasValue;
  }

  value(): Value | undefined {
    return this.#hasValue ? this.#sum / this.#unit : undefined;
  }
}

const MIN_CAPACITY = 8;

/** Holds the values of a window for `median` and `percentile`. NaN has no rank, and is left out. */
export class RankedValues implements CellObject {
  readonly #hold: Hold;
  readonly #rank: number | "median";
  /** INT64 values are held as doubles, which are faster, until one of them needs all 64 bits. */
  #values: Float64Array | BigInt64Array = new Float64Array(0);
  readonly #isExact: boolean;
  #count = 0;

  /** `rank` is a percentage. With `isExact`, the values are INT64 and keep all their digits. */
  constructor(hold: Hold, rank: number | "median", isExact = false) {
    this.#hold = hold;
    this.#rank = rank;
    this.#isExact = isExact;
  }

  add({ column }: Pick<InputRows, "column">, from: number, to: number): void {
    const keyAt = keysOf(column);
    let rows = to - from;
    if (column.present !== undefined) for (let row = from; row < to; row++) if (!isPresent(column, row)) rows--;
    this.#makeRoom(rows);
    for (let row = from; row < to; row++) if (isPresent(column, row)) this.#push(keyAt(row) as number | bigint);
  }

  merge(other: RankedValues): void {
    this.#makeRoom(other.#count);
    for (let at = 0; at < other.#count; at++) this.#push(other.#values[at] as number | bigint);
  }

  #push(value: number | bigint): void {
    if (this.#isExact && typeof value === "bigint" && this.#values instanceof Float64Array)
      this.#values = BigInt64Array.from(this.#values, BigInt);
    const values = this.#values;
    if (values instanceof BigInt64Array) values[this.#count++] = BigInt(value);
    // Adding 0 turns −0 into 0, so that the result does not depend on the order of equal values.
    else if (!Number.isNaN(value)) values[this.#count++] = Number(value) + 0;
  }

  #makeRoom(more: number): void {
    const before = this.#values;
    if (this.#count + more <= before.length) return;
    const capacity = Math.max(this.#count + more, Math.ceil(1.5 * before.length), MIN_CAPACITY);
    const addedBytes = (capacity - before.length) * before.BYTES_PER_ELEMENT;
    this.#hold(addedBytes + (before.length === 0 ? OBJECT_BYTES : 0), HOLDS_VALUES);
    this.#values = before instanceof Float64Array ? new Float64Array(capacity) : new BigInt64Array(capacity);
    new Uint8Array(this.#values.buffer).set(new Uint8Array(before.buffer));
  }

  value(): Value | undefined {
    return this.#rank === "median" ? this.#median() : this.#percentile(this.#rank);
  }

  #median(): number | undefined {
    if (this.#count === 0) return undefined;
    const high = Number(this.#at(this.#count >>> 1));
    const low = this.#count % 2 === 1 ? high : Number(this.#at((this.#count >>> 1) - 1));
    return Number.isFinite(high - low) ? low + (high - low) / 2 : low / 2 + high / 2;
  }

  /** Returns the value at the nearest rank, counted from 1. There is none at rank 0. */
  #percentile(percent: number): Value | undefined {
    const rank = Math.floor((this.#count * percent) / 100 + 0.5);
    if (!(rank >= 1 && rank <= this.#count)) return undefined;
    return this.#isExact ? BigInt(this.#at(rank - 1)) : this.#at(rank - 1);
  }

  /** Returns the value that has this index in ascending order. */
  #at(index: number): number | bigint {
    const values = this.#values.subarray(0, this.#count);
    return values instanceof Float64Array ? select(values, index) : (values.sort()[index] as bigint);
  }
}

/** Quickselect, which reorders the values. It sorts what remains after too many bad pivots, to avoid quadratic time. */
function select(values: Float64Array, index: number): number {
  let low = 0;
  let high = values.length - 1;
  for (let roundsLeft = 2 * Math.log2(values.length) + 4; low < high; roundsLeft--) {
    if (roundsLeft <= 0) return values.subarray(low, high + 1).sort()[index - low] as number;
    const pivot = values[(low + high) >>> 1] as number;
    let left = low;
    let right = high;
    while (left <= right) {
      while ((values[left] as number) < pivot) left++;
      while ((values[right] as number) > pivot) right--;
      if (left > right) break;
      const moved = values[left] as number;
      values[left++] = values[right] as number;
      values[right--] = moved;
    }
    if (index <= right) high = right;
    else if (index >= left) low = left;
    else break;
  }
  return values[index] as number;
}

/** The maximum number of distinct values per window. A larger set would block the event loop whenever it grows. */
const MAX_DISTINCT_VALUES = 1_000_000;

/** The memory per value, excluding the characters of a text. */
const DISTINCT_VALUE_BYTES = 64;

/** Holds the distinct values of a window, for `count_distinct`. */
export class DistinctValues implements CellObject {
  readonly #seen = new Set<Key>();
  readonly #hold: Hold;

  constructor(hold: Hold) {
    this.#hold = hold;
  }

  value(): number {
    return this.#seen.size;
  }

  add({ column }: InputRows, from: number, to: number): void {
    const keyAt = keysOf(column);
    for (let row = from; row < to; row++) if (isPresent(column, row)) this.#put(keyAt(row));
  }

  merge(other: DistinctValues): void {
    for (const key of other.#seen) this.#put(key);
  }

  #put(key: Key): void {
    if (this.#seen.has(key)) return;
    if (this.#seen.size === MAX_DISTINCT_VALUES) {
      throw new RingtideError(
        "QUERY_TOO_LARGE",
        `count_distinct: more than ${MAX_DISTINCT_VALUES} distinct values in a window: use shorter windows, or round the values`,
      );
    }
    this.#hold(DISTINCT_VALUE_BYTES + (typeof key === "string" ? 2 * key.length : 0), HOLDS_VALUES);
    this.#seen.add(key);
  }
}

/** The maximum number of distinct values per window. */
const MAX_MODE_VALUES = 100_000;

/** The memory per value, excluding the characters of a text. */
const MODE_VALUE_BYTES = 128;

interface Seen {
  count: number;
  /** The timestamp of the value's earliest point, as an era base and an offset. */
  base: bigint;
  offset: number;
}

/** Counts how often each value occurs in a window, for `mode`. */
export class ValueCounts implements CellObject {
  readonly #seen = new Map<Key, Seen>();
  readonly #hold: Hold;
  readonly #isBoolean: boolean;

  constructor(hold: Hold, isBoolean: boolean) {
    this.#hold = hold;
    this.#isBoolean = isBoolean;
  }

  add({ column, times: { base, offsets } }: InputRows, from: number, to: number): void {
    const keyAt = keysOf(column);
    for (let row = from; row < to; row++) {
      if (isPresent(column, row)) this.#count(keyAt(row), 1, base, offsets[row] as number);
    }
  }

  merge(other: ValueCounts): void {
    for (const [key, { count, base, offset }] of other.#seen) this.#count(key, count, base, offset);
  }

  #count(key: Key, count: number, base: bigint, offset: number): void {
    const seen = this.#seen.get(key);
    if (seen === undefined) {
      this.#put(key, { count, base, offset });
      return;
    }
    seen.count += count;
    if (base === seen.base ? offset < seen.offset : base < seen.base) {
      seen.base = base;
      seen.offset = offset;
    }
  }

  #put(key: Key, seen: Seen): void {
    if (this.#seen.size === MAX_MODE_VALUES) {
      throw new RingtideError(
        "QUERY_TOO_LARGE",
        `mode: more than ${MAX_MODE_VALUES} distinct values in a window: use shorter windows, or round the values`,
      );
    }
    this.#hold(MODE_VALUE_BYTES + (typeof key === "string" ? 2 * key.length : 0));
    this.#seen.set(key, seen);
  }

  /** Ties go to the value that occurred first, and then to the greatest, with NaN above all. */
  value(): Value | undefined {
    let found: Key | undefined;
    let most: Seen = { count: 0, base: 0n, offset: 0 };
    for (const [key, seen] of this.#seen) {
      if (seen.count < most.count) continue;
      if (seen.count === most.count) {
        if (seen.base > most.base || (seen.base === most.base && seen.offset > most.offset)) continue;
        const isLess = found !== undefined && (key < found || Number.isNaN(found));
        if (seen.base === most.base && seen.offset === most.offset && isLess) continue;
      }
      found = key;
      most = seen;
    }
    return this.#isBoolean && found !== undefined ? found === 1 : found;
  }
}
