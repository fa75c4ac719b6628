import { calledName, hasValueGroups, type SelectStatement, singleTime } from "@ringtide/sql";
import { MAX_TIME } from "@ringtide/tsfile";
import { OWN_RULES, type QueryCluster, type QueryOptions } from "../api.ts";
import { needsSeries } from "../expressions/nulls.ts";
import { joinsRows, looksAround } from "../expressions/operands.ts";
import type { FillRule } from "../fill-rule.ts";
import type {
  AggregateLevelsStep,
  AggregateStep,
  ComputeStep,
  Merge,
  Plan,
  PlannedKey,
  ReplicaStep,
  RowsPlan,
  Source,
  Step,
} from "../model.ts";
import type { ColumnFill } from "../operators/fill.ts";
import { withoutWindowEnds } from "../operators/window-ends.ts";
import { filtersEachDevice } from "../series.ts";
import { clauseSteps, fillRulesAt, limited, needsAllRows, rowClauses } from "./clauses.ts";
import { HeldPlanner } from "./held.ts";
import { PlannedItems, type Stages } from "./items.ts";
import { checkRowByRow } from "./range.ts";
import { aggregateItems, filtersDevicesOnCoordinator, runsOnCoordinator, semantic, sourceOf } from "./select.ts";
import { tagPlan } from "./tags.ts";

/**
 * Decides where the filter runs.
 * - `here`: on the replicas, if there is no value filter, one group has all series, or devices are filtered separately.
 * - `mark`: in the one group that has all series of the filter. It marks the passing timestamps, and can mark only
 *   those at which it has a point.
 * - `later`: on the coordinator, over the aligned rows.
 */
function filterPlace(source: Source): "here" | "mark" | "later" {
  const { filterGroup, compared, groups, runsOnCoordinator, predicate } = source;
  if (runsOnCoordinator && !filtersEachDevice(source)) return "later";
  if (compared.length === 0 || groups.length === 1) return "here";
  return filterGroup === undefined || (predicate !== undefined && !needsSeries(predicate)) ? "later" : "mark";
}

/** Plans a SELECT: decides which steps run on the replicas and which on the coordinator. */
export function planOf(asked: SelectStatement, cluster: QueryCluster, options: QueryOptions): Plan {
  const statement = withoutWindowEnds(asked);
  const { groupByTags } = statement;
  if (groupByTags === undefined) return plainPlan(statement, cluster, options);
  return tagPlan({ ...statement, groupByTags }, cluster, options, plainPlan);
}

function plainPlan(written: SelectStatement, cluster: QueryCluster, options: QueryOptions): Plan {
  const held = HeldPlanner.of(written, options);
  const statement = held?.statement ?? written;
  if (statement.last) return lastPlan(sourceOf(statement, cluster, options), statement);
  const items = new PlannedItems(statement.items);
  const clauses = rowClauses(statement, items);
  const { read, ofRows, compute } = stagesOf(items, statement, held, options);
  const ofPoints = sourceOf({ ...statement, items: read }, cluster, options);
  const found = held?.completeSource(ofPoints, read) ?? ofPoints;
  const holding = held?.holdSteps(read, found) ?? [];
  // With `ofRows`, individual series are read, and the coordinator groups their aggregates by level.
  const source = ofRows === undefined ? found : { ...found, levels: undefined };
  const { descending, fill, groupByRows } = statement;
  const aggregates = ofRows !== undefined || source.items.some(({ aggregate }) => aggregate !== undefined);
  const hasTime = !aggregates || source.windows !== undefined || groupByRows !== undefined;
  const isFilled = fill.length > 0;
  const answer = { hasTime, descending } as const;
  const computed = compute === undefined ? [] : [compute];
  const ofWindows =
    ofRows === undefined ? computed : [ofRows.compute, aggregateStep(ofRows, statement, source), ...computed];
  // Functions over several rows would restart outside the range, and give different values.
  const isRepeatable = held === undefined && !ofWindows.some(joinsWindows);
  const result = {
    source,
    hasTime,
    isPlain: !aggregates,
    repeatsTimes: hasValueGroups(statement),
    ofWindows: isRepeatable ? ofWindows : undefined,
  };
  // LIMIT cannot be pushed down if input rows may be dropped or reordered.
  const limitsOnCoordinator = compute !== undefined || needsAllRows(statement, clauses, result);
  const cutsBack = descending && held === undefined && canCutBackwards(statement, source);
  const cutsForwards = groupByRows !== undefined && !cutsBack;
  const reverses =
    compute !== undefined &&
    descending &&
    (cutsForwards || needsAscending(compute) || (held !== undefined && !aggregates));
  const reads = limitsOnCoordinator
    ? { ...statement, items: read, offset: 0, limit: undefined, descending: descending && !reverses }
    : statement;
  const steps = computed.map((step): Step => ({ ...step, hasTime, descending: hasTime && reads.descending }));
  if (reverses) steps.push({ kind: "reverse" });
  steps.push(...clauseSteps(statement, clauses, result));
  if (aggregates) {
    const operation = hasTime ? (isFilled ? "GROUP_BY_FILL" : "GROUPBYTIME") : "AGGREGATION";
    const rows =
      ofRows === undefined
        ? functionRows(source, reads.descending)
        : aggregatedRows(source, reads, { ...ofRows, cutsBack, holding });
    return finished(rows, [...(held?.secondsSteps(source) ?? []), ...steps], { ...answer, operation });
  }
  if (isFilled && singleTime(statement.where) !== undefined && source.rules.fillsFromOutside !== "never") {
    const rows = oneTimeRows(source, statement, options);
    return finished(rows, steps, { ...answer, descending: false, operation: "FILL" });
  }
  const rows = seriesRows(source, reads);
  return finished(rows, [...holding, ...steps], { ...answer, operation: isFilled ? "FILL" : "QUERY" });
}

