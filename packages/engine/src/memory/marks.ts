import { type BlockView, ERA_SPAN, eraOf, type RowBatch, type RowFormat } from "@ringtide/tsfile";

/** A mark has three doubles and two 32-bit integers. Its times are offsets in its era. */
const DOUBLES = 4;
const FROM = 0;
const TO = 1;
const INDEX = 2;
const INTEGERS = 8;
const DEVICE = 6;
/** Its era, and in the low bits the number of log entries from its first row to its last. */
const ERA_AND_ENTRIES = 7;
const ENTRY_BITS = 16;
const MAX_ENTRIES = 2 ** ENTRY_BITS - 1;
/** Includes its share of `#newest`. */
const MARK_BYTES = 36;

const FIRST_SIZE = 256;
/** A reader that is older than all seals searches the whole ring. */
const MAX_SEALS = 4096;

/** The marks before number `next` have rows up to index `from`, and the others only rows after index `to`. */
interface Seal {
  readonly next: number;
  readonly from: number;
  to: number;
}

/** A copy of some marks. */
export class MarkList {
  readonly count: number;
  readonly #doubles: Float64Array;
  readonly #integers: Int32Array;
  readonly #bases = new Map<number, bigint>();

  constructor(integers: Int32Array) {
    this.count = integers.length / INTEGERS;
    this.#integers = integers;
    this.#doubles = new Float64Array(integers.buffer);
  }

