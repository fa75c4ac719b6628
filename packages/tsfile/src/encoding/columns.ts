import { allocateValues, bytesOf, countBits, hasBit, presenceBytes, presentRows, rowsOf, wordsOf } from "../columns.ts";
import { takeColumn } from "../rows.ts";
import {
  type Column,
  type ColumnValues,
  DataType,
  hasBytes,
  MAX_BLOCK_ROWS,
  malformed,
  type TextVector,
} from "../types.ts";
import { type EncoderVersion, Encoding, Presence, TimeEncoding } from "./codes.ts";
import { compressTexts, decodeCompressedTexts } from "./compressed-texts.ts";
import { decodeFixed, encodeFixed, encodeFixedQuickly, Tier } from "./fixed-values.ts";
import { decodeInt64s, doublesToPairs, encodeInt64s, pairsToDoubles } from "./integers.ts";
import type { Sink, Source } from "./streams.ts";
import { decodeTexts, encodeTexts } from "./texts.ts";

const pairs = new Int32Array(2 * MAX_BLOCK_ROWS);

/** Writes ascending offsets and returns their encoding. There must be at least one offset. */
export function encodeTimes(sink: Sink, offsets: Float64Array): number {
  if (isRegular(offsets)) return TimeEncoding.REGULAR;
  doublesToPairs(offsets, pairs, offsets.length);
  const start = sink.length;
  encodeInt64s(sink, pairs, offsets.length);
  if (sink.length - start < offsets.byteLength) return TimeEncoding.PACKED;
  sink.length = start;
  sink.raw(new Uint8Array(offsets.buffer, offsets.byteOffset, offsets.byteLength));
  return TimeEncoding.PLAIN;
}

function isRegular(offsets: Float64Array): boolean {
  if (offsets.length < 2) return true;
  const step = (offsets[1] as number) - (offsets[0] as number);
  for (let i = 2; i < offsets.length; i++)
    if ((offsets[i] as number) - (offsets[i - 1] as number) !== step) return false;
  return true;
}

/** Reads `rows` offsets. `first` and `last` come from the block's header. */
export function decodeTimes(
  source: Source,
  encoding: number,
  rows: number,
  first: number,
  last: number,
  offsets: Float64Array = new Float64Array(rows),
): Float64Array {
  switch (encoding) {
    case TimeEncoding.REGULAR:
      fillRegular(offsets, first, last);
      break;
    case TimeEncoding.PLAIN:
      bytesOf(offsets).set(source.raw(offsets.byteLength));
      break;
    case TimeEncoding.PACKED:
      decodeInt64s(source, pairs, rows);
      pairsToDoubles(pairs, offsets, rows);
      break;
    default:
      throw malformed(`unknown timestamp encoding ${encoding}`);
  }
  source.finish();
  return offsets;
}

function fillRegular(offsets: Float64Array, first: number, last: number): void {
  const step = offsets.length < 2 ? 0 : (last - first) / (offsets.length - 1);
  if (!Number.isInteger(step))
    throw malformed(`${offsets.length} times cannot be evenly spaced from ${first} to ${last}`);
  for (let i = 0; i < offsets.length; i++) offsets[i] = first + i * step;
}

/** The options that trade encoding time for size. */
export interface Effort {
  /** True for a block that is sent to one reader and not stored. Numbers that pack poorly are left plain. */
  readonly isReadOnce?: boolean;
  /** True in a compaction, which runs in a worker thread. From encoder version 3 on, texts are then compressed. */
  readonly isThorough?: boolean;
}

const TIERS: Readonly<Record<EncoderVersion, Tier>> = { 1: Tier.DECIMALS, 2: Tier.REALS, 3: Tier.RUNS };

/** Writes all values in the encoding that suits them best, and returns that encoding. */
function encodeValues(sink: Sink, column: ColumnValues, version: EncoderVersion, effort: Effort): Encoding {
  const { isReadOnce = false, isThorough = false } = effort;
  if (!hasBytes(column))
    return isReadOnce ? encodeFixedQuickly(sink, column.values) : encodeFixed(sink, column.values, TIERS[version]);
  const start = sink.length;
  const encoding = encodeTexts(sink, column.values, isReadOnce);
  if (!isThorough || version < 3) return encoding;
  return compressTexts(sink, start, encoding, column.values.offsets.length - 1) ? Encoding.COMPRESSED : encoding;
}

/** Reads `count` values into the beginning of `out`. */
function decodeValues(source: Source, encoding: number, out: ColumnValues, count: number): void {
  if (!hasBytes(out)) decodeFixed(source, encoding, out.values, count, Tier.RUNS);
  else if (encoding === Encoding.COMPRESSED) decodeCompressedTexts(source, out.values, count);
  else decodeTexts(source, encoding, out.values, count);
}

