import { copyBytes } from "@ringtide/common";
import { textBytesOf } from "../rows.ts";
import { MAX_BLOCK_ROWS, type TextVector } from "../types.ts";
import { Encoding } from "./codes.ts";
import { decodeInt32s, encodeInt32s } from "./integers.ts";
import type { Sink, Source } from "./streams.ts";

/** The distinct texts of a column, numbered by their first occurrence. */
interface Dictionary {
  readonly entries: number;
  /** The first row of each entry. */
  readonly rows: Uint32Array;
  /** Size of all entries in bytes. */
  readonly textBytes: number;
}

/** Size of the hash table. It has at least twice as many slots as entries, so every probe ends. */
const TABLE_SIZE = MAX_BLOCK_ROWS;
const MIN_TEXTS = 8;
/**
 * The limit on the mean number of probes per text. Beyond it, the texts were crafted to collide, and are stored plain.
 */
const MAX_PROBES = 8;
/**
 * A block that is read once is stored plain if this many texts at its start are distinct, and its first text does not
 * recur as it would in a cycle. Hashing half of the paths of a SELECT LAST result takes longer than sending them.
 */
const SAMPLE_TEXTS = 256;
const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

const table = new Int32Array(TABLE_SIZE);

/** Writes the entry number of each text to `numbers`. Undefined when more than half of the texts are distinct. */
function buildDictionary(values: TextVector, numbers: Int32Array, isReadOnce: boolean): Dictionary | undefined {
  const count = values.offsets.length - 1;
  if (count < MIN_TEXTS) return undefined;
  const limit = count >>> 1;
  const mask = -1 >>> Math.clz32(count - 1);
  table.fill(-1, 0, mask + 1);
  const rows = new Uint32Array(limit);
  let entries = 0;
  let textBytes = 0;
  let probes = 0;
  for (let i = 0; i < count; i++) {
    let slot = hashOf(values, i) & mask;
    let entry = table[slot] as number;
    while (entry >= 0 && !isEqual(values, rows[entry] as number, i)) {
      slot = (slot + 1) & mask;
      entry = table[slot] as number;
      if (++probes > MAX_PROBES * count) return undefined;
    }
    if (entry < 0) {
      if (entries === limit) return undefined;
      if (isReadOnce && i === SAMPLE_TEXTS && entries === i && !firstRecurs(values)) return undefined;
      entry = entries++;
      table[slot] = entry;
      rows[entry] = i;
      textBytes += (values.offsets[i + 1] as number) - (values.offsets[i] as number);
    }
    numbers[i] = entry;
  }
  return { entries, rows, textBytes };
}

function firstRecurs(values: TextVector): boolean {
  for (let row = 1; row < values.offsets.length - 1; row++) if (isEqual(values, 0, row)) return true;
  return false;
}

/** FNV-1a hash of a text's bytes. */
function hashOf(values: TextVector, row: number): number {
  const { offsets, bytes } = values;
  const end = offsets[row + 1] as number;
  let hash = FNV_OFFSET;
  for (let k = offsets[row] as number; k < end; k++) hash = Math.imul(hash ^ (bytes[k] as number), FNV_PRIME);
  return hash ^ (hash >>> 15);
}

function isEqual(values: TextVector, a: number, b: number): boolean {
  const { offsets, bytes } = values;
  const startA = offsets[a] as number;
  const startB = offsets[b] as number;
  const length = (offsets[a + 1] as number) - startA;
  if ((offsets[b + 1] as number) - startB !== length) return false;
  // Paths mostly differ near their end.
  for (let k = length - 1; k >= 0; k--) if (bytes[startA + k] !== bytes[startB + k]) return false;
  return true;
}

/*
 * PLAIN: the lengths as integers, then all bytes.
 * DICTIONARY: u16 number of entries, their lengths as integers, their bytes, then the entry number of each text as
 * integers.
 */

const numbers = new Int32Array(MAX_BLOCK_ROWS);
const lengths = new Int32Array(MAX_BLOCK_ROWS);

/** Writes all texts and returns the encoding that it chose. */
export function encodeTexts(sink: Sink, values: TextVector, isReadOnce: boolean): Encoding {
  const count = values.offsets.length - 1;
  const dictionary = buildDictionary(values, numbers, isReadOnce);
  if (dictionary !== undefined && isWorth(dictionary, count, textBytesOf(values))) {
    writeDictionary(sink, values, dictionary);
    encodeInt32s(sink, numbers, count);
    return Encoding.DICTIONARY;
  }
  for (let i = 0; i < count; i++) lengths[i] = (values.offsets[i + 1] as number) - (values.offsets[i] as number);
  encodeInt32s(sink, lengths, count);
  const start = values.offsets[0] as number;
  sink.raw(values.bytes.subarray(start, start + textBytesOf(values)));
  return Encoding.PLAIN;
}

function isWorth(dictionary: Dictionary, count: number, textBytes: number): boolean {
  const bits = 32 - Math.clz32(dictionary.entries - 1);
  return dictionary.textBytes + 2 * dictionary.entries + (count * bits) / 8 < textBytes;
}

