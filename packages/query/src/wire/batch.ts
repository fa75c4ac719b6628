import type { ByteReader, ByteWriter } from "@ringtide/common";
import {
  type BytesType,
  bytesOf,
  type Column,
  type ColumnBatch,
  type DataType,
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

/**
 * Writes columns in their in-memory layout (little-endian), which costs one copy at each end. Used for small results,
 * and for results that are not ascending rows of one device.
 */
export function writeBatch(out: ByteWriter, batch: ColumnBatch): void {
  out.u32(batch.rows).u8(batch.times === undefined ? 0 : 1);
  if (batch.times !== undefined) out.i64(batch.times.base).raw(bytesOf(batch.times.offsets));
  out.u32(batch.columns.length);
  for (const column of batch.columns) writeColumn(out, column, batch.rows);
}

function writeColumn(out: ByteWriter, column: Column, rows: number): void {
  const { present } = column;
  const presence = present === undefined ? ALL : present.every((byte) => byte === 0) ? NONE : BITS;
  out.u8(column.type).u8(presence);
  if (presence === NONE) return;
  if (present !== undefined) out.raw(present.subarray(0, bitBytes(rows)));
  if (!hasBytes(column)) {
    out.raw(bytesOf(column.values));
    return;
  }
  const { offsets, bytes } = column.values;
  const start = offsets[0] as number;
  out.raw(bytesOf(start === 0 ? offsets : offsets.map((offset) => offset - start)));
  out.raw(bytes.subarray(start, start + textBytes(offsets)));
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
  const presence = input.u8();
  if (presence > NONE) input.fail(`unknown presence code ${presence}`);
  if (presence === NONE) {
    // The message size does not bound the rows of an all-null column, so limit them here. Such columns share memory.
    if (rows > MAX_NULL_ROWS) input.fail(`all-null column has too many rows: ${rows}`);
    const blank = blanks.get(type) ?? emptyColumn(type, rows);
    blanks.set(type, blank);
    return blank;
  }
  const present =
    presence === BITS ? new Uint8Array(copies.buffer, copies.take(input, bitBytes(rows)), bitBytes(rows)) : undefined;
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
