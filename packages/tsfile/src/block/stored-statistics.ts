import { utf8Bytes } from "@ringtide/common";
import { blobBytes, blobText } from "../blobs.ts";
import { widthOf } from "../columns.ts";
import type { Sink } from "../encoding/streams.ts";
import { type BytesType, type ColumnStatistics, DataType, isBytesType, malformed, type Value } from "../types.ts";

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

const PARTIAL_BYTES = 20;
const VALUE_BYTES: readonly number[] = [2, 24, 40, 24, 40];
const textDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Writes the statistics of a column with at least one value. `isPartial` means that some rows have no value. */
export function writeStatistics(sink: Sink, type: DataType, isPartial: boolean, statistics: ColumnStatistics): void {
  if (isPartial) {
    const at = sink.reserve(PARTIAL_BYTES);
    sink.view.setUint32(at, statistics.count, true);
    sink.view.setFloat64(at + 4, statistics.firstTime, true);
    sink.view.setFloat64(at + 12, statistics.lastTime, true);
  }
  if (isBytesType(type)) {
    writeText(sink, type, statistics.first as string);
    writeText(sink, type, statistics.last as string);
    return;
  }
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

function writeText(sink: Sink, type: BytesType, text: string): void {
  const bytes = type === DataType.TEXT ? utf8Bytes(text) : (blobBytes(text) as Uint8Array);
  sink.i32(bytes.length);
  sink.raw(bytes);
}

/** Returns the size in bytes of the statistics at `at`. Throws BLOCK_MALFORMED if they extend past `end`. */
export function statisticsBytes(view: DataView, at: number, end: number, type: DataType, isPartial: boolean): number {
  let length = (isPartial ? PARTIAL_BYTES : 0) + (VALUE_BYTES[type] ?? 0);
  if (isBytesType(type))
    for (let i = 0; i < 2; i++) {
      if (at + length + 4 > end) throw malformed("statistics end past the directory");
      length += 4 + view.getUint32(at + length, true);
    }
  if (at + length > end) throw malformed("statistics end past the directory");
  return length;
}

/** The row count and time range of a block. They also apply to a column that has a value in every row. */
export interface BlockSpan {
  readonly rows: number;
  readonly firstTime: number;
  readonly lastTime: number;
}

/** Reads what writeStatistics wrote. */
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
    const firstBytes = view.getUint32(at, true);
    const lastBytes = view.getUint32(at + 4 + firstBytes, true);
    const first = readText(view, type, at + 4, firstBytes);
    return { count, firstTime, lastTime, first, last: readText(view, type, at + 8 + firstBytes, lastBytes), ...none };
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

/** Reads only the first value of what writeStatistics wrote. */
export function readFirst(view: DataView, start: number, type: DataType, isPartial: boolean): Value {
  const at = isPartial ? start + PARTIAL_BYTES : start;
  if (type === DataType.BOOLEAN) return view.getUint8(at) === 1;
  if (isBytesType(type)) return readText(view, type, at + 4, view.getUint32(at, true));
  return readNumber(view, at, type);
}

/** Reads only the last value of what writeStatistics wrote. */
export function readLast(view: DataView, start: number, type: DataType, isPartial: boolean): Value {
  const at = isPartial ? start + PARTIAL_BYTES : start;
  if (type === DataType.BOOLEAN) return view.getUint8(at + 1) === 1;
  if (!isBytesType(type)) return readNumber(view, at + widthOf(type), type);
  const lengthAt = at + 4 + view.getUint32(at, true);
  return readText(view, type, lengthAt + 4, view.getUint32(lengthAt, true));
}

function readNumber(view: DataView, at: number, type: DataType): number | bigint {
  if (type === DataType.INT64) return view.getBigInt64(at, true);
  if (type === DataType.INT32) return view.getInt32(at, true);
  if (type === DataType.FLOAT) return view.getFloat32(at, true);
  return view.getFloat64(at, true);
}

function readText(view: DataView, type: BytesType, at: number, length: number): string {
  const bytes = new Uint8Array(view.buffer, view.byteOffset + at, length);
  if (type === DataType.BLOB) return blobText(bytes);
  try {
    return textDecoder.decode(bytes);
  } catch {
    throw malformed("a text in the statistics is not valid UTF-8");
  }
}