type OfRows = NonNullable<Stages["ofRows"]>;

/** True if a value that the step computes for a window may depend on other windows. */
function joinsWindows(step: Step): boolean {
  if (step.kind === "aggregate") return step.items.some(({ name }) => name === "integral");
  return step.kind === "compute" && step.items.some(({ expression }) => joinsRows(expression));
}

/** True if a function in the step depends on preceding or following rows. */
function needsAscending({ items }: ComputeStep): boolean {
  return items.some(({ expression }) => looksAround(expression));
}

/**
 * True if data-driven windows may be formed starting from the last row, which avoids buffering them. SESSION and
 * CONDITION give the same windows in both directions.
 */
function canCutBackwards({ groupByRows }: SelectStatement, { rules }: Source): boolean {
  const kind = groupByRows?.windows.kind;
  return kind !== undefined && (rules.cutsBackwards || kind === "session" || kind === "condition");
}

function stagesOf(
  items: PlannedItems,
  statement: SelectStatement,
  held: HeldPlanner | undefined,
  options: QueryOptions,
): Stages {
  const { where, alignByDevice, groupByRows, having } = statement;
  const { rules = OWN_RULES, now } = options;
  const readsRows = alignByDevice && runsOnCoordinator(statement, options);
  const filters = filtersDevicesOnCoordinator(statement, readsRows);
  if (filters && where !== undefined) checkRowByRow(where);
  return items.stages({
    now,
    calledAs: (name, typed) => (rules.namesAsTyped ? typed : calledName(name, typed)),
    isReadable: () => !readsRows && groupByRows === undefined,
    where: filters ? where : undefined,
    having,
    decider: groupByRows?.decider,
    held,
  });
}

/**
 * Plans aggregates of expressions and aggregates in data-driven windows: the coordinator evaluates the expressions per
 * row and aggregates the values. With `cutsBack`, windows are formed from the last row backward, so the rows descend in
 * time unless `statement` requests ascending order.
 */
function aggregatedRows(
  source: Source,
  statement: SelectStatement,
  { cutsBack, holding, ...ofRows }: OfRows & { readonly cutsBack: boolean; readonly holding: readonly Step[] },
): RowsPlan {
  const { descending } = statement;
  const { compute } = ofRows;
  const readsBack = cutsBack && !needsAscending(compute);
  const rows = seriesRows(source, { ...statement, descending: readsBack, fill: [] });
  const steps: Step[] = [...rows.steps.map(listingSeries), ...holding, { ...compute, descending: readsBack }];
  if (cutsBack && !readsBack) steps.push({ kind: "reverse" });
  steps.push(aggregateStep(ofRows, statement, source));
  if (cutsBack && !descending) steps.push({ kind: "reverse" });
  return { ...rows, steps };
}

