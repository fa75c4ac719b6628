/* The accumulators whose state is a few numbers per cell, in one typed array. */

import type { Runs } from "@ringtide/engine";
import {
  type Column,
  type ColumnStatistics,
  columnFromValues,
  countBits,
  DataType,
  hasBit,
  hasBytes,
  isBytesType,
  rowsOf,
  type SeriesType,
  storedType,
  valueAt,
} from "@ringtide/tsfile";
import {
  type Accumulator,
  type CellStates,
  type Hold,
  type InputRows,
  SUMMED_ROWS,
  type TimeBounds,
} from "./accumulator.ts";
import { doublesOf, halvesOf, NumberWriter, remainderAt, roundedAt } from "./numbers.ts";
import { comesBefore, comparerOf } from "./order.ts";

/** 1 selects the greatest value or the latest time, and −1 the least or the earliest. */
export type Sign = 1 | -1;

const NO_NUMBERS = new Float64Array(0);

/** Stores `width` consecutive numbers for each cell. All numbers of an empty cell are 0. */
abstract class ArrayAccumulator implements Accumulator {
  protected numbers: Float64Array = NO_NUMBERS;
  readonly #width: number;

  constructor(width: number) {
    this.#width = width;
  }

  abstract update(rows: InputRows): void;

  get cellBytes(): number {
    return this.#width * Float64Array.BYTES_PER_ELEMENT;
  }

