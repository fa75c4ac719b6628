import { murmur3 } from "@ringtide/common";
import type { Layout, RowBatch } from "../rows/row-batch.ts";

/** An entry has two words for the hash of its series and time, and one for the hash of its value. */
const ENTRY_WORDS = 3;
const BUCKET_ENTRIES = 5;
/** A bucket is as long as a cache line. Its last word says which entry is replaced next. */
const BUCKET_WORDS = 16;
const BUCKETS = 2 ** 17;
const FIRST_FACTOR = 0x9e3779b1;
const SECOND_FACTOR = 0x85ebca6b;

/** The two hashes of each measurement. */
const nameHashes = new WeakMap<Layout, Int32Array>();

/** How the selected values compare to those that their series have at some time. */
export type Comparison = "unknown" | "same" | "different";

/**
 * Remembers which value each series had at each time, so that overwriting is noticed without a read. The table takes
 * 8 MiB however many series there are. It has over 99.8% of the last 100,000 values, and half of those 600,000 back.
 */
export class RecentValues {
  /** The positions, among the selected values, of those that the last `compare` or `record` found different. */
  readonly differing: number[] = [];
  readonly #table = new Int32Array(BUCKETS * BUCKET_WORDS);
  /** An entry for each selected value, without its time. */
  #selected = new Int32Array(64 * ENTRY_WORDS);
  #selectedWords = 0;
  readonly #time = new BigInt64Array(1);
  readonly #timeWords = new Int32Array(this.#time.buffer);

  /** Selects the values of some rows for the following calls. */
  select(batch: RowBatch, fromRow: number, toRow: number): void {
    const maxWords = ENTRY_WORDS * (batch.timeCellOf(toRow - 1) - (batch.starts[fromRow] as number));
    if (maxWords > this.#selected.length) this.#selected = new Int32Array(2 * maxWords);
    const selected = this.#selected;
    let at = 0;
    for (let row = fromRow; row < toRow; row++) {
      const device = batch.devices[row] as string;
      let first = 1;
      let second = 1;
      for (let i = 0; i < device.length; i++) {
        const unit = device.charCodeAt(i);
        first = mixed(first, unit, FIRST_FACTOR);
        second = mixed(second, unit, SECOND_FACTOR);
      }
      const names = hashesOf(batch.layouts[row] as Layout);
      for (let i = 0, cell = batch.starts[row] as number; i < names.length; i += 2, cell++) {
        selected[at++] = mixed(first, names[i] as number, FIRST_FACTOR);
        selected[at++] = mixed(second, names[i + 1] as number, SECOND_FACTOR);
        selected[at++] = batch.hashAt(cell);
      }
    }
    this.#selectedWords = at;
  }

  compare(time: bigint): Comparison {
    return this.#visit(time, false);
  }

  /** Like `compare`, and then remembers the selected values in place of the earlier ones. */
  record(time: bigint): Comparison {
    return this.#visit(time, true);
  }

  #visit(time: bigint, records: boolean): Comparison {
    const table = this.#table;
    const selected = this.#selected;
    this.#time[0] = time;
    const low = this.#timeWords[0] as number;
    const high = this.#timeWords[1] as number;
    if (this.differing.length > 0) this.differing.length = 0;
    let isKnown = false;
    for (let at = 0; at < this.#selectedWords; at += ENTRY_WORDS) {
      const first = mixed(mixed(selected[at] as number, high, FIRST_FACTOR), low, FIRST_FACTOR);
      const second = mixed(mixed(selected[at + 1] as number, low, SECOND_FACTOR), high, SECOND_FACTOR);
      const value = selected[at + 2] as number;
      const bucket = (first & (BUCKETS - 1)) * BUCKET_WORDS;
      const end = bucket + BUCKET_ENTRIES * ENTRY_WORDS;
      let entry = bucket;
      while (entry < end && (table[entry] !== first || table[entry + 1] !== second)) entry += ENTRY_WORDS;
      if (entry < end) {
        isKnown = true;
        if (table[entry + 2] !== value) this.differing.push(at / ENTRY_WORDS);
      }
      if (!records) continue;
      if (entry === end) {
        const oldest = table[end] as number;
        table[end] = (oldest + 1) % BUCKET_ENTRIES;
        entry = bucket + oldest * ENTRY_WORDS;
      }
      table[entry] = first;
      table[entry + 1] = second;
      table[entry + 2] = value;
    }
    if (!isKnown) return "unknown";
    return this.differing.length === 0 ? "same" : "different";
  }
}

function hashesOf(layout: Layout): Int32Array {
  const known = nameHashes.get(layout);
  if (known !== undefined) return known;
  const hashes = Int32Array.from(layout.measurements.flatMap((name) => [murmur3(name, 1), murmur3(name, 2)]));
  nameHashes.set(layout, hashes);
  return hashes;
}

function mixed(hash: number, word: number, factor: number): number {
  const product = Math.imul(hash ^ word, factor);
  return product ^ (product >>> 15);
}
