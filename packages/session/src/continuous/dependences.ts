import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { later, usesHeldValues } from "@ringtide/query";
import {
  type Call,
  type CreateContinuousQueryStatement,
  callOf,
  type Expression,
  entryOf,
  expressionsOf,
  isAggregate,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import type { Dialect } from "../dialects/dialect.ts";

/** Columns whose last value before a row affects the query's result for that row. */
export interface Dependence {
  /** The query that computes these columns, without a time range. */
  readonly select: SelectStatement;
  /** How many earlier values of each column are needed. Only moving_average and lag need more than one. */
  readonly values: number;
  /** For moving_average with a duration: all values of this many earlier ticks are needed too. */
  readonly durationTicks?: bigint;
  /** True for `lag` of windows, which also has a value where its input has none. */
  readonly countsRows?: boolean;
  /** Set only for FILL(previous), which needs the value even if the column has none in the run's rows. */
  readonly fill?: {
    /** How many ticks earlier the value may be. Undefined means unlimited. */
    readonly reach: bigint | undefined;
    /** True if the query itself finds the value in the windows before its range. */
    readonly isBuiltIn: boolean;
  };
}

/**
 * Returns what a query needs from before its range, outermost step first: each entry is correct once the entries after
 * it have their earlier values. Empty for a query that is not computed row by row.
 */
export function dependencesOf(
  { body, clock }: CreateContinuousQueryStatement,
  dialect: Dialect,
): readonly Dependence[] {
  const query = body.select;
  const { having, withoutNull: _, orderBy: __, ...rest } = query;
  const items = query.items.map(({ expression }) => expression);
  const calls = [...items, ...(having === undefined ? [] : [having])].flatMap(callsIn);
  const isWhole = calls.some((call) => entryOf(call.function).kind === "choice") || query.groupByRows !== undefined;
  if (isWhole || hasNoTime(query) || query.limit !== undefined || query.offset > 0) return [];
  const plain = { ...rest, fill: [], descending: false };
  const judged = { ...plain, ...(having !== undefined && { having }) };
  const ofRows = { ...plain, groupBy: undefined, groupByLevels: undefined };
  // locf has a value in the rows of all series of the query, so a search for the previous row must read them too.
  const rowSeries = calls.some((call) => call.function === "locf") ? expressionsOf(judged).flatMap(seriesIn) : [];
  const rowSources = rowSeries
    .filter(({ isTag }) => isTag !== true)
    .map((path) => callOf("locf", [{ kind: "series", path }]));
  const levels = (select: SelectStatement, expressions: readonly Expression[]) =>
    callsByDepth(expressions).map((level) => ({
      select: selecting(select, [
        ...level.flatMap(({ inputs }) => inputs),
        ...(select.groupBy === undefined ? rowSources : []),
      ]),
      values: level.reduce((most, call) => Math.max(most, earlierValuesOf(call)), 1),
      durationTicks: level.map(durationTicksOf).reduce(later),
      countsRows: select.groupBy !== undefined && level.some((call) => call.function === "lag"),
    }));
  const aggregates = calls.filter((call) => isAggregate(call.function));
  const conditions = having === undefined ? [] : [having];
  // A HAVING that refers to earlier rows filters last. Any other HAVING filters before the items are computed.
  const judgesLast = conditions.flatMap(callsIn).some(looksBack);
  const neighbours = [
    ...(judgesLast ? levels(plain, [...items, ...conditions]) : levels(judged, items)),
    ...levels(
      ofRows,
      aggregates.flatMap(({ inputs }) => inputs),
    ),
  ];
  const reaches = query.fill.filter(({ method }) => method === "previous").map(({ before }) => before?.ticks);
  if (reaches.length === 0) return neighbours;
  const reach = reaches.every((one) => one !== undefined) ? reaches.reduce(later) : undefined;
  const looksOutside =
    query.groupBy !== undefined &&
    clock === undefined &&
    !usesHeldValues(query) &&
    dialect.answers.fillsFromOutside === "always";
  const fill = { reach, isBuiltIn: looksOutside && neighbours.length === 0 };
  return [{ select: selecting(judged, items), values: 1, fill }, ...neighbours];
}

/** True for aggregates without windows, whose single row has timestamp 0. */
export function hasNoTime({ items, groupBy, groupByRows }: SelectStatement): boolean {
  const isAggregated = items.some(({ expression }) => callsIn(expression).some((call) => isAggregate(call.function)));
  return isAggregated && groupBy === undefined && groupByRows === undefined;
}

/** Returns all calls in an expression, outermost first. */
export function callsIn(expression: Expression): readonly Call[] {
  return expression.kind === "call" ? [expression, ...expression.inputs.flatMap(callsIn)] : [];
}

export function selecting(select: SelectStatement, expressions: readonly Expression[]): SelectStatement {
  return { ...select, items: expressions.map((expression) => ({ expression, alias: undefined })) };
}

function earlierValuesOf({ parameters }: Call): number {
  return Number(parameters?.get("rows") ?? Number(parameters?.get("points") ?? 0) - 1);
}

/** Local days are longer when the clock goes back. */
const CLOCK_CHANGE_MS = 2n * 3_600_000n;

function durationTicksOf({ parameters }: Call): bigint {
  const precision = parameters?.get("precision") as Precision | undefined;
  const margin = precision === undefined ? 0n : CLOCK_CHANGE_MS * TICKS_PER_MS[precision];
  return BigInt(parameters?.get("duration") ?? 0) + margin;
}

function looksBack(call: Call): boolean {
  return entryOf(call.function).kind === "neighbours";
}

/** Returns the outermost calls of look-back functions, then the ones nested in them, and so on. */
function callsByDepth(expressions: readonly Expression[]): readonly (readonly Call[])[] {
  const outermostIn = (expression: Expression): readonly Call[] => {
    if (expression.kind !== "call" || isAggregate(expression.function)) return [];
    return looksBack(expression) ? [expression] : expression.inputs.flatMap(outermostIn);
  };
  const calls = expressions.flatMap(outermostIn).filter((call) => seriesIn(call).length > 0);
  return calls.length === 0 ? [] : [calls, ...callsByDepth(calls.flatMap(({ inputs }) => inputs))];
}
