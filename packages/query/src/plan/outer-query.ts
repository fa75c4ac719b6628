import { nameOfNode } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  type Call,
  callsIn,
  type Expression,
  entryOf,
  expressionsOf,
  type FunctionName,
  hasValueGroups,
  isAggregate,
  isChoice,
  isGroupKey,
  mapExpressions,
  NOWHERE,
  type OrderItem,
  PATH_TAG,
  type SelectClauses,
} from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import { type BoundSelect, isPartitionedByDevice, keyNamesOf, partitionLevelsOf, subqueryOf } from "../bound-select.ts";
import { needsOrderedRows } from "../functions/aggregates.ts";
import { integratesIntervals, isMeter } from "../held-model.ts";
import type { AggregateStep, Plan, ResultInput, ResultsMerge, Step } from "../model.ts";
import { ALL_COLUMNS, EVERY_ROW, isSameName } from "../operators/result-columns.ts";
import { windowGrid } from "../operators/window-grid.ts";
import { intersectRanges, NO_TIMES } from "../ranges.ts";
import { clauseSteps, hideSteps, isCount, itemsWhere, maxRowsOf, resultOperation, slimitSteps } from "./clauses.ts";
import { usesHeldValues } from "./held.ts";
import { type PlanContext, semantic } from "./select.ts";
import { type PlannedValues, planValues } from "./values.ts";

/*
 * Plans a query over the results of other queries. Its values are planned like those of an ALIGN BY DEVICE for which
 * replicas send only raw rows. Its partitions take the place of the devices.
 */

export function columnNamed(text: string): Expression {
  return { kind: "series", path: { text, place: NOWHERE } };
}

/** The aggregates that use neither the time nor the order of their rows. */
const UNORDERED: ReadonlySet<FunctionName> = new Set([
  "count",
  "count_time",
  "count_distinct",
  "sum",
  "avg",
  "min_value",
  "max_value",
  "extreme",
  "spread",
  "median",
  "percentile",
  "corr",
  "stddev",
  "stddev_pop",
  "stddev_samp",
  "variance",
  "var_pop",
  "var_samp",
]);

/** Besides the functions of held values and of whole series, these need rows with a time. */
const NEEDS_TIME: ReadonlySet<FunctionName> = new Set([
  "min_time",
  "max_time",
  "time_of_min",
  "time_of_max",
  "time_duration",
  "integral",
  "first_value",
  "last_value",
  "time_difference",
  "derivative",
  "non_negative_derivative",
]);

export function callsOf(select: SelectClauses): readonly Call[] {
  return expressionsOf(select).flatMap(callsIn);
}

export function aggregatesOf(select: SelectClauses): readonly Call[] {
  return callsOf(select).filter((call) => isAggregate(call.function));
}

function hasWindows({ timeWindows, groupByRows }: BoundSelect): boolean {
  return (timeWindows ?? groupByRows) !== undefined;
}

/** Names the part of a query that relates consecutive input rows, and so must not mix the rows of several devices. */
export function perSeriesPartOf(select: BoundSelect): string | undefined {
  if (select.groupByRows !== undefined) return `GROUP BY ${select.groupByRows.windows.kind.toUpperCase()}`;
  const aggregates = aggregatesOf(select);
  const ofRuns = aggregates.find((call) => call.function === "integral" || call.function === "count_if");
  if (ofRuns !== undefined) return ofRuns.function;
  const calls = aggregates.length > 0 ? aggregates.flatMap(callsIn) : callsOf(select);
  const call = calls.find(
    ({ function: name }) => (isChoice(name) && name !== "over") || entryOf(name).reads !== undefined,
  );
  if (call !== undefined) return call.function;
  if (usesHeldValues(select)) return "locf";
  return aggregates.length === 0 && select.fill.some(({ method }) => method !== "value") ? "FILL" : undefined;
}

