import { type Call, type Expression, isAggregate, type ParseOptions, parse, type SelectStatement } from "@ringtide/sql";
import { type Place, total } from "../aggregate-rows.ts";
import { type AggregatedRow, aggregated, aggregateType, integralsIn } from "../aggregates.ts";
import { type Clauses, type ResultRow, withClauses } from "../clauses.ts";
import { columnOf, expand, type Operand } from "../expand.ts";
import { answerType, joinsWindows } from "../expected-answer.ts";
import { textOf } from "../expression-text.ts";
import { type Cell, type Row, valueIn } from "../expressions.ts";
import { beforeRange } from "../look-back.ts";
import { type Question, sqlOf } from "../random-selects.ts";
import { type Series, seriesTexts } from "../selects.ts";
import { looksAround } from "../series-columns.ts";
import { type Window, windowsOf } from "../windows.ts";
import { clockWindows, endOf } from "./clock-windows.ts";
import { requireInterchangeable, type TiedAnswer, withPrecedingRows } from "./equal-times.ts";
import { interleaved, measurementsIn, type Read, readSets, type TagSet, withTagColumns } from "./set-rows.ts";
import { Unspecified } from "./unspecified.ts";

export interface SetRules {
  /** As in InfluxQL, consecutive rows are those of the whole set instead of each device, and FILL does not look back. */
  readonly mixesSets?: boolean;
}

