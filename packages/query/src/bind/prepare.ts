import type { TimeRange } from "@ringtide/engine";
import {
  callOf,
  callsIn,
  type Expression,
  expressionsOf,
  formatTimestamp,
  isAggregate,
  type SelectItem,
  type SelectStatement,
  selectedSeries,
  seriesIn,
} from "@ringtide/sql";
import { MAX_TIME, MIN_TIME, valueAt } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import type { RunPlan } from "../coordinator/fill.ts";
import { plainFragment, QueryRun } from "../coordinator/reply.ts";
import { needsCoordinator } from "../functions/aggregates.ts";
import type { Plan, ResolvedSeries, Rows } from "../model.ts";
import { checkColumnOffset } from "../operators/columns.ts";
import { withoutWindowEnds } from "../operators/window-ends.ts";
import { windowGrid } from "../operators/window-grid.ts";
import { partitioned } from "../partitions.ts";
import { clockRange, clockWindows, isTooManyWindows, minTimeItems } from "../plan/clock.ts";
import { usesHeldValues } from "../plan/held.ts";
import {
  aggregatesOf,
  checkLagOfSets,
  checkWithoutTime,
  rangeOfResult,
  subqueryFor,
  subqueryPlan,
} from "../plan/outer-query.ts";
import { planOf } from "../plan/plan.ts";
import { withinRange } from "../plan/range.ts";
import { sourceOf, timeRangeOf } from "../plan/select.ts";
import { type SetWindows, setRows, setsPlan } from "../plan/sets.ts";
import { needsSplit, SplitQuery } from "../plan/split-query.ts";
import { windowsOf } from "../plan/windows.ts";
import { ALL_TIMES, earlier, hullOf, isEmptyRange, NO_TIMES } from "../ranges.ts";
import { checkFound, findSeries } from "../series.ts";
import { resolveBuiltInColumns } from "./built-in-columns.ts";

/* Some plans depend on the data or the schema. This file runs the preliminary queries, and then calls the planners. */

interface PreparedSelect {
  /** The statement that was planned. */
  readonly statement: SelectStatement;
  readonly plan: Plan;
}

/** GROUP BY time() without an upper bound ends now. If that takes too many windows, it ends with the data instead. */
export async function prepareSelect(run: QueryRun, asked: SelectStatement, runPlan: RunPlan): Promise<PreparedSelect> {
  try {
    return await prepareAsWritten(run, asked, runPlan);
  } catch (error) {
    const { now, precision, zone } = run.options;
    // InfluxQL states the range of its windows, and a caller without notes would not learn of the change.
    const mayEndEarly =
      asked.groupByClock !== undefined && asked.alignByTags?.windowRange === undefined && run.rules.hasNotes;
    if (!mayEndEarly || !isTooManyWindows(error) || timeRangeOf(asked.where, now).to !== MAX_TIME) throw error;
    // Outside aggregates and WHERE, a name is an alias or a key.
    const items = [...aggregatesOf(asked), asked.where]
      .flatMap(seriesIn)
      .filter(({ isTag }) => isTag !== true)
      .map((path) => ({ expression: callOf("max_time", [{ kind: "series", path }]), alias: undefined }));
    const where = withinRange(undefined, clockRange(timeRangeOf(asked.where, now), now));
    const times = await queryTimes(run, { ...firstTimesOf(asked), items, where }, runPlan);
    if (isEmptyRange(times)) throw error;
    const bounded = { ...asked, where: withinRange(asked.where, { from: MIN_TIME, to: times.to }) };
    const prepared = await prepareAsWritten(run, bounded, runPlan);
    run.notes.push({
      kind: "windowsEndEarly",
      level: "note",
      text: `the windows end at the last point, ${formatTimestamp(times.to, precision, zone)}, because there are too many until now: for another end, add time < … to WHERE`,
    });
    return prepared;
  }
}

