/* Turns the rows of a result into text. The shell and the node's /sql route share this, so their CSV is the same. */

import { printable } from "@ringtide/common";
import { valueAt } from "../columns.ts";
import { dateText } from "../dates.ts";
import { timeAt } from "../times.ts";
import { type Column, type ColumnBatch, DataType, type Value } from "../types.ts";

export type ShownRow = readonly (Value | null)[];

export interface ResultShape {
  readonly columns: readonly { readonly name: string; readonly type: string }[];
  readonly hasTime: boolean;
}

/** Returns the column names, including that of the time. */
export function headerOf({ columns, hasTime }: ResultShape): readonly string[] {
  const names = columns.map(({ name }) => name);
  return hasTime ? ["Time", ...names] : names;
}

/** Returns a row in the order of the header. A DATE becomes a calendar date, and a TIMESTAMP looks like the row's time. */
export function shownRow(
  { columns }: ResultShape,
  batch: ColumnBatch,
  row: number,
  timeOf: (time: bigint) => Value,
): ShownRow {
  const values = batch.columns.map((column, at) => shownCell(column, columns[at]?.type, row, timeOf));
  return batch.times === undefined ? values : [timeOf(timeAt(batch.times, row)), ...values];
}

/** Returns one value of `shownRow`. */
export function shownCell(
  column: Column,
  type: string | undefined,
  row: number,
  timeOf: (time: bigint) => Value,
): Value | null {
  const value = shownValue(column, row);
  if (value === null) return null;
  if (type === "DATE") return dateText(Number(value));
  return type === "TIMESTAMP" ? timeOf(BigInt(value)) : value;
}

export interface CsvStyle {
  readonly hasTime: boolean;
  /** Escapes control characters, for a terminal. */
  readonly isPrintable: boolean;
  /** Prefixes an apostrophe to strings that a spreadsheet would treat as formulas. */
  readonly forSpreadsheets: boolean;
  /** Called for each string that a spreadsheet would treat as a formula. */
  readonly onFormula: () => void;
}

/** Returns a function that formats a row as a line of RFC 4180 CSV. Null is an empty field, and an empty string is "". */
export function csvLines(style: CsvStyle): (values: ShownRow) => string {
  const field = (value: Value | null, column: number): string =>
    value !== null && style.hasTime && column === 0 ? textOf(value) : csvField(value, style);
  return (values) => `${values.map(field).join(",")}\n`;
}

export function csvField(value: Value | null, { isPrintable, forSpreadsheets, onFormula }: CsvStyle): string {
  if (value === null) return "";
  // Only strings and names come from users. Numbers cannot be formulas, and need no quotes.
  if (typeof value !== "string") return textOf(value);
  const safe = withoutFormulas(value);
  if (safe !== value) onFormula();
  const shown = forSpreadsheets ? safe : value;
  return quoted(isPrintable ? printable(shown) : shown);
}

function quoted(text: string): string {
  return text === "" || /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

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

/** INT64 is a string, because many parsers round it. So are NaN and the infinities, which JSON lacks. */
export function jsonOf(value: Value | null): string {
  if (typeof value === "string" || value === null) return JSON.stringify(value);
  const isBare = typeof value === "boolean" || Number.isFinite(value);
  return isBare ? textOf(value) : `"${textOf(value)}"`;
}

/** The characters that start a formula in a spreadsheet, including their full-width forms. */
const SIGNS = String.raw`[=+\-@\uff1d\uff0b\uff0d\uff20]`;
const FORMULA = new RegExp(String.raw`^(?:[\t\r]|["\s]*${SIGNS})`);
const SIGN = new RegExp(SIGNS);
/** A spreadsheet that splits at semicolons or tabs starts a new cell here, ignoring the field's quotes. */
const GAP = /[;\t\r\n]["\s]*/g;
/** SELECT LAST returns numbers in a text column. */
const NUMBER = /^-(?:\d+(?:\.\d+)?(?:e[+-]?\d+)?|Infinity)$/;

/** Inserts an apostrophe before text that would be a formula, and before each part that could become one. */
export function withoutFormulas(text: string): string {
  if (NUMBER.test(text)) return text;
  const parts = text.replaceAll(GAP, (gap, at: number) => (SIGN.test(text.charAt(at + gap.length)) ? `${gap}'` : gap));
  return FORMULA.test(text) ? `'${parts}` : parts;
}
