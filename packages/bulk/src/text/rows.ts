/* Turns the rows of a result into text. The shell and the node's /sql route share this, so their CSV is the same. */

import { printable } from "@ringtide/common";
import { type ColumnBatch, dateText, timeAt, type Value } from "@ringtide/tsfile";
import { withoutFormulas } from "./formulas.ts";
import { type ResultRows, shownValue, textOf } from "./values.ts";

export type ShownRow = readonly (Value | null)[];

type ResultShape = Pick<ResultRows, "columns" | "hasTime">;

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
  const values = batch.columns.map((column, at) => {
    const value = shownValue(column, row);
    if (value === null) return null;
    const type = columns[at]?.type;
    if (type === "DATE") return dateText(Number(value));
    return type === "TIMESTAMP" ? timeOf(BigInt(value)) : value;
  });
  return batch.times === undefined ? values : [timeOf(timeAt(batch.times, row)), ...values];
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
export function csvLines({ hasTime, isPrintable, forSpreadsheets, onFormula }: CsvStyle): (values: ShownRow) => string {
  const field = (value: Value | null, column: number): string => {
    if (value === null) return "";
    // Only strings and names come from users. Times and numbers cannot be formulas, and need no quotes.
    if (typeof value !== "string" || (hasTime && column === 0)) return textOf(value);
    const safe = withoutFormulas(value);
    if (safe !== value) onFormula();
    const shown = forSpreadsheets ? safe : value;
    return quoted(isPrintable ? printable(shown) : shown);
  };
  return (values) => `${values.map(field).join(",")}\n`;
}

function quoted(text: string): string {
  return text === "" || /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
