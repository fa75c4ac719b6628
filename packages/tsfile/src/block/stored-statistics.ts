import { blobText } from "../blobs.ts";
import { bytesAt, countBits, hasBit, widthOf } from "../columns.ts";
import type { Sink } from "../encoding/streams.ts";
import { computeStatistics } from "../statistics.ts";
import {
  type BytesType,
  type Column,
  type ColumnStatistics,
  DataType,
  hasBytes,
  isBytesType,
  MAX_STATISTICS_TEXT_BYTES,
  malformed,
  type TextVector,
  type TimeVector,
  type Value,
} from "../types.ts";

/*
 * Statistics in a block's directory:
 *   if some rows have no value: u32 count, f64 first time, f64 last time (otherwise those of the block hold)
 *   BOOLEAN u8 first, u8 last
 *   INT32, FLOAT 4 × 4 bytes first, last, min, max; f64 sum
 *   INT64, DOUBLE 4 × 8 bytes first, last, min, max; f64 sum
 *   TEXT u32 length and UTF-8 of first, then the same of last
 *   BLOB as TEXT, with any bytes
 * A column without values has no statistics. If all values of a FLOAT or DOUBLE column are NaN, so are min and max.
 * Every NaN is written with the same bits.
 */

export const PARTIAL_BYTES = 20;
export const VALUE_BYTES: readonly number[] = [2, 24, 40, 24, 40];
/** An abridged header adds this to the length of a text whose bytes it omits. */
export const IS_OMITTED = 2 ** 31;
const textDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Writes the statistics of a column. `isPartial` means that some rows have no value. Writes nothing if none has one. */
export function writeStatistics(sink: Sink, column: Column, times: TimeVector | undefined, isPartial: boolean): void {
  if (hasBytes(column)) {
    writeTextStatistics(sink, column.values, column.present, times, isPartial);
    return;
  }
  const { type } = column;
  const statistics = computeStatistics(column, times);
  if (statistics.count === 0) return;
  if (isPartial) writePartial(sink, statistics.count, statistics.firstTime, statistics.lastTime);
  const at = sink.reserve(VALUE_BYTES[type] as number);
  if (type === DataType.BOOLEAN) {
    sink.bytes[at] = statistics.first === true ? 1 : 0;
    sink.bytes[at + 1] = statistics.last === true ? 1 : 0;
    return;
  }
  const { first, last, min, max, sum } = statistics;
  const width = widthOf(type);
  writeNumber(sink.view, at, type, first);
  writeNumber(sink.view, at + width, type, last);
  writeNumber(sink.view, at + 2 * width, type, min);
  writeNumber(sink.view, at + 3 * width, type, max);
  writeNumber(sink.view, at + 4 * width, DataType.DOUBLE, sum);
}

function writeNumber(view: DataView, at: number, type: DataType, value: Value | undefined): void {
  if (type === DataType.INT64) view.setBigInt64(at, value as bigint, true);
  else if (type === DataType.INT32) view.setInt32(at, value as number, true);
  else if (value === undefined || Number.isNaN(value)) writeNan(view, at, type);
  else if (type === DataType.FLOAT) view.setFloat32(at, value as number, true);
  else view.setFloat64(at, value as number, true);
}

/** Writes every NaN with the same bits: the bits that arithmetic produces differ between processors. */
function writeNan(view: DataView, at: number, type: DataType): void {
  if (type === DataType.FLOAT) {
    view.setUint32(at, 0x7fc00000, true);
  } else {
    view.setUint32(at, 0, true);
    view.setUint32(at + 4, 0x7ff80000, true);
  }
}

function writePartial(sink: Sink, count: number, firstTime: number, lastTime: number): void {
  const at = sink.reserve(PARTIAL_BYTES);
  sink.view.setUint32(at, count, true);
  sink.view.setFloat64(at + 4, firstTime, true);
  sink.view.setFloat64(at + 12, lastTime, true);
}

/** Copies the bytes of the texts. Strings of them could leave megabytes of garbage for each block. */
function writeTextStatistics(
  sink: Sink,
  values: TextVector,
  present: Uint8Array | undefined,
  times: TimeVector | undefined,
  isPartial: boolean,
): void {
  const rows = values.offsets.length - 1;
  const count = present === undefined ? rows : countBits(present, 0, rows);
  if (count === 0) return;
  let first = 0;
  let last = rows - 1;
  while (!hasBit(present, first)) first++;
  while (!hasBit(present, last)) last--;
  if (isPartial) writePartial(sink, count, times?.offsets[first] ?? 0, times?.offsets[last] ?? 0);
  for (const text of [bytesAt(values, first), bytesAt(values, last)]) {
    sink.i32(text.length);
    sink.raw(text);
  }
}

