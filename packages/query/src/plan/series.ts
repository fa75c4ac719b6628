/* Plans a query whose replicas send columns by time, or rows by device. */

import { hasValueGroups } from "@ringtide/sql";
import { MAX_TIME } from "@ringtide/tsfile";
import type { QueryOptions } from "../api.ts";
import { type BoundSelect, keyNamesOf } from "../bound-select.ts";
import { needsSeries } from "../expressions/nulls.ts";
import { joinsRows, looksAround } from "../expressions/operands.ts";
import type { FillRule } from "../fill-rule.ts";
import type { ComputeStep, Merge, Plan, PlannedKey, ReplicaStep, RowsPlan, Source, Step, TagsStep } from "../model.ts";
import type { ColumnFill } from "../operators/fill.ts";
import { filtersEachDevice } from "../series.ts";
import {
  clauseSteps,
  fillRulesAt,
  hideSteps,
  isCount,
  itemsWhere,
  limited,
  lookBackOf,
  maxRowsOf,
  resultOperation,
} from "./clauses.ts";
import { aggregateItems, type PlanContext, semantic, sourceOf } from "./select.ts";
import { deviceStreaming, tagSetStreaming } from "./streaming.ts";
import { type OfRows, type PlannedValues, planValues } from "./values.ts";

/**
 * Decides where the filter runs.
 * - `here`: on the replicas, if there is no value filter, one group has all series, or devices are filtered separately.
 * - `mark`: in the one group that has all series of the filter. It marks the passing timestamps, and can mark only
 *   those at which it has a point.
 * - `later`: on the coordinator, over the aligned rows. A `matchFilter` is part of the step `compute`.
 */
function filterPlace(source: Source): "here" | "mark" | "later" {
  const { filterGroup, compared, groups, runsOnCoordinator, predicate } = source;
  if (source.matchFilter !== undefined || (runsOnCoordinator && !filtersEachDevice(source))) return "later";
  if (compared.length === 0 || groups.length === 1) return "here";
  return filterGroup === undefined || (predicate !== undefined && !needsSeries(predicate)) ? "later" : "mark";
}

/** Plans the shapes `columns`, `pivot` and `devices`. */
export function seriesPlan(written: BoundSelect, context: PlanContext): Plan {
  const tags = written.shape === "pivot" ? tagsStepOf(written) : undefined;
  const values = planValues(tags === undefined ? written : withoutAliases(written), context);
  const { select, source, held, ofRows, compute, isAggregated, hasTime } = values;
  const { descending, fill, groupByRows } = select;
  const sortKeys = keysToSort(values);
  // LIMIT cannot be pushed down if input rows may be dropped or reordered.
  const limitsOnCoordinator = compute !== undefined || sortKeys.length > 0 || dropsRows(select);
  const cutsBack = descending && held === undefined && canCutBackwards(select, source);
  const cutsForwards = groupByRows !== undefined && !cutsBack;
  const reverses =
    compute !== undefined &&
    descending &&
    (cutsForwards || needsAscending(compute) || (held !== undefined && !isAggregated));
  const reads = limitsOnCoordinator
    ? { ...select, offset: 0, limit: undefined, descending: descending && !reverses }
    : select;
  const steps: Step[] = compute === undefined ? [] : [{ ...compute, hasTime, descending: hasTime && reads.descending }];
  if (reverses) steps.push({ kind: "reverse" });
  steps.push(
    ...clauseSteps(select, values.clauses, {
      slimit: { counts: "columns", needsValue: !isAggregated },
      fill: {
        unfilled: itemsWhere(select.items, isCount),
        descending,
        windowSteps: windowStepsOf(values),
        lookBack: held ? undefined : lookBackOf(select, values.clauses, [], context.options),
        definesMissing: false,
      },
      keyItems: [],
      arrangement: tags === undefined ? [] : [tags],
      sortKeys,
      partitionKey: source.byDevice ? "device" : undefined,
      limitsEach: false,
    }),
  );
  const isFilled = fill.length > 0;
  const answer = { hasTime, descending, operation: resultOperation(isAggregated, isAggregated && hasTime, isFilled) };
  if (isAggregated) {
    const rows =
      ofRows === undefined ? functionRows(source, reads.descending) : aggregatedRows(values, ofRows, reads, cutsBack);
    const streams = tags !== undefined && steps[0] === tags && rows.steps[0]?.kind === "level";
    const streaming = streams ? tagSetStreaming(source, tags) : rows.streaming;
    return finished({ ...rows, streaming }, [...(held?.secondsSteps(source) ?? []), ...steps], answer);
  }
  if (isFilled && select.isSingleTime && source.rules.fillsFromOutside !== "never")
    return finished(oneTimeRows(source, select, context.options), steps, { ...answer, descending: false });
  return finished(seriesRows(source, reads), [...values.holdSteps, ...steps], answer);
}

/** The step that turns the columns of GROUP BY TAGS into rows also gives them their aliases. */
function tagsStepOf(select: BoundSelect): TagsStep {
  return { kind: "tags", keys: keyNamesOf(select), aliases: select.items.map(({ alias }) => alias) };
}

function withoutAliases(select: BoundSelect): BoundSelect {
  return { ...select, items: select.items.map(({ expression }) => ({ expression, alias: undefined })) };
}

function dropsRows({ withoutNull, columnLimit, columnOffset }: BoundSelect): boolean {
  return (withoutNull ?? columnLimit ?? columnOffset) !== undefined;
}

