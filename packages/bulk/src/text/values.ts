import type { Result } from "@ringtide/client";
import { type Column, DataType, type Value, valueAt } from "@ringtide/tsfile";

export type ResultRows = Pick<Result, "columns" | "hasTime" | "batches">;

/**
 * Returns a value for display. A FLOAT becomes the shortest decimal that round-trips (0.1, not 0.10000000149011612).
 */
export function shownValue(column: Column, row: number): Value | null {
  const value = valueAt(column, row) ?? null;
  return column.type === DataType.FLOAT && typeof value === "number" ? shortestFloat(value) : value;
}

const FLOAT_DIGITS_MIN = 6;
const FLOAT_DIGITS_MAX = 9;

function shortestFloat(value: number): number {
  if (!Number.isFinite(value) || value === 0) return value; // toPrecision would lose the sign of -0
  for (let digits = FLOAT_DIGITS_MIN; digits < FLOAT_DIGITS_MAX; digits++) {
    const shorter = Number(value.toPrecision(digits));
    if (Math.fround(shorter) === value) return shorter;
  }
  return Number(value.toPrecision(FLOAT_DIGITS_MAX));
}

/** The value as text, without escapes. */
export function textOf(value: Value): string {
  return Object.is(value, -0) ? "-0" : String(value);
}
