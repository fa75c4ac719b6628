import { csvLines } from "@ringtide/tsfile/text";
import type { Printer, RowStyle } from "./printer.ts";

/** Prints CSV with a header line. Control characters are escaped at a terminal. */
export function csvPrinter(
  header: readonly string[],
  hasTime: boolean,
  { width, forSpreadsheets, onFormula }: RowStyle,
  write: (text: string) => void,
): Printer {
  const lineOf = csvLines({ hasTime, isPrintable: width !== 0, forSpreadsheets, onFormula });
  write(lineOf(header));
  return { row: (values) => write(lineOf(values)), end: () => undefined };
}
