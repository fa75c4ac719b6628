import type { ByteReader, ByteWriter } from "@ringtide/common";
import {
  type BytesType,
  bytesOf,
  type Column,
  type ColumnBatch,
  DataType,
  emptyColumn,
  hasBytes,
  isBytesType,
  valuesOver,
  widthOf,
} from "@ringtide/tsfile";
import { dataTypeOf, textBytes } from "../columns.ts";

/** A column's presence code: all rows have a value, a bitmap says which do, or all are null. */
const ALL = 0;
const BITS = 1;
const NONE = 2;
/** The code's upper bits have the bytes of each value of an INT64 column, if they are fewer than 8. */
const WIDTH_SHIFT = 4;
const NARROW_ARRAYS = { 1: Int8Array, 2: Int16Array, 4: Int32Array } as const;
type NarrowWidth = keyof typeof NARROW_ARRAYS;

/**
 * Writes columns in their in-memory layout (little-endian), which costs one copy at each end. Used for small results,
 * and for results that are not ascending rows of one device. Narrowing a column costs less than sending its bytes, but
 * requires the feature `numberedDevices`.
 */
export function writeBatch(out: ByteWriter, batch: ColumnBatch, { narrowsIntegers = false } = {}): void {
  out.u32(batch.rows).u8(batch.times === undefined ? 0 : 1);
  if (batch.times !== undefined) out.i64(batch.times.base).raw(bytesOf(batch.times.offsets));
  out.u32(batch.columns.length);
  for (const column of batch.columns) writeColumn(out, column, batch.rows, narrowsIntegers);
}

function writeColumn(out: ByteWriter, column: Column, rows: number, narrowsIntegers: boolean): void {
  const { present } = column;
  const presence = present === undefined ? ALL : present.every((byte) => byte === 0) ? NONE : BITS;
  const narrow = narrowsIntegers && presence !== NONE && column.type === DataType.INT64 && narrowed(column.values);
  out.u8(column.type).u8(presence + (narrow ? narrow.BYTES_PER_ELEMENT << WIDTH_SHIFT : 0));
  if (presence === NONE) return;
  if (present !== undefined) out.raw(present.subarray(0, bitBytes(rows)));
  if (!hasBytes(column)) {
    out.raw(bytesOf(narrow || column.values));
    return;
  }
  const { offsets, bytes } = column.values;
  const start = offsets[0] as number;
  out.raw(bytesOf(start === 0 ? offsets : offsets.map((offset) => offset - start)));
  out.raw(bytes.subarray(start, start + textBytes(offsets)));
}

/** Returns the values in the smallest type that holds all, or undefined if one needs more than 32 bits. */
function narrowed(values: BigInt64Array): Int8Array | Int16Array | Int32Array | undefined {
  const halves = new Int32Array(values.buffer, values.byteOffset, 2 * values.length);
  const lows = new Int32Array(values.length);
  let magnitudes = 0;
  for (let row = 0; row < lows.length; row++) {
    const low = halves[2 * row] as number;
    if (halves[2 * row + 1] !== low >> 31) return undefined;
    lows[row] = low;
    magnitudes |= low ^ (low >> 31);
  }
  if (magnitudes < 2 ** 7) return new Int8Array(lows);
  return magnitudes < 2 ** 15 ? new Int16Array(lows) : lows;
}

function widened(narrow: ArrayLike<number>): BigInt64Array {
  const halves = new Int32Array(2 * narrow.length);
  // The low halves are copied first, so that the loop sees one kind of array.
  halves.set(narrow);
  for (let row = narrow.length - 1; row >= 0; row--) {
    const low = halves[row] as number;
    halves[2 * row] = low;
    halves[2 * row + 1] = low >> 31;
  }
  return new BigInt64Array(halves.buffer);
}

function bitBytes(rows: number): number {
  return (rows + 7) >>> 3;
}

export function readBatch(input: ByteReader): ColumnBatch {
  const rows = input.u32();
  let times: ColumnBatch["times"];
  if (input.u8() === 1) {
    const base = input.i64();
    times = { base, offsets: new Float64Array(new Uint8Array(input.raw(rows * 8)).buffer) };
  }
  const count = input.count(2);
  const columns: Column[] = [];
  const blanks = new Map<DataType, Column>();
  const copies = new Copies(input.remaining, 3 * count);
  for (let i = 0; i < count; i++) columns.push(readColumn(input, rows, blanks, copies));
  return { rows, times, columns };
}

/**
 * Copies the parts of a message into one buffer, each aligned to 8 bytes so that any typed array can view it. A
 * separate buffer for each of a thousand short columns would cost more than all other work on them.
 */
class Copies {
  readonly buffer: ArrayBuffer;
  readonly #bytes: Uint8Array;
  #end = 0;

  constructor(sizeBytes: number, parts: number) {
    this.buffer = new ArrayBuffer(sizeBytes + 8 * parts);
    this.#bytes = new Uint8Array(this.buffer);
  }

  /** Copies the next bytes, and returns the offset of the copy. */
  take(input: ByteReader, byteCount: number): number {
    const start = this.#end;
    this.#bytes.set(input.raw(byteCount), start);
    this.#end = start + 8 * Math.ceil(byteCount / 8);
    return start;
  }
}

function readColumn(input: ByteReader, rows: number, blanks: Map<DataType, Column>, copies: Copies): Column {
  const type = dataTypeOf(input.u8());
  const code = input.u8();
  const presence = code & ((1 << WIDTH_SHIFT) - 1);
  const width = code >> WIDTH_SHIFT;
  const isNarrow = type === DataType.INT64 && width in NARROW_ARRAYS;
  if (presence > NONE || (width !== 0 && !isNarrow)) input.fail(`unknown presence code ${code}`);
  if (presence === NONE) {
    // The message size does not bound the rows of an all-null column, so limit them here. Such columns share memory.
    if (rows > MAX_NULL_ROWS) input.fail(`all-null column has too many rows: ${rows}`);
    const blank = blanks.get(type) ?? emptyColumn(type, rows);
    blanks.set(type, blank);
    return blank;
  }
  const present =
    presence === BITS ? new Uint8Array(copies.buffer, copies.take(input, bitBytes(rows)), bitBytes(rows)) : undefined;
  if (isNarrow) {
    const narrow = new NARROW_ARRAYS[width as NarrowWidth](copies.buffer, copies.take(input, rows * width), rows);
    return { type, values: widened(narrow), present };
  }
  if (isBytesType(type)) return readText(input, type, rows, present, copies);
  return { ...valuesOver(type, copies.buffer, rows, copies.take(input, rows * widthOf(type))), present };
}

const MAX_NULL_ROWS = 1 << 20;

function readText(
  input: ByteReader,
  type: BytesType,
  rows: number,
  present: Uint8Array | undefined,
  copies: Copies,
): Column {
  const offsets = new Uint32Array(copies.buffer, copies.take(input, (rows + 1) * 4), rows + 1);
  for (let i = 0; i < rows; i++) {
    if ((offsets[i + 1] as number) < (offsets[i] as number)) input.fail("text offsets decrease");
  }
  if (offsets[0] !== 0) input.fail("text offsets do not start at 0");
  const sizeBytes = offsets[rows] as number;
  const bytes = new Uint8Array(copies.buffer, copies.take(input, sizeBytes), sizeBytes);
  return { type, values: { offsets, bytes }, present };
}