/** The directory fields that describe an encoded column. */
export interface EncodedColumn {
  readonly encoding: number;
  readonly presence: number;
}

/** Writes a column's null map and its present values. Rows without a value take no space among the values. */
export function encodeColumn(sink: Sink, column: Column, version: EncoderVersion, effort: Effort): EncodedColumn {
  const rows = rowsOf(column);
  const { present } = column;
  const count = present === undefined ? rows : countBits(present, 0, rows);
  if (present === undefined || count === rows)
    return { encoding: encodeValues(sink, column, version, effort), presence: Presence.ALL };
  if (count === 0) return { encoding: Encoding.PLAIN, presence: Presence.NONE };
  writeBits(sink, present, rows);
  const values = takeColumn(column, presentRows(present, rows));
  return { encoding: encodeValues(sink, values, version, effort), presence: Presence.BITS };
}

function writeBits(sink: Sink, present: Uint8Array, rows: number): void {
  const at = sink.length;
  sink.raw(present.subarray(0, presenceBytes(rows)));
  if ((rows & 7) !== 0) {
    const lastByte = at + presenceBytes(rows) - 1;
    sink.bytes[lastByte] = (sink.bytes[lastByte] as number) & (0xff >>> (8 - (rows & 7)));
  }
}

/** What a decoder must know about a column. */
export interface ColumnShape extends EncodedColumn {
  readonly type: DataType;
  readonly rows: number;
  /** The number of rows that have a value. */
  readonly count: number;
  readonly textBytes: number;
}

/**
 * Reads a column that encodeColumn wrote. It must fill the source's window. `allocate` provides the memory for the
 * values.
 */
export function decodeColumn(source: Source, shape: ColumnShape, allocate = allocateValues): Column {
  const { type, rows, count, presence, encoding, textBytes } = shape;
  const out = allocate(type, rows, textBytes);
  if (presence === Presence.NONE)
    return { ...out, present: rows === 0 ? undefined : new Uint8Array(presenceBytes(rows)) };
  const present = presence === Presence.ALL ? undefined : readBits(source, rows, count);
  decodeValues(source, encoding, out, count);
  source.finish();
  if (present !== undefined) scatter(out, present, rows, count);
  return { type, values: out.values, present } as Column;
}

/** Reads the null map of a column whose presence is `BITS`. */
export function readBits(source: Source, rows: number, count: number): Uint8Array {
  const present = new Uint8Array(source.raw(presenceBytes(rows)));
  if ((rows & 7) !== 0 && (present[present.length - 1] as number) >>> (rows & 7) !== 0)
    throw source.malformed("bits past the last row in the null map");
  if (count === 0 || count === rows || countBits(present, 0, rows) !== count)
    throw source.malformed(`null map and count (${count}) disagree`);
  return present;
}

/**
 * Moves the first `count` values to the rows that have a value. It begins with the last one, so that no value is
 * overwritten before it has moved.
 */
function scatter(out: ColumnValues, present: Uint8Array, rows: number, count: number): void {
  if (hasBytes(out)) scatterTexts(out.values, present, rows, count);
  else if (out.type === DataType.BOOLEAN) scatterWords(out.values, present, rows, count);
  else if (out.values.BYTES_PER_ELEMENT === 4) scatterWords(wordsOf(out.values), present, rows, count);
  else scatterPairs(wordsOf(out.values), present, rows, count);
}

function scatterWords(values: Uint8Array | Int32Array, present: Uint8Array, rows: number, count: number): void {
  let from = count;
  for (let i = rows - 1; i >= 0; i--) values[i] = hasBit(present, i) ? (values[--from] as number) : 0;
}

/** Like `scatter`, for values of two words. It has no branch on the bits, which the processor could not predict. */
export function scatterPairs(values: Int32Array, present: Uint8Array, rows: number, count: number): void {
  let from = count << 1;
  for (let row = rows - 1; row >= 0; row--) {
    const bit = ((present[row >>> 3] as number) >>> (row & 7)) & 1;
    const mask = (bit << 31) >> 31;
    from -= bit << 1;
    const low = (values[from] as number) & mask;
    values[(row << 1) + 1] = (values[from + 1] as number) & mask;
    values[row << 1] = low;
  }
}

function scatterTexts(values: TextVector, present: Uint8Array, rows: number, count: number): void {
  const { offsets } = values;
  let from = count;
  for (let i = rows; i > 0; i--) {
    offsets[i] = offsets[from] as number;
    if (hasBit(present, i - 1)) from--;
  }
}
