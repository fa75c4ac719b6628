import { blobText, bytesAt, type Column, DataType, hasBytes, type TextVector, textAt } from "@ringtide/tsfile";
import { halvesOf } from "./numbers.ts";

/** Returns a negative number if row `a` is less than row `b`, and a positive number if it is greater. */
type CompareRows = (a: number, b: number) => number;

/** Compares non-null rows. NaN is neither less nor greater than any value. Texts compare by their UTF-8 bytes. */
export function comparerOf(column: Column): CompareRows {
  if (hasBytes(column)) {
    const { bytes, offsets } = column.values;
    return (a, b) => {
      let [atA, atB] = [offsets[a] as number, offsets[b] as number];
      const [endA, endB] = [offsets[a + 1] as number, offsets[b + 1] as number];
      while (atA < endA && atB < endB && bytes[atA] === bytes[atB]) {
        atA++;
        atB++;
      }
      const isPrefix = atA === endA || atB === endB;
      return isPrefix ? endA - atA - (endB - atB) : (bytes[atA] as number) - (bytes[atB] as number);
    };
  }
  if (column.type === DataType.INT64) {
    const halves = halvesOf(column.values);
    return (a, b) =>
      (halves[a * 2 + 1] as number) - (halves[b * 2 + 1] as number) ||
      ((halves[a * 2] as number) >>> 0) - ((halves[b * 2] as number) >>> 0);
  }
  const { values } = column;
  return (a, b) => {
    const [one, other] = [values[a] as number, values[b] as number];
    return one < other ? -1 : one > other ? 1 : 0;
  };
}

export function isNaNAt(column: Column, row: number): boolean {
  return (column.type === DataType.DOUBLE || column.type === DataType.FLOAT) && Number.isNaN(column.values[row]);
}

/** Returns the first row in [from, to) with the minimum value, and the first with the maximum. */
type Extremes = (from: number, to: number) => readonly [least: number, greatest: number];

/** Finds the extremes of a numeric column, ignoring NaN. */
export function extremesOf(column: Column): Extremes {
  if (column.type !== DataType.INT64 && !hasBytes(column)) return extremesOfNumbers(column.values);
  const compare = comparerOf(column);
  return (from, to) => {
    let [least, greatest] = [from, from];
    for (let row = from + 1; row < to; row++) {
      if (compare(row, least) < 0) least = row;
      if (compare(row, greatest) > 0) greatest = row;
    }
    return [least, greatest];
  };
}

function extremesOfNumbers(values: Uint8Array | Int32Array | Float32Array | Float64Array): Extremes {
  return (from, to) => {
    let first = from;
    while (first < to - 1 && Number.isNaN(values[first])) first++;
    let [least, greatest] = [first, first];
    let [min, max] = [values[first] as number, values[first] as number];
    for (let row = first + 1; row < to; row++) {
      const value = values[row] as number;
      if (value < min) [least, min] = [row, value];
      else if (value > max) [greatest, max] = [row, value];
    }
    return [least, greatest];
  };
}

/** True if `a` sorts before `b` by code points, which is the order of their UTF-8 bytes. */
export function comesBefore(a: string, b: string): boolean {
  let at = 0;
  while (at < a.length && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return (a.codePointAt(at) ?? -1) < (b.codePointAt(at) ?? -1);
}

/** A value as a map key. An INT64 is a number where that is exact, to avoid a BigInt per row. A BOOLEAN is 0 or 1. */
export type Key = number | bigint | string;

/** Returns a function that gives the key of a row. Equal values have equal keys. */
export function keysOf(column: Column): (row: number) => Key {
  if (hasBytes(column)) return textsOf(column);
  const { values } = column;
  if (column.type !== DataType.INT64) return (row) => values[row] as number;
  const halves = halvesOf(column.values);
  return (row) => {
    const value = (halves[2 * row + 1] as number) * 2 ** 32 + ((halves[2 * row] as number) >>> 0);
    return Number.isSafeInteger(value) ? value : (values[row] as bigint);
  };
}

/** Reuses the previous string if possible, because consecutive texts are often equal. */
function textsOf(column: Column & { readonly values: TextVector }): (row: number) => string {
  const { offsets, bytes } = column.values;
  const textOf = (row: number) =>
    column.type === DataType.BLOB ? blobText(bytesAt(column.values, row)) : textAt(column.values, row);
  let known: { readonly start: number; readonly end: number; readonly text: string } | undefined;
  return (row) => {
    const start = offsets[row] as number;
    const end = offsets[row + 1] as number;
    if (known === undefined || !areSame(bytes, start, end, known)) known = { start, end, text: textOf(row) };
    return known.text;
  };
}

function areSame(
  bytes: Uint8Array,
  start: number,
  end: number,
  known: { readonly start: number; readonly end: number },
): boolean {
  if (end - start !== known.end - known.start) return false;
  for (let i = start, j = known.start; i < end; i++, j++) if (bytes[i] !== bytes[j]) return false;
  return true;
}
