import { concatBytes, RingtideError, utf8Bytes } from "@ringtide/common";
import { blobBytes, blobText } from "./blobs.ts";
import { type SeriesType, storedType, typeName } from "./series-types.ts";
import {
  type Column,
  type ColumnValues,
  DataType,
  type FixedType,
  hasBytes,
  isBytesType,
  type TextVector,
  type Value,
} from "./types.ts";

/*
 * Null maps: one bit per row, least significant first; 1 means that the row has a value. Bits past the last row are 0.
 */

/** Size of a null map in bytes. */
export function presenceBytes(rows: number): number {
  return (rows + 7) >>> 3;
}

/** Returns a null map in which all rows have a value. */
export function fullPresence(rows: number): Uint8Array {
  const present = new Uint8Array(presenceBytes(rows)).fill(0xff);
  if (rows > 0) present[present.length - 1] = 0xff >> (-rows & 7);
  return present;
}

/** True when row `i` has a value. */
export function hasBit(present: Uint8Array | undefined, i: number): boolean {
  return present === undefined || (((present[i >>> 3] as number) >>> (i & 7)) & 1) === 1;
}

export function setBit(present: Uint8Array, i: number): void {
  present[i >>> 3] = (present[i >>> 3] as number) | (1 << (i & 7));
}

export function clearBit(present: Uint8Array, i: number): void {
  present[i >>> 3] = (present[i >>> 3] as number) & ~(1 << (i & 7));
}

/** The bits that the rows [from, to) have in one byte of a null map. */
export function bitsOfRows(byte: number, from: number, to: number): number {
  return (0xff << Math.max(0, from - (byte << 3))) & (0xff >> Math.max(0, (byte << 3) + 8 - to));
}

/** How many of the rows [from, to) have a value. */
export function countBits(present: Uint8Array, from: number, to: number): number {
  let count = 0;
  let i = from;
  for (; i < to && (i & 7) !== 0; i++) count += ((present[i >>> 3] as number) >>> (i & 7)) & 1;
  for (; i + 8 <= to; i += 8) count += bitsOfByte(present[i >>> 3] as number);
  for (; i < to; i++) count += ((present[i >>> 3] as number) >>> (i & 7)) & 1;
  return count;
}

export function bitsOfByte(byte: number): number {
  const pairs = byte - ((byte >>> 1) & 0x55);
  const quads = (pairs & 0x33) + ((pairs >>> 2) & 0x33);
  return (quads + (quads >>> 4)) & 0x0f;
}

/** The null map of rows [from, to), or undefined when all of them have a value. */
export function sliceBits(present: Uint8Array | undefined, from: number, to: number): Uint8Array | undefined {
  if (present === undefined || countBits(present, from, to) === to - from) return undefined;
  const out = new Uint8Array(presenceBytes(to - from));
  copyBits(present, from, to - from, out, 0);
  return out;
}

/**
 * Sets bit `at + i` of `out` where row `from + i` has a value. The bits must be 0 before. An undefined `present` means
 * that all rows have a value.
 */
export function copyBits(
  present: Uint8Array | undefined,
  from: number,
  count: number,
  out: Uint8Array,
  at: number,
): void {
  const end = at + count;
  for (let byte = at >>> 3; byte << 3 < end; byte++) {
    const bits = present === undefined ? 0xff : eightBitsFrom(present, from + (byte << 3) - at);
    (out[byte] as number) |= bits & bitsOfRows(byte, at, end);
  }
}

/** The low eight bits are those of the rows from `row` on. Those outside the null map are 0. */
function eightBitsFrom(present: Uint8Array, row: number): number {
  const byte = row >> 3;
  const low = byte < 0 ? 0 : (present[byte] as number);
  const high = byte + 1 < present.length ? (present[byte + 1] as number) : 0;
  return ((high << 8) | low) >> (row & 7);
}

/** The numbers of the rows that have a value, ascending. */
export function presentRows(present: Uint8Array, rows: number): Uint32Array {
  const out = new Uint32Array(countBits(present, 0, rows));
  let n = 0;
  for (let i = 0; i < rows; i++) if ((((present[i >>> 3] as number) >>> (i & 7)) & 1) === 1) out[n++] = i;
  return out;
}

/** Values of all types but TEXT and BLOB. */
export type FixedValues = Exclude<ColumnValues["values"], TextVector>;

/** Value widths in bytes, indexed by type code. */
const WIDTHS: readonly number[] = [1, 4, 8, 4, 8, 4, 0, 0, 0, 0, 4];