  resize(cells: number): void {
    if (cells * this.#width <= this.numbers.length) return;
    const grown = new Float64Array(cells * this.#width);
    grown.set(this.numbers);
    this.numbers = grown;
  }

  state(cells: Uint32Array): CellStates {
    const { numbers } = this;
    const width = this.#width;
    const copy = new Float64Array(cells.length * width);
    for (let i = 0; i < cells.length; i++)
      for (let field = 0; field < width; field++)
        copy[i * width + field] = numbers[(cells[i] as number) * width + field] as number;
    return { numbers: copy };
  }

  release(cells: Uint32Array): void {
    const { numbers } = this;
    const width = this.#width;
    for (let i = 0; i < cells.length; i++)
      for (let field = 0; field < width; field++) numbers[(cells[i] as number) * width + field] = 0;
  }
}

function countValues(present: Uint8Array | undefined, from: number, to: number): number {
  return present === undefined ? to - from : countBits(present, from, to);
}

function sumValues(values: Float64Array, present: Uint8Array | undefined, from: number, to: number): number {
  let sum = 0;
  if (present === undefined) for (let row = from; row < to; row++) sum += values[row] as number;
  else for (let row = from; row < to; row++) if (hasBit(present, row)) sum += values[row] as number;
  return sum;
}

/** `SUMMED_ROWS` integers with this many bits and a sign have a sum of 32 bits. */
const SMALL_BITS = 19;
/** Running totals pay if the runs cover at least this share of their rows. */
const MIN_COVERED_SHARE = 1 / 4;

/** For each row, the sum modulo 2^32 and the number of the values before it. An update does not pause, so all share these. */
let totals = new Int32Array(0);
let pointsBefore = new Int32Array(0);

/** Fills the running totals for the rows of these runs. Returns false unless all those have small integers. */
function findTotals(halves: Int32Array, present: Uint8Array | undefined, { count, from, to }: Runs): boolean {
  let first = from[0] ?? 0;
  let end = 0;
  let rows = 0;
  for (let run = 0; run < count; run++) {
    const start = (from[run] as number) | 0;
    const stop = (to[run] as number) | 0;
    if (start < first) first = start;
    if (stop > end) end = stop;
    rows += stop - start;
  }
  if (rows < MIN_COVERED_SHARE * (end - first)) return false;
  if (totals.length <= end) {
    totals = new Int32Array(2 * end + 1);
    pointsBefore = new Int32Array(2 * end + 1);
  }
  totals[first] = 0;
  pointsBefore[first] = 0;
  return present === undefined
    ? addUp(halves, first | 0, end, totals)
    : addUpPresent(halves, present, first | 0, end, totals, pointsBefore);
}

/** Returns 0 for a small integer. */
function excessOf(low: number, high: number): number {
  return ((low + (1 << SMALL_BITS)) >> (SMALL_BITS + 1)) | (high ^ (low >> 31));
}

function addUp(halves: Int32Array, first: number, end: number, sums: Int32Array): boolean {
  let excess = 0;
  for (let row = first, sum = 0; row < end; row++) {
    const low = halves[row << 1] as number;
    excess |= excessOf(low, halves[(row << 1) + 1] as number);
    sum = (sum + low) | 0;
    sums[row + 1] = sum;
  }
  return excess === 0;
}

/** It has no branch on the null map, which the processor could not predict. */
function addUpPresent(
  halves: Int32Array,
  present: Uint8Array,
  first: number,
  end: number,
  sums: Int32Array,
  counts: Int32Array,
): boolean {
  let excess = 0;
  for (let row = first, sum = 0, points = 0; row < end; row++) {
    const mask = ((present[row >>> 3] as number) << (31 - (row & 7))) >> 31;
    const low = (halves[row << 1] as number) & mask;
    excess |= excessOf(low, (halves[(row << 1) + 1] as number) & mask);
    sum = (sum + low) | 0;
    points -= mask;
    sums[row + 1] = sum;
    counts[row + 1] = points;
  }
  return excess === 0;
}

/** Returns the first of each cell's `width` numbers as a count. One of type DOUBLE, as in a `SetsMessage`, is null instead of 0. */
function countsOf(numbers: Float64Array, width: number, cells: Uint32Array, type: SeriesType): Column {
  const out = new NumberWriter(type, cells.length);
  for (let row = 0; row < cells.length; row++) {
    const count = numbers[width * (cells[row] as number)] as number;
    if (count > 0 || type !== DataType.DOUBLE) out.set(row, count);
  }
  return out.column();
}

/** The number of points. */
export class Count extends ArrayAccumulator {
  constructor() {
    super(1);
  }

  update({ column: { present }, runs: { count, ids, from, to } }: InputRows): void {
    const { numbers } = this;
    for (let run = 0; run < count; run++)
      (numbers[ids[run] as number] as number) += countValues(present, from[run] as number, to[run] as number);
  }

  updateFromStatistics(cell: number, _base: bigint, { count }: ColumnStatistics): void {
    (this.numbers[cell] as number) += count;
  }

  merge({ numbers }: CellStates, cells: Uint32Array): void {
    for (let i = 0; i < cells.length; i++) (this.numbers[cells[i] as number] as number) += numbers[i] as number;
  }

  addPartials(column: Column, cells: Uint32Array): void {
    const counts = doublesOf(column);
    for (let row = 0; row < counts.length; row++)
      if (hasBit(column.present, row)) (this.numbers[cells[row] as number] as number) += counts[row] as number;
  }

  counts(cells: Uint32Array, type: SeriesType): Column {
    return countsOf(this.numbers, 1, cells, type);
  }
}

// The fields of a cell that holds a sum. The first is its count.
const SUM = 1;
const SUM_ERROR = 2;
const SUM_WIDTH = 3;

/** The number of points, their sum, and its accumulated rounding error, as in `addSums`. */
export class Sum extends ArrayAccumulator {
  readonly scansFor = "sum";

  constructor() {
    super(SUM_WIDTH);
  }

  update(rows: InputRows): void {
    const { type, values, present } = rows.column;
    const hasTotals = type === DataType.INT64 && findTotals(halvesOf(values), present, rows.runs);
    if (hasTotals) this.#addTotals(totals, present && pointsBefore, rows.runs);
    else this.#addDoubles(rows.doubles, present, rows.runs);
  }

  /** Small integers need no conversion, and a run then needs no loop over its rows. */
  #addTotals(sums: Int32Array, counts: Int32Array | undefined, { count, ids, from, to }: Runs): void {
    const { numbers } = this;
    for (let run = 0; run < count; run++)
      for (let row = (from[run] as number) | 0, end = (to[run] as number) | 0; row < end; row += SUMMED_ROWS) {
        const next = Math.min(end, row + SUMMED_ROWS);
        const points = counts === undefined ? next - row : (counts[next] as number) - (counts[row] as number);
        addSum(numbers, (ids[run] as number) | 0, points, ((sums[next] as number) - (sums[row] as number)) | 0, 0);
      }
  }

  #addDoubles(doubles: Float64Array, present: Uint8Array | undefined, { count, ids, from, to }: Runs): void {
    const { numbers } = this;
    for (let run = 0; run < count; run++)
      for (let row = (from[run] as number) | 0, end = (to[run] as number) | 0; row < end; row += SUMMED_ROWS) {
        const next = Math.min(end, row + SUMMED_ROWS);
        const points = countValues(present, row, next);
        addSum(numbers, (ids[run] as number) | 0, points, sumValues(doubles, present, row, next), 0);
      }
  }

