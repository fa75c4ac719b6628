/* The devices and times of buffered rows, and their sort. */

import type { Work } from "../../work.ts";
import type { Pass } from "./pass.ts";
import { SpareMemory } from "./spare-memory.ts";

/** A row's entries in all arrays of `RowKeys`. */
export const KEY_BYTES = 28;
/** The counts of this many digits stay in the processor's second cache. */
const MAX_DIGIT_BITS = 16;
const MIN_DIGIT_BITS = 4;
/** A partition of at most this many rows is sorted by insertion. */
const FEW_ROWS = 32;
const ROWS_PER_STEP = 65_536;
const SPARE = new SpareMemory();
const NO_MEMORY = new ArrayBuffer(0);

type Numbers = Float64Array | Uint32Array | Int16Array;

/** The positions [from, to) of the order. */
interface Span {
  from: number;
  to: number;
}

/** Rows are numbered in the order of their arrival, and devices from the first one of the pass. */
export class RowKeys {
  count = 0;
  /** A time is the number of its era, and its offset in that. */
  offsets = new Float64Array(NO_MEMORY);
  eras = new Int16Array(NO_MEMORY);
  devices = new Uint32Array(NO_MEMORY);
  /** Where the values of each row are. */
  places = new Uint32Array(NO_MEMORY);
  /** False if all rows are in one era. */
  hasSeveralEras = false;
  #order = new Uint32Array(NO_MEMORY);
  #nextOrder = new Uint32Array(NO_MEMORY);
  #digits = new Uint16Array(NO_MEMORY);

  get capacityBytes(): number {
    return this.offsets.buffer.byteLength;
  }

  /** Makes room for this many more rows. */
  reserve(added: number): void {
    const { count, offsets, eras, devices, places } = this;
    if (count + added <= offsets.length) return;
    const memory = SPARE.take((count + added) * KEY_BYTES);
    this.#use(memory);
    this.offsets.set(offsets.subarray(0, count));
    this.eras.set(eras.subarray(0, count));
    this.devices.set(devices.subarray(0, count));
    this.places.set(places.subarray(0, count));
    SPARE.giveBack(offsets.buffer);
  }

  release(): void {
    SPARE.giveBack(this.offsets.buffer);
    this.count = 0;
    this.#use(NO_MEMORY);
  }

  #use(memory: ArrayBuffer): void {
    const rows = Math.floor(memory.byteLength / KEY_BYTES);
    this.offsets = new Float64Array(memory, 0, rows);
    this.devices = new Uint32Array(memory, 8 * rows, rows);
    this.places = new Uint32Array(memory, 12 * rows, rows);
    this.#order = new Uint32Array(memory, 16 * rows, rows);
    this.#nextOrder = new Uint32Array(memory, 20 * rows, rows);
    this.eras = new Int16Array(memory, 24 * rows, rows);
    this.#digits = new Uint16Array(memory, 26 * rows, rows);
  }

  /** Keeps only these rows, which must ascend. */
  keep(rows: Uint32Array): void {
    const { offsets, eras, devices, places } = this;
    for (let at = 0; at < rows.length; at++) {
      const row = rows[at] as number;
      offsets[at] = offsets[row] as number;
      eras[at] = eras[row] as number;
      devices[at] = devices[row] as number;
      places[at] = places[row] as number;
    }
    this.count = rows.length;
  }

  /**
   * Returns the rows by partition, time and device, at most `maxRows` of each partition. It sorts all rows by device, and
   * then each partition by time, so that its rows stay in the caches. The result is valid until the keys change.
   */
  *sort({ list, first, end, descending }: Pass, maxRows: number): Work<Uint32Array> {
    const { count, devices } = this;
    const partitionOf = list.partitionOf.subarray(first, end);
    const order = this.#order.subarray(0, count);
    for (let row = 0; row < count; row++) order[row] = row;
    yield* this.#sortByIntegers(devices, { from: 0, to: count }, false);
    for (const span = { from: 0, to: 0 }; span.to < count; ) {
      this.#sortSmallPartitions(partitionOf, span, descending ? -1 : 1);
      yield* this.#sortByIntegers(this.offsets, span, descending);
      if (this.hasSeveralEras) yield* this.#sortByIntegers(this.eras, span, descending);
      yield;
    }
    return maxRows >= count ? order : firstOfPartitions(order, devices, partitionOf, maxRows);
  }

  /** Continues after `span`, and moves it to the next large partition that is out of order. For a pause, it is left empty. */
  #sortSmallPartitions(partitionOf: Uint32Array, span: Span, sign: number): void {
    const last = Math.min(this.count, span.to + ROWS_PER_STEP);
    let from = span.to;
    let to = from;
    for (; from < last; from = to) {
      to = this.#endOfPartition(partitionOf, from);
      if (to - from <= FEW_ROWS) this.#sortByInsertion(from, to, sign);
      else if (!this.#isInTimeOrder(from, to, sign)) break;
    }
    span.from = from;
    span.to = to;
  }

  #endOfPartition(partitionOf: Uint32Array, from: number): number {
    const { count, devices } = this;
    const order = this.#order;
    const partition = partitionOf[devices[order[from] as number] as number];
    if (partition === partitionOf[partitionOf.length - 1]) return count;
    let to = from + 1;
    while (to < count && partitionOf[devices[order[to] as number] as number] === partition) to++;
    return to;
  }

  #compareTimes(row: number, other: number): number {
    const { offsets, eras } = this;
    const eraDistance = this.hasSeveralEras ? (eras[row] as number) - (eras[other] as number) : 0;
    return eraDistance === 0 ? (offsets[row] as number) - (offsets[other] as number) : eraDistance;
  }

  #isInTimeOrder(from: number, to: number, sign: number): boolean {
    const order = this.#order;
    for (let at = from + 1; at < to; at++)
      if (sign * this.#compareTimes(order[at] as number, order[at - 1] as number) < 0) return false;
    return true;
  }

  #sortByInsertion(from: number, to: number, sign: number): void {
    const order = this.#order;
    for (let next = from + 1; next < to; next++) {
      const row = order[next] as number;
      let at = next;
      for (; at > from && sign * this.#compareTimes(row, order[at - 1] as number) < 0; at--)
        order[at] = order[at - 1] as number;
      order[at] = row;
    }
  }

  /** A stable counting sort for each digit, from the lowest. The keys must be less than 2^53 apart. */
  *#sortByIntegers(keys: Numbers, { from, to }: Span, descending: boolean): Work<void> {
    if (to - from <= 1) return;
    const rows = this.#order.subarray(from, to);
    const sorted = this.#nextOrder.subarray(0, rows.length);
    const { min, max } = rangeOf(keys, rows);
    const radix = radixFor(max - min, rows.length);
    for (let unit = 1; unit <= max - min; unit *= radix) {
      findDigits(keys, rows, this.#digits, descending ? max : min, unit, radix);
      sortByDigits(rows, this.#digits, radix, sorted);
      rows.set(sorted);
      if (rows.length >= ROWS_PER_STEP) yield;
    }
  }
}