function writeDictionary(sink: Sink, values: TextVector, dictionary: Dictionary): void {
  const { entries, rows } = dictionary;
  sink.u16(entries);
  for (let e = 0; e < entries; e++) {
    const row = rows[e] as number;
    lengths[e] = (values.offsets[row + 1] as number) - (values.offsets[row] as number);
  }
  encodeInt32s(sink, lengths, entries);
  for (let e = 0; e < entries; e++) {
    const row = rows[e] as number;
    sink.raw(values.bytes.subarray(values.offsets[row], values.offsets[row + 1]));
  }
}

/** Reads what encodeTexts wrote into the first `count` rows of `out`. The texts must fill `out.bytes` exactly. */
export function decodeTexts(source: Source, encoding: number, out: TextVector, count: number): void {
  if (encoding === Encoding.PLAIN) decodePlainTexts(source, out, count);
  else if (encoding === Encoding.DICTIONARY) decodeDictionaryTexts(source, out, count);
  else throw source.unknownEncoding(encoding);
}

/** Where each text or entry of a dictionary begins. */
const starts = new Uint32Array(MAX_BLOCK_ROWS + 1);

/**
 * Like `decodeTexts`, for the texts at some distinct positions, without copying the others. The position `count` stands
 * for an empty text. `maxBytes` is the size of all texts.
 */
export function takeEncodedTexts(
  source: Source,
  encoding: number,
  count: number,
  positions: Uint32Array,
  maxBytes: number,
): TextVector {
  const isPlain = encoding === Encoding.PLAIN;
  if (!isPlain && encoding !== Encoding.DICTIONARY) throw source.unknownEncoding(encoding);
  const entries = isPlain ? count : source.u16();
  const stored = readEntries(source, entries);
  if (!isPlain) decodeInt32s(source, numbers, count);
  const offsets = new Uint32Array(positions.length + 1);
  // The lengths are no longer needed, so their memory can hold where each text begins.
  for (let i = 0; i < positions.length; i++) {
    const position = positions[i] as number;
    const entry = isPlain || position === count ? position : (numbers[position] as number);
    if (position < count && (entry < 0 || entry >= entries)) throw missingEntry(source, entry, entries);
    const length = position === count ? 0 : (starts[entry + 1] as number) - (starts[entry] as number);
    lengths[i] = position === count ? 0 : (starts[entry] as number);
    if (length > maxBytes - (offsets[i] as number)) throw tooLong(source);
    offsets[i + 1] = (offsets[i] as number) + length;
  }
  const bytes = new Uint8Array(offsets[positions.length] as number);
  for (let i = 0; i < positions.length; i++) {
    const start = lengths[i] as number;
    const at = offsets[i] as number;
    copyBytes(stored, start, start + (offsets[i + 1] as number) - at, bytes, at);
  }
  return { offsets, bytes };
}

/** Reads the lengths of some texts into `starts`, and returns their bytes. */
function readEntries(source: Source, entries: number): Uint8Array {
  decodeInt32s(source, lengths, entries);
  return source.raw(readOffsets(source, starts, entries, source.end - source.at));
}

function tooLong(source: Source): Error {
  return source.malformed("the strings are longer than the block header declares");
}

function missingEntry(source: Source, entry: number, entries: number): Error {
  return source.malformed(`no entry ${entry} in a dictionary of ${entries}`);
}

function decodePlainTexts(source: Source, out: TextVector, count: number): void {
  decodeInt32s(source, lengths, count);
  const total = readOffsets(source, out.offsets, count, out.bytes.length);
  if (total !== out.bytes.length) throw source.malformed("the strings are shorter than the block header declares");
  out.bytes.set(source.raw(total));
}

/** Converts `lengths` to offsets and returns the total. Throws BLOCK_MALFORMED if the total exceeds `limit`. */
function readOffsets(source: Source, offsets: Uint32Array, count: number, limit: number): number {
  let total = 0;
  offsets[0] = 0;
  for (let i = 0; i < count; i++) {
    const length = lengths[i] as number;
    if (length < 0 || length > limit - total) throw source.malformed(`text ${i} has ${length} bytes`);
    total += length;
    offsets[i + 1] = total;
  }
  return total;
}

function decodeDictionaryTexts(source: Source, out: TextVector, count: number): void {
  const entries = source.u16();
  const dictionary = readEntries(source, entries);
  decodeInt32s(source, numbers, count);
  const { offsets, bytes } = out;
  let at = 0;
  offsets[0] = 0;
  for (let i = 0; i < count; i++) {
    const entry = numbers[i] as number;
    if (entry < 0 || entry >= entries) throw missingEntry(source, entry, entries);
    const end = starts[entry + 1] as number;
    const start = starts[entry] as number;
    if (end - start > bytes.length - at) throw tooLong(source);
    for (let k = start; k < end; k++) bytes[at++] = dictionary[k] as number;
    offsets[i + 1] = at;
  }
  if (at !== bytes.length) throw source.malformed("the strings are shorter than the block header declares");
}
