/*
 * The devices and times of buffered rows, and their sort. It moves whole keys instead of row numbers, so that its passes
 * and the result read them sequentially.
 */

import { ERA_SPAN, type TimeVector } from "@ringtide/tsfile";
import type { Work } from "../../work.ts";
import type { Pass } from "./pass.ts";
import { SpareMemory } from "./spare-memory.ts";

/** The words of a key. All sort as unsigned numbers, so the high half of the time has its sign bit flipped. */
const TIME_LOW = 0;
const TIME_HIGH = 1;
const DEVICE = 2;
/** Where the values of the row are. */
const PLACE = 3;
const WORDS = 4;
/** A key, and the room that sorting it needs. */
export const KEY_BYTES = 2 * 4 * WORDS;

const SIGN_BIT = 1 << 31;
const WORD_SPAN = 2 ** 32;
/** The high half of a time ends with this many bits of its offset. The others are its era. */
const HIGH_OFFSET_BITS = Math.log2(Number(ERA_SPAN) / WORD_SPAN);
const HIGH_OFFSET_MASK = (1 << HIGH_OFFSET_BITS) - 1;

/** The counts of this many digits stay in the processor's second cache. */
const MAX_DIGIT_BITS = 16;
const MIN_DIGIT_BITS = 4;
/** A partition of at most this many rows is sorted by insertion. */
const FEW_ROWS = 32;
const ROWS_PER_STEP = 65_536;
const SPARE = new SpareMemory();
const NO_MEMORY = new ArrayBuffer(0);

/** The rows [from, to). */
interface Span {
  from: number;
  to: number;
}

/** Rows are in the order of their arrival until they are sorted. Devices are numbered from the first one of the pass. */
export class RowKeys {
  count = 0;
  #keys = new Int32Array(NO_MEMORY);
  #scratch = new Int32Array(NO_MEMORY);

  get capacityBytes(): number {
    return this.#keys.buffer.byteLength;
  }

  /** Makes room for this many more rows. */
  reserve(added: number): void {
    const keys = this.#keys;
    if (WORDS * (this.count + added) <= keys.length) return;
    this.#use(SPARE.take((this.count + added) * KEY_BYTES));
    this.#keys.set(keys.subarray(0, WORDS * this.count));
    SPARE.giveBack(keys.buffer);
  }

  release(): void {
    SPARE.giveBack(this.#keys.buffer);
    this.count = 0;
    this.#use(NO_MEMORY);
  }

  #use(memory: ArrayBuffer): void {
    const words = WORDS * Math.floor(memory.byteLength / KEY_BYTES);
    this.#keys = new Int32Array(memory, 0, words);
    this.#scratch = new Int32Array(memory, 4 * words, words);
  }

  /** Adds a row, for which there must be room. It takes the array, because V8 allocates a double that is passed. */
  add(device: number, era: number, offsets: Float64Array, row: number): void {
    const keys = this.#keys;
    const at = WORDS * this.count++;
    const offset = offsets[row] as number;
    keys[at + TIME_LOW] = offset;
    keys[at + TIME_HIGH] = ((era << HIGH_OFFSET_BITS) | (offset / WORD_SPAN)) ^ SIGN_BIT;
    keys[at + DEVICE] = device;
  }

  /** Gives the rows from `from` on places that are `width` apart. */
  setPlaces(from: number, first: number, width: number): void {
    const keys = this.#keys;
    for (let row = from, place = first; row < this.count; row++, place += width) keys[WORDS * row + PLACE] = place;
  }

  setPlace(row: number, place: number): void {
    this.#keys[WORDS * row + PLACE] = place;
  }

  deviceOf(row: number): number {
    return this.#keys[WORDS * row + DEVICE] as number;
  }

  placeOf(row: number): number {
    return this.#keys[WORDS * row + PLACE] as number;
  }

