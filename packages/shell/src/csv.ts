import { textOf, withoutFormulas } from "@ringtide/bulk";
import { printable } from "@ringtide/common";
import type { Value } from "@ringtide/tsfile";
import type { Printer, RowStyle } from "./printer.ts";

/**
 * Prints RFC 4180 CSV with a header line. Null is an empty field, and an empty string is "". Control characters are
 * escaped at a terminal.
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
    // Only strings and names come from users. Times and numbers cannot be formulas.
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

function quoted(text: string): string {
  return text === "" || /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