async function prepareAsWritten(run: QueryRun, asked: SelectStatement, runPlan: RunPlan): Promise<PreparedSelect> {
  if (needsSplit(asked, run)) {
    const split = new SplitQuery(asked, run);
    const inputs: PreparedSelect[] = [];
    // If the windows must end early, they end at the same time in all queries.
    for (const query of split.queries) inputs.push(await prepareAsWritten(run, query, runPlan));
    return { statement: asked, plan: split.plan(inputs, run) };
  }
  if (asked.subquery !== undefined) {
    const inner = await resolveBuiltInColumns(run, asked.subquery.select);
    const input = await prepareSelect(run, subqueryFor(asked, inner), runPlan);
    if (!input.plan.answer.hasTime) checkWithoutTime(asked);
    const statement = await withRangeOfInput(run, asked, input.plan, runPlan);
    return { statement, plan: subqueryPlan(statement, input, run) };
  }
  checkLagOfSets(asked);
  const select = hasOpenRate(asked, run.options.now) ? await withRateRange(run, asked, runPlan) : asked;
  const { alignByTags, columnLimit, columnOffset = 0, groupByClock } = select;
  if (alignByTags === undefined) {
    const chosen = columnLimit === undefined && columnOffset === 0 ? select : await withChosenSeries(run, select);
    const statement = groupByClock === undefined ? chosen : await withFirstPoint(run, chosen, runPlan);
    return { statement, plan: planOf(statement, run.cluster, run.options) };
  }
  const planned = withoutWindowEnds(select);
  const windows = await windowsOfSets(run, planned, runPlan);
  const subqueries: PreparedSelect[] = [];
  for (const subquery of alignByTags.subqueries?.selects ?? [])
    subqueries.push(await prepareSelect(run, subquery, runPlan));
  // Planning a wide statement takes long, and it may have many subqueries.
  if (run.pacer.isDue) await run.pacer.pace();
  return { statement: select, plan: setsPlan(planned, windows, subqueries, run) };
}

/**
 * With SLIMIT or SOFFSET, rewrites the statement to select only the chosen series, so that no others are read. This
 * first fetches the series names from the groups. If columns do not map to series, a `choose` step selects them
 * instead.
 */
async function withChosenSeries(run: QueryRun, statement: SelectStatement): Promise<SelectStatement> {
  const { columnLimit, columnOffset = 0, ...rest } = statement;
  // The boundaries of data-driven windows depend on the rows of all series.
  const isJoined = rest.alignByDevice || rest.groupByLevels !== undefined || rest.groupByRows !== undefined;
  // With a condition on tags, the selected series decide which devices a filter reads.
  const decidesFilter = rest.tagCondition !== undefined && seriesIn(rest.where).length > 0;
  if (isJoined || decidesFilter || usesHeldValues(statement) || !rest.items.every(isOfSeries)) return statement;
  const found = await seriesOfItems(run, statement);
  if (found.length === 0) return rest;
  checkColumnOffset(columnOffset, found.length);
  const chosen = found.slice(columnOffset, columnLimit === undefined ? undefined : columnOffset + columnLimit);
  return { ...withoutAliases(rest), items: chosen.map(({ item, series }) => ofOneSeries(item, series)) };
}

/** Replaces aliases with their expressions, because other clauses may refer to a column that was not chosen. */
function withoutAliases(statement: SelectStatement): SelectStatement {
  const { items, orderBy, withoutNull } = statement;
  const named = new Map(items.map(({ alias, expression }) => [alias, expression]));
  const unnamed = <Column extends { readonly expression: Expression }>(column: Column): Column => {
    const { expression } = column;
    return expression.kind === "series"
      ? { ...column, expression: named.get(expression.path.text) ?? expression }
      : column;
  };
  return {
    ...statement,
    ...(orderBy !== undefined && { orderBy: orderBy.map(unnamed) }),
    ...(withoutNull !== undefined && { withoutNull: { ...withoutNull, columns: withoutNull.columns.map(unnamed) } }),
  };
}

/** True for a series or an aggregate of a series. */
function isOfSeries({ expression }: SelectItem): boolean {
  if (expression.kind !== "call") return expression.kind === "series";
  const { function: name, inputs } = expression;
  return isAggregate(name) && !needsCoordinator(name) && inputs[0]?.kind === "series";
}

interface Column {
  readonly item: SelectItem;
  readonly series: ResolvedSeries;
}

async function seriesOfItems({ cluster, options, signal }: QueryRun, statement: SelectStatement): Promise<Column[]> {
  const { items } = statement;
  const named = items.map(
    (item) => ({ expression: { kind: "series", path: selectedSeries(item) }, alias: undefined }) as const,
  );
  const source = sourceOf({ ...statement, items: named, where: undefined, groupBy: undefined }, cluster, options);
  const run = new QueryRun(cluster, { ...options, signal });
  try {
    // With `byDevice`, listing the names is not charged any column memory.
    const names = {
      ...plainFragment(run, source, { kind: "raw", filter: "here", offset: 0, limit: 0 }),
      byDevice: true,
      pathTags: source.pathTags,
    };
    const replies = await run.openSelect(new Map(source.groups.map((group) => [group, names])));
    const found = findSeries(
      source,
      replies.map(({ series }) => series),
    );
    checkFound(source, found);
    return items.flatMap((item, at) =>
      (source.items[at]?.patterns ?? []).flatMap((pattern) =>
        (found[pattern] ?? []).map((series) => ({ item, series })),
      ),
    );
  } finally {
    await run.close();
  }
}

