import type { ErrorCode } from "@ringtide/common";
import { type Expression, type ParseOptions, parse, type SelectStatement, type TypeName } from "@ringtide/sql";
import { SeriesType, type Value } from "@ringtide/tsfile";
import type { Place } from "./aggregate-rows.ts";
import { type Answer, type Clauses, type ResultRow, type Shape, withClauses } from "./clauses.ts";
import { columnOf } from "./expand.ts";
import { textOf } from "./expression-text.ts";
import { beforeRange } from "./look-back.ts";
import { type Question, sqlOf } from "./random-selects.ts";
import { answerTo, namesNothing, needsOneDevice, type Series, seriesTexts } from "./selects.ts";
import { looksAround } from "./series-columns.ts";
import { clockWindows, endOf, rangeOf } from "./sets/clock-windows.ts";
import { Unspecified } from "./sets/unspecified.ts";

/** The errors that depend on which series exist. */
type Refusal = Extract<ErrorCode, "PATH_NOT_FOUND" | "SQL_SEMANTIC">;

/** The rules by which IoTDB clients get different rows. All default to false. */
export type DialectRules = Partial<Pick<Place, "isIotdb"> & Pick<Shape, "mixesDevices">>;

/** Returns the model's result for a query. Computed columns have no names. */
export function expectedAnswer(
  question: Question,
  series: readonly Series[],
  {
    nearly = (sum) => sum,
    isIotdb = false,
    mixesDevices = false,
    ...options
  }: ParseOptions & DialectRules & Partial<Pick<Place, "nearly">>,
): Answer | Refusal {
  const statement = parse(sqlOf(question), options) as SelectStatement;
  const texts = question.items.map(textOf);
  // Use the trees that the SQL text was generated from, so that parser bugs show up. The exception is `__endTime`,
  // which the parser turns into a function.
  const shown = statement.items.map((item, at) => {
    const expression = question.items[at];
    return expression === undefined || texts[at] === "__endTime" ? item : { ...item, expression };
  });
  const { where, tagCondition, having, clauses } = question;
  const hidden = hiddenItems(statement, clauses, texts);
  const items = [...shown, ...hidden.map(({ expression }) => ({ expression, alias: undefined }))];
  const asked = { ...statement, items, where, ...(tagCondition && { tagCondition }), ...(having && { having }) };
  const { having: _having, ...selected } = { ...asked, items: shown };
  if (tagCondition === undefined && namesNothing(asked, series)) return "PATH_NOT_FOUND";
  if (!isIotdb && needsOneDevice(asked, series)) return "SQL_SEMANTIC";
  const needsFirstPoint = statement.groupByClock !== undefined && rangeOf(where)?.from === undefined;
  if (needsFirstPoint && tagCondition === undefined && namesNothing(selected, series))
    throw new Unspecified("only the query for the first point, which has no HAVING, would find no series");
  const { zone } = options;
  const inside = { zone, nearly, isIotdb, side: "inside" } as const;
  const clock =
    statement.groupByClock && clockWindows(asked, zone, firstPoint(selected, series, inside), endOf(asked, series));
  const answer = answerTo(asked, series, { ...inside, clock });
  // With GROUP BY, FILL also uses windows outside the range.
  const joinsRows = [...items.map(({ expression }) => expression), ...(having ? [having] : [])].some(joinsWindows);
  const looksOutside = statement.groupBy !== undefined && clauses.fill.length > 0 && !joinsRows;
  const earlier = isIotdb || joinsRows ? undefined : beforeRange(asked, question);
  const outside = (side: "before" | "after") =>
    looksOutside ? resultRows(answerTo(asked, series, { ...inside, side })) : [];
  const names = answer.names.map((name) => name ?? "");
  if (names.length === 0) return { names, types: [], rows: [] };
  const valueColumns = answer.items.filter((item) => item < texts.length).length;
  // The columns are known only at this point.
  if (clauses.columns !== undefined && clauses.columns.offset >= valueColumns) return "SQL_SEMANTIC";
  const rows = resultRows(answer);
  if (needsFirstPoint && clock?.[0] !== undefined && clauses.columns !== undefined && !question.byDevice)
    requirePointInFirstWindow(rows[0], clock[0].label, clauses.columns, valueColumns);
  const all = {
    names,
    types: names.map((_, column) => answerType(answer.rows[0]?.cells[column]?.type ?? "TEXT")),
    rows,
    before: outside("before").toReversed(),
    after: outside("after"),
    earlier: earlier === undefined ? [] : allRows(earlier, series, inside),
  };
  const shape = {
    items: answer.items.map((item) => texts[item] ?? hidden[item - texts.length]?.text ?? ""),
    hidden: answer.items.filter((item) => item >= texts.length).length,
    byDevice: question.byDevice,
    mixesDevices,
    isPlain: !question.isAggregated,
  };
  return withClauses(all, clauses, shape);
}