/** Returns the columns that tell the series of a result apart, or undefined if it interleaves series without them. */
export function seriesKeysOf(select: BoundSelect): readonly string[] | undefined {
  const { shape, items } = select;
  const subquery = subqueryOf(select);
  const keys = keyNamesOf(select);
  if (select.last) return ["timeseries"];
  if (aggregatesOf(select).length > 0) return keys;
  if (subquery === undefined)
    return shape !== "sets" || keys.includes(PATH_TAG) || isPartitionedByDevice(select) ? keys : undefined;
  const names = items.flatMap(
    ({ expression, alias }) => alias ?? (expression.kind === "series" ? nameOfNode(expression.path.text) : []),
  );
  const inner = seriesKeysOf(subquery);
  return inner !== undefined && (names.includes("*") || missingKeys(inner, [...keys, ...names]).length === 0)
    ? inner
    : undefined;
}

function missingKeys(keys: readonly string[], names: readonly string[]): readonly string[] {
  return keys.filter((key) => !names.some((name) => isSameName(name, key)));
}

/** Returns the time range that the result of a plan covers. */
export function rangeOfResult({ source: { range, windows } }: Plan): TimeRange {
  if (windows === undefined) return range;
  const grid = windowGrid(windows);
  if (grid.count === 0) return NO_TIMES;
  return { from: grid.label(0), to: grid.last(grid.count - 1) };
}

/** Throws if a query needs the times of its input. */
function checkWithoutTime(select: BoundSelect): void {
  const calls = callsOf(select).filter((call) => !isGroupKey(call));
  const call = calls.find(
    ({ function: name, parameters }) =>
      NEEDS_TIME.has(name) || parameters?.has("duration") || entryOf(name).kind === "choice",
  );
  const expressions = [...expressionsOf(select), ...callsOf(select).flatMap(({ inputs }) => inputs)];
  const usesTime =
    select.parameters.range !== undefined ||
    expressions.some(({ kind }) => kind === "time") ||
    select.fill.some(({ method }) => method === "linear");
  if (call !== undefined || usesTime || hasWindows(select) || usesHeldValues(select))
    throw semantic(
      `${call?.typed ?? "the outer query"} needs rows with a time, but the subquery aggregates without windows: add GROUP BY time(…) to the subquery`,
    );
}

/** Plans `SELECT … FROM (SELECT …)`. */
export function subqueryPlan(select: BoundSelect, input: ResultInput, context: PlanContext): Plan {
  const { hasTime } = input.plan.answer;
  if (!hasTime) checkWithoutTime(select);
  const keys = keyNamesOf(select);
  const perSeriesPart = hasTime ? perSeriesPartOf(select) : undefined;
  const seriesKeys = perSeriesPart === undefined ? [] : seriesKeysOf(input.select);
  if (seriesKeys === undefined)
    throw semantic(
      `${perSeriesPart} needs the rows of each device by themselves, but the subquery mixes them: add ALIGN BY DEVICE to the subquery`,
    );
  const otherKeys = missingKeys(seriesKeys, keys);
  if (select.groupByRows !== undefined && otherKeys.length > 0)
    throw semantic(`${perSeriesPart} needs the rows of each device by themselves: use ALIGN BY DEVICE in both queries`);
  const joinsSeries = missingKeys(seriesKeysOf(input.select) ?? [], keys).length > 0;
  const ordersAggregates =
    (hasWindows(select) && !hasValueGroups(select) && !joinsSeries) ||
    aggregatesOf(select).some((call) => !isGroupKey(call) && !UNORDERED.has(call.function));
  const items = select.items.map((item) =>
    isStar(item.expression) ? { ...item, expression: columnNamed(ALL_COLUMNS) } : item,
  );
  const { input: subquery, ...clauses } = { ...select, items };
  const read = {
    inputs: [input],
    names: { of: "columns", levels: partitionLevelsOf(select) } as const,
    keys: [...keys, ...otherKeys],
    needsTimeOrder: hasTime && (perSeriesPart !== undefined || ordersAggregates),
    perSeriesPart,
  };
  return outerPlan({ ...mapExpressions(clauses, withRowSemantics), input: subquery }, read, context);
}

