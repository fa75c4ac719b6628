/* Turns a result without a time axis into bars. */

import type { Cell, Column, Row } from "../api/sql.ts";
import { isNumeric } from "./curve.ts";
import { shortLabels } from "./names.ts";
import { isLastResult, type Units } from "./units.ts";

const MAX_BARS = 50;
const MAX_BAR_COLUMNS = 4;

export interface Bar {
  readonly value: Cell;
  readonly unit: string | undefined;
}

export interface ResultBars {
  /** One for each bar of a row. */
  readonly titles: readonly string[];
  readonly rows: readonly { readonly label: string; readonly bars: readonly Bar[] }[];
  /** The number of values that have no bar. */
  readonly omitted: number;
}

export function hasTimeAxis(columns: readonly Column[]): boolean {
  return columns[0]?.type === "TIMESTAMP" && !isLastResult(columns);
}

function barsOf(titles: readonly string[], rows: ResultBars["rows"], values: number): ResultBars {
  const shown = rows.slice(0, MAX_BARS);
  const labels = shown.map(({ label }) => label);
  const short = shortLabels(labels, 1);
  return {
    titles: shortLabels(titles),
    rows: shown.map(({ bars }, at) => ({ label: short[at] ?? "", bars })),
    omitted: values - shown.length * titles.length,
  };
}

/** Has no rows if the result has no numbers. */
export function resultBars(
  columns: readonly Column[],
  rows: readonly Row[],
  units: Units,
  rowUnits?: Units,
): ResultBars {
  const barOf = (row: Row | undefined, column: number): Bar => ({
    value: row?.[column] ?? null,
    unit: units[column] ?? undefined,
  });
  if (isLastResult(columns)) {
    const list = rows.flatMap(([, path, value = null, type], at) => {
      const unit = units[2] ?? rowUnits?.[at] ?? undefined;
      return isNumeric(String(type)) ? { label: String(path), bars: [{ value, unit }] } : [];
    });
    return barsOf(["Last value"], list, rows.length);
  }
  const all = columns.map((column, at) => ({ ...column, at }));
  const keys = all.filter(({ name, type }) => !isNumeric(type) || /^\w+\(time\)$/i.test(name));
  const values = all.filter((column) => !keys.includes(column));
  if (values.length === 0 || (keys.length === 0 && rows.length === 1)) {
    const list = values.map(({ name, at }) => ({ label: name, bars: [barOf(rows[0], at)] }));
    return barsOf(["Value"], list, values.length);
  }
  const labelOf = (row: Row): string => keys.map(({ at }) => String(row[at] ?? null)).join(" · ");
  const first = rows.slice(0, MAX_BARS);
  // If the texts do not tell the rows apart, the statement groups by a number, such as that of a batch.
  if (values.length > 1 && new Set(first.map(labelOf)).size < first.length) keys.push(...values.splice(0, 1));
  const shown = values.slice(0, MAX_BAR_COLUMNS);
  const titles = shown.map(({ name }) => name);
  const list = first.map((row, at) => ({
    label: labelOf(row) || `Row ${at + 1}`,
    bars: shown.map((column) => barOf(row, column.at)),
  }));
  return barsOf(titles, list, rows.length * values.length);
}
