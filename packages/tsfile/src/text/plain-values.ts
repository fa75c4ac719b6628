/*
 * Writes the values that look the same in every format, without creating strings. Each function returns the end offset,
 * or `start` for a value that it leaves to the format. It may overwrite the three bytes after its text.
 */

import { DataType } from "../types.ts";
import { writeNumber } from "../value-texts.ts";

/** Room for any number or time, with the punctuation around it. */
export const VALUE_BYTES = 48;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;

/** The numbers below 1,000 as three ASCII digits, the first in the lowest byte. */
const TRIPLES = Int32Array.from(
  { length: 1000 },
  (_, n) => 0x303030 + Math.floor(n / 100) + ((Math.floor(n / 10) % 10) << 8) + ((n % 10) << 16),
);
/** The same without leading zeros, and with the number of digits in the highest byte. */
const SMALL_NUMBERS = TRIPLES.map((digits, n) => {
  const length = String(n).length;
  return (digits >> (8 * (3 - length))) | (length << 24);
});
/** How many of the three digits remain without trailing zeros. */
const DECIMALS = Uint8Array.from({ length: 1000 }, (_, n) => (n % 10 > 0 ? 3 : n % 100 > 0 ? 2 : n > 0 ? 1 : 0));

/** Writes an integer from 0 to 999. */
export function writeSmall(view: DataView, start: number, value: number): number {
  const word = SMALL_NUMBERS[value] as number;
  view.setInt32(start, word, true);
  return start + (word >> 24);
}

/** The entry for null in a table of `smallFields`. */
const NULL_FIELD = 1000;

/** Returns the texts of 0 to 999 and of null, each with a comma after it. An entry is two words, and ends with its length. */
export function smallFields(quote: string, nullText: string): Int32Array {
  const bytes = new Uint8Array(8 * (NULL_FIELD + 1));
  for (let entry = 0; entry <= NULL_FIELD; entry++) {
    const text = entry === NULL_FIELD ? `${nullText},` : `${quote}${entry}${quote},`;
    for (let at = 0; at < text.length; at++) bytes[8 * entry + at] = text.charCodeAt(at);
    bytes[8 * entry + 7] = text.length;
  }
  return new Int32Array(bytes.buffer);
}

/** An INT64 column, with the halves of its values. */
interface Int64Words {
  readonly words: Int32Array;
  readonly present: Uint8Array | undefined;
}

/**
 * Writes a row of several INT64 columns from a table of `smallFields`, if that has all values. It may overwrite seven more
 * bytes. This is most of the text of many fleets, and it has no branch on nulls, which the processor could not predict.
 */
export function writeSmallInt64s(
  view: DataView,
  start: number,
  columns: readonly Int64Words[],
  row: number,
  fields: Int32Array,
): number {
  let end = start;
  for (let at = 0; at < columns.length; at++) {
    const { words, present } = columns[at] as Int64Words;
    const mask = present === undefined ? -1 : ((present[row >> 3] as number) << (31 - (row & 7))) >> 31;
    const low = (words[row << 1] as number) & mask;
    if (((words[(row << 1) + 1] as number) & mask) !== 0 || low >>> 0 >= NULL_FIELD) return start;
    const entry = (low | (NULL_FIELD & ~mask)) << 1;
    const second = fields[entry + 1] as number;
    view.setInt32(end, fields[entry] as number, true);
    view.setInt32(end + 4, second, true);
    end = (end + (second >> 24)) | 0;
  }
  return end;
}

/** Writes a number below 10^9 as nine digits. */
export function writeNineDigits(view: DataView, start: number, value: number): number {
  const thousands = (value / 1000) | 0;
  const millions = (thousands / 1000) | 0;
  view.setInt32(start, TRIPLES[millions] as number, true);
  view.setInt32(start + 3, TRIPLES[thousands - 1000 * millions] as number, true);
  view.setInt32(start + 6, TRIPLES[value - 1000 * thousands] as number, true);
  return start + 9;
}

/** Writes a safe integer. */
export function writeInteger(view: DataView, start: number, value: number): number {
  let at = start;
  if (value < 0) view.setUint8(at++, MINUS);
  const size = Math.abs(value);
  if (size < 1e9) return writeBelowBillion(view, at, size | 0);
  const billions = Math.floor(size / 1e9);
  return writeNineDigits(view, writeBelowBillion(view, at, billions | 0), (size - billions * 1e9) | 0);
}