/** Returns the sort keys, or none if the rows already arrive in that order. */
function keysToSort({ select, clauses: { keys }, source, hasTime }: PlannedValues): readonly PlannedKey[] {
  const some = hasTime ? keys : keys.filter(({ by }) => by !== "time");
  const [first, second] = some;
  if (first === undefined) return [];
  if (hasValueGroups(select) && second !== undefined) return some;
  const { byDevice, rules, ordersByFrom } = source;
  // There is one row per timestamp, or one per timestamp and device.
  if (first.by === "time") return byDevice && (rules.mixesDevices || second !== undefined) ? some : [];
  const isByDevice = typeof first.by === "object" && "name" in first.by;
  const isInOrder = isByDevice && !first.descending && !ordersByFrom && (second === undefined || second.by === "time");
  return isInOrder ? [] : some;
}

/** Returns the steps that compute the columns of a window, unless they would give other values outside the range. */
function windowStepsOf({ held, ofRows, compute }: PlannedValues): readonly Step[] | undefined {
  const steps = [ofRows?.compute, ofRows?.aggregate, compute].filter((step) => step !== undefined);
  // Functions over several rows would restart there.
  return held === undefined && !steps.some(joinsWindows) ? steps : undefined;
}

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
function canCutBackwards({ groupByRows }: BoundSelect, { rules }: Source): boolean {
  const kind = groupByRows?.windows.kind;
  return kind !== undefined && (rules.cutsBackwards || kind === "session" || kind === "condition");
}

/**
 * Plans aggregates of expressions and aggregates in data-driven windows: the coordinator evaluates the expressions per
 * row and aggregates the values. With `cutsBack`, windows are formed from the last row backward, so the rows descend in
 * time unless `reads` requests ascending order.
 */
function aggregatedRows(
  { source, holdSteps }: PlannedValues,
  ofRows: OfRows,
  reads: BoundSelect,
  cutsBack: boolean,
): RowsPlan {
  const { descending } = reads;
  const readsBack = cutsBack && !needsAscending(ofRows.compute);
  const rows = seriesRows(source, { ...reads, descending: readsBack, fill: [] });
  const compute = { ...ofRows.compute, descending: readsBack };
  const aggregate = { ...ofRows.aggregate, descending };
  const steps: Step[] = [...rows.steps.map(listingSeries), ...holdSteps, compute];
  if (cutsBack && !readsBack) steps.push({ kind: "reverse" });
  steps.push(aggregate);
  if (cutsBack && !descending) steps.push({ kind: "reverse" });
  const mayStream = holdSteps.length === 0 && filterPlace(source) === "here";
  return { ...rows, steps, streaming: mayStream ? deviceStreaming(source, compute, aggregate) : undefined };
}

/** Plans the windows of `source` in ascending time order. `steps` are the `windowSteps` of a FILL. */
export function windowRows(source: Source, steps: readonly Step[]): RowsPlan {
  const [compute, inRange, ...rest] = steps;
  if (compute?.kind !== "compute" || inRange?.kind !== "aggregate") {
    const rows = functionRows(source, false);
    return { ...rows, steps: [...rows.steps, ...steps] };
  }
  const rows = rawRows(source, false, ALL_ROWS);
  const aggregate = { ...inRange, windows: source.windows, descending: false };
  return {
    ...rows,
    steps: [...rows.steps, listingSeries(arranged(source)), compute, aggregate, ...rest],
    streaming: filterPlace(source) === "here" ? deviceStreaming(source, compute, aggregate) : undefined,
  };
}

/** Completes a plan with the steps that produce the final result. */
function finished(rows: RowsPlan, steps: readonly Step[], answer: Omit<Plan["answer"], "timesOrdered">): Plan {
  const timesOrdered = steps.every(({ kind }) => kind !== "sort" && kind !== "tags");
  const repeatsTimes = rows.steps.some(
    (step) => step.kind === "aggregate" && step.keys !== undefined && step.decider === undefined,
  );
  const partitionKey = rows.source.byDevice && timesOrdered ? "device" : undefined;
  return {
    ...rows,
    steps: [...rows.steps, ...steps, ...hideSteps(steps)].map(reversedForLimit),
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
function seriesRows(source: Source, select: BoundSelect): RowsPlan {
  const { descending, offset, limit, fill } = select;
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
  if (source.matchFilter !== undefined) return { ...rows, replicaSteps, steps: [] };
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
function oneTimeRows(source: Source, select: BoundSelect, options: QueryOptions): RowsPlan {
  const time = source.range.from;
  if (source.range.to !== time || source.predicate !== undefined) {
    throw semantic("FILL at a single timestamp requires WHERE time = TIMESTAMP and no other condition");
  }
  const fills = fillRulesAt(time, select.fill, options).map(replicaRule);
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
export function lastPlan(select: BoundSelect, context: PlanContext): Plan {
  const source = sourceOf(select, context);
  const { offset, limit, orderBy = [] } = select;
  const { rules, range, predicate } = source;
  // Some clients expect a series to be omitted if its last point is after the range.
  const checksEndOnCoordinator = rules.lastHasEnd && predicate === undefined;
  const keys = orderBy.map(({ expression, ...order }): PlannedKey => {
    const name = expression.kind === "series" ? expression.path.text : "";
    return { ...order, by: expression.kind === "time" ? "time" : { name } };
  });
  const sorts = keys.length > 0;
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
      ...(sorts ? [{ kind: "sort", keys, maxRows: maxRowsOf(select) } as const] : []),
      ...limited(offset, limit),
      ...(sorts ? [{ kind: "hide" } as const] : []),
    ],
    answer: { hasTime: true, descending: false, timesOrdered: false, operation: "LAST" },
  };
}
