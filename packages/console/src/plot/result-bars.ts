/* Turns a result without a time axis into bars. */

import type { Cell, Column, Row } from "../api/sql.ts";
import { inNaturalOrder } from "../ui/format.ts";
import { isNumeric } from "./curve.ts";
import { type Limits, limitText, mostUrgent, urgentFirst } from "./limits.ts";
import { shortLabels } from "./names.ts";
import { isLastResult, type Units } from "./units.ts";

const MAX_BARS = 50;
const MAX_BAR_COLUMNS = 4;

export interface Bar {
  readonly value: Cell;
  readonly unit: string | undefined;
  /** The limit that the value violates. */
  readonly limit: string | undefined;
}

export interface BarOptions {
  /** The units of SELECT LAST, by the index of the row. */
  readonly rowUnits?: Units | undefined;
  readonly limits?: Limits | undefined;
  /** The title of rows like those of SELECT LAST. */
  readonly title?: string | undefined;
  /** True if the rows must not be sorted by their names. */
  readonly keepsOrder?: boolean | undefined;
}

export interface ResultBars {
  /** One for each bar of a row. */
  readonly titles: readonly string[];
  readonly rows: readonly { readonly label: string; readonly bars: readonly Bar[] }[];
  /** The number of values that have no bar. */
  readonly omitted: number;
  /** The number of values beyond a limit, with or without a bar. */
  readonly violations: number;
}

export function hasTimeAxis(columns: readonly Column[]): boolean {
  return columns[0]?.type === "TIMESTAMP" && !isLastResult(columns);
}

export function violationsIn(rows: ResultBars["rows"]): number {
  return rows.reduce((sum, { bars }) => sum + bars.filter(({ limit }) => limit !== undefined).length, 0);
}

function barsOf(titles: readonly string[], rows: ResultBars["rows"], values: number): ResultBars {
  const first = urgentFirst(rows, (row) => violationsIn([row]) > 0).slice(0, MAX_BARS);
  const columns = mostUrgent([...titles.keys()], MAX_BAR_COLUMNS, (at) => first.some(({ bars }) => bars[at]?.limit));
  const labels = first.map(({ label }) => label);
  const short = shortLabels(labels, 1);
  return {
    titles: shortLabels(columns.map((at) => titles[at] ?? "")),
    rows: first.map(({ bars }, row) => ({ label: short[row] ?? "", bars: columns.flatMap((at) => bars[at] ?? []) })),
    omitted: values - first.length * columns.length,
    violations: violationsIn(rows),
  };
}

/** Has no rows if the result has no numbers. */
export function resultBars(
  columns: readonly Column[],
  rows: readonly Row[],
  units: Units,
  { rowUnits, limits = {}, keepsOrder = false, title = "Last value" }: BarOptions = {},
): ResultBars {
  const barOf = (value: Cell | undefined = null, unit: Units[number] = null): Bar => ({
    value,
    unit: unit ?? undefined,
    limit: limitText(value, "DOUBLE", limits),
  });
  const byLabel = (list: ResultBars["rows"]): ResultBars["rows"] =>
    keepsOrder ? list : inNaturalOrder(list, ({ label }) => label);
  if (isLastResult(columns)) {
    const list = rows.flatMap(([, path, value, type], at) =>
      isNumeric(String(type)) ? { label: String(path), bars: [barOf(value, units[2] ?? rowUnits?.[at])] } : [],
    );
    return barsOf([title], byLabel(list), rows.length);
  }
  const all = columns.map((column, at) => ({ ...column, at }));
  const keys = all.filter(({ name, type }) => !isNumeric(type) || /^\w+\(time\)$/i.test(name));
  const values = all.filter((column) => !keys.includes(column));
  if (values.length === 0 || (keys.length === 0 && rows.length === 1)) {
    const list = values.map(({ name, at }) => ({ label: name, bars: [barOf(rows[0]?.[at], units[at])] }));
    return barsOf(["Value"], byLabel(list), values.length);
  }
  const labelOf = (row: Row): string => keys.map(({ at }) => String(row[at] ?? null)).join(" · ");
  // If the texts do not tell the rows apart, the statement groups by a number, such as that of a batch.
  if (values.length > 1 && new Set(rows.map(labelOf)).size < rows.length) keys.push(...values.splice(0, 1));
  const titles = values.map(({ name }) => name);
  const list = rows.map((row, index) => ({
    label: labelOf(row) || `Row ${index + 1}`,
    bars: values.map(({ at }) => barOf(row[at], units[at])),
  }));
  const hasNames = keys.every(({ type }) => type === "TEXT");
  return barsOf(titles, hasNames ? byLabel(list) : list, rows.length * values.length);
}