function isStar(expression: Expression | undefined): boolean {
  return expression?.kind === "series" && expression.path.text === "*";
}

/** As in standard SQL, `count(*)` and `lag` count the rows of a subquery, whether or not they have values. */
function withRowSemantics(expression: Expression): Expression {
  if (expression.kind !== "call") return expression;
  const { function: name, inputs, parameters = [], shownParameters = [] } = expression;
  if (name === "count" && isStar(inputs[0])) return { ...expression, inputs: [columnNamed(EVERY_ROW)] };
  const call = { ...expression, inputs: inputs.map(withRowSemantics) };
  return name === "lag"
    ? { ...call, parameters: new Map([["ignoreNull", "false"], ...parameters]), shownParameters }
    : call;
}

/** How an outer query gets its rows. */
type ResultsRead = Omit<ResultsMerge, "by" | "items" | "joins" | "resultKeys">;

/**
 * Plans the clauses of a query over the rows that `read` describes. The outer query of a split sees only columns, so
 * `written` tells which of them are aggregates, counts or keys.
 */
export function outerPlan(outer: BoundSelect, read: ResultsRead, context: PlanContext, written?: BoundSelect): Plan {
  const { shape, orderBy } = outer;
  const input = read.inputs[0] as ResultInput;
  const keys = keyNamesOf(outer);
  const isAggregated = aggregatesOf(outer).length > 0;
  const hasTime = isAggregated ? hasWindows(outer) : input.plan.answer.hasTime;
  const isByTime = orderBy?.every(({ expression }) => expression.kind === "time") ?? true;
  // ORDER BY TIME applies within each device or tag set, and so does the LIMIT of tag sets.
  const staysPartitioned = isByTime && (shape === "devices" || shape === "sets");
  const sortsEach = staysPartitioned && hasTime && orderBy !== undefined;
  const limitsEach = staysPartitioned && shape === "sets" && outer.limit !== 0;
  const select = { ...outer, orderBy: staysPartitioned ? [] : orderOf(outer, hasTime), descending: false };
  const values = planValues(select, context);
  const { source, clauses } = values;
  const choosesSets = shape === "sets" || shape === "pivot";
  const slimit = { counts: "partitions", counted: undefined, descending: false } as const;
  const arrangement = choosesSets ? [...slimitSteps(select, { slimit, sortKeys: [], keyItems: [] })] : [];
  const needsWholeSets = sortsEach || limitsEach || arrangement.length > 0 || written !== undefined;
  if (!isAggregated && read.keys.length > keys.length && needsWholeSets)
    arrangement.unshift({ kind: "regroup", keys: keys.length, sorts: true });
  if (sortsEach && outer.descending) arrangement.push({ kind: "reverse", maxRows: maxRowsOf(select) });
  const keyItems = itemsWhere(written?.items ?? [], isGroupKey);
  const unfilled = [...itemsWhere((written ?? outer).items, isCount), ...keyItems];
  const isPlain = aggregatesOf(written ?? outer).length === 0;
  const resultSteps = [
    ...computeSteps(values, written === undefined ? undefined : isPlain),
    ...clauseSteps(select, clauses, {
      slimit: choosesSets ? undefined : { counts: "columns", needsValue: isPlain },
      fill: { unfilled, descending: false, windowSteps: undefined, definesMissing: false },
      keyItems,
      arrangement,
      sortKeys: clauses.keys,
      partitionKey: keys,
      limitsEach,
    }),
  ];
  const range = isAggregated ? source.range : intersectRanges(source.range, rangeOfResult(input.plan));
  const operation = resultOperation(isAggregated, isAggregated && hasTime, select.fill.length > 0);
  return {
    source: { ...source, rules: { ...source.rules, fillsFromOutside: "never" }, byDevice: keys.length > 0, range },
    replicaSteps: [],
    merge: {
      ...read,
      by: "results",
      joins: true,
      items: source.items,
      resultKeys: keys.length,
      lastTime: values.holdSteps.find(({ holdings }) => !holdings.some(isMeter))?.timeline.range.to,
      needsTimeOrder: read.needsTimeOrder || sortsEach,
    },
    descending: false,
    steps: [...inputSteps(values, read), ...resultSteps, ...hideSteps(resultSteps)],
    partitionKey: clauses.keys.length > 0 ? undefined : keys,
    answer: { hasTime, descending: false, timesOrdered: false, operation },
  };
}

