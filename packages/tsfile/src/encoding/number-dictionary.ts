import { wordsOf } from "../columns.ts";
import { numbers } from "../loops.ts";
import { decodeInt32s, encodeInt32s } from "./integers.ts";
import { type NumericValues, type ReadNested, valuesLike, type WriteNested, wordsPerValue } from "./nested.ts";
import type { Sink, Source } from "./streams.ts";

/*
 * Layout of NUMBER_DICTIONARY: u16 number of entries, the entry number of each value as integers, then the entries as
 * nested values. Entries are sorted by their bits, so that similar values get similar numbers.
 */

const MAX_ENTRIES = 256;
const MAX_ENTRY_BITS = 8;
const SAMPLES = 64;
/** A sample of values with at most MAX_ENTRIES distinct ones nearly always has this many repeats. */
const MIN_SAMPLED_REPEATS = 6;
const TABLE_BITS = 10;
/** The limit on the mean number of probes per value. Beyond it, the values were crafted to collide. */
const MAX_PROBES = 8;

/** A hash table of entry numbers plus one. 0 is a free slot. */
const table = new Uint16Array(2 ** TABLE_BITS);
/** The first and the last word of each entry. They are the same word for a 32-bit type. */
const lows = new Int32Array(MAX_ENTRIES);
const highs = new Int32Array(MAX_ENTRIES);
const ranks = new Int32Array(MAX_ENTRIES);
const entryBuffer = new ArrayBuffer(8 * MAX_ENTRIES);
const entryWords = new Int32Array(entryBuffer);

/** Writes the values with a dictionary. Returns false, and writes nothing, if too many are distinct for `maxBytes`. */
export function encodeDictionary(
  sink: Sink,
  values: NumericValues,
  maxBytes: number,
  writeNested: WriteNested,
): boolean {
  const count = values.length;
  // One bit per value is left for the entries.
  const bits = Math.min(MAX_ENTRY_BITS, Math.floor((8 * maxBytes) / count) - 1);
  if (bits < 1) return false;
  const limit = Math.min(1 << bits, count >>> 2);
  const words = wordsOf(values);
  const perValue = wordsPerValue(values);
  // An odd stride does not follow cycles of 2, 4 or 10 values.
  const stride = Math.floor(count / SAMPLES) | 1;
  const sampleLimit = Math.min(limit, Math.ceil(count / stride) - MIN_SAMPLED_REPEATS, SAMPLES - MIN_SAMPLED_REPEATS);
  if (stride > 1 && findEntries(words, perValue, stride, SAMPLES, sampleLimit) === undefined) return false;
  const entries = findEntries(words, perValue, 1, count, limit);
  if (entries === undefined) return false;
  sortEntries(entries, perValue, count);
  // Nested values overwrite `numbers`, so the entry numbers are written first.
  sink.u16(entries);
  encodeInt32s(sink, numbers, count);
  writeNested(sink, valuesLike(values, entryBuffer, entries));
  return true;
}

/**
 * Numbers up to `count` values, `stride` apart, by their first occurrence, in `numbers`. Returns the number of entries,
 * or undefined if it exceeds `limit`.
 */
function findEntries(
  words: Int32Array,
  perValue: number,
  stride: number,
  count: number,
  limit: number,
): number | undefined {
  table.fill(0);
  let entries = 0;
  let probes = 0;
  for (let i = 0, at = 0; i < count && at < words.length; i++, at += stride * perValue) {
    const low = words[at] as number;
    const high = words[at + perValue - 1] as number;
    let slot = Math.imul(Math.imul(low, 0x85ebca6b) ^ high ^ (high >>> 16), 0x9e3779b1) >>> (32 - TABLE_BITS);
    let entry = (table[slot] as number) - 1;
    while (entry >= 0 && (lows[entry] !== low || highs[entry] !== high)) {
      if (++probes > MAX_PROBES * count) return undefined;
      slot = (slot + 1) & (table.length - 1);
      entry = (table[slot] as number) - 1;
    }
    if (entry < 0) {
      if (entries >= limit) return undefined;
      entry = entries++;
      table[slot] = entries;
      lows[entry] = low;
      highs[entry] = high;
    }
    numbers[i] = entry;
  }
  return entries;
}

/** Puts the sorted entries into `entryWords`, and renumbers the first `count` of `numbers`. */
function sortEntries(entries: number, perValue: number, count: number): void {
  const order = Array.from({ length: entries }, (_, entry) => entry).sort(
    (a, b) => (highs[a] as number) - (highs[b] as number) || ((lows[a] as number) >>> 0) - ((lows[b] as number) >>> 0),
  );
  order.forEach((entry, rank) => {
    ranks[entry] = rank;
    entryWords[rank * perValue] = lows[entry] as number;
    entryWords[rank * perValue + perValue - 1] = highs[entry] as number;
  });
  for (let i = 0; i < count; i++) numbers[i] = ranks[numbers[i] as number] as number;
}

/** Reads what encodeDictionary wrote into the first `count` values. */
export function decodeDictionary(source: Source, out: NumericValues, count: number, readNested: ReadNested): void {
  const entries = source.u16();
  if (entries === 0 || entries > MAX_ENTRIES) throw source.malformed(`a dictionary of ${entries} numbers`);
  const words = wordsOf(out);
  decodeInt32s(source, words, count);
  readNested(source, valuesLike(out, entryBuffer, entries), entries);
  const perValue = wordsPerValue(out);
  // The last value is looked up first, so that no entry number is overwritten before it has been read.
  for (let i = count - 1; i >= 0; i--) {
    const entry = words[i] as number;
    if (entry >>> 0 >= entries) throw source.malformed(`no entry ${entry} in a dictionary of ${entries}`);
    words[i * perValue] = entryWords[entry * perValue] as number;
    words[i * perValue + perValue - 1] = entryWords[entry * perValue + perValue - 1] as number;
  }
}
