import { nameOfNode } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  type Call,
  callsIn,
  type Expression,
  entryOf,
  expressionsOf,
  type FunctionName,
  hasLagOfPoints,
  hasValueGroups,
  isAggregate,
  isChoice,
  isGroupKey,
  mapExpressions,
  type OrderItem,
  PATH_TAG,
  type SelectStatement,
} from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import { OWN_RULES } from "../api.ts";
import { needsOrderedRows } from "../functions/aggregates.ts";
import { integratesIntervals, isMeter } from "../held-model.ts";
import type { AggregateStep, Plan, ResultInput, ResultsMerge, Step } from "../model.ts";
import { ALL_COLUMNS, EVERY_ROW, isSameName } from "../operators/result-columns.ts";
import { windowGrid } from "../operators/window-grid.ts";
import { intersectRanges, NO_TIMES } from "../ranges.ts";
import { usesHeldValues } from "./held.ts";
import { keyNamesOf, withDeviceKey } from "./keys.ts";
import { planOf } from "./plan.ts";
import { semantic } from "./select.ts";
import type { PlanContext } from "./sets.ts";

/*
 * Plans a query over the results of other queries. It is planned like an ALIGN BY DEVICE for which replicas send only raw
 * rows, and then gets those results as its input. Its partitions take the place of the devices.
 */

const NOWHERE = { offset: 0, length: 0 };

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

export function callsOf(select: SelectStatement): readonly Call[] {
  return expressionsOf(select).flatMap(callsIn);
}

export function aggregatesOf(select: SelectStatement): readonly Call[] {
  return callsOf(select).filter((call) => isAggregate(call.function));
}

function hasWindows({ groupBy, groupByClock, groupByRows }: SelectStatement): boolean {
  return (groupBy ?? groupByClock ?? groupByRows) !== undefined;
}

/** Names the part of a query that relates consecutive input rows, and so must not mix the rows of several devices. */
function perSeriesPartOf(select: SelectStatement): string | undefined {
  if (select.groupByRows !== undefined) return `GROUP BY ${select.groupByRows.windows.kind.toUpperCase()}`;
  const aggregates = aggregatesOf(select);
  if (aggregates.some((call) => call.function === "integral")) return "integral";
  if (countsRunsPerSeries(select)) return "count_if";
  const calls = aggregates.length > 0 ? aggregates.flatMap(callsIn) : callsOf(select);
  const call = calls.find(
    ({ function: name }) => (isChoice(name) && name !== "over") || entryOf(name).reads !== undefined,
  );
  if (call !== undefined) return call.function;
  if (usesHeldValues(select)) return "locf";
  return aggregates.length === 0 && select.fill.some(({ method }) => method !== "value") ? "FILL" : undefined;
}

/** Without value groups or levels, `count_if` follows the rows of a subquery in time order, whatever their devices. */
function countsRunsPerSeries(select: SelectStatement): boolean {
  return (
    (hasValueGroups(select) || select.pathKeys !== undefined) &&
    aggregatesOf(select).some((call) => call.function === "count_if")
  );
}

/** True if `count_if` reads the rows of several series of a subquery as one. */
export function countsMixedRuns(select: SelectStatement): boolean {
  const { subquery } = select;
  if (subquery === undefined || countsRunsPerSeries(select)) return false;
  const countsRuns = aggregatesOf(select).some((call) => call.function === "count_if");
  return countsRuns && missingKeys(seriesKeysOf(subquery.select) ?? [PATH_TAG], keyNamesOf(select)).length > 0;
}

/** Returns the columns that tell the series of a result apart, or undefined if it interleaves series without them. */
export function seriesKeysOf(select: SelectStatement): readonly string[] | undefined {
  const { subquery, alignByTags, items } = select;
  const keys = keyNamesOf(select);
  if (select.last) return ["timeseries"];
  if (aggregatesOf(select).length > 0) return keys;
  if (subquery === undefined)
    return alignByTags === undefined || keys.includes(PATH_TAG) || select.pathKeys?.hasDevice === true
      ? keys
      : undefined;
  const names = items.flatMap(
    ({ expression, alias }) => alias ?? (expression.kind === "series" ? nameOfNode(expression.path.text) : []),
  );
  const inner = seriesKeysOf(subquery.select);
  return inner !== undefined && (names.includes("*") || missingKeys(inner, [...keys, ...names]).length === 0)
    ? inner
    : undefined;
}

function missingKeys(keys: readonly string[], names: readonly string[]): readonly string[] {
  return keys.filter((key) => !names.some((name) => isSameName(name, key)));
}