  updateFromStatistics(cell: number, _base: bigint, { count, sum, lost = 0 }: ColumnStatistics): void {
    addSum(this.numbers, cell, count, sum, lost);
  }

  merge({ numbers }: CellStates, cells: Uint32Array): void {
    for (let i = 0, at = 0; i < cells.length; i++, at += SUM_WIDTH) {
      const error = numbers[at + SUM_ERROR] as number;
      addSum(this.numbers, cells[i] as number, numbers[at] as number, numbers[at + SUM] as number, error);
    }
  }

  counts(cells: Uint32Array, type: SeriesType): Column {
    return countsOf(this.numbers, SUM_WIDTH, cells, type);
  }

  finish(cells: Uint32Array, result: "sum" | "mean"): Column {
    const { numbers } = this;
    const out = new NumberWriter(DataType.DOUBLE, cells.length);
    for (let row = 0; row < cells.length; row++) {
      const at = SUM_WIDTH * (cells[row] as number);
      const count = numbers[at] as number;
      const sum = (numbers[at + SUM] as number) + (numbers[at + SUM_ERROR] as number);
      if (count > 0) out.set(row, result === "mean" ? sum / count : sum);
    }
    return out.column();
  }
}

function addSum(numbers: Float64Array, cell: number, count: number, added: number, addedError: number): void {
  const at = SUM_WIDTH * cell;
  const before = numbers[at + SUM] as number;
  const sum = before + added;
  const part = sum - before;
  const error = before - (sum - part) + (added - part);
  (numbers[at] as number) += count;
  numbers[at + SUM] = sum;
  numbers[at + SUM_ERROR] = Number.isFinite(sum) ? (numbers[at + SUM_ERROR] as number) + addedError + error : 0;
}

/**
 * The count, the mean, and the sum of squared deviations from the mean (Chan, Golub and LeVeque 1979). Plain sums of
 * squares would lose the significant digits of numbers far from 0.
 */
export class Variance extends ArrayAccumulator {
  constructor() {
    super(3);
  }

  update({ doubles, column: { present }, runs: { count, ids, from, to } }: InputRows): void {
    for (let run = 0; run < count; run++) {
      const end = to[run] as number;
      for (let row = from[run] as number; row < end; row += SUMMED_ROWS)
        this.#addRows(ids[run] as number, doubles, present, row, Math.min(end, row + SUMMED_ROWS));
    }
  }

  #addRows(cell: number, values: Float64Array, present: Uint8Array | undefined, from: number, to: number): void {
    const count = countValues(present, from, to);
    const mean = sumValues(values, present, from, to) / count;
    let squares = 0;
    // This sum would be 0 without the rounding error of the mean, and corrects that error.
    let deviations = 0;
    for (let row = from; row < to; row++) {
      if (!hasBit(present, row)) continue;
      const deviation = (values[row] as number) - mean;
      squares += deviation * deviation;
      deviations += deviation;
    }
    this.#add(cell, count, mean + deviations / count, Math.max(0, squares - (deviations * deviations) / count));
  }

  merge({ numbers }: CellStates, cells: Uint32Array): void {
    for (let i = 0, at = 0; i < cells.length; i++, at += 3)
      this.#add(cells[i] as number, numbers[at] as number, numbers[at + 1] as number, numbers[at + 2] as number);
  }

  /** Adds population variances. `using` has their sums and counts. */
  addPartials(column: Column, cells: Uint32Array, using: readonly Column[]): void {
    const variances = doublesOf(column);
    const sums = doublesOf(using[0] as Column);
    const counts = doublesOf(using[1] as Column);
    for (let row = 0; row < variances.length; row++) {
      if (!hasBit(column.present, row)) continue;
      const count = counts[row] as number;
      this.#add(cells[row] as number, count, (sums[row] as number) / count, (variances[row] as number) * count);
    }
  }

  #add(cell: number, count: number, mean: number, squares: number): void {
    if (count === 0) return;
    const { numbers } = this;
    const at = 3 * cell;
    const before = numbers[at] as number;
    const distance = mean - (numbers[at + 1] as number);
    const share = count / (before + count);
    numbers[at] = before + count;
    (numbers[at + 1] as number) += distance * share;
    (numbers[at + 2] as number) += squares;
    if (before > 0) (numbers[at + 2] as number) += distance * distance * before * share;
  }

  finish(cells: Uint32Array, resultOf: (squares: number, count: number) => number | undefined): Column {
    const out = new NumberWriter(DataType.DOUBLE, cells.length);
    for (let row = 0; row < cells.length; row++) {
      const at = 3 * (cells[row] as number);
      const result = resultOf(this.numbers[at + 2] as number, this.numbers[at] as number);
      if (result !== undefined) out.set(row, result);
    }
    return out.column();
  }
}

