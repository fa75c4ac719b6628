import { padded, widthOf } from "./width.ts";

type Cells = readonly string[];

/** Spaces after a name and after a value. */
const BEHIND_NAME = 2;
const BEHIND_VALUE = 3;

/**
 * Formats rows that are too wide for the terminal as records: a line with the row number and time, followed by
 * name-value pairs in as many columns as fit.
 */
export function recordsOf(names: Cells, rows: readonly Cells[], before: number, width: number): string {
  const hasTime = names[0] === "Time";
  const first = hasTime ? 1 : 0;
  const grid = gridOf(names.slice(first), rows, first, width);
  const lines: string[] = [];
  for (const [i, row] of rows.entries()) {
    lines.push(`-- row ${before + i + 1}${hasTime ? `  ${row[0] ?? ""}` : ""}`);
    for (let line = 0; line < grid.height; line++) {
      const pairs = grid.columns.map(({ begin, end, nameWidth, valueWidth }) => {
        const at = begin + line;
        if (at >= end) return "";
        return padded(names[at] ?? "", nameWidth + BEHIND_NAME) + padded(row[at] ?? "", valueWidth + BEHIND_VALUE);
      });
      lines.push(pairs.join("").trimEnd());
    }
  }
  return `${lines.join("\n")}\n`;
}

interface PairColumn {
  readonly begin: number;
  readonly end: number;
  readonly nameWidth: number;
  readonly valueWidth: number;
}

/** Finds the layout with the fewest lines that fits. With a single column, the terminal wraps long values. */
function gridOf(names: Cells, rows: readonly Cells[], first: number, width: number) {
  const nameWidths = names.map(widthOf);
  const valueWidths = names.map((_, i) => rows.reduce((most, row) => Math.max(most, widthOf(row[first + i] ?? "")), 0));
  for (let height = 1; ; height++) {
    const columns: PairColumn[] = [];
    for (let from = 0; from < names.length; from += height) {
      const to = Math.min(from + height, names.length);
      const nameWidth = Math.max(...nameWidths.slice(from, to));
      const valueWidth = Math.max(...valueWidths.slice(from, to));
      columns.push({ begin: first + from, end: first + to, nameWidth, valueWidth });
    }
    const needed = columns.reduce(
      (sum, each) => sum + each.nameWidth + each.valueWidth + BEHIND_NAME + BEHIND_VALUE,
      0,
    );
    if (needed - BEHIND_VALUE <= width || height >= names.length) return { height, columns };
  }
}
