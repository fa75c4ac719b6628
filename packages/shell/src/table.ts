import { textOf } from "@ringtide/bulk";
import { printable } from "@ringtide/common";
import type { Value } from "@ringtide/tsfile";
import { headingOf, wordsOf, wrapName } from "./heading.ts";
import type { Printer } from "./printer.ts";
import { recordsOf } from "./records.ts";
import { padded, widthOf } from "./width.ts";

/** A table needs all its rows to know its widths. So longer results are printed as several tables. */
const ROWS_PER_TABLE = 1000;
/** Limit for long texts, which wait in memory until the table is printed. */
const CHARACTERS_PER_TABLE = 16 * 1024 * 1024;

type Cells = readonly string[];

/**
 * Layouts from the widest to the narrowest: one line for each row; the same with names on several lines; several lines
 * for each row.
 */
const LAYOUTS = ["lines", "wrapped names", "records"] as const;

/**
 * Prints rows as tables for a terminal of `width` columns. The path that all columns share stands once above the table.
 * Names wider than their values are wrapped if that helps. Rows that still do not fit take several lines each. A
 * `width` of 0 sets no limit.
 */
export function tablePrinter(header: readonly string[], width: number, write: (text: string) => void): Printer {
  const heading = width === 0 ? { path: undefined, names: header } : headingOf(header);
  const names = heading.names.map(printable);
  const above = heading.path === undefined ? "" : `${printable(heading.path)}\n`;
  let rows: string[][] = [];
  let characters = 0;
  let flushed = 0;
  let layout = 0;
  const flush = () => {
    // The layout never becomes wider again: a result that changes its form is hard to read.
    for (; ; layout++) {
      const text = laidOut(LAYOUTS[layout] ?? "records", names, rows, flushed, width);
      if (text === undefined) continue;
      write(above + text);
      break;
    }
    flushed += rows.length;
    rows = [];
    characters = 0;
  };
  return {
    row(values) {
      const cells = values.map(cell);
      rows.push(cells);
      for (const text of cells) characters += text.length;
      if (rows.length === ROWS_PER_TABLE || characters > CHARACTERS_PER_TABLE) flush();
    },
    end() {
      if (rows.length > 0 || (flushed === 0 && header.length > 0)) flush();
    },
  };
}

/** Undefined when this layout is too wide. */
function laidOut(
  layout: (typeof LAYOUTS)[number],
  names: Cells,
  rows: readonly Cells[],
  before: number,
  width: number,
): string | undefined {
  if (layout === "records") return recordsOf(names, rows, before, width);
  const values = widthsOf(names.length, rows);
  const widths = values.map((value, i) => Math.max(value, headWidth(names[i] ?? "", layout)));
  // Without rows, names are not wrapped: there are no values to align below them.
  const isTooWide = width > 0 && rows.length > 0 && widths.reduce((sum, each) => sum + each + 3, 1) > width;
  return isTooWide ? undefined : tableOf(headOf(names, widths), rows, widths);
}

function headWidth(name: string, layout: "lines" | "wrapped names"): number {
  return layout === "lines" ? widthOf(name) : Math.max(...wordsOf(name).map(widthOf));
}

function headOf(names: Cells, widths: readonly number[]): readonly Cells[] {
  const wrapped = names.map((name, i) => {
    const width = widths[i] ?? 0;
    return widthOf(name) <= width ? [name] : wrapName(name, width, widthOf);
  });
  const height = Math.max(...wrapped.map((lines) => lines.length));
  return Array.from({ length: height }, (_, line) => wrapped.map((lines) => lines[line] ?? ""));
}

function cell(value: Value | null): string {
  return value === null ? "null" : printable(textOf(value));
}

function widthsOf(columns: number, rows: readonly Cells[]): number[] {
  const widths = new Array<number>(columns).fill(0);
  for (const row of rows) for (const [i, text] of row.entries()) widths[i] = Math.max(widths[i] ?? 0, widthOf(text));
  return widths;
}

function tableOf(head: readonly Cells[], rows: readonly Cells[], widths: readonly number[]): string {
  const rule = (left: string, middle: string, right: string) =>
    `${left}${widths.map((width) => "─".repeat(width + 2)).join(middle)}${right}\n`;
  const line = (row: Cells) => `│ ${row.map((text, i) => padded(text, widths[i] ?? 0)).join(" │ ")} │\n`;
  const body = rows.length === 0 ? "" : rule("├", "┼", "┤") + rows.map(line).join("");
  return rule("┌", "┬", "┐") + head.map(line).join("") + body + rule("└", "┴", "┘");
}
