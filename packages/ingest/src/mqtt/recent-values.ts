import { ByteCache, murmur3 } from "@ringtide/common";
import type { Layout, ParsedRows } from "../rows/parsed-rows.ts";

/** An entry of the table has two words for the hash of its series and time, and one for the hash of its value. */
const ENTRY_WORDS = 3;
const BUCKET_ENTRIES = 5;
/** A bucket is as long as a cache line. Its last word says which entry is replaced next. */
const BUCKET_WORDS = 16;
const BUCKETS = 2 ** 17;
/** A row in the log has the distance to its device's previous row, its number of values, its time, and their hashes. */
const HEADER_WORDS = 4;
const LOG_WORDS = 2 ** 20;
const LOG_MASK = LOG_WORDS - 1;
const DEVICE_BYTES = 64 * 1024 * 1024;
const FIRST_FACTOR = 0x9e3779b1;
const SECOND_FACTOR = 0x85ebca6b;
const NEVER = Number.NEGATIVE_INFINITY;

interface Device {
  readonly firstHash: number;
  readonly secondHash: number;
  latestTime: number;
  /** The position in the log of its last row that is not in the table. */
  logged: number;
}

/** How some values compare to those that their series have at some time. */
type Comparison = "unknown" | "same" | "different";

/** Consecutive rows of a batch. */
export interface Rows {
  readonly batch: ParsedRows;
  readonly fromRow: number;
  readonly toRow: number;
  /** The rows that may still be discarded. `compare` finds their values, but they neither replace others nor are replaced. */
  readonly undecided: ReadonlyMap<number, unknown>;
}

/**
 * Remembers which value each series had at each time, so that overwriting is noticed without a read. It keeps hashes of
 * the last few hundred thousand values in 12 MiB.
 *
 * A row that is later than all others of its device overwrites nothing. Such rows are only appended to a circular log,
 * because the hash table costs a cache miss per value. They move to the table when their device repeats a time.
 */
export class RecentValues {
  /** The positions, among the values of the rows, of those that the last `compare` or `record` found different. */
  readonly differing: number[] = [];
  readonly #devices = new ByteCache<Device>(DEVICE_BYTES);
  readonly #table = new Int32Array(BUCKETS * BUCKET_WORDS);
  readonly #log = new Int32Array(LOG_WORDS);
  #logEnd = 0;
  readonly #time = new BigInt64Array(1);
  readonly #timeWords = new Int32Array(this.#time.buffer);
  readonly #rowDevices: Device[] = [];

  /** Remembers rows if each is the latest of its device. Otherwise it returns false, and they need `record`. */
  recordIfLatest({ batch, fromRow, toRow, undecided }: Rows, time: bigint): boolean {
    const ticks = Number(time);
    for (let row = fromRow; row < toRow; row++) {
      const device = this.#deviceOf(batch, row);
      if (ticks <= device.latestTime || (undecided.size > 0 && undecided.has(row))) return false;
      device.latestTime = ticks;
      this.#rowDevices[row - fromRow] = device;
    }
    this.#time[0] = time;
    for (let row = fromRow; row < toRow; row++) this.#append(this.#rowDevices[row - fromRow] as Device, batch, row);
    return true;
  }

  compare(rows: Rows, time: bigint): Comparison {
    return this.#visit(rows, time, false);
  }

  /** Like `compare`, and then remembers the values in place of the earlier ones. */
  record(rows: Rows, time: bigint): Comparison {
    return this.#visit(rows, time, true);
  }

