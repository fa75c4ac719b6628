import type { Value } from "@ringtide/tsfile";
import type { ParquetColumn } from "./columns.ts";

/** One column's values for a batch of rows. Numbers without nulls may be in a typed array, which avoids boxing. */
export type Values = readonly (Value | null)[] | Float64Array | Float32Array;

interface Joined {
  readonly data: (Value | null)[] | Float64Array;
  readonly hasNaN: boolean;
  readonly hasMinusZero: boolean;
}

/** Concatenates the pieces of a column. */
export function joined(pieces: readonly Values[], rows: number, type: ParquetColumn["type"]): Joined {
  const isFloat = type === "DOUBLE" || type === "FLOAT";
  if (isFloat && pieces.every((piece) => ArrayBuffer.isView(piece) || !piece.includes(null)))
    return joinedNumbers(pieces as readonly ArrayLike<number>[], rows);
  const data: (Value | null)[] = [];
  for (const piece of pieces) for (const value of piece) data.push(value);
  return {
    data,
    hasNaN: isFloat && data.some(Number.isNaN),
    hasMinusZero: isFloat && data.some((value) => Object.is(value, -0)),
  };
}

function joinedNumbers(pieces: readonly ArrayLike<number>[], rows: number): Joined {
  const data = new Float64Array(rows);
  let at = 0;
  for (const piece of pieces) {
    data.set(piece, at);
    at += piece.length;
  }
  let [hasNaN, hasMinusZero] = [false, false];
  for (let row = 0; row < rows; row++) {
    const value = data[row] as number;
    if (Number.isNaN(value)) hasNaN = true;
    else if (value === 0 && 1 / value < 0) hasMinusZero = true;
  }
  return { data, hasNaN, hasMinusZero };
}

export function textLengthOf(values: Values): number {
  let length = 0;
  for (const value of values) if (typeof value === "string") length += value.length;
  return length;
}
