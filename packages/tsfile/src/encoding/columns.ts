import {
  allocateValues,
  bytesOf,
  countBits,
  type FixedValues,
  hasBit,
  presenceBytes,
  presentRows,
  rowsOf,
  wordsOf,
} from "../columns.ts";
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
import { decodeInt32s, decodeInt64s, doublesToPairs, encodeInt32s, encodeInt64s, pairsToDoubles } from "./integers.ts";
import { areDecimals, decodeDecimals, encodeDecimals, encodeReals } from "./reals.ts";
import type { Sink, Source } from "./streams.ts";
import { decodeDictionaryTexts, decodePlainTexts, encodeTexts } from "./texts.ts";

/** Writes one bit per value, least significant first. */
function encodeBits(sink: Sink, values: Uint8Array): void {
  const size = (values.length + 7) >>> 3;
  const at = sink.reserve(size);
  for (let b = 0; b < size; b++) {
    let byte = 0;
    const end = Math.min(values.length, 8 * b + 8);
    for (let i = 8 * b; i < end; i++) byte |= (values[i] as number) << (i & 7);
    sink.bytes[at + b] = byte;
  }
}

/** Reads what encodeBits wrote into the first `count` values. */
function decodeBits(source: Source, out: Uint8Array, count: number): void {
  const bits = source.raw((count + 7) >>> 3);
  for (let i = 0; i < count; i++) out[i] = ((bits[i >>> 3] as number) >>> (i & 7)) & 1;
  if ((count & 7) !== 0 && (bits[bits.length - 1] as number) >>> (count & 7) !== 0)
    throw source.malformed("bits past the last value");
}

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

type NumericValues = Exclude<FixedValues, Uint8Array>;

/** If the encoded values take at most this share of their plain size, packing the bits is not tried. */
const SMALL = 1 / 4;
/**
 * Bits are packed only if that saves an eighth compared with the other encodings: plain values are read much faster.
 */
const WORTHWHILE = 7 / 8;

/** The options that trade encoding time for size. */
export interface Effort {
  readonly version: EncoderVersion;
  /** True for a block that is sent to one reader and not stored. Numbers that pack poorly are left plain. */
  readonly isReadOnce: boolean;
}

/** Writes all values in the encoding that suits them best, and returns that encoding. */
function encodeValues(sink: Sink, column: ColumnValues, { version, isReadOnce }: Effort): Encoding {
  if (hasBytes(column)) return encodeTexts(sink, column.values, isReadOnce);
  if (isConstant(column.values)) {
    sink.raw(bytesOf(column.values).subarray(0, column.values.BYTES_PER_ELEMENT));
    return Encoding.CONSTANT;
  }
  if (column.type === DataType.BOOLEAN) {
    encodeBits(sink, column.values);
    return Encoding.PLAIN;
  }
  const isReal = column.type === DataType.FLOAT || column.type === DataType.DOUBLE;
  if (isReadOnce && isReal && !areDecimals(column.values)) {
    sink.raw(bytesOf(column.values));
    return Encoding.PLAIN;
  }
  const start = sink.length;
  const encoding = compress(sink, column);
  const plainBytes = column.values.byteLength;
  const bytes = encoding === undefined ? plainBytes : Math.min(sink.length - start, plainBytes);
  if (version >= 2 && !isReadOnce && isReal && bytes > SMALL * plainBytes) {
    // The packed bits are written after the decimals, if there are any. If they are kept, the decimals are removed.
    const end = sink.length;
    if (encodeReals(sink, column.values, bytes * WORTHWHILE)) {
      sink.remove(start, end);
      return Encoding.PACKED;
    }
  }
  if (encoding !== undefined && bytes < plainBytes) return encoding;
  sink.length = start;
  sink.raw(bytesOf(column.values));
  return Encoding.PLAIN;
}

/** Tries the encoding of the column's type. Returns undefined when it wrote nothing. */
function compress(sink: Sink, column: ColumnValues): Encoding | undefined {
  switch (column.type) {
    case DataType.INT32:
      encodeInt32s(sink, column.values, column.values.length);
      return Encoding.PACKED;
    case DataType.INT64:
      encodeInt64s(sink, wordsOf(column.values), column.values.length);
      return Encoding.PACKED;
    case DataType.FLOAT:
    case DataType.DOUBLE:
      return encodeDecimals(sink, column.values) ? Encoding.DECIMAL : undefined;
    case DataType.BOOLEAN:
    case DataType.TEXT:
    case DataType.BLOB:
      return undefined;
  }
}

