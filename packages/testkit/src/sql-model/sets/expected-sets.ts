import { type Call, type Expression, isAggregate, type ParseOptions, parse, type SelectStatement } from "@ringtide/sql";
import type { Place } from "../aggregate-rows.ts";
import { aggregated, aggregateType } from "../aggregates.ts";
import { type Clauses, type ResultRow, withClauses } from "../clauses.ts";
import { columnOf, expand, type Operand } from "../expand.ts";
import { answerType } from "../expected-answer.ts";
import { textOf } from "../expression-text.ts";
import { type Cell, type Row, valueIn } from "../expressions.ts";
import { type Question, sqlOf } from "../random-selects.ts";
import { type Series, seriesTexts } from "../selects.ts";
import { looksAround } from "../series-columns.ts";
import { type Window, windowsOf } from "../windows.ts";
import { clockWindows } from "./clock-windows.ts";
import { requireInterchangeable, type TiedAnswer, withPrecedingRows } from "./equal-times.ts";
import { measurementsIn, type Read, readSets, withTagColumns } from "./set-rows.ts";
import { Unspecified } from "./unspecified.ts";

type Options = Pick<Place, "zone" | "nearly">;

interface Column {
  readonly expression: Expression;
  /** The item as written. */
  readonly text: string;
}

/** A query whose names are resolved. Each aggregate is replaced by a column, which has its text as the name. */
interface Resolved extends Options {
  readonly statement: SelectStatement;
  readonly columns: readonly Column[];
  readonly having: readonly Expression[];
  readonly aggregates: ReadonlyMap<string, readonly Call[]>;
  readonly clauses: Clauses;
}

/** A result row, before FILL. */
interface Computed extends ResultRow {
  readonly cells: readonly Cell[];
}

/** Returns the model's result for a query with ALIGN BY TAGS. Computed columns have no names. May throw `Unspecified`. */
export function expectedSets(
  question: Question,
  series: readonly Series[],
  options: Options & ParseOptions,
): TiedAnswer | "TYPE_MISMATCH" {
  const { items, where, tagCondition, having, clauses, tagKeys: keys = [] } = question;
  const parsed = parse(sqlOf(question), options) as SelectStatement;
  // These trees are the ones that the text was generated from, so that parser bugs show up.
  const statement = { ...parsed, where, ...(tagCondition && { tagCondition }), alignByTags: { keys } };
  const read = readSets(statement, [...items, ...(having ? [having] : [])].map(withTagColumns), series);
  if ([...read.types.values()].includes(undefined)) return "TYPE_MISMATCH";
  const query = { ...resolved(question, read), statement, clauses, ...options };
  const sets = read
    .sets()
    .map(({ values, rows }) => ({ values, rows: rowsOfSet(rows, query) }))
    .filter(({ rows }) => rows.length > 0);
  const types = query.columns.map((_, at) => answerType(sets[0]?.rows[0]?.cells[at]?.type ?? "TEXT"));
  const { columns: { offset = 0, limit = sets.length } = {}, ...ofRows } = clauses;
  const shape = { items: query.columns.map(({ text }) => text), byDevice: false, mixesDevices: false, isPlain: false };
  const tied = sets.slice(offset, offset + limit).flatMap(({ values, rows }) => {
    const { fill, orderBy, offset: skipped = 0, limit: most = rows.length } = ofRows;
    const all = withClauses({ names: shape.items, types, rows }, { fill, orderBy }, shape).rows.map((row) => {
      return { time: row.time, values: [...values.map((value) => value || null), ...row.values] };
    });
    const ofTimes = Map.groupBy(all, (row) => (question.isAggregated ? row : row.time));
    return all.slice(skipped, skipped + most).map((row) => ({ row, ties: ofTimes.get(row.time) ?? [row] }));
  });
  return {
    names: [...keys, ...query.columns.map(({ expression }) => nameOf(expression))],
    types: [...keys.map(() => answerType("TEXT")), ...types],
    rows: tied.map(({ row }) => row),
    ties: tied.map(({ ties }) => ties),
  };
}

/** Only measurements and their aggregates have names in the model. */
function nameOf(expression: Expression): string {
  return expression.kind === "series" && /^\w+(?:\(\w+\))?$/.test(expression.path.text) ? expression.path.text : "";
}

function resolved({ items, having }: Question, { find }: Read): Pick<Resolved, "columns" | "having" | "aggregates"> {
  const aggregates = new Map<string, readonly Call[]>();
  const ofSeries = (part: Expression) => (part.kind === "series" ? find(part.path.text) : undefined);
  const operandsOf = (part: Expression): readonly Operand[] | undefined => {
    if (part.kind !== "call" || !isAggregate(part.function)) return ofSeries(part);
    const calls = expand(part, ofSeries).map(({ expression }) => expression as Call);
    // `count_time(*)` is one column over all measurements.
    const named = Map.groupBy(calls, (call) => textOf(part.function === "count_time" ? part : call));
    for (const [name, same] of named) aggregates.set(name, part.function === "count_time" ? same : same.slice(0, 1));
    return Array.from(named.keys(), (name) => ({ prefix: 0, name }));
  };
  const expanded = (one: Expression) => expand(withTagColumns(one), operandsOf).map(({ expression }) => expression);
  return {
    columns: items.flatMap((item) => expanded(item).map((expression) => ({ expression, text: textOf(item) }))),
    having: having === undefined ? [] : expanded(having),
    aggregates,
  };
}

