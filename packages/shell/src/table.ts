import { printable } from "@ringtide/common";
import type { Value } from "@ringtide/tsfile";
import { textOf } from "@ringtide/tsfile/text";
import { headingOf, wordsOf, wrapName } from "./heading.ts";
import type { Printer } from "./printer.ts";
import { recordsOf } from "./records.ts";
import { padded, widthOf } from "./width.ts";

/** Column widths depend on all rows of a table, so longer results are printed as several tables. */
const ROWS_PER_TABLE = 1000;
/** Bounds the memory that long strings use while a table is buffered. */
const CHARACTERS_PER_TABLE = 16 * 1024 * 1024;

type Cells = readonly string[];

/** Layouts from widest to narrowest: one line per row, the same with wrapped headers, and several lines per row. */
const LAYOUTS = ["lines", "wrapped names", "records"] as const;

/**
 * Prints rows as tables for a terminal of `width` columns (0 for no limit). The path prefix that all columns share is
 * printed once above the table. Headers are wrapped if that helps; rows that still do not fit become records.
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
    // Never return to a wider layout: a result that keeps changing its form is hard to read.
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

/** Returns undefined if this layout is too wide. */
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