function aggregateStep(
  { compute, aggregates, decider, keys }: OfRows,
  { groupByRows, groupByLevels: levels, descending }: SelectStatement,
  { windows }: Source,
): AggregateStep | AggregateLevelsStep {
  const step = { kind: "aggregate", items: aggregates, decider, keys, descending } as const;
  if (levels === undefined) return { ...step, windows: groupByRows?.windows ?? windows };
  return { ...step, windows, levels, computed: compute.items.map(({ expression }) => expression) };
}

/** Plans the windows of `source` in ascending time order. `steps` compute their columns from the rows read. */
export function windowRows(source: Source, steps: readonly Step[]): RowsPlan {
  if (!steps.some(({ kind }) => kind === "aggregate")) {
    const rows = functionRows(source, false);
    return { ...rows, steps: [...rows.steps, ...steps] };
  }
  const { windows } = source;
  const rows = rawRows(source, false, ALL_ROWS);
  const again = steps.map((step) => (step.kind === "aggregate" ? { ...step, windows, descending: false } : step));
  return { ...rows, steps: [...rows.steps, listingSeries(arranged(source)), ...again] };
}

/** Completes a plan with the steps that produce the final result. */
function finished(rows: RowsPlan, steps: readonly Step[], answer: Omit<Plan["answer"], "timesOrdered">): Plan {
  const hides = steps.some(
    (step) =>
      (step.kind === "compute" && step.items.some(({ isHidden }) => isHidden)) ||
      (step.kind === "choose" && step.sortedBy.length > 0),
  );
  const all: readonly Step[] = [...rows.steps, ...steps, ...(hides ? [{ kind: "hide" } as const] : [])];
  const timesOrdered = steps.every(({ kind }) => kind !== "sort");
  const repeatsTimes = rows.steps.some(
    (step) => step.kind === "aggregate" && step.keys !== undefined && step.decider === undefined,
  );
  const partitionKey = rows.source.byDevice && timesOrdered ? "device" : undefined;
  return {
    ...rows,
    steps: all.map(reversedForLimit),
    partitionKey,
    answer: { ...answer, timesOrdered: timesOrdered && !repeatsTimes },
  };
}

/** Lets a `reverse` step that is directly followed by a limit buffer only the rows that the limit needs. */
function reversedForLimit(step: Step, at: number, steps: readonly Step[]): Step {
  const next = steps[at + 1];
  if (step.kind !== "reverse" || next?.kind !== "limit" || next.limit === undefined) return step;
  return { ...step, maxRows: next.offset + next.limit };
}

/** Plans the raw rows of the selected series, aligned by time or by device. */
function seriesRows(source: Source, statement: SelectStatement): RowsPlan {
  const { descending, offset, limit, fill } = statement;
  // The fill value may come from a row beyond the limit.
  const looksAhead = fill.some(({ method }) => method !== "value" && (descending || method !== "previous"));
  const maxRows = limit === undefined || looksAhead ? undefined : offset + limit;
  // Push the limit down, unless devices are ordered by FROM path: replicas know only path order.
  const sendsAll = looksAhead || source.ordersByFrom;
  const pushedLimit = sendsAll ? ALL_ROWS : source.byDevice ? { offset, limit } : { offset: 0, limit: maxRows };
  const rows = rawRows(source, descending, pushedLimit);
  const first = fill.length > 0 && maxRows !== undefined ? limited(0, maxRows) : [];
  return { ...rows, steps: [...rows.steps, { kind: "notes" }, arranged(source), ...first] };
}

const ALL_ROWS = { offset: 0, limit: undefined };

/** Returns the step that arranges the result columns. */
function arranged({ byDevice, ordersByFrom, levels }: Source): Step {
  return byDevice ? { kind: "measurements", listsSeries: false, ordersByFrom } : { kind: "columns", levels };
}

/** A device without points still has aggregates, so an `aggregate` step must learn of it. */
function listingSeries(step: Step): Step {
  return step.kind === "measurements" ? { ...step, listsSeries: true } : step;
}

function mergeOf({ byDevice }: Source): Merge {
  return { by: byDevice ? "device" : "time" };
}

function replicaFilter({ predicate }: Source): readonly ReplicaStep[] {
  return predicate === undefined ? [] : [{ kind: "filter" }];
}