// The fields of a cell that holds a value or a point. `remainderAt` explains how two doubles hold an INT64 value.
const IS_SET = 0;
const VALUE = 1;
const REMAINDER = 2;
const TIME_BASE = 3;
const TIME_OFFSET = 4;
const VALUE_WIDTH = 3;
const POINT_WIDTH = 5;

function remainderOf(value: unknown): number {
  return typeof value === "bigint" ? Number(value - BigInt(Number(value))) : 0;
}

/**
 * The minimum or maximum of numbers. NaN is ignored, and −0 is less than 0. A minimum is stored as the maximum of the
 * negated values, so one loop finds both.
 */
export class Extreme extends ArrayAccumulator {
  readonly scansFor = "extreme";
  readonly #sign: Sign;

  constructor(sign: Sign) {
    super(VALUE_WIDTH);
    this.#sign = sign;
  }

  update({ doubles, column, runs: { count, ids, from, to } }: InputRows): void {
    const { present } = column;
    const halves = column.type === DataType.INT64 ? halvesOf(column.values) : undefined;
    const sign = this.#sign;
    for (let run = 0; run < count; run++) {
      const cell = ids[run] as number;
      const end = to[run] as number;
      let max = Number.NEGATIVE_INFINITY;
      let isFound = false;
      for (let row = from[run] as number; row < end; row++) {
        const value = sign * (doubles[row] as number);
        // NaN fails the comparison, and `Math.max` orders the two zeros.
        if (value >= max && hasBit(present, row)) {
          max = value === 0 ? Math.max(max, value) : value;
          isFound = true;
        }
      }
      if (!isFound) continue;
      if (halves === undefined || Math.abs(max) <= Number.MAX_SAFE_INTEGER) this.#offer(cell, max, 0);
      else
        for (let row = from[run] as number; row < end; row++)
          if (doubles[row] === sign * max && hasBit(present, row))
            this.#offer(cell, max, sign * remainderAt(halves, row));
    }
  }

  updateFromStatistics(cell: number, _base: bigint, statistics: ColumnStatistics): void {
    const sign = this.#sign;
    const value = sign > 0 ? statistics.max : statistics.min;
    if (value !== undefined) this.#offer(cell, sign * Number(value), sign * remainderOf(value));
  }

  merge({ numbers }: CellStates, cells: Uint32Array): void {
    for (let i = 0, at = 0; i < cells.length; i++, at += VALUE_WIDTH)
      if (numbers[at + IS_SET] === 1)
        this.#offer(cells[i] as number, numbers[at + VALUE] as number, numbers[at + REMAINDER] as number);
  }

  /** Equal doubles may still be different zeros, or different integers beyond 2^53. An empty cell must get its row. */
  ignores(cell: number, { count, min, max }: ColumnStatistics): boolean {
    const at = cell * VALUE_WIDTH;
    if (this.numbers[at + IS_SET] !== 1) return false;
    if (count === 0) return true;
    const bound = this.#sign * Number(this.#sign > 0 ? max : min);
    const own = this.numbers[at + VALUE] as number;
    return bound < own || (bound === own && own !== 0 && Math.abs(own) <= Number.MAX_SAFE_INTEGER);
  }

