/* The devices and times of buffered rows, and their sort. */

import type { Work } from "../../work.ts";
import type { Pass } from "./pass.ts";
import { SpareMemory } from "./spare-memory.ts";

/** A row's entries in all arrays of `RowKeys`. */
export const KEY_BYTES = 28;
/** The counts of this many digits stay in the processor's first cache. */
const MAX_DIGIT_BITS = 11;
const MIN_DIGIT_BITS = 4;
const SPARE = new SpareMemory();
const NO_MEMORY = new ArrayBuffer(0);

type Numbers = Float64Array | Uint32Array | Int16Array;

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
   * Returns the rows by partition, time and device, at most `maxRows` of each partition. These are stable counting sorts,
   * from the last key to the first. The result is valid until the keys change.
   */
  *sort({ list, first, end, partition, endPartition, descending }: Pass, maxRows: number): Work<Uint32Array> {
    const { count, devices } = this;
    const partitionOf = list.partitionOf.subarray(first, end);
    const order = this.#order;
    for (let row = 0; row < count; row++) order[row] = row;
    yield* this.#sortByIntegers(devices, false);
    if (!this.#isInTimeOrder(partitionOf, descending ? -1 : 1)) {
      yield* this.#sortByIntegers(this.offsets, descending);
      if (this.hasSeveralEras) yield* this.#sortByIntegers(this.eras, descending);
      if (endPartition - partition > 1) yield* this.#sortByPartition(partitionOf, partition, endPartition);
    }
    const sorted = this.#order.subarray(0, count);
    return maxRows >= count ? sorted : firstOfPartitions(sorted, devices, partitionOf, maxRows);
  }

  /** Rows that are ordered by device usually are, if each partition is one device. */
  #isInTimeOrder(partitionOf: Uint32Array, sign: number): boolean {
    const { count, devices, offsets, eras } = this;
    const order = this.#order;
    for (let at = 1; at < count; at++) {
      const before = order[at - 1] as number;
      const row = order[at] as number;
      if (partitionOf[devices[row] as number] !== partitionOf[devices[before] as number]) continue;
      const eraDistance = (eras[row] as number) - (eras[before] as number);
      if (sign * (eraDistance || (offsets[row] as number) - (offsets[before] as number)) < 0) return false;
    }
    return true;
  }

  /** The keys must be less than 2^53 apart. */
  *#sortByIntegers(keys: Numbers, descending: boolean): Work<void> {
    const { min, max } = rangeOf(keys, this.count);
    const radix = this.#radix;
    for (let unit = 1; unit <= max - min; unit *= radix) {
      findDigits(keys, this.#digits.subarray(0, this.count), descending ? max : min, unit, radix);
      this.#sortByDigits();
      yield;
    }
  }

  *#sortByPartition(partitionOf: Uint32Array, first: number, end: number): Work<void> {
    const radix = this.#radix;
    for (let unit = 1; unit < end - first; unit *= radix) {
      findPartitionDigits(this.devices, partitionOf, this.#digits.subarray(0, this.count), first, unit, radix);
      this.#sortByDigits();
      yield;
    }
  }

  /** Few rows get few counts. */
  get #radix(): number {
    return 1 << Math.max(MIN_DIGIT_BITS, Math.min(MAX_DIGIT_BITS, 32 - Math.clz32(this.count)));
  }

  #sortByDigits(): void {
    const { count } = this;
    const digits = this.#digits;
    const order = this.#order;
    const sorted = this.#nextOrder;
    const radix = this.#radix;
    STARTS.fill(0, 0, radix + 1);
    for (let row = 0; row < count; row++) (STARTS[(digits[row] as number) + 1] as number)++;
    for (let digit = 1; digit < radix; digit++) (STARTS[digit] as number) += STARTS[digit - 1] as number;
    for (let at = 0; at < count; at++) {
      const row = order[at] as number;
      sorted[(STARTS[digits[row] as number] as number)++] = row;
    }
    this.#order = sorted;
    this.#nextOrder = order;
  }
}

/** Where the rows of each digit go. It is used without a pause, so all queries share it. */
const STARTS = new Int32Array(2 ** MAX_DIGIT_BITS + 1);

function rangeOf(keys: Numbers, count: number): { readonly min: number; readonly max: number } {
  let min = Number.POSITIVE_INFINITY;
  let max = Number.NEGATIVE_INFINITY;
  for (let row = 0; row < count; row++) {
    const key = keys[row] as number;
    if (key < min) min = key;
    if (key > max) max = key;
  }
  return { min, max };
}

/** Sets one digit of each key's distance from `origin`. `unit` is a power of two, so its inverse is exact. */
function findDigits(keys: Numbers, digits: Uint16Array, origin: number, unit: number, radix: number): void {
  const inverse = 1 / unit;
  for (let row = 0; row < digits.length; row++)
    digits[row] = (Math.abs((keys[row] as number) - origin) * inverse) & (radix - 1);
}

function findPartitionDigits(
  devices: Uint32Array,
  partitionOf: Uint32Array,
  digits: Uint16Array,
  first: number,
  unit: number,
  radix: number,
): void {
  const shift = 31 - Math.clz32(unit);
  for (let row = 0; row < digits.length; row++)
    digits[row] = (((partitionOf[devices[row] as number] as number) - first) >>> shift) & (radix - 1);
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