function rawRows(
  source: Source,
  descending: boolean,
  pushedLimit: { readonly offset: number; readonly limit: number | undefined },
): RowsPlan {
  const place = filterPlace(source);
  const replicaSteps =
    place === "here" ? [...replicaFilter(source), ...limited(pushedLimit.offset, pushedLimit.limit)] : [];
  const rows = { source, merge: mergeOf(source), descending };
  if (place === "here") return { ...rows, replicaSteps, steps: [] };
  return { ...rows, replicaSteps: place === "mark" ? [{ kind: "mark" }] : [], steps: [{ kind: "filter" }] };
}

/** Plans aggregates of series. If the filter spans several groups, only the coordinator can aggregate the rows. */
function functionRows(source: Source, descending: boolean): RowsPlan {
  const { windows, levels, byDevice } = source;
  const items = aggregateItems(source);
  const columns = arranged(source);
  const aggregate = { kind: "windows", items, windows, levels, descending } as const;
  const replicaSteps = [...replicaFilter(source), aggregate];
  const steps: Step[] = byDevice ? [{ kind: "notes" }, columns] : [columns, { kind: "notes" }];
  if (levels !== undefined) steps.unshift({ kind: "level" });
  const isOnReplicas = filterPlace(source) === "here" && (byDevice || !source.runsOnCoordinator);
  if (isOnReplicas) return { source, replicaSteps, merge: mergeOf(source), descending, steps };
  const rows = rawRows(source, false, ALL_ROWS);
  return { ...rows, steps: [...rows.steps, aggregate, ...steps] };
}

/** Plans FILL at a single timestamp: one row, in which nulls are filled from the surrounding points. */
function oneTimeRows(source: Source, statement: SelectStatement, options: QueryOptions): RowsPlan {
  const time = source.range.from;
  if (source.range.to !== time || source.predicate !== undefined) {
    throw semantic("FILL at a single timestamp requires WHERE time = TIMESTAMP and no other condition");
  }
  const fills = fillRulesAt(time, statement.fill, options).map(replicaRule);
  if (source.rules.fillsOtherTypes && !fills.some(({ type }) => type === undefined))
    fills.push({ type: undefined, method: "previous", before: undefined, after: undefined });
  return {
    source,
    replicaSteps: [{ kind: "fillAt", time, rules: fills }],
    merge: mergeOf(source),
    descending: false,
    steps: [{ kind: "notes" }, arranged(source)],
  };
}

/** The coordinator fills in constants, so replicas look only for a value at the timestamp itself. */
function replicaRule({ method, ...rule }: ColumnFill): FillRule {
  return method === "value"
    ? { type: rule.type, method: "previous", before: 0n, after: undefined }
    : { ...rule, method };
}

/** Plans SELECT LAST: one row per series, in path order. */
function lastPlan(source: Source, statement: SelectStatement): Plan {
  const { offset, limit, orderBy = [] } = statement;
  const { rules, range, predicate } = source;
  // Some clients expect a series to be omitted if its last point is after the range.
  const checksEndOnCoordinator = rules.lastHasEnd && predicate === undefined;
  const keys = orderBy.map(({ expression, ...order }): PlannedKey => {
    const name = expression.kind === "series" ? expression.path.text : "";
    return { ...order, by: expression.kind === "time" ? "time" : { name } };
  });
  const sorts = keys.length > 0;
  const maxRows = limit === undefined ? undefined : offset + limit;
  return {
    source: checksEndOnCoordinator ? { ...source, range: { ...range, to: MAX_TIME } } : source,
    replicaSteps: [...replicaFilter(source), { kind: "lastPoints" }],
    merge: { by: "path" },
    partitionKey: undefined,
    descending: false,
    steps: [
      { kind: "notes" },
      {
        kind: "last",
        names: rules.lastColumns,
        until: checksEndOnCoordinator ? range.to : undefined,
        ordersNames: rules.order !== undefined,
        numbersValues: sorts,
      },
      ...(sorts ? [{ kind: "sort", keys, maxRows } as const] : []),
      ...limited(offset, limit),
      ...(sorts ? [{ kind: "hide" } as const] : []),
    ],
    answer: { hasTime: true, descending: false, timesOrdered: false, operation: "LAST" },
  };
}