  #offer(cell: number, value: number, remainder: number): void {
    const { numbers } = this;
    const at = cell * VALUE_WIDTH;
    const max = numbers[at + VALUE] as number;
    if (numbers[at + IS_SET] === 0 || value > max) {
      numbers[at + IS_SET] = 1;
      numbers[at + VALUE] = value;
      numbers[at + REMAINDER] = remainder;
    } else if (value === max) {
      numbers[at + VALUE] = Math.max(max, value);
      numbers[at + REMAINDER] = Math.max(numbers[at + REMAINDER] as number, remainder);
    }
  }

  finish(cells: Uint32Array, type: SeriesType): Column {
    const { numbers } = this;
    const sign = this.#sign;
    const out = new NumberWriter(type, cells.length);
    for (let row = 0; row < cells.length; row++) {
      const at = (cells[row] as number) * VALUE_WIDTH;
      if (numbers[at + IS_SET] === 1)
        out.set(row, sign * (numbers[at + VALUE] as number), sign * (numbers[at + REMAINDER] as number));
    }
    return out.column();
  }
}

/** The point that a selector is comparing with a cell's. One reused array avoids boxing its numbers in calls. */
const candidate = Float64Array.of(1, 0, 0, 0, 0);

/** The memory of a string: its header and its entry in a map, and the maximum for each code unit. */
function stringBytes(text: string): number {
  return text === "" ? 0 : 48 + 2 * text.length;
}

/** Selects one point of any type for each cell. */
abstract class Selector extends ArrayAccumulator {
  /** False if only the time is needed, so that no text is decoded or retained. */
  keepsValues = true;
  protected readonly sign: Sign;
  readonly #hold: Hold;
  #texts: Map<number, string> | undefined;

  constructor(sign: Sign, hold: Hold) {
    super(POINT_WIDTH);
    this.sign = sign;
    this.#hold = hold;
  }

  /** True if the candidate, which has this text, replaces the point of a non-empty cell. */
  protected abstract prefersCandidate(cell: number, text: string): boolean;

  /** Positive if the candidate is later than the cell's point. */
  protected compareTime(cell: number): number {
    return this.#compare(cell, TIME_BASE) || this.#compare(cell, TIME_OFFSET);
  }

  /** Positive if the candidate's number is greater than the cell's. NaN is the greatest number. */
  protected compareNumber(cell: number): number {
    return this.#compare(cell, VALUE) || this.#compare(cell, REMAINDER);
  }

