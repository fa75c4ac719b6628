import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { later, usesHeldValues } from "@ringtide/query";
import {
  type Call,
  type CreateContinuousQueryStatement,
  callOf,
  type Expression,
  entryOf,
  expressionsOf,
  hasValueGroups,
  isAggregate,
  isPlainTagQuery,
  levelsOf,
  PATH_TAG,
  rowKeysOf,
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
  if (hasNoTime(body.select)) return [];
  const mayFillFromOutside = clock === undefined && dialect.rules.fillsFromOutside === "always";
  return levelsOf(body.select).flatMap((query) => dependencesOfLevel(query, mayFillFromOutside));
}

function dependencesOfLevel(query: SelectStatement, mayFillFromOutside: boolean): readonly Dependence[] {
  const { having, withoutNull: _, orderBy: __, ...rest } = query;
  const items = query.items.map(({ expression }) => expression);
  const calls = [...items, ...(having === undefined ? [] : [having])].flatMap(callsIn);
  const isWhole = calls.some((call) => entryOf(call.function).kind === "choice") || query.groupByRows !== undefined;
  if (isWhole || query.limit !== undefined || query.offset > 0) return [];
  const plain = { ...rest, fill: [], descending: false };
  const ofRows = withoutGroups(plain);
  const ofResult = query.groupBy === undefined ? ofRows : plain;
  const judged = { ...ofResult, ...(having !== undefined && { having }) };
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
      countsRows: (select.groupBy ?? select.subquery) !== undefined && level.some((call) => call.function === "lag"),
    }));
  const aggregates = calls.filter((call) => isAggregate(call.function));
  const conditions = having === undefined ? [] : [having];
  // A HAVING that refers to earlier rows filters last. Any other HAVING filters before the items are computed.
  const judgesLast = conditions.flatMap(callsIn).some(looksBack);
  const ofWindows = judgesLast ? levels(plain, [...items, ...conditions]) : levels(judged, items);
  const neighbours = [
    ...(hasValueGroups(query) ? [] : ofWindows),
    ...levels(
      ofRows,
      aggregates.flatMap(({ inputs }) => inputs),
    ),
    ...heldColumnsOf(query, ofRows),
  ];
  const reaches = query.fill.filter(({ method }) => method === "previous").map(({ before }) => before?.ticks);
  if (reaches.length === 0 || hasValueGroups(query)) return neighbours;
  const reach = reaches.every((one) => one !== undefined) ? reaches.reduce(later) : undefined;
  const looksOutside =
    query.groupBy !== undefined &&
    mayFillFromOutside &&
    !usesHeldValues(query) &&
    (query.groupByTags === undefined || isPlainTagQuery(query));
  const fill = { reach, isBuiltIn: looksOutside && neighbours.length === 0 };
  return [{ select: selecting(judged, items), values: 1, fill }, ...neighbours];
}

/** Returns the query of the rows before their aggregation, in the partitions that functions such as `difference` see. */
function withoutGroups(query: SelectStatement): SelectStatement {
  const { groupByTags, alignByTags, ...rest } = query;
  const rows = { ...rest, groupBy: undefined, groupByLevels: undefined };
  const inner = query.subquery?.select;
  if (inner !== undefined) {
    const keys = [...new Set([...rowKeysOf({ ...inner, items: [] }), ...rowKeysOf({ ...query, items: [] })])];
    return { ...rows, alignByDevice: false, alignByTags: { keys } };
  }
  if (alignByTags === undefined) return groupByTags === undefined ? rows : { ...rows, alignByDevice: true };
  if (alignByTags.mixesDevices === true || query.pathKeys?.hasDevice === true) return { ...rows, alignByTags };
  return { ...rows, alignByTags: { ...alignByTags, keys: [...alignByTags.keys, PATH_TAG] } };
}

/** A query finds the last point of a stored series by itself, but it sees only the rows that its subquery returns. */
function heldColumnsOf(query: SelectStatement, ofRows: SelectStatement): readonly Dependence[] {
  if (query.subquery === undefined || !usesHeldValues(query)) return [];
  const { orderBy: _, ...unordered } = query;
  const paths = new Map(
    expressionsOf(unordered)
      .flatMap(seriesIn)
      .map((path) => [path.text, path]),
  );
  const columns = Array.from(paths.values(), (path): Expression => ({ kind: "series", path }));
  return [{ select: selecting({ ...ofRows, where: undefined }, columns), values: 1, countsRows: true }];
}

/** True for aggregates without windows, whose single row has timestamp 0. */
export function hasNoTime(select: SelectStatement): boolean {
  return levelsOf(select).some((query) => isAggregating(query) && (query.groupBy ?? query.groupByRows) === undefined);
}

export function isAggregating({ items }: SelectStatement): boolean {
  return items.some(({ expression }) => callsIn(expression).some((call) => isAggregate(call.function)));
}

/** Functions that can return a value where their first series is null. */
export const TAKING_NULL: ReadonlySet<string> = new Set(["case", "coalesce", "concat", "or", "and", "is null"]);

/** True if the rows of one device or tag set depend on others, through a reference series or OVER. */
export function readsOtherDevices(expressions: readonly Expression[]): boolean {
  return (
    expressions.flatMap(seriesIn).some(({ isReference }) => isReference) ||
    expressions.flatMap(callsIn).some((call) => call.function === "over")
  );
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

export function looksBack(call: Call): boolean {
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