/** Keeps the devices of a subquery's tag sets apart if the outer query needs that, and if the rows remain the same. */
export function subqueryFor(outer: SelectStatement, inner: SelectStatement): SelectStatement {
  const { alignByTags, limit, offset, columnLimit, columnOffset, orderBy } = inner;
  if (
    alignByTags === undefined ||
    inner.subquery !== undefined ||
    (outer.pathKeys ?? perSeriesPartOf(outer)) === undefined
  )
    return inner;
  const isLimited = (limit ?? columnLimit ?? columnOffset ?? orderBy) !== undefined || offset > 0;
  const combinesRows = callsOf(inner).some(({ function: name }) => isAggregate(name) || isChoice(name));
  if (isLimited || combinesRows || inner.fill.length > 0) return inner;
  if (outer.pathKeys !== undefined) return withDeviceKey(inner);
  return { ...inner, alignByTags: { keys: [...alignByTags.keys, PATH_TAG] } };
}

/** Returns the time range that the result of a plan covers. */
export function rangeOfResult({ source: { range, windows } }: Plan): TimeRange {
  if (windows === undefined) return range;
  const grid = windowGrid(windows);
  if (grid.count === 0) return NO_TIMES;
  return { from: grid.label(0), to: grid.last(grid.count - 1) };
}

/** Throws if a query needs the times of its input. */
export function checkWithoutTime(select: SelectStatement): void {
  const calls = callsOf(select).filter((call) => !isGroupKey(call));
  const call = calls.find(
    ({ function: name, parameters }) =>
      NEEDS_TIME.has(name) || parameters?.has("duration") || entryOf(name).kind === "choice",
  );
  const expressions = [...expressionsOf(select), ...callsOf(select).flatMap(({ inputs }) => inputs)];
  const usesTime =
    expressions.some(({ kind }) => kind === "time") || select.fill.some(({ method }) => method === "linear");
  if (call !== undefined || usesTime || hasWindows(select) || usesHeldValues(select))
    throw semantic(
      `${call?.typed ?? "the outer query"} needs rows with a time, but the subquery aggregates without windows: add GROUP BY time(…) to the subquery`,
    );
}

/** Throws for `lag` of the points of tag sets, whose devices only an outer query keeps apart. */
export function checkLagOfSets(select: SelectStatement): void {
  if (select.alignByTags === undefined || aggregatesOf(select).length > 0) return;
  if (hasLagOfPoints(select))
    throw semantic(
      "lag of a series would mix the devices of a tag set: use ALIGN BY DEVICE, or SELECT lag(x) FROM (SELECT x FROM … ALIGN BY TAGS(…))",
    );
}

