import { knows, RingtideError } from "@ringtide/common";
import { type SelectStatement, seriesIn, singleTime } from "@ringtide/sql";
import { MAX_TIME } from "@ringtide/tsfile";
import { type AnswerStyle, OWN_ANSWERS, type QueryCluster, type QueryOptions } from "../api.ts";
import { needsSeries } from "../expressions/nulls.ts";
import { joinsRows, looksAround } from "../expressions/operands.ts";
import type { FillRule } from "../fill-rule.ts";
import type {
  AggregateItem,
  AggregateLevelsStep,
  AggregateStep,
  ComputeStep,
  Plan,
  PlannedKey,
  RowsPlan,
  Source,
  Step,
  StepBelow,
} from "../model.ts";
import type { ColumnFill } from "../operators/fill-column.ts";
import { withoutWindowEnds } from "../operators/window-ends.ts";
import { isDoneAbove } from "./above.ts";
import { clauseSteps, limited, needsAllRows, rowClauses } from "./clauses.ts";
import { fillRulesAt } from "./fill-rules.ts";
import { PlannedItems, type Stages } from "./items.ts";
import { checkRowByRow } from "./range.ts";
import { aggregateItems, semantic, sourceOf } from "./select.ts";
import { tagPlan } from "./tags.ts";

/**
 * Where the filter runs. `here`: at the replicas, when there is no filter on values, one group has everything, or each
 * device is filtered by itself. `mark`: at the one group that has all series of the filter, which marks the times at
 * which it holds. It knows only times at which it has a point. `later`: at the asked node, over aligned rows.
 */
function filterPlace({
  filterGroup,
  compared,
  groups,
  isDoneAbove,
  byDevice,
  predicate,
}: Source): "here" | "mark" | "later" {
  if (isDoneAbove && !byDevice) return "later";
  if (compared.length === 0 || groups.length === 1) return "here";
  return filterGroup === undefined || (predicate !== undefined && !needsSeries(predicate)) ? "later" : "mark";
}

/** Decides what the replicas do, and which steps the asked node takes. */
export function planOf(asked: SelectStatement, cluster: QueryCluster, options: QueryOptions): Plan {
  const statement = withoutWindowEnds(asked);
  const { groupByTags } = statement;
  if (groupByTags === undefined) return plainPlan(statement, cluster, options);
  return tagPlan({ ...statement, groupByTags }, cluster, options, plainPlan);
}

function plainPlan(statement: SelectStatement, cluster: QueryCluster, options: QueryOptions): Plan {
  if (statement.last) return lastPlan(sourceOf(statement, cluster, options), statement, cluster);
  const items = new PlannedItems(statement.items);
  const clauses = rowClauses(statement, items);
  const { read, ofRows, compute } = stagesOf(items, statement, cluster, options);
  const found = sourceOf({ ...statement, items: read }, cluster, options);
  // Then single series are read, and the aggregates made of them are joined.
  const source = ofRows === undefined ? found : { ...found, levels: undefined };
  const { descending, fill, groupByRows } = statement;
  const aggregates = ofRows !== undefined || source.items.some(({ aggregate }) => aggregate !== undefined);
  const hasTime = !aggregates || source.windows !== undefined || groupByRows !== undefined;
  const isFilled = fill.length > 0;
  const answer = { hasTime, descending } as const;
  const computed = compute === undefined ? [] : [compute];
  const ofWindows =
    ofRows === undefined ? computed : [ofRows.compute, gathered(ofRows, statement, source), ...computed];
  // What is made of several rows would begin anew outside of the range.
  const isRepeatable = !ofWindows.some(
    (step) => step.kind === "compute" && step.items.some(({ expression }) => joinsRows(expression)),
  );
  const result = { source, hasTime, isPlain: !aggregates, ofWindows: isRepeatable ? ofWindows : undefined };
  // A row that was read may give no row of the result, or a later one: then only the result is limited.
  const isLimitedAbove = compute !== undefined || needsAllRows(statement, clauses, result);
  const cutsBack = descending && canCutBackwards(statement, source);
  const cutsForwards = groupByRows !== undefined && !cutsBack;
  const turns = compute !== undefined && descending && (cutsForwards || needsAscending(compute));
  const reads = isLimitedAbove
    ? { ...statement, items: read, offset: 0, limit: undefined, descending: descending && !turns }
    : statement;
  const steps: Step[] = [...computed];
  if (turns) steps.push({ kind: "turn" });
  steps.push(...clauseSteps(statement, clauses, result));
  if (aggregates) {
    const operation = hasTime ? (isFilled ? "GROUP_BY_FILL" : "GROUPBYTIME") : "AGGREGATION";
    const rows =
      ofRows === undefined
        ? functionRows(source, reads.descending)
        : aggregatedRows(source, reads, { ...ofRows, cutsBack });
    return finished(rows, steps, { ...answer, operation });
  }
  if (isFilled && singleTime(statement.where) !== undefined && source.answers.fillsFromOutside !== "never") {
    const rows = oneTimeRows(source, statement, cluster, options);
    return finished(rows, steps, { ...answer, descending: false, operation: "FILL" });
  }
  const rows = seriesRows(source, reads);
  return finished(rows, steps, { ...answer, operation: isFilled ? "FILL" : "QUERY" });
}