/** The smallest that needs the fewest passes, but about no more digits than there are rows. */
function radixFor(maxKey: number, rows: number): number {
  const keyBits = Math.max(1, Math.ceil(Math.log2(maxKey + 1)));
  const maxBits = Math.max(MIN_DIGIT_BITS, Math.min(MAX_DIGIT_BITS, 32 - Math.clz32(rows)));
  return 1 << Math.ceil(keyBits / Math.ceil(keyBits / maxBits));
}

/** Where the rows of each digit go. It is used without a pause, so all queries share it. */
const STARTS = new Int32Array(2 ** MAX_DIGIT_BITS + 1);

function rangeOf(keys: Numbers, rows: Uint32Array): { readonly min: number; readonly max: number } {
  let min = Number.POSITIVE_INFINITY;
  let max = Number.NEGATIVE_INFINITY;
  for (let at = 0; at < rows.length; at++) {
    const key = keys[rows[at] as number] as number;
    if (key < min) min = key;
    if (key > max) max = key;
  }
  return { min, max };
}

/** Sets one digit of each key's distance from `origin`. `unit` is a power of two, so its inverse is exact. */
function findDigits(
  keys: Numbers,
  rows: Uint32Array,
  digits: Uint16Array,
  origin: number,
  unit: number,
  radix: number,
): void {
  const inverse = 1 / unit;
  for (let at = 0; at < rows.length; at++)
    digits[at] = (Math.abs((keys[rows[at] as number] as number) - origin) * inverse) & (radix - 1);
}

function sortByDigits(rows: Uint32Array, digits: Uint16Array, radix: number, sorted: Uint32Array): void {
  STARTS.fill(0, 0, radix + 1);
  for (let at = 0; at < rows.length; at++) (STARTS[(digits[at] as number) + 1] as number)++;
  for (let digit = 1; digit < radix; digit++) (STARTS[digit] as number) += STARTS[digit - 1] as number;
  for (let at = 0; at < rows.length; at++) sorted[(STARTS[digits[at] as number] as number)++] = rows[at] as number;
}

function firstOfPartitions(
  order: Uint32Array,
  devices: Uint32Array,
  partitionOf: Uint32Array,
  max: number,
): Uint32Array {
  let kept = 0;
  for (let at = 0, previous = -1, seen = 0; at < order.length; at++) {
    const row = order[at] as number;
    const partition = partitionOf[devices[row] as number] as number;
    seen = partition === previous ? seen + 1 : 1;
    previous = partition;
    if (seen <= max) order[kept++] = row;
  }
  return order.subarray(0, kept);
}
