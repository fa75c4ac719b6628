import type { ResultRows } from "@ringtide/bulk";
import { PathPattern, printable } from "@ringtide/common";
import { type Column, type ColumnBatch, columnFromValues, DataType, valueAt } from "@ringtide/tsfile";
import { printRows } from "./format.ts";
import type { Print } from "./statement.ts";

/** Prints SHOW TIMESERIES for \d: only types, and names relative to `path`. CSV and JSON are unchanged. */
export function seriesPrinter(path: string): Print {
  return async (result, style, write, signal) => {
    if (style.format !== "table") return printRows(result, style, write, signal);
    const isBelowOne = isExact(path);
    if (isBelowOne) await write(`${printable(path)}\n`, signal);
    return printRows(seriesOf(result, isBelowOne ? `${path}.` : ""), style, write, signal);
  };
}

function seriesOf(result: ResultRows, above: string): ResultRows {
  const [name, type] = ["timeseries", "dataType"].map((wanted) =>
    result.columns.findIndex((column) => column.name === wanted),
  );
  const shortened = (column: Column | undefined, rows: number) => {
    const names = Array.from({ length: rows }, (_, row) => String(column === undefined ? "" : valueAt(column, row)));
    return columnFromValues(
      DataType.TEXT,
      names.map((each) => (each.startsWith(above) ? each.slice(above.length) : each)),
    );
  };
  async function* batches(): AsyncGenerator<ColumnBatch> {
    for await (const { rows, times, columns } of result.batches()) {
      const types = columns[type ?? -1];
      yield { rows, times, columns: [shortened(columns[name ?? -1], rows), ...(types === undefined ? [] : [types])] };
    }
  }
  return { hasTime: false, columns: ["series", "type"].map((each) => ({ name: each, type: "TEXT" })), batches };
}

function isExact(path: string): boolean {
  try {
    return new PathPattern(path).isExact;
  } catch {
    return false; // the text has more than a path, such as `root.x LIMIT 10`
  }
}
