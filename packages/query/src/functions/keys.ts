import { blobText, bytesAt, type Column, DataType, hasBytes, type TextVector, textAt } from "@ringtide/tsfile";
import { halvesOf } from "./numbers.ts";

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
