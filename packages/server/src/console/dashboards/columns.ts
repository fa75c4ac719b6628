/* Traces the columns of a result to their series, to find their keys, units and their values before the time range. */

import { splitSeries } from "@ringtide/common";
import type { PanelResult } from "@ringtide/proto";
import { callsIn, hasEpisodes, isGroupKey, type SelectStatement, type Statement } from "@ringtide/sql";

type Rows = PanelResult["rows"];

/** The functions whose result has the unit of their first argument. */
const KEEPS_UNIT =
  /^((min|max|first|last)(_value)?|(min|max)_by|avg|mean|median|percentile|mode|extreme|sum|spread|stddev\w*|time_weighted_avg|increase|consumption|locf|lag|time_shift|abs|round|ceil|floor|diff|(non_negative_)?difference|moving_average|cumulative_sum|(top|bottom)_k|m4|change_points)$/i;

/** Captures the functions and the series of a name such as `round(avg(root.a.d.s), 1)`. */
const NESTED_CALLS = /^((?:\w+\()*)((?:"[^"]*"|[^\s(),"])+)(?:(?:,[^()]*)?\))*$/;

/** Returns the names that the keys of a statement can have: the device, the tags, and the values that it groups by. */
function keyNamesOf(select: SelectStatement): string[] {
  const { items, subquery, alignByTags, groupByTags } = select;
  const inherited = subquery === undefined ? ["Device", "Level"] : keyNamesOf(subquery.select);
  const selected = items.flatMap(({ expression, alias }) => {
    // The value of an episode is a state that changes, and names no line.
    const isGroup = isGroupKey(expression) && !hasEpisodes(select);
    const source = isGroup ? expression.inputs[0] : expression;
    const name = source?.kind === "series" ? source.path.text : undefined;
    const isKey = isGroup || inherited.some((key) => key.toLowerCase() === name?.toLowerCase());
    return isKey ? (alias ?? name ?? []) : [];
  });
  return [...inherited, ...(alignByTags?.keys ?? groupByTags ?? []), ...selected];
}

/** Counts the leading columns that say what a row is about. The last column is always a value. */
export function keyColumnsOf(statement: Statement, columns: PanelResult["columns"]): number {
  const names = statement.kind === "select" ? keyNamesOf(statement) : undefined;
  const isKey = ({ name, type }: PanelResult["columns"][number]): boolean =>
    names === undefined ? type === "TEXT" : names.some((key) => name === key || name.endsWith(`.${key}`));
  return Math.max(
    0,
    columns.findIndex((column, at) => !isKey(column) || at === columns.length - 1),
  );
}

interface Origin {
  /** The functions that are applied to the series. */
  readonly functions: readonly string[];
  /** As the column names it. */
  readonly series: string;
  readonly matches: (path: string) => boolean;
}

function originOf(column: string, { items, from, alignByDevice, alignByTags }: SelectStatement): Origin {
  let expression = items.find(({ alias }) => alias === column)?.expression;
  const [, calls = "", named = ""] = (expression === undefined && NESTED_CALLS.exec(column)) || [];
  const functions = calls.split("(").slice(0, -1);
  for (; expression?.kind === "call"; expression = expression.inputs[0]) functions.push(expression.function);
  const series = expression?.kind === "series" ? expression.path.text : named;
  const parents = alignByDevice || alignByTags ? ["*"] : from.map(({ text }) => text);
  const patterns = series.startsWith("root.") ? [series] : parents.map((parent) => `${parent}.${series}`);
  // Only paths that the statement reads are tested, so the part after the last wildcard tells them apart.
  const endings = patterns.map((pattern) => pattern.slice(pattern.lastIndexOf("*") + 1));
  return { functions, series, matches: (path) => endings.some((ending) => path.endsWith(ending)) };
}

/** Reads the rows of SHOW TIMESERIES. Returns the tag or attribute `unit` by the path and alias of each series. */
export function unitsIn(listed: Rows): ReadonlyMap<string, string | null> {
  const units = new Map<string, string | null>();
  for (const [path, alias, , , , , tags, attributes] of listed) {
    const [tag, attribute] = [tags, attributes].map((json) => JSON.parse(String(json ?? "{}")) as { unit?: string });
    const unit = tag?.unit || attribute?.unit || null;
    units.set(String(path), unit);
    if (alias) units.set(`${splitSeries(String(path)).device}.${alias}`, unit);
  }
  return units;
}

/** A column of several series has a unit only if they agree on it. */
export function unitOf(
  column: string,
  select: SelectStatement,
  units: ReadonlyMap<string, string | null>,
): string | null {
  if (units.has(column)) return units.get(column) ?? null;
  const { functions, series, matches } = originOf(column, select);
  if (!functions.every((name) => KEEPS_UNIT.test(name))) return null;
  // A fleet has thousands of columns, which must not each search all series.
  if (series === "" || units.has(series)) return units.get(series) ?? null;
  const [unit = null, other] = new Set([...units.keys()].filter(matches).map((path) => units.get(path)));
  return other === undefined ? unit : null;
}

/** Converts the rows of SELECT LAST to rows with the given columns. Computed columns stay null. */
export function lastAsRows(last: Rows, select: SelectStatement, columns: PanelResult["columns"]): Rows {
  const origins = columns
    .slice(select.alignByDevice ? 2 : 1)
    .map(({ name, type }) => ({ type, ...originOf(name, select) }));
  // With a maximum age, `locf` may not hold that value anymore.
  const calls = select.items.flatMap(({ expression }) => callsIn(expression));
  const holds = !calls.some((call) => call.function === "locf" && (call.parameters?.size ?? 0) > 0);
  return last.flatMap(([time = null, path, value]) => {
    const cells = origins.map(({ type, functions, matches }) =>
      functions.every((name) => holds && name === "locf") && matches(String(path)) ? cellOf(String(value), type) : null,
    );
    const keys = select.alignByDevice ? [splitSeries(String(path)).device] : [];
    return cells.some((cell) => cell !== null) ? [[time, ...keys, ...cells]] : [];
  });
}

function cellOf(text: string, type: string): string | number | boolean {
  if (type === "BOOLEAN") return text === "true";
  return ["INT32", "FLOAT", "DOUBLE"].includes(type) && Number.isFinite(Number(text)) ? Number(text) : text;
}