// `ignoreBOM` keeps a byte order mark: it is part of the text.
const textDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** The size of a value in memory. For TEXT and BLOB, this counts only the offset, not the bytes. */
export function widthOf(type: DataType): number {
  return WIDTHS[type] as number;
}

/** Allocates zeroed values. TEXT and BLOB get `textBytes` bytes, and the caller sets their offsets. */
export function allocateValues(type: DataType, rows: number, textBytes = 0): ColumnValues {
  switch (type) {
    case DataType.BOOLEAN:
      return { type, values: new Uint8Array(rows) };
    case DataType.INT32:
      return { type, values: new Int32Array(rows) };
    case DataType.INT64:
      return { type, values: new BigInt64Array(rows) };
    case DataType.FLOAT:
      return { type, values: new Float32Array(rows) };
    case DataType.DOUBLE:
      return { type, values: new Float64Array(rows) };
    case DataType.TEXT:
    case DataType.BLOB:
      return { type, values: { offsets: new Uint32Array(rows + 1), bytes: new Uint8Array(textBytes) } };
  }
}

/** Returns a view of `memory` as values, from byte `start` (a multiple of 8): `rows` values, or as many as fit. */
export function valuesOver(type: FixedType, memory: ArrayBuffer, rows?: number, start = 0): ColumnValues {
  switch (type) {
    case DataType.BOOLEAN:
      return { type, values: new Uint8Array(memory, start, rows) };
    case DataType.INT32:
      return { type, values: new Int32Array(memory, start, rows) };
    case DataType.INT64:
      return { type, values: new BigInt64Array(memory, start, rows) };
    case DataType.FLOAT:
      return { type, values: new Float32Array(memory, start, rows) };
    case DataType.DOUBLE:
      return { type, values: new Float64Array(memory, start, rows) };
  }
}

/**
 * Returns an allocator like `allocateValues` that takes all values from one buffer. It may be called once for each of
 * `types`. This is much faster for a block with a thousand short columns than a buffer per column. TEXT still gets its
 * own memory.
 */
export function sharedMemory(types: readonly SeriesType[], rows: number): typeof allocateValues {
  const sizeOf = (type: DataType) => (isBytesType(type) ? 0 : 8 * Math.ceil((rows * widthOf(type)) / 8));
  const memory = new ArrayBuffer(types.reduce<number>((bytes, type) => bytes + sizeOf(storedType(type)), 0));
  let end = 0;
  return (type, ofRows, textBytes) => {
    if (isBytesType(type)) return allocateValues(type, ofRows, textBytes);
    const start = end;
    end += sizeOf(type);
    return valuesOver(type, memory, ofRows, start);
  };
}

const POOL_BYTES = 32 * 1024;
let pool = new ArrayBuffer(POOL_BYTES);
let poolUsed = 0;

/**
 * Like `allocateValues`, but short columns share a buffer, because creating one costs more than decoding a few values.
 * The memory is never reused. Use it only for short-lived columns: each keeps the whole buffer alive.
 */
export function pooledValues(type: DataType, rows: number, textBytes = 0): ColumnValues {
  const sizeBytes = (rows * widthOf(type) + 7) & ~7;
  if (isBytesType(type) || sizeBytes > POOL_BYTES / 4) return allocateValues(type, rows, textBytes);
  if (poolUsed + sizeBytes > POOL_BYTES) [pool, poolUsed] = [new ArrayBuffer(POOL_BYTES), 0];
  poolUsed += sizeBytes;
  return valuesOver(type, pool, rows, poolUsed - sizeBytes);
}

/** Memory for the columns of one batch at a time. Allocating a buffer for a column costs about as much as decoding it. */
export class DecodeBuffer {
  #bytes = new Uint8Array(0);
  #used = 0;