type OfRows = NonNullable<Stages["ofRows"]>;

/** True when functions in it look at rows before or after the own one. */
function needsAscending({ items }: ComputeStep): boolean {
  return items.some(({ expression }) => looksAround(expression));
}

/**
 * Whether windows between rows may be cut from the last row on, which holds no windows in memory. SESSION and CONDITION
 * have the same windows in both directions.
 */
function canCutBackwards({ groupByRows }: SelectStatement, { answers }: Source): boolean {
  const kind = groupByRows?.windows.kind;
  return kind !== undefined && (answers.cutsBackwards || kind === "session" || kind === "condition");
}

function stagesOf(
  items: PlannedItems,
  statement: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): Stages {
  const { where, alignByDevice, groupByRows, having } = statement;
  const { answers = OWN_ANSWERS, now } = options;
  const filters = alignByDevice && isDoneAbove(statement, cluster, options);
  if (filters && where !== undefined) {
    checkRowByRow(where);
    if (options.computesHere !== true) refuseDeepDevices(statement, answers);
  }
  return items.stages({
    now,
    calledAs: (name, typed) => (answers.namesAsTyped ? typed : name),
    isReadable: () => !filters && groupByRows === undefined,
    where: filters ? where : undefined,
    having,
    decider: groupByRows?.decider,
  });
}

/** A `*` also finds devices at deeper levels. The series of a condition that replicas do not judge are not found there. */
function refuseDeepDevices({ items }: SelectStatement, { fixesDepth }: AnswerStyle): void {
  const isDeep = !fixesDepth && items.some(({ expression }) => seriesIn(expression).some(({ text }) => text === "*"));
  if (!isDeep) return;
  throw new RingtideError(
    "UNSUPPORTED",
    "SELECT * with ALIGN BY DEVICE takes such a condition when all nodes have this version: name the series until then",
  );
}

/**
 * Aggregates of expressions, and in windows of rows: the asked node computes the expressions for each row, and gathers
 * their values. `cutsBack`: windows are cut from the last row on. The rows then begin with the last time, unless
 * `statement` wants them in order of time.
 */
function aggregatedRows(
  source: Source,
  statement: SelectStatement,
  { cutsBack, ...ofRows }: OfRows & { readonly cutsBack: boolean },
): RowsPlan {
  const { descending } = statement;
  const { compute } = ofRows;
  const readsBack = cutsBack && !needsAscending(compute);
  const rows = seriesRows(source, { ...statement, descending: readsBack, fill: [] });
  const above: Step[] = [...rows.above, compute];
  if (cutsBack && !readsBack) above.push({ kind: "turn" });
  above.push(gathered(ofRows, statement, source));
  if (cutsBack && !descending) above.push({ kind: "turn" });
  return { ...rows, above };
}

