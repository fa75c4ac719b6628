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

/*
 * Numbers have their most significant byte first on this wire, and their least significant byte first in memory.
 */

/** A copy of the values with the bytes of each in the other order. It begins at an aligned place. */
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

/** Values as they come. The number of bytes has to fit. */
export function valuesFrom(type: FixedType, bytes: Uint8Array) {
  return valuesOver(type, reversed(bytes, widthOf(type)).buffer);
}

export function timesFrom(bytes: Uint8Array): BigInt64Array {
  return new BigInt64Array(reversed(bytes, 8).buffer);
}

/** Times as they are sent. A result without times has zeros: clients count its rows by them. */
export function timeBytes(times: TimeVector | undefined, rows: number): Uint8Array {
  const values = new BigInt64Array(rows);
  if (times !== undefined) for (let i = 0; i < rows; i++) values[i] = times.base + BigInt(times.offsets[i] as number);
  return reversed(new Uint8Array(values.buffer), 8);
}

/** The values of the rows that have one, as they are sent. */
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

/** Longer texts are copied by a call, shorter ones by a loop, which is faster for them. */
const SHORT_BYTES = 48;

/** Each text has its length before it. */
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

/** One bit for each row, the first row in the highest bit of the first byte. */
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
