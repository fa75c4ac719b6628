import { assert, ByteWriter, bytesIn } from "@ringtide/common";
import { blobBytes, blobText } from "./blobs.ts";
import { widthOf } from "./columns.ts";
import { type SeriesType, storedType } from "./series-types.ts";
import { DataType, isBytesType, type Value } from "./types.ts";

/**
 * The values of one row, one after the other in the bytes [start, end) of `memory`. A BOOLEAN is a u8, a number is as
 * wide as its type, and a TEXT or BLOB is a u32 length and the bytes. Plain rows and the memtable share this format.
 */
export interface PackedValues {
  readonly memory: DataView;
  readonly start: number;
  readonly end: number;
  /** The total length of the values that are strings in JavaScript, in UTF-16 units. */
  readonly textUnits: number;
}

/** Rows share a buffer, because creating one costs more than packing a row. Its bytes are never overwritten. */
const POOL_BYTES = 8 * 1024;
const POOL_RESERVE_BYTES = 512;
let pool = new ByteWriter(POOL_BYTES);

/** The values must be of the stored types. */
export function packValues(types: readonly SeriesType[], values: readonly Value[]): PackedValues {
  const writer = pool;
  const start = writer.length;
  let textUnits = 0;
  for (let i = 0; i < values.length; i++) {
    const value = values[i] as Value;
    if (typeof value === "string") textUnits += value.length;
    writeValue(writer, storedType(types[i] as SeriesType), value);
  }
  if (writer.length > POOL_BYTES - POOL_RESERVE_BYTES) pool = new ByteWriter(POOL_BYTES);
  return { memory: writer.memory, start, end: writer.length, textUnits };
}

function writeValue(writer: ByteWriter, type: DataType, value: Value): ByteWriter {
  switch (type) {
    case DataType.DOUBLE:
      return writer.f64(value as number);
    case DataType.FLOAT:
      return writer.f32(value as number);
    case DataType.INT32:
      return writer.u32(Number(value));
    case DataType.INT64:
      return writer.i64(BigInt(value));
    case DataType.BOOLEAN:
      return writer.u8(value ? 1 : 0);
    case DataType.TEXT:
      return writer.text(value as string);
    case DataType.BLOB: {
      const bytes = blobBytes(value as string);
      assert(bytes !== undefined, "a BLOB is written as hexadecimal digits");
      return writer.bytes(bytes);
    }
  }
}

/** The number of bytes of the packed value at `at`. */
export function packedWidth(type: DataType, memory: DataView, at: number): number {
  return isBytesType(type) ? 4 + memory.getUint32(at, true) : widthOf(type);
}

/** The content of the TEXT or BLOB at `at`, not copied. */
export function packedBytesAt(memory: DataView, at: number): Uint8Array {
  return bytesIn(memory, at + 4, memory.getUint32(at, true));
}

// `ignoreBOM` keeps a byte order mark: it is part of the text.
const textDecoder = new TextDecoder("utf-8", { ignoreBOM: true });

export function packedValueAt(type: DataType, memory: DataView, at: number): Value {
  switch (type) {
    case DataType.DOUBLE:
      return memory.getFloat64(at, true);
    case DataType.FLOAT:
      return memory.getFloat32(at, true);
    case DataType.INT32:
      return memory.getInt32(at, true);
    case DataType.INT64:
      return memory.getBigInt64(at, true);
    case DataType.BOOLEAN:
      return memory.getUint8(at) === 1;
    case DataType.TEXT:
      return textDecoder.decode(packedBytesAt(memory, at));
    case DataType.BLOB:
      return blobText(packedBytesAt(memory, at));
  }
}
