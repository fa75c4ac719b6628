import {
  type Column,
  type ColumnBatch,
  columnAt,
  concatBatches,
  DataType,
  hasBytes,
  isPresent,
  sliceBatch,
  type TextVector,
  takeRows,
} from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import { batchBytes } from "../columns.ts";
import { rowsPerBatch } from "./merge.ts";

interface SortOptions {
  /** At least one key. Later keys break ties. */
  readonly keys: readonly SortKey[];
  /** The number of rows needed, or undefined for all. */
  readonly maxRows: number | undefined;
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
}

/** How many rows to buffer beyond 2x the needed rows before pruning. */
const SPARE_ROWS = 16384;
/** How much memory to use beyond 1.25x that of the needed rows before pruning. Long texts reach this limit first. */
const SPARE_BYTES = 4 << 20;
/** The sort overhead per row: its batch, plus its index and first key in both merge buffers. */
const PLACE_BYTES = 28;
/** The memory per key value. */
const KEY_BYTES = 16;

/** Sorts rows stably. It buffers all rows that the result may need, within the memory budget. */
export async function* sortRows(
  batches: AsyncIterable<ColumnBatch>,
  { keys, maxRows = Number.POSITIVE_INFINITY, budget, pacer }: SortOptions,
): AsyncGenerator<ColumnBatch> {
  const bytesOf = (batch: ColumnBatch) => batchBytes(batch) + (KEY_BYTES * keys.length + PLACE_BYTES) * batch.rows;
  const near = maxRows === Number.POSITIVE_INFINITY ? undefined : new NearRows(keys, maxRows);
  let buffered: ColumnBatch[] = [];
  let rows = 0;
  let [bytes, neededBytes] = [0, 0];
  for await (const batch of batches) {
    if (pacer.isDue) await pacer.pace();
    const needed = near?.of(batch) ?? batch;
    if (needed.rows === 0) continue;
    const size = bytesOf(needed);
    budget.reserve(size);
    buffered.push(needed);
    rows += needed.rows;
    bytes += size;
    const isMuch = rows >= 2 * maxRows + SPARE_ROWS || (rows > maxRows && bytes >= 1.25 * neededBytes + SPARE_BYTES);
    if (near === undefined || !isMuch) continue;
    const first: ColumnBatch[] = [];
    for await (const sorted of firstRows(buffered, keys, maxRows, pacer)) first.push(sorted);
    neededBytes = first.reduce((sum, one) => sum + bytesOf(one), 0);
    budget.release(bytes);
    budget.reserve(neededBytes);
    bytes = neededBytes;
    buffered = first;
    rows = maxRows;
    const end = first.at(-1);
    if (end !== undefined) near.endAt(end);
  }
  yield* firstRows(buffered, keys, Math.min(rows, maxRows), pacer);
  budget.release(bytes);
}

/** Prefilters the rows that may be within the limit. Most batches have few or none. */
class NearRows {
  readonly #keys: readonly SortKey[];
  readonly #leastOfFirstKey: LeastNumbers;
  /** The keys of the last row within the limit so far. Only rows that sort before it are needed. */
  #last: readonly KeyValues[] | undefined;

  constructor(keys: readonly SortKey[], maxRows: number) {
    this.#keys = keys;
    this.#leastOfFirstKey = new LeastNumbers(maxRows);
  }

  /** Records the last row of this batch as the last row within the limit so far. */
  endAt(batch: ColumnBatch): void {
    const last = sliceBatch(batch, batch.rows - 1, batch.rows);
    this.#last = this.#keys.map((key) => keyValues(last, key));
  }

  of(batch: ColumnBatch): ColumnBatch {
    const rows = this.#byFirstKey(batch);
    if (rows.length === 0) return { ...batch, rows: 0 };
    const some = rows.length === batch.rows ? batch : takeRows(batch, rows);
    const last = this.#last;
    if (last === undefined) return some;
    const values = this.#keys.map((key) => keyValues(some, key));
    const before = rows.map((_, row) => row).filter((row) => compareRows(values, row, last, 0) < 0);
    return before.length === some.rows ? some : takeRows(some, before);
  }