/** Returns the steps from the rows of the inner queries to the operands of the items. */
function inputSteps({ select, source, held, holdSteps, ofRows }: PlannedValues, read: ResultsRead): readonly Step[] {
  if (ofRows === undefined) return holdSteps;
  return [
    ...holdSteps,
    { ...ofRows.compute, descending: false, needsSelectedValue: false },
    ...aggregateSteps(ofRows.aggregate, select, read),
    ...(held?.secondsSteps(source) ?? []),
  ];
}

/** Unless `needsValue` decides, rows of nulls stay, except where a function such as top_k is there to choose rows. */
function computeSteps({ compute, hasTime }: PlannedValues, needsValue: boolean | undefined): readonly Step[] {
  if (compute === undefined) return [];
  const calls = compute.items.flatMap(({ expression }) => callsIn(expression));
  const choosesRows = compute.needsValue && calls.some((call) => entryOf(call.function).kind === "choice");
  const rules = { needsValue: needsValue ?? choosesRows, ofPoints: needsValue === true, needsSelectedValue: false };
  return [{ ...compute, ...rules, hasTime, descending: false }];
}

/** The rows of GROUP BY TAGS are ordered by time and tags, where ORDER BY does not decide. */
function orderOf(select: BoundSelect, hasTime: boolean): readonly OrderItem[] {
  const { orderBy = [] } = select;
  if (select.shape !== "pivot") return orderBy;
  const ties: Expression[] = [...(hasTime ? [{ kind: "time" } as const] : []), ...keyNamesOf(select).map(columnNamed)];
  return [
    ...orderBy,
    ...ties.map((expression) => ({ expression, descending: false, nullsFirst: false, place: NOWHERE })),
  ];
}

/** Aggregates the series of a partition one after the other if possible, which needs no memory for their rows. */
function aggregateSteps(
  step: AggregateStep,
  select: BoundSelect,
  read: Pick<ResultsMerge, "keys" | "needsTimeOrder">,
): readonly Step[] {
  const { items, windows } = step;
  const keys = keyNamesOf(select).length;
  const regroups = read.keys.length > keys;
  // The areas of held values can be added in any order, whereas a line through the points would connect the devices.
  const others = items.filter(({ parameters }) => !integratesIntervals(parameters));
  if (regroups && others.some(({ name }) => name === "integral"))
    throw semantic("integral needs the rows of each device by themselves: use ALIGN BY DEVICE in both queries");
  if (regroups && items.some(({ name }) => name === "count_if"))
    return unorderedSteps({ ...step, partitionKeys: keys });
  const sorts = others.some(({ name }) =>
    step.keys === undefined ? !UNORDERED.has(name) && entryOf(name).reads === undefined : needsOrderedRows(name),
  );
  const regroup: Step[] = regroups ? [{ kind: "regroup", keys, sorts }] : [];
  const isOrdered = regroups ? sorts : read.needsTimeOrder;
  if (isOrdered || step.keys !== undefined || (windows?.kind !== "regular" && windows?.kind !== "listed"))
    return [...regroup, step];
  return [...regroup, ...unorderedSteps(step)];
}

/** Groups of values accept rows in any order, but omit empty windows. */
function unorderedSteps(step: AggregateStep): readonly Step[] {
  const { keys, windows } = step;
  if (keys !== undefined || (windows?.kind !== "regular" && windows?.kind !== "listed"))
    return [{ ...step, keys: keys ?? [] }];
  return [
    { ...step, keys: [] },
    { kind: "emptyWindows", windows, from: MIN_TIME, startsAtFirstPoint: false, descending: false, maxRows: undefined },
    { kind: "zeroCounts" },
  ];
}
