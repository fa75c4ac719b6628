import {
  type BytesType,
  type Column,
  type FixedType,
  hasBytes,
  isPresent,
  type TimeVector,
  valuesOver,
  widthOf,
} from "@ringtide/tsfile";

/* Converts between IoTDB's big-endian wire format and little-endian arrays in memory. */

/** Returns an aligned copy of the values, with the byte order of each reversed. */
export function reversed(bytes: Uint8Array, width: number): Uint8Array<ArrayBuffer> {
  if (width === 1) return new Uint8Array(bytes);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const words = new Uint32Array(bytes.length >>> 2);
  if (width === 4) for (let i = 0; i < words.length; i++) words[i] = view.getUint32(4 * i);
  else
    for (let i = 0; i < words.length; i += 2) {
      words[i] = view.getUint32(4 * i + 4);
      words[i + 1] = view.getUint32(4 * i);
    }
  return new Uint8Array(words.buffer);
}

/** Decodes values from the wire. The length must be a multiple of their width. */
export function valuesFrom(type: FixedType, bytes: Uint8Array) {
  return valuesOver(type, reversed(bytes, widthOf(type)).buffer);
}

export function timesFrom(bytes: Uint8Array): BigInt64Array {
  return new BigInt64Array(reversed(bytes, 8).buffer);
}

/** Encodes timestamps. A result without timestamps gets zeros, because clients count its rows by them. */
export function timeBytes(times: TimeVector | undefined, rows: number): Uint8Array {
  const values = new BigInt64Array(rows);
  if (times !== undefined) for (let i = 0; i < rows; i++) values[i] = times.base + BigInt(times.offsets[i] as number);
  return reversed(new Uint8Array(values.buffer), 8);
}

/** Encodes the non-null values of a column. */
export function valueBytes(column: Column, rows: number): Uint8Array {
  if (hasBytes(column)) return textBytes(column, rows);
  const { values, type } = column;
  const width = widthOf(type);
  const all = new Uint8Array(values.buffer, values.byteOffset, rows * width);
  if (column.present === undefined) return reversed(all, width);
  const packed = new Uint8Array(all.length);
  let length = 0;
  for (let row = 0; row < rows; row++) {
    if (!isPresent(column, row)) continue;
    const from = row * width;
    for (let i = 0; i < width; i++) packed[length++] = all[from + i] as number;
  }
  return reversed(packed.subarray(0, length), width);
}

/** Texts up to this length are copied with a loop, which is faster for them than `set`. */
const SHORT_BYTES = 48;

/** Encodes texts, each prefixed with its length. */
function textBytes(column: Extract<Column, { readonly type: BytesType }>, rows: number): Uint8Array {
  const { offsets, bytes } = column.values;
  const size = (offsets[rows] as number) - (offsets[0] as number) + 4 * rows;
  const out = new Uint8Array(size);
  const view = new DataView(out.buffer);
  let at = 0;
  for (let row = 0; row < rows; row++) {
    if (!isPresent(column, row)) continue;
    const from = offsets[row] as number;
    const to = offsets[row + 1] as number;
    view.setInt32(at, to - from);
    at += 4;
    if (to - from > SHORT_BYTES) out.set(bytes.subarray(from, to), at);
    else for (let i = from; i < to; i++) out[at + i - from] = bytes[i] as number;
    at += to - from;
  }
  return out.subarray(0, at);
}

/** A bitmap with one bit per row, starting at the most significant bit of the first byte. */
export class RowBits {
  readonly bytes: Uint8Array;
  #rows = 0;

  constructor(rows: number) {
    this.bytes = new Uint8Array((rows + 7) >>> 3);
  }

  add(bit: boolean): void {
    const row = this.#rows++;
    if (bit) this.bytes[row >>> 3] = (this.bytes[row >>> 3] as number) | (0x80 >>> (row & 7));
  }
}