  #byFirstKey(batch: ColumnBatch): Uint32Array {
    const [key] = this.#keys;
    if (key === undefined) return new Uint32Array(0);
    const { numbers, sign } = firstNumbers(batch, key);
    const least = this.#leastOfFirstKey;
    const near: number[] = [];
    let { limit } = least;
    for (let row = 0; row < numbers.length; row++) {
      const number = orderOf(sign * (numbers[row] as number), sign);
      if (number > limit) continue;
      near.push(row);
      least.add(number);
      limit = least.limit;
    }
    // Filter again, because the limit was higher when the earlier rows were checked.
    return Uint32Array.from(near.filter((row) => orderOf(sign * (numbers[row] as number), sign) <= limit));
  }
}

/** `NaN` sorts as the largest number. */
function orderOf(number: number, sign: 1 | -1): number {
  return Number.isNaN(number) ? sign * Number.POSITIVE_INFINITY : number;
}

/** Sorts the rows and yields the first `maxRows`. */
async function* firstRows(
  batches: readonly ColumnBatch[],
  keys: readonly SortKey[],
  maxRows: number,
  pacer: QueryPacer,
): AsyncGenerator<ColumnBatch> {
  const rows = new BufferedRows(batches, keys);
  const order = (await rows.inOrder(pacer)).subarray(0, maxRows);
  const batchRows = rowsPerBatch(batches[0]?.columns.length ?? 1);
  for (let from = 0; from < order.length; ) {
    if (pacer.isDue) await pacer.pace();
    const next = rows.take(order.subarray(from, from + batchRows));
    from += next.rows;
    yield next;
  }
}

const ROWS_PER_YIELD = 4096;

/**
 * Row indexes being sorted, with the first number of their first key, so that most comparisons read adjacent memory.
 */
interface Sorted {
  readonly places: Uint32Array;
  readonly firsts: Float64Array;
}

interface Merge {
  one: number;
  other: number;
  at: number;
  readonly middle: number;
  readonly end: number;
}

/** Sorts buffered batches. It numbers their rows consecutively, and merge-sorts these indexes. */
class BufferedRows {
  readonly #batches: readonly ColumnBatch[];
  readonly #values: readonly (readonly KeyValues[])[];
  readonly #batchOf: Uint32Array;
  /** The index of the first row of each batch. */
  readonly #starts: readonly number[];

  constructor(batches: readonly ColumnBatch[], keys: readonly SortKey[]) {
    const starts: number[] = [];
    let count = 0;
    for (const { rows } of batches) {
      starts.push(count);
      count += rows;
    }
    this.#batches = batches;
    this.#values = batches.map((batch) => keys.map((key) => keyValues(batch, key)));
    this.#starts = starts;
    this.#batchOf = new Uint32Array(count);
    for (const [at, { rows }] of batches.entries()) {
      const start = starts[at] as number;
      this.#batchOf.fill(at, start, start + rows);
    }
  }