  #compare(cell: number, field: number): number {
    const offered = candidate[field] as number;
    const own = this.numbers[cell * POINT_WIDTH + field] as number;
    if (offered === own) return 0;
    return offered < own || Number.isNaN(own) ? -1 : 1;
  }

  protected textOf(cell: number): string {
    return this.#texts?.get(cell) ?? "";
  }

  protected offer(cell: number, text: string): void {
    const { numbers } = this;
    const at = cell * POINT_WIDTH;
    if (numbers[at + IS_SET] === 1 && !this.prefersCandidate(cell, text)) return;
    for (let field = 0; field < POINT_WIDTH; field++) numbers[at + field] = candidate[field] as number;
    this.#setText(cell, text);
  }

  #setText(cell: number, text: string): void {
    const before = this.textOf(cell);
    if (text === before) return;
    this.#texts ??= new Map();
    if (text === "") this.#texts.delete(cell);
    else this.#texts.set(cell, text);
    this.#hold(stringBytes(text) - stringBytes(before));
  }

  /** Returns a function that makes a row's value the candidate's, and returns its text. */
  protected loaderOf(column: Column): (row: number) => string {
    candidate[VALUE] = 0;
    candidate[REMAINDER] = 0;
    if (!this.keepsValues) return () => "";
    if (hasBytes(column)) return (row) => valueAt(column, row) as string;
    const halves = column.type === DataType.INT64 ? halvesOf(column.values) : undefined;
    return (row) => {
      candidate[VALUE] = halves === undefined ? (column.values[row] as number) : roundedAt(halves, row);
      if (halves !== undefined) candidate[REMAINDER] = remainderAt(halves, row);
      return "";
    };
  }

  /** Adds points whose times are an INT64 column. These are split differently from row times, so do not mix both. */
  addPoints(values: Column, times: Column, cells: Uint32Array): void {
    const load = this.loaderOf(values);
    const halves = halvesOf(times.values as BigInt64Array);
    for (let row = 0, rows = rowsOf(values); row < rows; row++) {
      if (!hasBit(values.present, row) || !hasBit(times.present, row)) continue;
      candidate[TIME_BASE] = roundedAt(halves, row);
      candidate[TIME_OFFSET] = remainderAt(halves, row);
      this.offer(cells[row] as number, load(row));
    }
  }

  override state(cells: Uint32Array): CellStates {
    const state = super.state(cells);
    return this.#texts === undefined ? state : { ...state, texts: Array.from(cells, (cell) => this.textOf(cell)) };
  }

  merge({ numbers, texts }: CellStates, cells: Uint32Array): void {
    for (let i = 0, at = 0; i < cells.length; i++, at += POINT_WIDTH) {
      if (numbers[at + IS_SET] === 0) continue;
      for (let field = 0; field < POINT_WIDTH; field++) candidate[field] = numbers[at + field] as number;
      this.offer(cells[i] as number, texts?.[i] ?? "");
    }
  }

  override release(cells: Uint32Array): void {
    super.release(cells);
    if (this.#texts !== undefined) for (const cell of cells) this.#setText(cell, "");
  }

  /** Returns the values of the points. */
  finish(cells: Uint32Array, type: SeriesType): Column {
    if (!isBytesType(storedType(type))) return this.#column(cells, type, VALUE);
    const texts = Array.from(cells, (cell) =>
      this.numbers[cell * POINT_WIDTH + IS_SET] === 1 ? this.textOf(cell) : null,
    );
    return columnFromValues(type, texts);
  }

  times(cells: Uint32Array): Column {
    return this.#column(cells, DataType.INT64, TIME_BASE);
  }

  /** Builds a column from a field and the one that follows it. */
  #column(cells: Uint32Array, type: SeriesType, field: number): Column {
    const { numbers } = this;
    const out = new NumberWriter(type, cells.length);
    for (let row = 0; row < cells.length; row++) {
      const at = (cells[row] as number) * POINT_WIDTH;
      if (numbers[at + IS_SET] === 1) out.set(row, numbers[at + field] as number, numbers[at + field + 1] as number);
    }
    return out.column();
  }
}

/**
 * The first or the last point. Among points of one time, the greatest value wins, so that the result does not depend on
 * how series are distributed over groups.
 */
export class EndPoint extends Selector {
  override keepsValues = false;

  protected prefersCandidate(cell: number, text: string): boolean {
    const order = this.sign * this.compareTime(cell) || this.compareNumber(cell);
    return order === 0 ? text > this.textOf(cell) : order > 0;
  }

  /** A point with the same time may have a greater value. An empty cell must get its row. */
  ignores(cell: number, _statistics: ColumnStatistics, { base, first, last }: TimeBounds): boolean {
    if (this.numbers[cell * POINT_WIDTH + IS_SET] !== 1) return false;
    candidate[TIME_BASE] = Number(base);
    candidate[TIME_OFFSET] = this.sign > 0 ? last : first;
    const order = this.sign * this.compareTime(cell);
    return order < 0 || (order === 0 && !this.keepsValues);
  }

  update({ column, times: { base, offsets }, runs }: InputRows): void {
    const { present } = column;
    const load = this.loaderOf(column);
    candidate[TIME_BASE] = Number(base);
    for (let run = 0; run < runs.count; run++) {
      const first = runs.from[run] as number;
      const last = (runs.to[run] as number) - 1;
      const step = (offsets[first] as number) <= (offsets[last] as number) ? -this.sign : this.sign;
      let isFound = false;
      for (let row = step > 0 ? first : last; row >= first && row <= last; row += step) {
        if (isFound && offsets[row] !== candidate[TIME_OFFSET]) break;
        if (!hasBit(present, row)) continue;
        isFound = true;
        candidate[TIME_OFFSET] = offsets[row] as number;
        this.offer(runs.ids[run] as number, load(row));
      }
    }
  }