function writeBelowBillion(view: DataView, start: number, value: number): number {
  if (value < 1000) return writeSmall(view, start, value);
  const thousands = (value / 1000) | 0;
  const millions = (thousands / 1000) | 0;
  let at = writeSmall(view, start, millions > 0 ? millions : thousands);
  if (millions > 0) {
    view.setInt32(at, TRIPLES[thousands - 1000 * millions] as number, true);
    at += 3;
  }
  view.setInt32(at, TRIPLES[value - 1000 * thousands] as number, true);
  return at + 3;
}

/**
 * Writes a row of DOUBLE values as `String` does, unless it is −0, is not finite, or has an exponent. It takes the array,
 * because V8 allocates a double that is passed to a function.
 */
export function writeDouble(
  view: DataView,
  bytes: Uint8Array,
  start: number,
  values: Float64Array,
  row: number,
): number {
  const value = values[row] as number;
  const size = Math.abs(value);
  if (!(size >= 1e-6 && size < 1e21)) return Object.is(value, 0) ? writeSmall(view, start, 0) : start;
  // At most one decimal of up to 15 digits maps to a given double, so that is its shortest text.
  const thousandths = size < 1e6 ? (size * 1000 + 0.5) | 0 : 0;
  if (thousandths / 1000 !== size) {
    const end = writeNumber(bytes, start, DataType.DOUBLE, value);
    return bytes[end - 2] === POINT && bytes[end - 1] === ZERO ? end - 2 : end;
  }
  let at = start;
  if (value < 0) bytes[at++] = MINUS;
  const whole = (thousandths / 1000) | 0;
  const fraction = thousandths - 1000 * whole;
  at = writeBelowBillion(view, at, whole);
  if (fraction === 0) return at;
  view.setInt32(at, POINT | ((TRIPLES[fraction] as number) << 8), true);
  return at + 1 + (DECIMALS[fraction] as number);
}

const DECIMAL = new Float64Array(1);

/**
 * Writes a row of FLOAT values as the first decimal of 6 to 9 digits that rounds to it. In this range a float times its
 * scale is an exact double, so the digits are those of `toPrecision`.
 */
export function writeFloat(
  view: DataView,
  bytes: Uint8Array,
  start: number,
  values: Float32Array,
  row: number,
): number {
  const value = values[row] as number;
  const size = Math.abs(value);
  if (!(size >= 1e-3 && size < 1e6)) return Object.is(value, 0) ? writeSmall(view, start, 0) : start;
  let scale = 1;
  while (size * scale < 1e5) scale *= 10;
  while (size * scale < 1e8 && Math.fround(Math.round(size * scale) / scale) !== size) scale *= 10;
  DECIMAL[0] = (Math.sign(value) * Math.round(size * scale)) / scale;
  return writeDouble(view, bytes, start, DECIMAL, 0);
}

/** Writes a range of UTF-8 as a JSON string, unless it needs escapes. */
export function writeJsonText(target: DataView, start: number, source: DataView, from: number, to: number): number {
  let special = 0;
  let end = start + 1;
  let at = from;
  for (; at + 4 <= to; at += 4, end += 4) {
    const word = source.getInt32(at, true);
    // The high bit of some byte is set if and only if a byte is below 0x20, a quote or a backslash.
    special |= ((word - 0x20202020) | ((word ^ 0x22222222) - 0x01010101) | ((word ^ 0x5c5c5c5c) - 0x01010101)) & ~word;
    target.setInt32(end, word, true);
  }
  for (; at < to; at++) {
    const code = source.getUint8(at);
    if (code < 0x20 || code === QUOTE || code === BACKSLASH) return start;
    target.setUint8(end++, code);
  }
  if ((special & 0x80808080) !== 0) return start;
  target.setUint8(start, QUOTE);
  target.setUint8(end, QUOTE);
  return end + 1;
}

const PLAIN = 1;
const PLAIN_AT_START = 2;
/** What each byte may be in CSV. A formula begins with a sign, which may follow a space or be a full-width one. */
const CSV_BYTES = Uint8Array.from({ length: 256 }, (_, code) => {
  if (code < 0x20 || '",;'.includes(String.fromCharCode(code))) return 0;
  // These bytes begin all wider spaces and signs.
  const mayBeginFormula = " =+-@\xc2\xe1\xe2\xe3\xef".includes(String.fromCharCode(code));
  return mayBeginFormula ? PLAIN : PLAIN_AT_START;
});

/** Writes a range of UTF-8 as a CSV field, unless it is empty, needs quotes, or may be a formula. */
export function writeCsvText(target: DataView, start: number, source: DataView, from: number, to: number): number {
  if (from === to || CSV_BYTES[source.getUint8(from)] !== PLAIN_AT_START) return start;
  for (let at = from; at < to; at++) {
    const code = source.getUint8(at);
    if (CSV_BYTES[code] === 0) return start;
    target.setUint8(start + at - from, code);
  }
  return start + to - from;
}