/** Plans `SELECT … FROM (SELECT …)`. */
export function subqueryPlan(select: SelectStatement, input: ResultInput, context: PlanContext): Plan {
  const { hasTime } = input.plan.answer;
  const keys = keyNamesOf(select);
  const perSeriesPart = hasTime ? perSeriesPartOf(select) : undefined;
  const seriesKeys = perSeriesPart === undefined ? [] : seriesKeysOf(input.statement);
  if (seriesKeys === undefined)
    throw semantic(
      `${perSeriesPart} needs the rows of each device by themselves, but the subquery mixes them: add ALIGN BY DEVICE to the subquery`,
    );
  const otherKeys = missingKeys(seriesKeys, keys);
  if (select.groupByRows !== undefined && otherKeys.length > 0)
    throw semantic(`${perSeriesPart} needs the rows of each device by themselves: use ALIGN BY DEVICE in both queries`);
  const joinsSeries = missingKeys(seriesKeysOf(input.statement) ?? [], keys).length > 0;
  const ordersAggregates =
    (hasWindows(select) && !hasValueGroups(select) && !joinsSeries) ||
    aggregatesOf(select).some((call) => !isGroupKey(call) && !UNORDERED.has(call.function));
  const items = select.items.map((item) =>
    isStar(item.expression) ? { ...item, expression: columnNamed(ALL_COLUMNS) } : item,
  );
  const { subquery: _, ...outer } = select;
  const read = {
    inputs: [input],
    names: { of: "columns", levels: select.pathKeys?.levels } as const,
    keys: [...keys, ...otherKeys],
    needsTimeOrder: hasTime && (perSeriesPart !== undefined || ordersAggregates),
    perSeriesPart,
  };
  return outerPlan(mapExpressions({ ...outer, items }, withRowSemantics), read, context);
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

/** Plans the clauses of a statement over the rows that `read` describes. */
export function outerPlan(
  select: SelectStatement,
  read: Omit<ResultsMerge, "by" | "items" | "joins" | "resultKeys">,
  { cluster, options }: PlanContext,
): Plan {
  const { alignByTags, groupByTags, tagCondition: _, offset, limit, columnLimit, columnOffset, ...rest } = select;
  const choosesSets = (alignByTags ?? groupByTags) !== undefined;
  const input = read.inputs[0] as ResultInput;
  const keys = keyNamesOf(select);
  const isAggregated = aggregatesOf(select).length > 0;
  const hasTime = isAggregated ? hasWindows(select) : input.plan.answer.hasTime;
  const isByTime = select.orderBy?.every(({ expression }) => expression.kind === "time") ?? true;
  // ORDER BY TIME applies within each device or tag set, and so does the LIMIT of tag sets.
  const staysPartitioned = isByTime && (select.alignByDevice || alignByTags !== undefined);
  const limitsEach = staysPartitioned && alignByTags !== undefined && limit !== 0;
  const statement: SelectStatement = {
    ...rest,
    ...(!choosesSets && columnLimit !== undefined && { columnLimit }),
    ...(!choosesSets && columnOffset !== undefined && { columnOffset }),
    from: [],
    subquery: { select: input.statement, keys },
    alignByDevice: true,
    orderBy: staysPartitioned ? [] : orderOf(select, hasTime),
    descending: false,
    offset: 0,
    limit: undefined,
  };
  const rules = { ...(options.rules ?? OWN_RULES), fillsFromOutside: "never" } as const;
  const plan = planOf(statement, cluster, { ...options, rules, computesHere: true });
  const maxRows = limit === undefined ? undefined : offset + limit;
  const steps = plan.steps.flatMap((step) =>
    step.kind === "aggregate" ? aggregateSteps(step, select, read) : adaptStep(step, keys, maxRows),
  );
  const sortsEach = staysPartitioned && hasTime && select.orderBy !== undefined;
  const ofSets = choosesSets ? limitedSets(select) : [];
  const needsWholeSets = sortsEach || limitsEach || ofSets.length > 0 || read.names.of === "operands";
  if (!isAggregated && read.keys.length > keys.length && needsWholeSets)
    ofSets.unshift({ kind: "regroup", keys: keys.length, sorts: true });
  const endOfPartitions = steps.findIndex(({ kind }) => kind === "keyColumns");
  steps.splice(endOfPartitions < 0 ? steps.length : endOfPartitions, 0, ...ofSets);
  if (sortsEach && select.descending) steps.push({ kind: "reverse", maxRows });
  if (offset > 0 || limit !== undefined)
    steps.push(
      limitsEach ? { kind: "limitEach", offset, limit, isSingle: keys.length === 0 } : { kind: "limit", offset, limit },
    );
  const range = intersectRanges(plan.source.range, rangeOfResult(input.plan));
  return {
    source: { ...plan.source, byDevice: keys.length > 0, ...(!isAggregated && { range }) },
    replicaSteps: [],
    merge: {
      ...read,
      by: "results",
      joins: true,
      items: plan.source.items,
      resultKeys: keys.length,
      lastTime: steps.filter((step) => step.kind === "hold").find(({ holdings }) => !holdings.some(isMeter))?.timeline
        .range.to,
      needsTimeOrder: read.needsTimeOrder || sortsEach,
    },
    descending: false,
    steps,
    partitionKey: steps.some(({ kind }) => kind === "keyColumns") ? undefined : keys,
    answer: { ...plan.answer, hasTime, timesOrdered: false },
  };
}

function limitedSets({ columnLimit: limit, columnOffset: offset = 0 }: SelectStatement): Step[] {
  if (offset === 0 && limit === undefined) return [];
  return [{ kind: "limitPartitions", offset, limit, counted: undefined, descending: false }];
}

/** The rows of GROUP BY TAGS are ordered by time and tags, where ORDER BY does not decide. */
function orderOf({ orderBy = [], groupByTags }: SelectStatement, hasTime: boolean): readonly OrderItem[] {
  if (groupByTags === undefined) return orderBy;
  const ties: Expression[] = [...(hasTime ? [{ kind: "time" } as const] : []), ...groupByTags.map(columnNamed)];
  return [
    ...orderBy,
    ...ties.map((expression) => ({ expression, descending: false, nullsFirst: false, place: NOWHERE })),
  ];
}

/** Aggregates the series of a partition one after the other if possible, which needs no memory for their rows. */
function aggregateSteps(
  step: AggregateStep,
  select: SelectStatement,
  read: Pick<ResultsMerge, "keys" | "needsTimeOrder">,
): readonly Step[] {
  const { items, windows } = step;
  const keys = keyNamesOf(select).length;
  const regroups = read.keys.length > keys;
  // The areas of held values can be added in any order, whereas a line through the points would connect the devices.
  const others = items.filter(({ parameters }) => !integratesIntervals(parameters));
  if (regroups && others.some(({ name }) => name === "integral"))
    throw semantic("integral needs the rows of each device by themselves: use ALIGN BY DEVICE in both queries");
  if (regroups && countsRunsPerSeries(select)) return unorderedSteps({ ...step, partitionKeys: keys });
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

function adaptStep(step: Step, keys: readonly string[], maxRows: number | undefined): readonly Step[] {
  switch (step.kind) {
    case "notes":
    case "measurements":
      return [];
    case "compute": {
      // Rows of nulls stay, unless a function such as top_k is there to choose rows.
      const calls = step.items.flatMap(({ expression }) => callsIn(expression));
      const choosesRows = calls.some((call) => entryOf(call.function).kind === "choice");
      return [{ ...step, needsValue: step.needsValue && choosesRows, needsSelectedValue: false }];
    }
    case "fill":
      return [{ ...step, windowSteps: undefined }];
    case "keyColumns":
      return [{ ...step, key: keys }];
    case "sort":
      return [{ ...step, maxRows }];
    default:
      return [step];
  }
}