  /** The log index of the mark's first row. */
  firstIndexAt(mark: number): number {
    const entries = (this.#integers[mark * INTEGERS + ERA_AND_ENTRIES] as number) & MAX_ENTRIES;
    return this.lastIndexAt(mark) - entries;
  }

  lastIndexAt(mark: number): number {
    return this.#doubles[mark * DOUBLES + INDEX] as number;
  }

  deviceIdAt(mark: number): number {
    return (this.#integers[mark * INTEGERS + DEVICE] as number) >>> 0;
  }

  fromAt(mark: number): bigint {
    return this.#baseAt(mark) + BigInt(this.#doubles[mark * DOUBLES + FROM] as number);
  }

  toAt(mark: number): bigint {
    return this.#baseAt(mark) + BigInt(this.#doubles[mark * DOUBLES + TO] as number);
  }

  #baseAt(mark: number): bigint {
    const era = (this.#integers[mark * INTEGERS + ERA_AND_ENTRIES] as number) >> ENTRY_BITS;
    let base = this.#bases.get(era);
    if (base === undefined) {
      base = BigInt(era) * ERA_SPAN;
      this.#bases.set(era, base);
    }
    return base;
  }
}

/**
 * A ring of the times at which devices have recently received rows. Files and memtables tell the same, but only as
 * precisely as a flush. The ring outlives flushes, and is never stored or replicated.
 */
export class Marks {
  readonly #joinTicks: number;
  /** A power of two, or 0 while no marks are kept. The ring grows up to it. */
  #capacity = 0;
  #size = 0;
  #doubles = new Float64Array(0);
  #integers = new Int32Array(0);
  /** The place of a device's newest mark, by the low bits of its id. It may have been overwritten since. */
  #newest = new Uint32Array(0);
  /** The place of the next mark, and the number of all marks so far. */
  #head = 0;
  #next = 0;
  /** The number of marks since the last seal, which may still be extended. */
  #open = 0;
  #seals: Seal[] = [];
  #coversAfter = Number.POSITIVE_INFINITY;

  /** A row extends its device's mark if it follows within `joinTicks`. */
  constructor(joinTicks: number) {
    this.#joinTicks = joinTicks;
  }

  /** The ring has all rows after this log index. */
  get coversAfter(): number {
    return this.#coversAfter;
  }

  /** Keeps marks for the entries after `index`, in at most `bytes`, or none with 0. A ring keeps its first capacity. */
  keep(bytes: number, index: number): void {
    const isWanted = bytes > 0;
    if (isWanted === this.#capacity > 0) return;
    this.#capacity = isWanted ? 2 ** (31 - Math.clz32(Math.max(1, bytes / MARK_BYTES))) : 0;
    this.#coversAfter = isWanted ? index : Number.POSITIVE_INFINITY;
    this.#integers = new Int32Array(0);
    this.#head = 0;
    this.#next = 0;
    this.#open = 0;
    this.#seals = [];
    this.#resize(Math.min(FIRST_SIZE, this.#capacity));
  }

  #resize(size: number): void {
    const integers = new Int32Array(size * INTEGERS);
    integers.set(this.#integers);
    this.#size = size;
    this.#integers = integers;
    this.#doubles = new Float64Array(integers.buffer);
    this.#newest = new Uint32Array(size);
  }

  addRows(index: number, batch: RowBatch<string | number>, devices: readonly { readonly id: number }[]): void {
    if (this.#capacity === 0) return;
    const { formats, starts, memory } = batch;
    for (let row = 0; row < devices.length; row++) {
      const format = formats[row] as RowFormat;
      const start = starts[row] as number;
      const offset = format.offsetAt(memory, start);
      this.#add((devices[row] as { readonly id: number }).id, index, format.eraAt(memory, start), offset, offset);
    }
  }

  addBlock(deviceId: number, index: number, { base, firstTime, lastTime }: BlockView): void {
    if (this.#capacity > 0) this.#add(deviceId, index, Number(base / ERA_SPAN), firstTime, lastTime);
  }

  #add(deviceId: number, index: number, era: number, from: number, to: number): void {
    const mask = this.#size - 1;
    const last = this.#newest[deviceId & mask] as number;
    const isOpen = ((this.#head - 1 - last) & mask) < this.#open;
    if (isOpen && this.#integers[last * INTEGERS + DEVICE] === (deviceId | 0)) {
      const gap = from - (this.#doubles[last * DOUBLES + TO] as number);
      const packed = this.#integers[last * INTEGERS + ERA_AND_ENTRIES] as number;
      const entries = (packed & MAX_ENTRIES) + index - (this.#doubles[last * DOUBLES + INDEX] as number);
      if (gap >= 0 && gap <= this.#joinTicks && packed >> ENTRY_BITS === era && entries <= MAX_ENTRIES) {
        this.#integers[last * INTEGERS + ERA_AND_ENTRIES] = (era << ENTRY_BITS) | entries;
        this.#doubles[last * DOUBLES + TO] = to;
        this.#doubles[last * DOUBLES + INDEX] = index;
        return;
      }
    }
    if (this.#head === this.#size) {
      if (this.#size < this.#capacity) this.#resize(2 * this.#size);
      else this.#head = 0;
    }
    const place = this.#head++;
    const doubles = this.#doubles;
    const overwritten = doubles[place * DOUBLES + INDEX] as number;
    if (overwritten > this.#coversAfter) this.#coversAfter = overwritten;
    doubles[place * DOUBLES + FROM] = from;
    doubles[place * DOUBLES + TO] = to;
    doubles[place * DOUBLES + INDEX] = index;
    this.#integers[place * INTEGERS + DEVICE] = deviceId;
    this.#integers[place * INTEGERS + ERA_AND_ENTRIES] = era << ENTRY_BITS;
    this.#newest[deviceId & (this.#size - 1)] = place;
    this.#next++;
    this.#open++;
  }

  /** Ends all marks, so that none has rows on both sides of `index`, which is the last applied entry. */
  seal(index: number): void {
    if (this.#capacity === 0) return;
    const last = this.#seals.at(-1);
    this.#open = 0;
    if (last?.next === this.#next) last.to = index;
    else if (this.#seals.push({ next: this.#next, from: index, to: index }) > MAX_SEALS) this.#seals.shift();
  }

  /**
   * Returns the marks of the entries in (after, upTo] that begin up to `maxTime`, or undefined if the ring may lack some.
   * There may be marks of later entries too.
   */
  between(after: number, upTo: number, maxTime: bigint): MarkList | undefined {
    if (after < this.#coversAfter) return undefined;
    const first = Math.max(this.#seals.findLast(({ from }) => from <= after)?.next ?? 0, this.#next - this.#size);
    const end = this.#seals.find(({ to }) => to >= upTo)?.next ?? this.#next;
    const maxEra = Number(eraOf(maxTime) / ERA_SPAN);
    const maxOffset = Number(maxTime - eraOf(maxTime));
    const doubles = this.#doubles;
    const integers = this.#integers;
    const mask = this.#size - 1;
    const places: number[] = [];
    for (let place = first % this.#size, left = end - first; left > 0; left--, place = (place + 1) & mask) {
      const era = (integers[place * INTEGERS + ERA_AND_ENTRIES] as number) >> ENTRY_BITS;
      if (era > maxEra || (era === maxEra && (doubles[place * DOUBLES + FROM] as number) > maxOffset)) continue;
      if ((doubles[place * DOUBLES + INDEX] as number) > after) places.push(place);
    }
    const copy = new Int32Array(places.length * INTEGERS);
    for (let mark = 0; mark < places.length; mark++) {
      const start = (places[mark] as number) * INTEGERS;
      for (let i = 0; i < INTEGERS; i++) copy[mark * INTEGERS + i] = integers[start + i] as number;
    }
    return new MarkList(copy);
  }
}