  #deviceOf(batch: ParsedRows, row: number): Device {
    const path = batch.devices[row] as string;
    const known = this.#devices.get(path);
    if (known !== undefined) return known;
    const device = {
      firstHash: murmur3(path, 1) | 0,
      secondHash: murmur3(path, 2) | 0,
      latestTime: NEVER,
      logged: NEVER,
    };
    this.#devices.put(path, device, 96);
    return device;
  }

  #append(device: Device, batch: ParsedRows, row: number): void {
    const log = this.#log;
    const names = hashesOf(batch.layouts[row] as Layout);
    const start = batch.starts[row] as number;
    let at = this.#logEnd & LOG_MASK;
    log[at++] = Math.min(this.#logEnd - device.logged, LOG_WORDS);
    log[at++ & LOG_MASK] = names.length;
    log[at++ & LOG_MASK] = this.#timeWords[0] as number;
    log[at++ & LOG_MASK] = this.#timeWords[1] as number;
    for (let i = 0; i < names.length; i++) {
      log[at++ & LOG_MASK] = names[i] as number;
      log[at++ & LOG_MASK] = batch.hashAt(start + i);
    }
    device.logged = this.#logEnd;
    this.#logEnd += HEADER_WORDS + 2 * names.length;
  }

  /** Moves the rows of a device from the log to the table, the oldest first. */
  #index(device: Device): void {
    const word = (at: number): number => this.#log[at & LOG_MASK] as number;
    const positions: number[] = [];
    for (let at = device.logged; this.#logEnd - at <= LOG_WORDS; at -= word(at)) positions.push(at);
    device.logged = NEVER;
    for (const start of positions.reverse()) {
      this.#timeWords[0] = word(start + 2);
      this.#timeWords[1] = word(start + 3);
      const end = start + HEADER_WORDS + 2 * word(start + 1);
      for (let at = start + HEADER_WORDS; at < end; at += 2) this.#lookUp(device, word(at), word(at + 1), true);
    }
  }

  #visit({ batch, fromRow, toRow, undecided }: Rows, time: bigint, records: boolean): Comparison {
    this.differing.length = 0;
    let isKnown = false;
    let position = 0;
    for (let row = fromRow; row < toRow; row++) {
      const device = this.#deviceOf(batch, row);
      if (device.logged !== NEVER) this.#index(device);
      if (records) device.latestTime = Math.max(device.latestTime, Number(time));
      this.#time[0] = time;
      const names = hashesOf(batch.layouts[row] as Layout);
      const start = batch.starts[row] as number;
      const isUndecided = undecided.has(row);
      for (let i = 0; i < names.length; i++, position++) {
        const name = names[i] as number;
        const value = batch.hashAt(start + i);
        // Undecided values are kept apart, under the complement of their name's hash.
        if (records && isUndecided) {
          this.#lookUp(device, ~name, value, true);
          continue;
        }
        let comparison = this.#lookUp(device, name, value, records);
        if (comparison === "unknown" && !records) comparison = this.#lookUp(device, ~name, value, false);
        isKnown ||= comparison !== "unknown";
        if (comparison === "different") this.differing.push(position);
      }
    }
    if (!isKnown) return "unknown";
    return this.differing.length === 0 ? "same" : "different";
  }

  /** Compares one value at the time in `#time`. */
  #lookUp(device: Device, name: number, value: number, records: boolean): Comparison {
    const table = this.#table;
    const first = this.#keyOf(device.firstHash, name, FIRST_FACTOR);
    const second = this.#keyOf(device.secondHash, name, SECOND_FACTOR);
    const bucket = (first & (BUCKETS - 1)) * BUCKET_WORDS;
    const end = bucket + BUCKET_ENTRIES * ENTRY_WORDS;
    for (let entry = bucket; entry < end; entry += ENTRY_WORDS) {
      if (table[entry] !== first || table[entry + 1] !== second) continue;
      if (table[entry + 2] === value) return "same";
      if (records) table[entry + 2] = value;
      return "different";
    }
    if (records) {
      const oldest = table[end] as number;
      const entry = bucket + oldest * ENTRY_WORDS;
      table[end] = (oldest + 1) % BUCKET_ENTRIES;
      table[entry] = first;
      table[entry + 1] = second;
      table[entry + 2] = value;
    }
    return "unknown";
  }

  #keyOf(deviceHash: number, name: number, factor: number): number {
    const series = mixed(deviceHash, name, factor);
    return mixed(mixed(series, this.#timeWords[0] as number, factor), this.#timeWords[1] as number, factor);
  }
}

const nameHashes = new WeakMap<Layout, Int32Array>();

function hashesOf(layout: Layout): Int32Array {
  const known = nameHashes.get(layout);
  if (known !== undefined) return known;
  const hashes = Int32Array.from(layout.measurements, (name) => murmur3(name, 0));
  nameHashes.set(layout, hashes);
  return hashes;
}

function mixed(hash: number, word: number, factor: number): number {
  const product = Math.imul(hash ^ word, factor);
  return product ^ (product >>> 15);
}