/** The rows of a statement without a lower bound. */
function allRows(statement: SelectStatement, series: readonly Series[], place: Place): readonly ResultRow[] {
  const { having: _having, ...selected } = statement;
  const clock = statement.groupByClock && clockWindows(statement, place.zone, firstPoint(selected, series, place));
  return resultRows(answerTo(statement, series, { ...place, clock }));
}

/** Returns the time of the first point of the selected series that passes WHERE. */
function firstPoint(statement: SelectStatement, series: readonly Series[], place: Place): bigint | undefined {
  const names = new Set(statement.items.flatMap(({ expression }) => seriesTexts(expression)));
  const items = Array.from(names, (name) => ({ expression: columnOf(name), alias: undefined }));
  const times = answerTo({ ...statement, items, groupByLevels: undefined }, series, place).rows.flatMap(
    ({ time }) => time ?? [],
  );
  return times.sort((a, b) => (a < b ? -1 : 1))[0];
}

/** Without a lower bound, the windows may start at the first point of only those series that SLIMIT chooses. */
function requirePointInFirstWindow(
  row: ResultRow | undefined,
  label: bigint,
  { offset, limit }: NonNullable<Clauses["columns"]>,
  valueColumns: number,
): void {
  // An empty window has null, or a count of 0.
  if (row?.time !== label || !row.values.slice(offset, Math.min(valueColumns, offset + limit)).some(Boolean))
    throw new Unspecified("the series that SLIMIT leaves out may decide where the windows start");
}

export function joinsWindows(expression: Expression): boolean {
  if (expression.kind !== "call") return false;
  return expression.function === "integral" || looksAround(expression) || expression.inputs.some(joinsWindows);
}

export function answerType(name: TypeName): SeriesType {
  return SeriesType[name];
}

/** Returns the ORDER BY keys that are not in the result. */
function hiddenItems(
  { orderBy = [] }: SelectStatement,
  clauses: Clauses,
  shown: readonly string[],
): readonly { readonly text: string; readonly expression: Expression }[] {
  const named = orderBy.map(({ expression }, at) => ({ text: clauses.orderBy[at]?.by ?? "", expression }));
  const others = named.filter(({ text }) => !["time", "device", ...shown].includes(text));
  return [...new Map(others.map((one) => [one.text, one])).values()];
}

function resultRows({ rows }: Pick<ReturnType<typeof answerTo>, "rows">): readonly ResultRow[] {
  return rows.map(({ time, cells }) => ({ time, values: cells.map(({ value }) => value) }));
}

/** Describes the first difference between two results. */
export function differenceBetween(actual: Answer, expected: Answer): string | undefined {
  const names = expected.names.map((name, at) => (name === "" ? actual.names[at] : name));
  if (String(names) !== String(actual.names)) return `columns ${actual.names.join(", ")}, not ${names.join(", ")}`;
  const isTyped = (column: number) => expected.rows.some(({ values }) => values[column] !== null);
  const wrong = actual.types.findIndex((type, column) => isTyped(column) && type !== expected.types[column]);
  if (wrong >= 0) return `type ${actual.types[wrong]} of column ${wrong}, not ${expected.types[wrong]}`;
  const row = Array.from({ length: Math.max(actual.rows.length, expected.rows.length) }).findIndex(
    (_, at) => !isSameRow(actual.rows[at], expected.rows[at]),
  );
  return row < 0 ? undefined : `row ${row} is ${textOfRow(actual.rows[row])}, not ${textOfRow(expected.rows[row])}`;
}

function isSameRow(a: ResultRow | undefined, b: ResultRow | undefined): boolean {
  return (
    a !== undefined && b !== undefined && a.time === b.time && a.values.every((one, at) => isSame(one, b.values[at]))
  );
}

/** Sums may differ in their last digits, because the values are added in another order. */
function isSame(a: Value | null, b: Value | null | undefined): boolean {
  if (typeof a !== "number" || typeof b !== "number" || Object.is(a, b)) return a === b || Object.is(a, b);
  // An infinite tolerance would accept every value.
  return Number.isFinite(a - b) && Math.abs(a - b) <= 1e-9 * Math.max(1, Math.abs(a), Math.abs(b));
}

function textOfRow(row: ResultRow | undefined): string {
  return row === undefined ? "missing" : `[${[row.time ?? null, ...row.values].map(shown).join(", ")}]`;
}

function shown(value: Value | null): string {
  if (typeof value === "string") return JSON.stringify(value);
  return typeof value === "bigint" ? `${value}n` : String(value);
}