/** True when there are two or more values and all have the same bits. */
function isConstant(values: FixedValues): boolean {
  if (values.length < 2) return false;
  const units = values instanceof Uint8Array ? values : wordsOf(values);
  const perValue = units.length / values.length;
  for (let i = perValue; i < units.length; i++) if (units[i] !== units[i - perValue]) return false;
  return true;
}

/** Reads `count` values into the beginning of `out`. */
function decodeValues(source: Source, encoding: number, out: ColumnValues, count: number): void {
  if (hasBytes(out)) {
    if (encoding === Encoding.PLAIN) decodePlainTexts(source, out.values, count);
    else if (encoding === Encoding.DICTIONARY) decodeDictionaryTexts(source, out.values, count);
    else throw unknown(source, encoding);
  } else if (out.type === DataType.BOOLEAN) {
    decodeBooleans(source, encoding, out.values, count);
  } else if (encoding === Encoding.PLAIN) {
    copyPlain(source, out.values, count * out.values.BYTES_PER_ELEMENT);
  } else if (encoding === Encoding.CONSTANT) {
    fillConstant(source, out.values, count);
  } else if (encoding === Encoding.PACKED) {
    if (out.values.BYTES_PER_ELEMENT === 4) decodeInt32s(source, wordsOf(out.values), count);
    else decodeInt64s(source, wordsOf(out.values), count);
  } else if ((out.type === DataType.FLOAT || out.type === DataType.DOUBLE) && encoding === Encoding.DECIMAL) {
    decodeDecimals(source, out.values, count);
  } else {
    throw unknown(source, encoding);
  }
}

/** Up to this size, copying word by word is faster than creating a view. */
const SHORT_BYTES = 64;

function copyPlain(source: Source, out: NumericValues, byteCount: number): void {
  if (byteCount > SHORT_BYTES) {
    bytesOf(out).set(source.raw(byteCount));
    return;
  }
  const words = wordsOf(out);
  const at = source.take(byteCount);
  for (let i = 0; 4 * i < byteCount; i++) words[i] = source.view.getInt32(at + 4 * i, true);
}

function decodeBooleans(source: Source, encoding: number, out: Uint8Array, count: number): void {
  if (encoding === Encoding.PLAIN) decodeBits(source, out, count);
  else if (encoding !== Encoding.CONSTANT) throw unknown(source, encoding);
  else {
    const value = source.u8();
    if (value > 1) throw source.malformed(`invalid BOOLEAN value ${value}`);
    out.fill(value, 0, count);
  }
}

/** Copies words instead of numbers, because a NaN need not keep its bits as a number. */
function fillConstant(source: Source, out: NumericValues, count: number): void {
  const words = wordsOf(out);
  const low = source.i32();
  if (out.BYTES_PER_ELEMENT === 4) {
    words.fill(low, 0, count);
    return;
  }
  const high = source.i32();
  for (let i = 0; i < 2 * count; i += 2) {
    words[i] = low;
    words[i + 1] = high;
  }
}

function unknown(source: Source, encoding: number): Error {
  return source.malformed(`unknown encoding ${encoding}`);
}

/** The directory fields that describe an encoded column. */
export interface EncodedColumn {
  readonly encoding: number;
  readonly presence: number;
}

/** Writes a column's null map and its present values. Rows without a value take no space among the values. */
export function encodeColumn(sink: Sink, column: Column, effort: Effort): EncodedColumn {
  const rows = rowsOf(column);
  const { present } = column;
  const count = present === undefined ? rows : countBits(present, 0, rows);
  if (present === undefined || count === rows)
    return { encoding: encodeValues(sink, column, effort), presence: Presence.ALL };
  if (count === 0) return { encoding: Encoding.PLAIN, presence: Presence.NONE };
  writeBits(sink, present, rows);
  const values = takeColumn(column, presentRows(present, rows));
  return { encoding: encodeValues(sink, values, effort), presence: Presence.BITS };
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

function readBits(source: Source, rows: number, count: number): Uint8Array {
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

function scatterPairs(values: Int32Array, present: Uint8Array, rows: number, count: number): void {
  let from = 2 * count;
  for (let i = 2 * rows - 2; i >= 0; i -= 2) {
    if (hasBit(present, i >>> 1)) {
      values[i + 1] = values[--from] as number;
      values[i] = values[--from] as number;
    } else {
      values[i + 1] = 0;
      values[i] = 0;
    }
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