  /** Like `allocateValues`. The values are valid until `clear` is called. */
  readonly allocate: typeof allocateValues = (type, rows, textBytes) => {
    if (isBytesType(type)) return allocateValues(type, rows, textBytes);
    const sizeBytes = (rows * widthOf(type) + 7) & ~7;
    if (this.#used + sizeBytes > this.#bytes.length) {
      this.#bytes = new Uint8Array(2 * (this.#used + sizeBytes));
      this.#used = 0;
    }
    this.#used += sizeBytes;
    return valuesOver(type, this.#bytes.buffer, rows, this.#used - sizeBytes);
  };

  clear(): void {
    this.#bytes.fill(0, 0, this.#used);
    this.#used = 0;
  }
}

/** A view of the values as bytes. */
export function bytesOf(values: ArrayBufferView): Uint8Array {
  return new Uint8Array(values.buffer, values.byteOffset, values.byteLength);
}

/**
 * A view of the values as 32-bit words. An 8-byte value has two, low half first. Copying words keeps every bit, also
 * those of a NaN's payload.
 */
export function wordsOf(values: Exclude<FixedValues, Uint8Array>): Int32Array {
  return new Int32Array(values.buffer, values.byteOffset, values.byteLength >>> 2);
}

/** Returns a column of `rows` nulls. */
export function emptyColumn(type: SeriesType, rows: number): Column {
  return {
    ...allocateValues(storedType(type), rows),
    present: rows === 0 ? undefined : new Uint8Array(presenceBytes(rows)),
  };
}

/** True when row `i` has a value. */
export function isPresent(column: Column, i: number): boolean {
  return hasBit(column.present, i);
}

/** The bytes of row `i`, not copied. */
export function bytesAt(values: TextVector, i: number): Uint8Array {
  return values.bytes.subarray(values.offsets[i], values.offsets[i + 1]);
}

/** Returns the text of row `i`. Throws BLOCK_MALFORMED if it is not UTF-8. */
export function textAt(values: TextVector, i: number): string {
  try {
    return textDecoder.decode(bytesAt(values, i));
  } catch {
    throw new RingtideError("BLOCK_MALFORMED", `text of row ${i} is not valid UTF-8`);
  }
}

/** The value of row `i`; null when it has none. */
export function valueAt(column: Column, i: number): Value | null {
  if (!hasBit(column.present, i)) return null;
  switch (column.type) {
    case DataType.BOOLEAN:
      return column.values[i] === 1;
    case DataType.TEXT:
      return textAt(column.values, i);
    case DataType.BLOB:
      return blobText(bytesAt(column.values, i));
    case DataType.INT64:
      return column.values[i] as bigint;
    case DataType.INT32:
    case DataType.FLOAT:
    case DataType.DOUBLE:
      return column.values[i] as number;
  }
}

/** The values of all rows, null where there is none. Faster than calling valueAt for each row. */
export function valuesIn(column: Column): (Value | null)[] {
  const texts = column.type === DataType.TEXT ? textsIn(column.values) : undefined;
  const values: (Value | null)[] = [];
  for (let i = 0; i < rowsOf(column); i++)
    values.push(texts !== undefined && hasBit(column.present, i) ? (texts[i] as string) : valueAt(column, i));
  return values;
}

/** All texts, decoded in one call. Undefined unless all of them are ASCII. */
function textsIn({ offsets, bytes }: TextVector): string[] | undefined {
  const start = offsets[0] as number;
  const end = offsets.at(-1) as number;
  const all = asciiOf(bytes.subarray(start, end));
  if (all === undefined) return undefined;
  return Array.from({ length: offsets.length - 1 }, (_, i) =>
    all.slice((offsets[i] as number) - start, (offsets[i + 1] as number) - start),
  );
}

/**
 * The bytes as one text, if they are all ASCII. Undefined also for invalid UTF-8: the caller then decodes text by text,
 * and its error names the row.
 */
function asciiOf(bytes: Uint8Array): string | undefined {
  try {
    const text = textDecoder.decode(bytes);
    return text.length === bytes.length ? text : undefined;
  } catch {
    return undefined;
  }
}

export function rowsOf(column: Column): number {
  return hasBytes(column) ? column.values.offsets.length - 1 : column.values.length;
}

/**
 * Builds a column from JavaScript values; null and undefined mean no value. INT32 and INT64 accept integers and
 * bigints, and FLOAT rounds to the nearest float. Throws TYPE_MISMATCH for a value of another type, and
 * VALUE_OUT_OF_RANGE for one that does not fit; both name the row.
 */
export function columnFromValues(
  seriesType: SeriesType,
  values: readonly (Value | null | undefined)[],
  allocate = allocateValues,
): Column {
  const type = storedType(seriesType);
  if (type === DataType.BLOB) return blobColumn(values);
  const filled = type === DataType.TEXT ? textsOf(values) : fixedOf(type, values, allocate);
  return { type, values: filled.values, present: presenceOf(values) } as Column;
}

/** Like columnFromValues for BLOB, but also accepts byte arrays. */
export function blobColumn(values: readonly (Value | Uint8Array | null | undefined)[]): Column {
  const blobs = values.map((value, i) => {
    if (value === null || value === undefined) return NO_BYTES;
    if (value instanceof Uint8Array) return value;
    const bytes = typeof value === "string" ? blobBytes(value) : undefined;
    if (bytes === undefined) throw mismatch(DataType.BLOB, i, value);
    return bytes;
  });
  return { type: DataType.BLOB, values: vectorOf(blobs, concatBytes(blobs)), present: presenceOf(values) };
}

const NO_BYTES = new Uint8Array(0);

/** Converts a column to TEXT, formatting each value with `textOf`. */
export function textsFor(column: Column, textOf: (value: Value) => string = String): Column {
  return columnFromValues(
    DataType.TEXT,
    valuesIn(column).map((value) => (value === null ? null : textOf(value))),
  );
}

function presenceOf(values: readonly unknown[]): Uint8Array | undefined {
  if (!values.includes(undefined) && !values.includes(null)) return undefined;
  const present = new Uint8Array(presenceBytes(values.length));
  for (const [i, value] of values.entries()) if (value !== null && value !== undefined) setBit(present, i);
  return present;
}

function fixedOf(
  type: FixedType,
  values: readonly (Value | null | undefined)[],
  allocate: typeof allocateValues,
): ColumnValues {
  const out = allocate(type, values.length);
  for (let i = 0; i < values.length; i++) {
    const value = values[i];
    if (value !== null && value !== undefined) setValue(out, i, value);
  }
  return out;
}

const MIN_INT32 = -0x80000000n;
const MAX_INT32 = 0x7fffffffn;
const MIN_INT64 = -(2n ** 63n);
const MAX_INT64 = 2n ** 63n - 1n;

function setValue(out: ColumnValues, i: number, value: Value): void {
  switch (out.type) {
    case DataType.BOOLEAN:
      if (typeof value !== "boolean") throw mismatch(out.type, i, value);
      out.values[i] = value ? 1 : 0;
      break;
    case DataType.INT32:
      out.values[i] = Number(wholeNumber(out.type, i, value, MIN_INT32, MAX_INT32));
      break;
    case DataType.INT64:
      out.values[i] = BigInt(wholeNumber(out.type, i, value, MIN_INT64, MAX_INT64));
      break;
    case DataType.FLOAT:
      if (typeof value !== "number") throw mismatch(out.type, i, value);
      out.values[i] = value;
      if (Number.isFinite(value) && !Number.isFinite(out.values[i] as number)) throw outOfRange(out.type, i, value);
      break;
    case DataType.DOUBLE:
      if (typeof value !== "number") throw mismatch(out.type, i, value);
      out.values[i] = value;
      break;
    case DataType.TEXT:
    case DataType.BLOB:
      throw mismatch(out.type, i, value);
  }
}

function wholeNumber(type: DataType, row: number, value: Value, min: bigint, max: bigint): number | bigint {
  if (typeof value !== "number" && typeof value !== "bigint") throw mismatch(type, row, value);
  if (typeof value === "number" && !Number.isSafeInteger(value)) throw outOfRange(type, row, value);
  if (value < min || value > max) throw outOfRange(type, row, value);
  return value;
}

function textsOf(values: readonly (Value | null | undefined)[]): ColumnValues {
  const texts = values.map((value, i) => {
    if (value === null || value === undefined) return "";
    if (typeof value !== "string") throw mismatch(DataType.TEXT, i, value);
    return value;
  });
  const joined = texts.join("");
  const bytes = utf8Bytes(joined);
  // When all texts are ASCII, a text's length is its number of bytes, and one call has encoded all of them.
  if (bytes.length === joined.length) return { type: DataType.TEXT, values: vectorOf(texts, bytes) };
  const encoded = texts.map(utf8Bytes);
  return { type: DataType.TEXT, values: vectorOf(encoded, concatBytes(encoded)) };
}

function vectorOf(texts: readonly { readonly length: number }[], bytes: Uint8Array): TextVector {
  const offsets = new Uint32Array(texts.length + 1);
  for (let i = 0; i < texts.length; i++) offsets[i + 1] = (offsets[i] as number) + (texts[i]?.length ?? 0);
  return { offsets, bytes };
}

function mismatch(type: DataType, row: number, value: Value): RingtideError {
  return new RingtideError(
    "TYPE_MISMATCH",
    `row ${row}: ${typeName(type)} expected, got ${typeof value} ${shown(value)}`,
  );
}

function outOfRange(type: DataType, row: number, value: Value): RingtideError {
  return new RingtideError("VALUE_OUT_OF_RANGE", `row ${row}: ${shown(value)} cannot be stored as ${typeName(type)}`);
}

function shown(value: Value): string {
  const text = String(value);
  return text.length > 40 ? `${text.slice(0, 37)}...` : text;
}