function gathered(
  { compute, aggregates, decider }: OfRows,
  { groupByRows, groupByLevels: levels, descending }: SelectStatement,
  { windows }: Source,
): AggregateStep | AggregateLevelsStep {
  const step = { kind: "aggregate", items: aggregates, decider, descending } as const;
  if (levels === undefined) return { ...step, windows: groupByRows?.windows ?? windows };
  return { ...step, windows, levels, computed: compute.items.map(({ expression }) => expression) };
}

/** The columns of the windows of `source`, in order of time. `steps` make them of what is read. */
export function windowRows(source: Source, steps: readonly Step[]): RowsPlan {
  if (!steps.some(({ kind }) => kind === "aggregate")) {
    const rows = functionRows(source, false);
    return { ...rows, above: [...rows.above, ...steps] };
  }
  const { windows } = source;
  const rows = rawRows(source, false, ALL_ROWS);
  const again = steps.map((step) => (step.kind === "aggregate" ? { ...step, windows, descending: false } : step));
  return { ...rows, above: [...rows.above, arranged(source, [], true), ...again] };
}

/** Adds the steps that make the result of the rows. */
function finished(rows: RowsPlan, steps: readonly Step[], answer: Omit<Plan["answer"], "timesOrdered">): Plan {
  const hides = steps.some(
    (step) =>
      (step.kind === "compute" && step.items.some(({ isHidden }) => isHidden)) ||
      (step.kind === "choose" && step.sortedBy.length > 0),
  );
  const above: readonly Step[] = [...rows.above, ...steps, ...(hides ? [{ kind: "hide" } as const] : [])];
  const timesOrdered = steps.every(({ kind }) => kind !== "sort");
  return { ...rows, above: above.map(turnedForLimit), answer: { ...answer, timesOrdered } };
}

/** Holds no more rows than a limit right behind lets through. */
function turnedForLimit(step: Step, at: number, above: readonly Step[]): Step {
  const next = above[at + 1];
  if (step.kind !== "turn" || next?.kind !== "limit" || next.limit === undefined) return step;
  return { ...step, mostRows: next.offset + next.limit };
}

/** The series of the result: side by side, or one device after the other. */
function seriesRows(source: Source, statement: SelectStatement): RowsPlan {
  const { descending, offset, limit, fill } = statement;
  // A value to fill with may be in a later row than the last one that is wanted.
  const looksAhead = fill.some(({ method }) => method !== "value" && (descending || method !== "previous"));
  const mostRows = limit === undefined || looksAhead ? undefined : offset + limit;
  // Replicas send no more rows than the result could need. Which devices are the first, they know only in path order.
  const sendsAll = looksAhead || source.ordersByFrom;
  const most = sendsAll ? ALL_ROWS : source.byDevice ? { offset, limit } : { offset: 0, limit: mostRows };
  const rows = rawRows(source, descending, most);
  const first = fill.length > 0 && mostRows !== undefined ? limited(0, mostRows) : [];
  return { ...rows, above: [...rows.above, { kind: "notes" }, arranged(source, [], true), ...first] };
}

const ALL_ROWS = { offset: 0, limit: undefined };

/** The step that makes the columns of the result. */
function arranged({ byDevice, ordersByFrom, levels }: Source, items: readonly AggregateItem[], hasTime: boolean): Step {
  return byDevice ? { kind: "measurements", items, hasTime, ordersByFrom } : { kind: "columns", levels, hasTime };
}

function mergeOf({ byDevice }: Source): "device" | "time" {
  return byDevice ? "device" : "time";
}

function filteredBelow({ predicate }: Source): readonly StepBelow[] {
  return predicate === undefined ? [] : [{ kind: "filter" }];
}

function rawRows(
  source: Source,
  descending: boolean,
  most: { readonly offset: number; readonly limit: number | undefined },
): RowsPlan {
  const place = filterPlace(source);
  const below = place === "here" ? [...filteredBelow(source), ...limited(most.offset, most.limit)] : [];
  const rows = { source, merge: mergeOf(source), descending };
  if (place === "here") return { ...rows, below, above: [] };
  return { ...rows, below: place === "mark" ? [{ kind: "mark" }] : [], above: [{ kind: "filter" }] };
}