  /** Returns all row indexes in sorted order. The sort is stable. */
  async inOrder(pacer: QueryPacer): Promise<Uint32Array> {
    const count = this.#batchOf.length;
    let from: Sorted = { places: new Uint32Array(count), firsts: new Float64Array(count) };
    for (let place = 0; place < count; place++) from.places[place] = place;
    for (const [at, [values]] of this.#values.entries())
      if (values !== undefined) from.firsts.set(values.first, this.#starts[at]);
    let to: Sorted = { places: new Uint32Array(count), firsts: new Float64Array(count) };
    let ends = this.#runsIn(from);
    while (ends.length > 1) {
      let start = 0;
      for (let run = 0; run < ends.length; run += 2) {
        const middle = ends[run] as number;
        const end = ends[run + 1] ?? middle;
        const merge = { one: start, other: middle, at: start, middle, end };
        while (merge.at < end) {
          this.#mergeSome(from, to, merge);
          if (pacer.isDue) await pacer.pace();
        }
        start = end;
      }
      [from, to] = [to, from];
      ends = ends.filter((_, run) => run % 2 === 1 || run === ends.length - 1);
    }
    return from.places;
  }

  /** Finds the runs that are already sorted, reversing descending ones in place. Returns the end of each run. */
  #runsIn({ places, firsts }: Sorted): Uint32Array {
    const count = places.length;
    const isInOrder = (at: number) => this.#isInOrder(firsts[at - 1] as number, firsts[at] as number, at - 1, at);
    const ends = new Uint32Array(count);
    let runs = 0;
    for (let start = 0, end = 1; start < count; start = end++) {
      const isReverse = end < count && !isInOrder(end);
      while (end < count && isInOrder(end) !== isReverse) end++;
      if (isReverse) reverse(places, firsts, start, end);
      ends[runs++] = end;
    }
    return ends.slice(0, runs);
  }

  /** Merges up to ROWS_A_TURN rows of two runs, so that the caller can yield in between. */
  #mergeSome(from: Sorted, to: Sorted, merge: Merge): void {
    let { one, other, at } = merge;
    const { middle, end } = merge;
    const turn = Math.min(end, at + ROWS_PER_YIELD);
    const { places, firsts } = from;
    for (; at < turn; at++) {
      let isOne = other === end;
      if (!isOne && one < middle) {
        const first = firsts[one] as number;
        const second = firsts[other] as number;
        isOne =
          first < second ||
          (first === second && this.#isInOrder(first, second, places[one] as number, places[other] as number));
      }
      const next = isOne ? one++ : other++;
      to.places[at] = places[next] as number;
      to.firsts[at] = firsts[next] as number;
    }
    merge.one = one;
    merge.other = other;
    merge.at = at;
  }

  #isInOrder(first: number, second: number, a: number, b: number): boolean {
    if (first !== second) return first < second;
    const ofA = this.#batchOf[a] as number;
    const ofB = this.#batchOf[b] as number;
    const [rowOfA, rowOfB] = [a - (this.#starts[ofA] as number), b - (this.#starts[ofB] as number)];
    return compareRows(this.#values[ofA] ?? [], rowOfA, this.#values[ofB] ?? [], rowOfB) <= 0;
  }

  /** Returns the rows at these indexes, stopping before the first that is in another era. */
  take(places: Uint32Array): ColumnBatch {
    const counts = new Uint32Array(this.#batches.length);
    const base = this.#baseOf(places[0] as number);
    let count = 0;
    while (count < places.length && this.#baseOf(places[count] as number) === base) {
      const batch = this.#batchOf[places[count++] as number] as number;
      counts[batch] = (counts[batch] as number) + 1;
    }
    const next = new Uint32Array(counts.length);
    for (let batch = 1; batch < next.length; batch++)
      next[batch] = (next[batch - 1] as number) + (counts[batch - 1] as number);
    const starts = next.slice();
    const rows = new Uint32Array(count);
    const sources = new Uint32Array(count);
    for (let i = 0; i < count; i++) {
      const place = places[i] as number;
      const batch = this.#batchOf[place] as number;
      const at = next[batch] as number;
      rows[at] = place - (this.#starts[batch] as number);
      sources[i] = at;
      next[batch] = at + 1;
    }
    const parts = this.#batches.flatMap((batch, at) =>
      counts[at] === 0 ? [] : [takeRows(batch, rows.subarray(starts[at], next[at]))],
    );
    return takeRows(concatBatches(parts), sources);
  }

  #baseOf(place: number): bigint | undefined {
    return this.#batches[this.#batchOf[place] as number]?.times?.base;
  }
}

function reverse(places: Uint32Array, firsts: Float64Array, start: number, end: number): void {
  for (let low = start, high = end - 1; low < high; low++, high--) {
    const [place, first] = [places[low] as number, firsts[low] as number];
    places[low] = places[high] as number;
    firsts[low] = firsts[high] as number;
    places[high] = place;
    firsts[high] = first;
  }
}

/** Tracks the smallest `capacity` numbers seen so far, so that larger ones can be discarded early. */
class LeastNumbers {
  readonly #capacity: number;
  /** A binary max-heap. */
  #heap = new Float64Array(16);
  #count = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Numbers above this limit are not among the smallest. */
  get limit(): number {
    return this.#count < this.#capacity ? Number.POSITIVE_INFINITY : (this.#heap[0] as number);
  }

  /** The number must not be `NaN`. */
  add(number: number): void {
    if (this.#count < this.#capacity) this.#append(number);
    else if (number < (this.#heap[0] as number)) this.#replaceLargest(number);
  }

  #append(number: number): void {
    if (this.#count === this.#heap.length) {
      const larger = new Float64Array(2 * this.#count);
      larger.set(this.#heap);
      this.#heap = larger;
    }
    const heap = this.#heap;
    let at = this.#count++;
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      const larger = heap[parent] as number;
      if (larger >= number) break;
      heap[at] = larger;
      at = parent;
    }
    heap[at] = number;
  }

  #replaceLargest(number: number): void {
    const heap = this.#heap;
    const count = this.#count;
    let at = 0;
    for (let child = 1; child < count; child = 2 * at + 1) {
      if (child + 1 < count && (heap[child + 1] as number) > (heap[child] as number)) child++;
      const larger = heap[child] as number;
      if (larger <= number) break;
      heap[at] = larger;
      at = child;
    }
    heap[at] = number;
  }
}

export interface SortKey {
  /** The index of the column, or undefined for the row's timestamp. */
  readonly column: number | undefined;
  readonly descending: boolean;
  readonly nullsFirst: boolean;
}

/**
 * The values of a sort key, normalized to pairs of numbers: rows sort by the first, and ties by the second. Types,
 * directions and nulls are thus handled once, rather than in every comparison.
 */
interface KeyValues {
  readonly first: Float64Array;
  readonly second: Float64Array;
  /** Set for texts, of which the numbers encode only a prefix. */
  readonly texts: TextVector | undefined;
  readonly sign: 1 | -1;
}

const { POSITIVE_INFINITY: LAST } = Number;
/** `NaN` sorts as the largest number. */
const NOT_A_NUMBER = 1;
const MISSING = 2;
/** The bytes of text that each number encodes. */
const PREFIX_BYTES = 6;
const TWO_PREFIXES = 2 * PREFIX_BYTES;

function keyValues(batch: ColumnBatch, { column: at, descending, nullsFirst }: SortKey): KeyValues {
  const sign = descending ? -1 : 1;
  const [first, second] = [new Float64Array(batch.rows), new Float64Array(batch.rows)];
  const values: KeyValues = { first, second, texts: undefined, sign };
  if (at === undefined) {
    const base = Number(batch.times?.base ?? 0n);
    for (let row = 0; row < batch.rows; row++) setSum(values, row, base, batch.times?.offsets[row] ?? 0);
    return values;
  }
  const column = columnAt(batch, at);
  setValues(values, column);
  if (column.present !== undefined) {
    const end = nullsFirst ? -1 : 1;
    for (let row = 0; row < batch.rows; row++) {
      if (isPresent(column, row)) continue;
      first[row] = end * LAST;
      second[row] = end * MISSING;
    }
  }
  return hasBytes(column) ? { ...values, texts: column.values } : values;
}

/** Returns each row's first number, still to be multiplied by `sign`. Numeric columns are used without copying. */
function firstNumbers(
  batch: ColumnBatch,
  key: SortKey,
): { readonly numbers: Float64Array | Float32Array | Int32Array; readonly sign: 1 | -1 } {
  const column = key.column === undefined ? undefined : columnAt(batch, key.column);
  const isPlain =
    column?.type === DataType.DOUBLE || column?.type === DataType.FLOAT || column?.type === DataType.INT32;
  if (isPlain && column.present === undefined) return { numbers: column.values, sign: key.descending ? -1 : 1 };
  return { numbers: keyValues(batch, key).first, sign: 1 };
}

type Numbers = Omit<KeyValues, "texts">;

function setValues(numbers: Numbers, column: Column): void {
  const { first, second, sign } = numbers;
  if (hasBytes(column)) {
    for (let row = 0; row < first.length; row++) {
      first[row] = sign * prefixOf(column.values, row, 0);
      second[row] = sign * prefixOf(column.values, row, PREFIX_BYTES);
    }
  } else if (column.type === DataType.INT64) {
    const { buffer, byteOffset, length } = column.values;
    const halves = new Int32Array(buffer, byteOffset, 2 * length);
    for (let row = 0; row < first.length; row++)
      setSum(numbers, row, (halves[2 * row + 1] as number) * 2 ** 32, (halves[2 * row] as number) >>> 0);
  } else {
    const { values } = column;
    for (let row = 0; row < first.length; row++) {
      const value = values[row] as number;
      first[row] = sign * value;
      if (!Number.isNaN(value)) continue;
      first[row] = sign * LAST;
      second[row] = sign * NOT_A_NUMBER;
    }
  }
}

/** The sum may exceed the 53 bits of a double, so the second number holds the rounding error. */
function setSum({ first, second, sign }: Numbers, row: number, high: number, low: number): void {
  const sum = high + low;
  first[row] = sign * sum;
  second[row] = sign * (low - (sum - high));
}

/** Encodes a prefix in base 257, so that a text that ends within it sorts before longer ones. */
function prefixOf({ offsets, bytes }: TextVector, row: number, from: number): number {
  const start = (offsets[row] as number) + from;
  const end = offsets[row + 1] as number;
  let prefix = 0;
  for (let at = start; at < start + PREFIX_BYTES; at++)
    prefix = prefix * 257 + (at < end ? (bytes[at] as number) + 1 : 0);
  return prefix;
}

/** Compares row `i` of `a` with row `j` of `b`: negative if it sorts first, 0 if they are equal. */
function compareValues(a: KeyValues, i: number, b: KeyValues, j: number): number {
  const firstOfA = a.first[i] as number;
  const firstOfB = b.first[j] as number;
  if (firstOfA !== firstOfB) return firstOfA < firstOfB ? -1 : 1;
  const secondOfA = a.second[i] as number;
  const secondOfB = b.second[j] as number;
  if (secondOfA !== secondOfB) return secondOfA < secondOfB ? -1 : 1;
  if (a.texts === undefined || b.texts === undefined || Math.abs(firstOfA) === LAST) return 0;
  return a.sign * compareEnds(a.texts, i, b.texts, j);
}

/** Compares the bytes after the prefixes. UTF-8 byte order equals code point order. */
function compareEnds(a: TextVector, i: number, b: TextVector, j: number): number {
  const endOfA = a.offsets[i + 1] as number;
  const endOfB = b.offsets[j + 1] as number;
  let atA = (a.offsets[i] as number) + TWO_PREFIXES;
  let atB = (b.offsets[j] as number) + TWO_PREFIXES;
  for (; atA < endOfA && atB < endOfB; atA++, atB++) {
    const difference = (a.bytes[atA] as number) - (b.bytes[atB] as number);
    if (difference !== 0) return difference;
  }
  return Math.max(endOfA - atA, 0) - Math.max(endOfB - atB, 0);
}

/** Compares row `i` of `a` with row `j` of `b` by all keys: negative if it sorts first. */
function compareRows(a: readonly KeyValues[], i: number, b: readonly KeyValues[], j: number): number {
  for (let key = 0; key < a.length; key++) {
    const order = compareValues(a[key] as KeyValues, i, b[key] as KeyValues, j);
    if (order !== 0) return order;
  }
  return 0;
}