  eraOf(row: number): number {
    return ((this.#keys[WORDS * row + TIME_HIGH] as number) ^ SIGN_BIT) >> HIGH_OFFSET_BITS;
  }

  timeOf(row: number): bigint {
    return BigInt(this.eraOf(row)) * ERA_SPAN + BigInt(offsetAt(this.#keys, WORDS * row));
  }

  placesOf(from: number, to: number): Uint32Array {
    const places = new Uint32Array(to - from);
    for (let row = from; row < to; row++) places[row - from] = this.placeOf(row);
    return places;
  }

  /** The rows must be in one era. */
  timesOf(from: number, to: number): TimeVector {
    const keys = this.#keys;
    const offsets = new Float64Array(to - from);
    for (let row = from; row < to; row++) offsets[row - from] = offsetAt(keys, WORDS * row);
    return { base: BigInt(this.eraOf(from)) * ERA_SPAN, offsets };
  }

  /**
   * Orders the rows by partition, time and device, and keeps at most `maxRows` of each partition. It sorts all rows by
   * device, and then each partition by time, so that its rows stay in the caches.
   */
  *sort({ list, first, end, descending }: Pass, maxRows: number): Work<void> {
    const { count } = this;
    const partitionOf = list.partitionOf.subarray(first, end);
    yield* this.#sortByWord(DEVICE, { from: 0, to: count }, false);
    for (const span = { from: 0, to: 0 }; span.to < count; ) {
      this.#sortSmallPartitions(partitionOf, span, descending ? -1 : 1);
      yield* this.#sortByWord(TIME_LOW, span, descending);
      yield* this.#sortByWord(TIME_HIGH, span, descending);
      yield;
    }
    if (maxRows < count) this.#keepFirstOfPartitions(partitionOf, maxRows);
  }

  /** Restores the order of arrival. */
  sortByPlace(): Work<void> {
    return this.#sortByWord(PLACE, { from: 0, to: this.count }, false);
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
    const { count } = this;
    const partition = partitionOf[this.deviceOf(from)];
    if (partition === partitionOf[partitionOf.length - 1]) return count;
    let to = from + 1;
    while (to < count && partitionOf[this.deviceOf(to)] === partition) to++;
    return to;
  }

  #isInTimeOrder(from: number, to: number, sign: number): boolean {
    const keys = this.#keys;
    for (let row = from + 1; row < to; row++) if (sign * compareTimes(keys, row, keys, row - 1) < 0) return false;
    return true;
  }

  #sortByInsertion(from: number, to: number, sign: number): void {
    const keys = this.#keys;
    const held = this.#scratch;
    for (let next = from + 1; next < to; next++) {
      copyKey(keys, next, held, 0);
      let row = next;
      for (; row > from && sign * compareTimes(held, 0, keys, row - 1) < 0; row--) copyKey(keys, row - 1, keys, row);
      copyKey(held, 0, keys, row);
    }
  }

  /** A stable counting sort for each digit, from the lowest. The digits cover only the bits in which the rows differ. */
  *#sortByWord(word: number, { from, to }: Span, descending: boolean): Work<void> {
    if (to - from <= 1) return;
    const keys = this.#keys.subarray(WORDS * from, WORDS * to);
    const differing = differingBits(keys, word);
    if (differing === 0) return;
    const lowest = 31 - Math.clz32(differing & -differing);
    const end = 32 - Math.clz32(differing);
    const bits = digitBitsFor(end - lowest, to - from);
    let source = keys;
    let target = this.#scratch.subarray(0, keys.length);
    for (let shift = lowest; shift < end; shift += bits) {
      sortByDigit(source, target, { word, shift, mask: (1 << bits) - 1, flip: descending ? -1 : 0 });
      [source, target] = [target, source];
      if (to - from >= ROWS_PER_STEP) yield;
    }
    if (source !== keys) keys.set(source);
  }

  #keepFirstOfPartitions(partitionOf: Uint32Array, maxRows: number): void {
    const keys = this.#keys;
    let kept = 0;
    for (let row = 0, previous = -1, seen = 0; row < this.count; row++) {
      const partition = partitionOf[this.deviceOf(row)] as number;
      seen = partition === previous ? seen + 1 : 1;
      previous = partition;
      if (seen <= maxRows) copyKey(keys, row, keys, kept++);
    }
    this.count = kept;
  }
}

function offsetAt(keys: Int32Array, at: number): number {
  return ((keys[at + TIME_HIGH] as number) & HIGH_OFFSET_MASK) * WORD_SPAN + ((keys[at + TIME_LOW] as number) >>> 0);
}

function compareTimes(keys: Int32Array, row: number, others: Int32Array, other: number): number {
  const word = keys[WORDS * row + TIME_HIGH] === others[WORDS * other + TIME_HIGH] ? TIME_LOW : TIME_HIGH;
  const a = (keys[WORDS * row + word] as number) ^ SIGN_BIT;
  const b = (others[WORDS * other + word] as number) ^ SIGN_BIT;
  return a < b ? -1 : a > b ? 1 : 0;
}

function copyKey(source: Int32Array, row: number, target: Int32Array, targetRow: number): void {
  const from = (WORDS * row) | 0;
  const to = (WORDS * targetRow) | 0;
  target[to + TIME_LOW] = source[from + TIME_LOW] as number;
  target[to + TIME_HIGH] = source[from + TIME_HIGH] as number;
  target[to + DEVICE] = source[from + DEVICE] as number;
  target[to + PLACE] = source[from + PLACE] as number;
}

function differingBits(keys: Int32Array, word: number): number {
  const first = keys[word] as number;
  let bits = 0;
  for (let at = word; at < keys.length; at += WORDS) bits |= (keys[at] as number) ^ first;
  return bits;
}

/** The fewest that need the fewest passes, with about no more digits than there are rows. */
function digitBitsFor(keyBits: number, rows: number): number {
  const maxBits = Math.max(MIN_DIGIT_BITS, Math.min(MAX_DIGIT_BITS, 32 - Math.clz32(rows)));
  return Math.ceil(keyBits / Math.ceil(keyBits / maxBits));
}

/** Some bits of one word of a key. A `flip` of −1 reverses their order. */
interface Digit {
  readonly word: number;
  readonly shift: number;
  readonly mask: number;
  readonly flip: number;
}

/** Where the rows of each digit go. It is used without a pause, so all queries share it. */
const STARTS = new Int32Array(2 ** MAX_DIGIT_BITS + 1);

function sortByDigit(source: Int32Array, target: Int32Array, { word, shift, mask, flip }: Digit): void {
  const starts = STARTS;
  const rows = source.length / WORDS;
  starts.fill(0, 0, mask + 2);
  for (let row = 0; row < rows; row++)
    (starts[((((source[WORDS * row + word] as number) ^ flip) >>> shift) & mask) + 1] as number)++;
  for (let digit = 1; digit <= mask; digit++) (starts[digit] as number) += starts[digit - 1] as number;
  for (let row = 0; row < rows; row++) {
    const digit = (((source[WORDS * row + word] as number) ^ flip) >>> shift) & mask;
    copyKey(source, row, target, (starts[digit] as number)++);
  }
}