interface Options extends Pick<Place, "zone" | "nearly">, SetRules {
  /** Selects the windows before the range of GROUP BY. */
  readonly isBefore?: boolean;
}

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
  readonly windows: readonly Window[];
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
): TiedAnswer {
  const { items, where, tagCondition, having, clauses, tagKeys: keys = [] } = question;
  const parsed = parse(sqlOf(question), options) as SelectStatement;
  // These trees are the ones that the text was generated from, so that parser bugs show up.
  const statement = { ...parsed, where, ...(tagCondition && { tagCondition }), alignByTags: { keys } };
  const written = [...items, ...(having ? [having] : [])];
  const { query, sets } = computeSets(statement, question, series, options);
  const looksBack = !written.some(joinsWindows) && options.mixesSets !== true;
  const earlierSets = looksBack ? setsBefore(statement, question, series, options) : [];
  const filledSets = sets.filter(({ sequences }) => sequences.some(({ length }) => length > 0));
  const sample = filledSets[0]?.sequences.flat()[0];
  const types = query.columns.map((_, at) => answerType(sample?.cells[at]?.type ?? "TEXT"));
  const { columns: { offset = 0, limit = filledSets.length } = {}, ...ofRows } = clauses;
  const shape = { items: query.columns.map(({ text }) => text), byDevice: false, mixesDevices: false, isPlain: false };
  const tied = filledSets.slice(offset, offset + limit).flatMap((set) => {
    const { values, sequences } = set;
    const { fill, orderBy, offset: skipped = 0, limit: most = Number.POSITIVE_INFINITY } = ofRows;
    const filled = sequences.map((rows, at) => {
      const earlier = earlierSets[sets.indexOf(set)]?.sequences[at] ?? [];
      return withClauses({ names: shape.items, types, rows, earlier }, { fill, orderBy: [] }, shape).rows;
    });
    const rows = question.isAggregated ? filled.flat() : interleaved(filled);
    const all = withClauses({ names: shape.items, types, rows }, { fill: [], orderBy }, shape).rows.map((row) => {
      // A missing tag has been the empty string so far, because FILL leaves it null.
      const cells = row.values.map((value, at) => (shape.items[at]?.startsWith("TAGS(") ? tagCell(value) : value));
      return { time: row.time, values: [...values.map(tagCell), ...cells] };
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

/** Returns the sets with the rows from before the range, from which FILL(previous) starts. */
function setsBefore(statement: SelectStatement, question: Question, series: readonly Series[], options: Options) {
  if (statement.groupBy !== undefined && question.clauses.fill.some(({ method }) => method.startsWith("previous")))
    return computeSets(statement, question, series, { ...options, isBefore: true }).sets;
  const before = beforeRange(statement, question);
  return before === undefined ? [] : computeSets(before, question, series, options).sets;
}

/** Returns all sets, each with the sequences of rows that FILL treats separately: its windows, or each device's rows. */
function computeSets(statement: SelectStatement, question: Question, series: readonly Series[], options: Options) {
  const { items, having, clauses, isAggregated } = question;
  const read = readSets(statement, [...items, ...(having ? [having] : [])].map(withTagColumns), series);
  if ([...read.types.values()].includes(undefined)) throw new Unspecified("which series of mixed types are skipped");
  const selected = () => readSets(statement, items.map(withTagColumns), series).sets();
  const windows = windowsOfQuery(statement, options, selected, series);
  const query = { ...resolved(question, read), statement, windows, clauses, ...options };
  const sets = read.sets().map(({ values, rows, devices }) => {
    const sequences = options.mixesSets === true ? [rows] : devices;
    const inputs = isAggregated ? [aggregateSet(sequences, query)] : sequences;
    return { values, sequences: inputs.map((input) => resultRows(input, query)) };
  });
  return { query, sets };
}

function tagCell(value: ResultRow["values"][number]): ResultRow["values"][number] {
  return value === "" ? null : value;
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

function resultRows(all: readonly Row[], query: Resolved): readonly Computed[] {
  const { statement, columns, having, aggregates, clauses } = query;
  const items = columns.map(({ expression }) => expression);
  const isPlain = aggregates.size === 0;
  if (isPlain) {
    const fillsFromRows = clauses.fill.some(({ method }) => /^previous|^linear/.test(method));
    if (fillsFromRows || items.some(looksAround)) requireInterchangeable(all, operandsIn(items));
    // Only one of the rows of a time gets a difference, and the others could be filled from it.
    if (fillsFromRows && items.some(looksAround) && new Set(all.map(({ time }) => time)).size < all.length)
      throw new Unspecified("the order of rows with the same time decides");
  }
  const passes = (tests: readonly Expression[]) => (row: Row) => tests.every((one) => valueIn(one, row).value === true);
  // HAVING filters the rows before functions of preceding rows see them, unless it uses such a function itself.
  const seen = having.some(looksAround) ? all : all.filter(passes(having));
  const { rows, expressions } = withPrecedingRows([...items, ...having], seen);
  const hasTime = isPlain || statement.groupBy !== undefined || statement.groupByClock !== undefined;
  const isMeasured = items.map((item) => measurementsIn(item).length > 0);
  return rows.filter(passes(expressions.slice(items.length))).flatMap((row) => {
    const cells = expressions.slice(0, items.length).map((expression) => valueIn(expression, row));
    if (isPlain && !cells.some(({ value }, at) => value !== null && isMeasured[at])) return [];
    const values = cells.map(({ value }, at) => (columns[at]?.text.startsWith("TAGS(") ? (value ?? "") : value));
    return [{ time: hasTime ? row.time : undefined, values, cells }];
  });
}

function operandsIn(expressions: readonly Expression[]): readonly Expression[] {
  return [...new Set(expressions.flatMap(seriesTexts))].map(columnOf);
}

/** These aggregates depend on the order of their rows. */
const ORDERED: readonly string[] = ["max_by", "min_by", "integral"];

function countsRuns({ function: name, parameters }: Call): boolean {
  return name === "count_if" && parameters !== undefined;
}

/** Returns a row for each window, or no rows if the set has no point in the range. */
function aggregateSet(sequences: readonly (readonly Row[])[], query: Resolved): readonly Row[] {
  const { aggregates, windows } = query;
  if (!hasPointInRange(sequences.flat(), query)) return [];
  const written = [...aggregates.values()].flat().flatMap(({ inputs }) => inputs);
  if (written.some(looksAround)) for (const rows of sequences) requireInterchangeable(rows, operandsIn(written));
  const computed = sequences.filter(({ length }) => length > 0).map((rows) => withPrecedingRows(written, rows));
  const rows = interleaved(computed.map((one) => one.rows));
  const expressions = computed[0]?.expressions ?? [];
  const columns = Array.from(aggregates, ([name, calls]) => {
    const call = calls[0] as Call;
    const inputs = calls.flatMap((one) => one.inputs.map((input) => expressions[written.indexOf(input)] as Expression));
    const type = aggregateType(call, valueIn(inputs[0] as Expression, rows[0] as Row).type);
    if (call.function !== "integral" && !countsRuns(call))
      return { name, type, values: windowValues(call, inputs, rows, query) };
    // Each sequence has its own runs, or its own line.
    const parts = computed.map((one) => windowValues(call, inputs, one.rows, query));
    return {
      name,
      type,
      values: windows.map((_, at) =>
        total(
          parts.flatMap((part) => part[at] ?? []),
          query,
        ),
      ),
    };
  });
  return windows.map(({ label }, at) => {
    const cells = columns.map(({ name, type, values }) => [name, { type, value: values[at] ?? null }] as const);
    return { time: label, series: new Map(cells) };
  });
}

function windowValues(
  call: Call,
  inputs: readonly Expression[],
  rows: readonly Row[],
  { windows, nearly }: Resolved,
): readonly Cell["value"][] {
  const filled = windows.map((window) => {
    const inside = rows.filter(({ time }) => time >= window.start && time < window.stop);
    return { ...window, rows: inputRows(call, inputs, inside) };
  });
  const areAdjacent = windows.every(({ start }, at) => start === (windows[at - 1]?.stop ?? start));
  if (call.function === "integral" && areAdjacent) return integralsIn(call, filled, nearly);
  return filled.map((window) => aggregated(call, window.rows, nearly));
}

function inputRows(call: Call, inputs: readonly Expression[], rows: readonly Row[]): AggregatedRow[] {
  const name = call.function;
  const counts = (row: Row) => name === "count_if" || valueIn(inputs.at(-1) as Expression, row).value !== null;
  if (ORDERED.includes(name) || countsRuns(call)) requireInterchangeable(rows.filter(counts), inputs);
  const all = rows.map((row) => ({ time: row.time, inputs: inputs.map((input) => valueIn(input, row)) }));
  if (name === "time_of_min" || name === "time_of_max") requireNoRoundedTie(all, name === "time_of_max" ? 1 : -1);
  return all;
}

/** A column with integers and decimals is DOUBLE, but a replica compares the integers of a series before rounding them. */
function requireNoRoundedTie(rows: readonly AggregatedRow[], sign: 1 | -1): void {
  const values = rows.flatMap(({ inputs: [input] }) => (typeof input?.value === "number" ? [sign * input.value] : []));
  const extreme = Math.max(...values.filter((value) => !Number.isNaN(value)));
  const mayBeRounded = Math.abs(extreme) >= 2 ** 53 && Math.abs(extreme) <= 2 ** 63;
  if (mayBeRounded && values.filter((value) => value === extreme).length > 1)
    throw new Unspecified("different integers may have been rounded to the extreme");
}

const ALL_TIME: Window = { label: 0n, start: -(2n ** 63n), stop: 2n ** 63n };
/** The model lists every window back to the first point, which may be eras before the range. */
const MAX_EARLIER_WINDOWS = 10_000n;
const MONTH_TICKS = 30n * 86_400_000n;

/** All sets have the same windows. Without a lower bound, GROUP BY time() starts at the first point of any set. */
function windowsOfQuery(
  statement: SelectStatement,
  { zone, isBefore }: Options,
  selected: () => readonly TagSet[],
  series: readonly Series[],
): readonly Window[] {
  const { groupBy, groupByClock } = statement;
  if (groupBy !== undefined && isBefore === true) {
    const times = selected().flatMap(({ rows }) => rows[0]?.time ?? []);
    const oldest = times.sort((a, b) => (a < b ? -1 : 1))[0] ?? ALL_TIME.stop;
    const { start = oldest } = windowsOf(groupBy, zone, [ALL_TIME.stop, ALL_TIME.start]).inside[0] ?? {};
    const stepTicks = groupBy.step.ticks + BigInt(groupBy.step.months) * MONTH_TICKS;
    if (start - oldest > MAX_EARLIER_WINDOWS * stepTicks) throw new Unspecified("the model would be too slow");
    return windowsOf(groupBy, zone, [oldest, ALL_TIME.start]).before.toReversed();
  }
  if (groupBy !== undefined) return windowsOf(groupBy, zone, [ALL_TIME.stop, ALL_TIME.start]).inside;
  if (groupByClock === undefined) return [ALL_TIME];
  const firsts = selected().flatMap(({ rows }) => rows[0]?.time ?? []);
  return clockWindows(statement, zone, firsts.sort((a, b) => (a < b ? -1 : 1))[0], endOf(statement, series));
}

function hasPointInRange(rows: readonly Row[], { statement: { groupBy }, windows, isBefore }: Resolved): boolean {
  const hasPoint = ({ start, stop }: Omit<Window, "label">) => rows.some(({ time }) => time >= start && time < stop);
  if (windows.some(hasPoint)) return true;
  if (isBefore === true) return false;
  const end = groupBy?.end.kind === "ticks" ? groupBy.end.value + BigInt(groupBy.bounds === "(]") : ALL_TIME.start;
  if (hasPoint({ start: windows[0]?.start ?? end, stop: end })) throw new Unspecified("all points are between windows");
  return false;
}
