import { printable } from "@ringtide/common";
import type { Value } from "@ringtide/tsfile";
import type { Printer, RowStyle } from "./format.ts";
import { textOf } from "./values.ts";

export const FORMULA_NOTE =
  "note: a spreadsheet would run some of these texts as formulas. --for-spreadsheets prevents that; --exact says that no spreadsheet reads them";

/**
 * CSV by RFC 4180, with a line of names. Null is an empty field; an empty text is "". At a terminal, control characters
 * are escaped.
 */
export function csvPrinter(
  header: readonly string[],
  hasTime: boolean,
  { width, forSpreadsheets, onFormula }: RowStyle,
  write: (text: string) => void,
): Printer {
  const field = (value: Value | null, column: number): string => {
    if (value === null) return "";
    const text = textOf(value);
    // Only texts and names come from users. Times and numbers are no formulas.
    const isOurs = typeof value !== "string" || (hasTime && column === 0);
    const safe = isOurs ? text : withoutFormulas(text);
    if (safe !== text) onFormula();
    const shown = forSpreadsheets ? safe : text;
    return quoted(width === 0 ? shown : printable(shown));
  };
  const line = (values: readonly (Value | null)[]) => write(`${values.map(field).join(",")}\n`);
  line(header);
  return { row: line, end: () => undefined };
}

/** With these characters a spreadsheet begins a formula, also in their wide forms. */
const SIGNS = String.raw`[=+\-@\uff1d\uff0b\uff0d\uff20]`;
const FORMULA = new RegExp(String.raw`^(?:[\t\r]|["\s]*${SIGNS})`);
const SIGN = new RegExp(SIGNS);
/**
 * Where lists are separated by semicolons or tabs, a spreadsheet ends a cell at these, and the quotes of the field do
 * not count.
 */
const GAP = /[;\t\r\n]["\s]*/g;
/** SELECT LAST has numbers in a column of texts. */
const NUMBER = /^-(?:\d+(?:\.\d+)?(?:e[+-]?\d+)?|Infinity)$/;

/** Puts an apostrophe before a text that would be a formula, and before each part of it that could become one. */
export function withoutFormulas(text: string): string {
  if (NUMBER.test(text)) return text;
  const parts = text.replaceAll(GAP, (gap, at: number) => (SIGN.test(text.charAt(at + gap.length)) ? `${gap}'` : gap));
  return FORMULA.test(text) ? `'${parts}` : parts;
}

function quoted(text: string): string {
  return text === "" || /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