function rowsOfSet(read: readonly Row[], query: Resolved): readonly Computed[] {
  const { statement, columns, having, aggregates, clauses } = query;
  const items = columns.map(({ expression }) => expression);
  const isPlain = aggregates.size === 0;
  if (isPlain) {
    const fillsFromRows = clauses.fill.some(({ method }) => /^previous|^linear/.test(method));
    if (fillsFromRows || items.some(looksAround)) requireInterchangeable(read, operandsIn(items));
    // Only one of the rows of a time gets a difference, and the others could be filled from it.
    if (fillsFromRows && items.some(looksAround) && new Set(read.map(({ time }) => time)).size < read.length)
      throw new Unspecified("the order of rows with the same time decides");
  }
  const all = isPlain ? read : aggregateSet(read, query);
  const passes = (tests: readonly Expression[]) => (row: Row) => tests.every((one) => valueIn(one, row).value === true);
  // HAVING filters the rows before functions of preceding rows see them, unless it uses such a function itself.
  const seen = having.some(looksAround) ? all : all.filter(passes(having));
  const { rows, expressions } = withPrecedingRows([...items, ...having], seen);
  const hasTime = isPlain || statement.groupBy !== undefined || statement.groupByClock !== undefined;
  const isMeasured = items.map((item) => measurementsIn(item).length > 0);
  return rows.filter(passes(expressions.slice(items.length))).flatMap((row) => {
    const cells = expressions.slice(0, items.length).map((expression) => valueIn(expression, row));
    if (isPlain && !cells.some(({ value }, at) => value !== null && isMeasured[at])) return [];
    return [{ time: hasTime ? row.time : undefined, values: cells.map(({ value }) => value), cells }];
  });
}

function operandsIn(expressions: readonly Expression[]): readonly Expression[] {
  return [...new Set(expressions.flatMap(seriesTexts))].map(columnOf);
}

/** These aggregates depend on the order of their rows. */
const ORDERED: readonly string[] = ["count_if", "max_by", "min_by", "integral"];

/** Returns a row for each window, or no rows if the set has no point in the range. */
function aggregateSet(read: readonly Row[], query: Resolved): readonly Row[] {
  const { aggregates, nearly } = query;
  const windows = windowsOfSet(read, query);
  const written = [...aggregates.values()].flat().flatMap(({ inputs }) => inputs);
  if (written.some(looksAround)) requireInterchangeable(read, operandsIn(written));
  const { rows, expressions } = withPrecedingRows(written, read);
  const inputsOf = (calls: readonly Call[]) =>
    calls.flatMap(({ inputs }) => inputs.map((input) => expressions[written.indexOf(input)] as Expression));
  return windows.map(({ label, start, stop }) => {
    const inside = rows.filter(({ time }) => time >= start && time < stop);
    const cells = Array.from(aggregates, ([name, calls]): [string, Cell] => {
      const [call, inputs] = [calls[0] as Call, inputsOf(calls)];
      if (ORDERED.includes(call.function)) requireInterchangeable(inside, inputs);
      const all = inside.map((row) => ({ time: row.time, inputs: inputs.map((input) => valueIn(input, row)) }));
      // `count_time` counts a time once, however many devices have it.
      const joined = Array.from(
        Map.groupBy(all, ({ time }) => time),
        ([time, same]) => ({ time, inputs: same.flatMap((row) => row.inputs) }),
      );
      const type = aggregateType(call, valueIn(inputs[0] as Expression, rows[0] as Row).type);
      return [name, { type, value: aggregated(call, call.function === "count_time" ? joined : all, nearly) }];
    });
    return { time: label, series: new Map(cells) };
  });
}

const ALL_TIME: Window = { label: 0n, start: -(2n ** 63n), stop: 2n ** 63n };

function windowsOfSet(rows: readonly Row[], { statement, zone }: Resolved): readonly Window[] {
  const { groupBy, groupByClock } = statement;
  const [first] = rows;
  if (first === undefined) return [];
  if (groupBy === undefined && groupByClock === undefined) return [ALL_TIME];
  const windows =
    groupBy === undefined
      ? clockWindows(statement, zone, first.time)
      : windowsOf(groupBy, zone, [ALL_TIME.stop, ALL_TIME.start]).inside;
  const hasPoint = ({ start, stop }: Omit<Window, "label">) => rows.some(({ time }) => time >= start && time < stop);
  if (windows.some(hasPoint)) return windows;
  const end = groupBy?.end.kind === "ticks" ? groupBy.end.value + BigInt(groupBy.bounds === "(]") : ALL_TIME.start;
  if (hasPoint({ start: windows[0]?.start ?? end, stop: end })) throw new Unspecified("all points are between windows");
  return [];
}