/** Functions: one row, or one for each window. Behind a filter over several groups, only the asked node has the rows. */
function functionRows(source: Source, descending: boolean): RowsPlan {
  const { windows, levels, byDevice } = source;
  const items = aggregateItems(source);
  const columns = arranged(source, items, windows !== undefined);
  const gathered = { kind: "windows", items, windows, levels, descending } as const;
  const below = [...filteredBelow(source), gathered];
  const above: Step[] = byDevice ? [{ kind: "notes" }, columns] : [columns, { kind: "notes" }];
  if (levels !== undefined) above.unshift({ kind: "level" });
  if (filterPlace(source) === "here") return { source, below, merge: mergeOf(source), descending, above };
  const rows = rawRows(source, false, ALL_ROWS);
  return { ...rows, above: [...rows.above, gathered, ...above] };
}

/** FILL at one time: one row at that time. Series without a value there get one from the points before and after. */
function oneTimeRows(
  source: Source,
  statement: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): RowsPlan {
  const time = source.range.from;
  if (source.range.to !== time || source.predicate !== undefined) {
    throw semantic("FILL needs WHERE time = one time, and no other condition");
  }
  const rules = fillRulesAt(time, statement.fill, cluster, options).map(ruleBelow);
  const isNew = source.byDevice || rules.some(({ method }) => method === "untilLast");
  if (isNew && !knows(cluster, "newFills")) {
    const what = source.byDevice ? "FILL with ALIGN BY DEVICE" : "FILL(previousUntilLast)";
    throw new RingtideError("UNSUPPORTED", `${what} at one time works once all nodes have this version`);
  }
  if (source.answers.fillsOtherTypes && !rules.some(({ type }) => type === undefined))
    rules.push({ type: undefined, method: "previous", before: undefined, after: undefined });
  return {
    source,
    below: [{ kind: "fillAt", time, rules }],
    merge: mergeOf(source),
    descending: false,
    above: [{ kind: "notes" }, arranged(source, [], true)],
  };
}

/** A constant is filled in above. Replicas then look for a value at the time itself only. */
function ruleBelow({ method, ...rule }: ColumnFill): FillRule {
  return method === "value"
    ? { type: rule.type, method: "previous", before: 0n, after: undefined }
    : { ...rule, method };
}

/** SELECT LAST: one row for each series, in path order. */
function lastPlan(source: Source, statement: SelectStatement, cluster: QueryCluster): Plan {
  const { offset, limit, orderBy = [] } = statement;
  const { answers, range, predicate } = source;
  // Some clients expect that a series is left out when its last point is later.
  const isEndAbove = answers.lastHasEnd && predicate === undefined;
  const isPassing = predicate !== undefined || (range.to !== MAX_TIME && !isEndAbove);
  if (isPassing && !knows(cluster, "lastPassing"))
    throw semantic("SELECT LAST takes only WHERE time > or >= a time before all nodes have this version");
  const keys = orderBy.map(({ expression, ...order }): PlannedKey => {
    const name = expression.kind === "series" ? expression.path.text : "";
    return { ...order, by: expression.kind === "time" ? "time" : { name } };
  });
  const sorts = keys.length > 0;
  const mostRows = limit === undefined ? undefined : offset + limit;
  return {
    source: isEndAbove ? { ...source, range: { ...range, to: MAX_TIME } } : source,
    below: [...filteredBelow(source), { kind: "lastPoints" }],
    merge: "path",
    descending: false,
    above: [
      { kind: "notes" },
      {
        kind: "last",
        names: answers.lastColumns,
        until: isEndAbove ? range.to : undefined,
        ordersNames: answers.order !== undefined && knows(cluster, "numberedSeries"),
        numbersValues: sorts,
      },
      ...(sorts ? [{ kind: "sort", keys, mostRows } as const] : []),
      ...limited(offset, limit),
      ...(sorts ? [{ kind: "hide" } as const] : []),
    ],
    answer: { hasTime: true, descending: false, timesOrdered: false, operation: "LAST" },
  };
}