function ofOneSeries({ expression, alias }: SelectItem, { path }: ResolvedSeries): SelectItem {
  const series = { kind: "series", path: { text: path, place: selectedSeries({ expression, alias }).place } } as const;
  return { expression: expression.kind === "call" ? { ...expression, inputs: [series] } : series, alias };
}

/**
 * Decides where the windows of GROUP BY time() start. If WHERE has no lower bound, this first queries the time of the
 * first point. If there is none, or the range is empty, the statement returns its columns without rows.
 */
async function withFirstPoint(run: QueryRun, statement: SelectStatement, runPlan: RunPlan): Promise<SelectStatement> {
  const { groupByClock: clock, where } = statement;
  if (clock === undefined) return statement;
  const { now } = run.options;
  const range = clockRange(timeRangeOf(where, now), now);
  const withoutRows = { ...statement, offset: 0, limit: 0 };
  if (isEmptyRange(range)) return withoutRows;
  if (range.from !== MIN_TIME) return statement;
  const times = await queryTimes(run, firstTimesOf(withoutHeldFilter(statement, now)), runPlan);
  if (isEmptyRange(times) || times.from > range.to) return withoutRows;
  return { ...statement, groupByClock: { ...clock, firstPoint: times.from } };
}

/** Selects `min_time` of the same series. The grouping stays, because it decides which series WHERE compares. */
function firstTimesOf(statement: SelectStatement): SelectStatement {
  const { groupByClock, groupByRows, having, withoutNull, orderBy, columnLimit, columnOffset, ...rest } = statement;
  const items = minTimeItems(rest.items.flatMap(({ expression }) => seriesIn(expression)));
  return { ...rest, items, fill: [], descending: false, offset: 0, limit: undefined };
}

/** Returns the range of the times that a statement selects. */
async function queryTimes(
  { cluster, options, signal }: QueryRun,
  statement: SelectStatement,
  runPlan: RunPlan,
): Promise<TimeRange> {
  const run = new QueryRun(cluster, { ...options, signal });
  try {
    const { plan } = await prepareSelect(run, statement, runPlan);
    const rows = await runPlan(run, { ...plan, steps: plan.steps.filter(({ kind }) => kind !== "notes") });
    return await rangeOfValues(rows, run.pacer);
  } finally {
    await run.close();
  }
}

async function rangeOfValues({ batches }: Rows, pacer: QueryPacer): Promise<TimeRange> {
  let range = NO_TIMES;
  for await (const { rows, columns } of batches) {
    for (const column of columns)
      for (let row = 0; row < rows; row++) {
        const time = valueAt(column, row);
        if (typeof time === "bigint") range = hullOf(range, { from: time, to: time });
      }
    if (pacer.isDue) await pacer.pace();
  }
  return range;
}

/** Plans the windows. If GROUP BY time() has no lower bound, it first asks for the time of the first point. */
async function windowsOfSets(run: QueryRun, statement: SelectStatement, runPlan: RunPlan): Promise<SetWindows> {
  const { groupBy, groupByClock, where, alignByTags } = statement;
  const { options } = run;
  const { now } = options;
  if (groupByClock === undefined) return { windows: groupBy && windowsOf(groupBy, options).spec, range: ALL_TIMES };
  const range = clockRange(alignByTags?.windowRange ?? timeRangeOf(where, now), now);
  const isOpen = range.from === MIN_TIME;
  const first =
    isOpen || alignByTags?.subqueries !== undefined ? await firstInputTime(run, statement, runPlan) : range.from;
  const from = isOpen || first === undefined ? first : earlier(first, range.from);
  const covered = from === undefined || isEmptyRange(range) ? NO_TIMES : { from, to: range.to };
  return { windows: clockWindows(groupByClock, covered, options).spec, range };
}

/** Returns a time before which the statement's input has no row, or undefined if it has none at all. */
async function firstInputTime(
  run: QueryRun,
  statement: SelectStatement,
  runPlan: RunPlan,
): Promise<bigint | undefined> {
  const selects = statement.alignByTags?.subqueries?.selects;
  if (selects === undefined) {
    const { from } = timeRangeOf(statement.where, run.options.now);
    return from === MIN_TIME ? await firstPoint(run, statement, runPlan) : from;
  }
  let first: bigint | undefined;
  for (const select of selects) {
    const time = await firstRow(run, select, runPlan);
    if (time !== undefined) first = earlier(first ?? time, time);
  }
  return first;
}

