import { knows } from "@ringtide/common";
import { type AggregateName, type Expression, entryOf, isAggregate, type SelectStatement } from "@ringtide/sql";
import type { QueryCluster, QueryOptions } from "../api.ts";
import { operandsIn } from "../expressions/operands.ts";
import { gathersTogether } from "../functions/aggregates.ts";
import { isCollected } from "../functions/collectors.ts";
import { isTest } from "./range.ts";

/**
 * True if replicas must send raw rows for the coordinator to filter and aggregate, because some replicas do not support
 * the statement or because it needs the points of all groups on one node.
 */
export function isDoneAbove(
  { items, where, groupByLevels, having, withoutNull, orderBy = [] }: SelectStatement,
  cluster: QueryCluster,
  { computesHere }: QueryOptions,
): boolean {
  if (computesHere === true || (!knows(cluster, "computedFilters") && where !== undefined && isComputed(where)))
    return true;
  const knowsAll = knows(cluster, "laterAggregates");
  if (knowsAll && groupByLevels === undefined) return false;
  const columns = [...items, ...(withoutNull?.columns ?? []), ...orderBy].map(({ expression }) => expression);
  const aggregates = [...columns, ...(having === undefined ? [] : [having])].flatMap(operandsIn).flatMap(aggregateIn);
  if (groupByLevels !== undefined && aggregates.some((name) => !isCollected(name) && gathersTogether(name)))
    return true;
  if (groupByLevels !== undefined && groupByLevels.length > 1 && !knowsAll) return true;
  return !knowsAll && !aggregates.every(isKnownToAll);
}

/**
 * True if the coordinator filters the rows of ALIGN BY DEVICE. It then selects the filter's series, which a condition on
 * tags might leave out. Replicas that support such a condition support every filter, so they apply it instead.
 */
export function filtersDevicesAbove({ alignByDevice, tagCondition }: SelectStatement, isAbove: boolean): boolean {
  return isAbove && alignByDevice && tagCondition === undefined;
}

function aggregateIn(operand: Expression): readonly AggregateName[] {
  return operand.kind === "call" && isAggregate(operand.function) ? [operand.function] : [];
}

/** Replicas below cluster version 3 support only the aggregates from `count` to `last_value`. */
function isKnownToAll(name: AggregateName): boolean {
  return entryOf(name).number <= entryOf("last_value").number;
}

/** True if any part of the condition is more than a comparison of the time or one series with constants. */
function isComputed(condition: Expression): boolean {
  if (condition.kind !== "call") return true;
  const { function: name, inputs } = condition;
  return name === "and" || name === "or" || name === "not"
    ? inputs.some(isComputed)
    : !isTest(condition) || inputs.some(isLaterConstant);
}

/** True for constant types that replicas without computed filters cannot decode. */
function isLaterConstant(input: Expression): boolean {
  if (input.kind !== "constant") return false;
  return input.value.kind === "blob" || (input.value.kind === "text" && input.value.ticks !== undefined);
}