  updateFromStatistics(cell: number, base: bigint, statistics: ColumnStatistics): void {
    const value = this.sign > 0 ? statistics.last : statistics.first;
    candidate[TIME_BASE] = Number(base);
    candidate[TIME_OFFSET] = this.sign > 0 ? statistics.lastTime : statistics.firstTime;
    candidate[VALUE] = typeof value === "string" ? 0 : Number(value);
    candidate[REMAINDER] = remainderOf(value);
    this.offer(cell, this.keepsValues && typeof value === "string" ? value : "");
  }
}

/** The earliest point with the least or the greatest value. NaN is ignored. */
export class ExtremePoint extends Selector {
  protected prefersCandidate(cell: number, text: string): boolean {
    const own = this.textOf(cell);
    if (text !== own) return this.sign > 0 ? comesBefore(own, text) : comesBefore(text, own);
    return (this.sign * this.compareNumber(cell) || -this.compareTime(cell)) > 0;
  }

  update({ doubles, column, times: { base, offsets }, runs }: InputRows): void {
    const { sign } = this;
    const isText = hasBytes(column);
    const compare = comparerOf(column);
    const load = this.loaderOf(column);
    candidate[TIME_BASE] = Number(base);
    for (let run = 0; run < runs.count; run++) {
      let best = -1;
      let max = Number.NEGATIVE_INFINITY;
      for (let row = runs.from[run] as number, end = runs.to[run] as number; row < end; row++) {
        // The doubles decide for most rows. Only ties need the exact comparison.
        const value = isText ? 0 : sign * (doubles[row] as number);
        if (!(value >= max && hasBit(column.present, row))) continue;
        const order = best < 0 || value > max ? 1 : sign * compare(row, best);
        if (order > 0 || (order === 0 && (offsets[row] as number) < (offsets[best] as number))) best = row;
        max = value;
      }
      if (best < 0) continue;
      candidate[TIME_OFFSET] = offsets[best] as number;
      this.offer(runs.ids[run] as number, load(best));
    }
  }
}

/** The sum of the values times the lengths of their intervals, which are the second column, and the sum of the lengths. */
export class WeightedSum extends ArrayAccumulator {
  constructor() {
    super(2);
  }

  update(rows: InputRows): void {
    const { count, ids, from, to } = rows.runs;
    const { present } = rows.column;
    const lengths = doublesOf(rows.columns[1] as Column);
    // Of a text, only the duration is asked for.
    const values = hasBytes(rows.column) ? lengths : rows.doubles;
    for (let run = 0; run < count; run++) {
      let sum = 0;
      let total = 0;
      for (let row = from[run] as number, end = to[run] as number; row < end; row++) {
        const length = lengths[row] as number;
        if (length === 0 || !hasBit(present, row)) continue;
        sum += (values[row] as number) * length;
        total += length;
      }
      this.#add(ids[run] as number, sum, total);
    }
  }

  merge({ numbers }: CellStates, cells: Uint32Array): void {
    for (let i = 0; i < cells.length; i++)
      this.#add(cells[i] as number, numbers[2 * i] as number, numbers[2 * i + 1] as number);
  }

  addPartials(means: Column, durations: Column, cells: Uint32Array): void {
    const values = doublesOf(means);
    const lengths = doublesOf(durations);
    for (let row = 0; row < values.length; row++) {
      const length = lengths[row] as number;
      if (hasBit(means.present, row)) this.#add(cells[row] as number, (values[row] as number) * length, length);
    }
  }

  #add(cell: number, sum: number, length: number): void {
    (this.numbers[2 * cell] as number) += sum;
    (this.numbers[2 * cell + 1] as number) += length;
  }

  /** A cell in which no value held is null. */
  finish(cells: Uint32Array, result: "sum" | "length" | "mean"): Column {
    const out = new NumberWriter(DataType.DOUBLE, cells.length);
    for (let row = 0; row < cells.length; row++) {
      const sum = this.numbers[2 * (cells[row] as number)] as number;
      const length = this.numbers[2 * (cells[row] as number) + 1] as number;
      if (length > 0) out.set(row, result === "mean" ? sum / length : result === "sum" ? sum : length);
    }
    return out.column();
  }
}