async function firstRow(run: QueryRun, select: SelectStatement, runPlan: RunPlan): Promise<bigint | undefined> {
  const { windows } = await windowsOfSets(run, select, runPlan);
  if (windows === undefined) return await firstInputTime(run, select, runPlan);
  const grid = windowGrid(windows);
  return grid.count === 0 ? undefined : grid.label(0);
}

async function firstPoint(run: QueryRun, statement: SelectStatement, runPlan: RunPlan): Promise<bigint | undefined> {
  const paths = statement.items.flatMap(({ expression }) => seriesIn(expression)).filter(({ isTag }) => isTag !== true);
  const items = minTimeItems(paths);
  const read = {
    ...withoutHeldFilter(statement, run.options.now),
    items,
    keys: [],
    descending: false,
    windows: undefined,
    maxRows: undefined,
    reversesSets: false,
  };
  const times = await rangeOfValues(await runPlan(run, setRows(read, run)), run.pacer);
  return isEmptyRange(times) ? undefined : times.from;
}

/** A value may hold into the time in which WHERE is true, so the first point counts whether or not it passes. */
function withoutHeldFilter(statement: SelectStatement, now: bigint): SelectStatement {
  if (!usesHeldValues(statement)) return statement;
  return { ...statement, where: withinRange(undefined, timeRangeOf(statement.where, now)) };
}

function hasOpenRate(select: SelectStatement, now: bigint): boolean {
  if (select.groupBy !== undefined || select.groupByClock !== undefined || !usesHeldValues(select)) return false;
  return countersOfRates(select).length > 0 && timeRangeOf(select.where, now).from === MIN_TIME;
}

function countersOfRates(select: SelectStatement): readonly Expression[] {
  const calls = expressionsOf(select).flatMap(callsIn);
  return calls.flatMap((call) => (call.function === "rate" ? call.inputs : []));
}

/** Without a lower bound, a rate refers to the time from the first point of all its counters to the last. */
async function withRateRange(run: QueryRun, select: SelectStatement, runPlan: RunPlan): Promise<SelectStatement> {
  const plain = firstTimesOf(withoutHeldFilter(select, run.options.now));
  const items = countersOfRates(select)
    .flatMap((counter) => [callOf("min_time", [counter]), callOf("max_time", [counter])])
    .map((expression) => ({ expression, alias: undefined }));
  const { from, to } = await queryTimes(run, { ...plain, items, keepsMissing: true }, runPlan);
  return { ...select, rateRange: { from, to: to - 1n } };
}

/**
 * Limits windows and held values to the range of the subquery. If neither query has a lower bound, GROUP BY time() and
 * `rate` run the subquery once more, to find the times of its rows.
 */
async function withRangeOfInput(
  run: QueryRun,
  asked: SelectStatement,
  input: Plan,
  runPlan: RunPlan,
): Promise<SelectStatement> {
  const { groupByClock: clock, groupByRows } = asked;
  if ((clock ?? groupByRows) === undefined && !usesHeldValues(asked)) return asked;
  const { now } = run.options;
  const select = { ...asked, where: withinRange(asked.where, rangeOfResult(input)) };
  if (clock === undefined && !hasOpenRate(select, now)) return select;
  const range = clockRange(timeRangeOf(select.where, now), now);
  const times = range.from === MIN_TIME ? await timesOfRows(run, input, range.to, runPlan) : range;
  if (clock === undefined) return { ...select, rateRange: { from: times.from, to: times.to - 1n } };
  return isEmptyRange(times)
    ? { ...select, offset: 0, limit: 0 }
    : { ...select, groupByClock: { ...clock, firstPoint: times.from } };
}

/** Returns the range of the times of a plan's rows, up to the time `last`. */
async function timesOfRows(
  { cluster, options, signal }: QueryRun,
  plan: Plan,
  last: bigint,
  runPlan: RunPlan,
): Promise<TimeRange> {
  const run = new QueryRun(cluster, { ...options, signal });
  try {
    let range = NO_TIMES;
    for await (const batch of (await runPlan(run, plan)).batches) {
      const { base, offsets } = partitioned(batch).times;
      const end = Number(last - base);
      let least = Number.POSITIVE_INFINITY;
      let most = Number.NEGATIVE_INFINITY;
      for (const offset of offsets) {
        if (offset > end) continue;
        least = Math.min(least, offset);
        most = Math.max(most, offset);
      }
      if (least <= most) range = hullOf(range, { from: base + BigInt(least), to: base + BigInt(most) });
      if (run.pacer.isDue) await run.pacer.pace();
    }
    return range;
  } finally {
    await run.close();
  }
}