/** Returns the size in bytes of the statistics at `at`. Throws BLOCK_MALFORMED if they extend past `end`. */
export function statisticsBytes(view: DataView, at: number, end: number, type: DataType, isPartial: boolean): number {
  let length = (isPartial ? PARTIAL_BYTES : 0) + (VALUE_BYTES[type] ?? 0);
  if (isBytesType(type))
    for (let i = 0; i < 2; i++) {
      if (at + length + 4 > end) throw malformed("statistics end past the directory");
      length = textEnd(view, at + length) - at;
    }
  if (at + length > end) throw malformed("statistics end past the directory");
  return length;
}

/** The position after the text whose length is at `at`. */
function textEnd(view: DataView, at: number): number {
  const length = view.getUint32(at, true);
  return at + 4 + (length < IS_OMITTED ? length : 0);
}

/** The size of the texts that an abridged header omits from the statistics of a TEXT or BLOB column. */
export function omittedTextBytes(view: DataView, start: number, isPartial: boolean): number {
  const at = isPartial ? start + PARTIAL_BYTES : start;
  const first = view.getUint32(at, true);
  const last = view.getUint32(textEnd(view, at), true);
  return Math.max(0, first - IS_OMITTED) + Math.max(0, last - IS_OMITTED);
}

/** The row count and time range of a block. They also apply to a column that has a value in every row. */
export interface BlockSpan {
  readonly rows: number;
  readonly firstTime: number;
  readonly lastTime: number;
}

/** Reads what writeStatistics wrote, without long texts. */
export function readStatistics(
  view: DataView,
  start: number,
  type: DataType,
  isPartial: boolean,
  span: BlockSpan,
): ColumnStatistics {
  const at = isPartial ? start + PARTIAL_BYTES : start;
  const count = isPartial ? view.getUint32(start, true) : span.rows;
  const firstTime = isPartial ? view.getFloat64(start + 4, true) : span.firstTime;
  const lastTime = isPartial ? view.getFloat64(start + 12, true) : span.lastTime;
  const none = { min: undefined, max: undefined, sum: 0 };
  if (type === DataType.BOOLEAN) {
    const first = view.getUint8(at) === 1;
    return { count, firstTime, lastTime, first, last: view.getUint8(at + 1) === 1, ...none };
  }
  if (isBytesType(type)) {
    const first = readShortText(view, type, at);
    return { count, firstTime, lastTime, first, last: readShortText(view, type, textEnd(view, at)), ...none };
  }
  const width = widthOf(type);
  const first = readNumber(view, at, type);
  const last = readNumber(view, at + width, type);
  const min = readNumber(view, at + 2 * width, type);
  const max = readNumber(view, at + 3 * width, type);
  return {
    count,
    firstTime,
    lastTime,
    first,
    last,
    min: Number.isNaN(min) ? undefined : min,
    max: Number.isNaN(max) ? undefined : max,
    sum: view.getFloat64(at + 4 * width, true),
  };
}

/** Reads only the first value of what writeStatistics wrote, however long. Not for an abridged header. */
export function readFirst(view: DataView, start: number, type: DataType, isPartial: boolean): Value {
  const at = isPartial ? start + PARTIAL_BYTES : start;
  if (type === DataType.BOOLEAN) return view.getUint8(at) === 1;
  if (isBytesType(type)) return readText(view, type, at);
  return readNumber(view, at, type);
}

/** Like `readFirst`, for the last value. */
export function readLast(view: DataView, start: number, type: DataType, isPartial: boolean): Value {
  const at = isPartial ? start + PARTIAL_BYTES : start;
  if (type === DataType.BOOLEAN) return view.getUint8(at + 1) === 1;
  if (!isBytesType(type)) return readNumber(view, at + widthOf(type), type);
  return readText(view, type, textEnd(view, at));
}

function readNumber(view: DataView, at: number, type: DataType): number | bigint {
  if (type === DataType.INT64) return view.getBigInt64(at, true);
  if (type === DataType.INT32) return view.getInt32(at, true);
  if (type === DataType.FLOAT) return view.getFloat32(at, true);
  return view.getFloat64(at, true);
}

function readShortText(view: DataView, type: BytesType, at: number): string | undefined {
  return view.getUint32(at, true) > MAX_STATISTICS_TEXT_BYTES ? undefined : readText(view, type, at);
}

/** `at` is the position of the text's length. */
function readText(view: DataView, type: BytesType, at: number): string {
  const length = view.getUint32(at, true);
  if (length >= IS_OMITTED) throw malformed("statistics end past the directory");
  const bytes = new Uint8Array(view.buffer, view.byteOffset + at + 4, length);
  if (type === DataType.BLOB) return blobText(bytes);
  try {
    return textDecoder.decode(bytes);
  } catch {
    throw malformed("a text in the statistics is not valid UTF-8");
  }
}
