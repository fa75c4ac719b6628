/* Translates the syntax of a SELECT into a `BoundSelect`, without any fact about the schema or the data. */

import {
  type Call,
  callOf,
  DEVICE_KEY,
  type Expression,
  fixTime,
  LEVEL_KEY,
  type SelectStatement,
  singleTime,
} from "@ringtide/sql";
import type { QueryOptions, SeriesOptions } from "../api.ts";
import { type BoundSelect, NO_CLAUSES, type PartitionBy } from "../bound-select.ts";
import { isTimeTest } from "../plan/cuts.ts";
import { usesHeldValues } from "../plan/held.ts";
import { timeRangeOf } from "../plan/range.ts";
import { tagPredicateOf } from "../plan/select.ts";
import { ALL_TIMES, intersectRanges } from "../ranges.ts";

const BOUNDS: readonly string[] = ["<", "<=", "=", ">=", ">"];
const NEGATED_BOUNDS: readonly string[] = ["<", "<=", "!=", ">=", ">"];

/** Throws TIME_OUT_OF_RANGE. */
export function bindClauses(
  statement: SelectStatement,
  options: Pick<QueryOptions, "now"> & SeriesOptions,
): BoundSelect {
  const { now, keepsMissing = false, wildcardTypes } = options;
  const { where, tagCondition, groupBy } = statement;
  const bounds: Expression[] = [];
  const filter = where && withoutBounds(where, bounds);
  const ranges = bounds.map((bound) => timeRangeOf(bound, now));
  const parameters = {
    range: ranges.length === 0 ? undefined : ranges.reduce(intersectRanges, ALL_TIMES),
    tagCondition: tagCondition && tagPredicateOf(tagCondition),
    windowEnds: groupBy && { start: fixTime(groupBy.start, now), end: fixTime(groupBy.end, now) },
  };
  const input = inputOf(statement, (inner) => bindClauses(inner, options), wildcardTypes);
  return boundOf(statement, { input, where: filter, parameters, keepsMissing });
}

/** For questions about the form of a statement. It evaluates no literal, so it has no parameters, and its WHERE is complete. */
export function outlineOf(statement: SelectStatement): BoundSelect {
  const { parameters, keepsMissing } = NO_CLAUSES;
  return boundOf(statement, { input: inputOf(statement, outlineOf), where: statement.where, parameters, keepsMissing });
}

/** True if the outermost query of a statement reads held values. */
export function holdsValues(statement: SelectStatement): boolean {
  return usesHeldValues(outlineOf(statement));
}

function boundOf(
  statement: SelectStatement,
  { input, where, parameters, keepsMissing }: Pick<BoundSelect, "input" | "where" | "parameters" | "keepsMissing">,
): BoundSelect {
  const { shape, partitionBy, setRules } = partitioningOf(statement);
  return {
    input,
    last: statement.last,
    items: statement.items,
    where,
    isSingleTime: singleTime(statement.where) !== undefined,
    parameters,
    shape,
    partitionBy,
    setRules,
    timeWindows: timeWindowsOf(statement),
    groupByRows: statement.groupByRows,
    having: statement.having,
    fill: statement.fill,
    fillsWithinRange: statement.fillsWithinRange,
    withoutNull: statement.withoutNull,
    orderBy: statement.orderBy,
    descending: statement.descending,
    columnLimit: statement.columnLimit,
    columnOffset: statement.columnOffset,
    limit: statement.limit,
    offset: statement.offset,
    keepsMissing,
  };
}

/** Moves the bounds of the time that a condition joins with AND to `bounds`, and returns the rest. */
function withoutBounds(condition: Expression, bounds: Expression[]): Expression | undefined {
  if (condition.kind !== "call") return condition;
  if (condition.function === "and") {
    const inputs = condition.inputs.flatMap((input) => withoutBounds(input, bounds) ?? []);
    return inputs.length > 1 ? { ...condition, inputs } : inputs[0];
  }
  if (condition.function === "not") return withoutNegatedBounds(condition, bounds);
  if (!BOUNDS.includes(condition.function) || !isTimeTest(condition)) return condition;
  bounds.push(condition);
  return undefined;
}

/** Finds the bounds in `NOT time < a` and `NOT (time < a OR …)`. A condition without any keeps its form. */
function withoutNegatedBounds(negation: Call, bounds: Expression[]): Expression | undefined {
  const [negated] = negation.inputs;
  if (negated?.kind !== "call") return negation;
  if (NEGATED_BOUNDS.includes(negated.function) && isTimeTest(negated)) {
    bounds.push(negation);
    return undefined;
  }
  if (negated.function !== "not" && negated.function !== "or") return negation;
  const conjuncts = negated.function === "not" ? negated.inputs : negated.inputs.map((one) => callOf("not", [one]));
  const known = bounds.length;
  const rest = withoutBounds(callOf("and", conjuncts), bounds);
  return bounds.length > known ? rest : negation;
}

function inputOf(
  statement: SelectStatement,
  bindInner: (inner: SelectStatement) => BoundSelect,
  wildcardTypes?: SeriesOptions["wildcardTypes"],
): BoundSelect["input"] {
  const { from, subquery, alignByTags, rowMarker } = statement;
  if (subquery !== undefined) return { of: "subquery", select: bindInner(subquery.select) };
  const subqueries = alignByTags?.subqueries;
  if (subqueries !== undefined) return { ...subqueries, of: "fields", selects: subqueries.selects.map(bindInner) };
  return { of: "series", from: from.map(({ text }) => text), wildcardTypes, rowMarker };
}

function partitioningOf(statement: SelectStatement): Pick<BoundSelect, "shape" | "partitionBy" | "setRules"> {
  const { alignByTags, pathKeys, groupByTags, alignByDevice, groupByLevels: levels } = statement;
  if (alignByTags !== undefined) {
    const { keys, subqueries: _, ...setRules } = alignByTags;
    return { shape: "sets", partitionBy: keys.map((key) => partitionOf(key, pathKeys)), setRules };
  }
  const { setRules } = NO_CLAUSES;
  if (groupByTags !== undefined)
    return { shape: "pivot", partitionBy: groupByTags.map((key) => ({ by: "tag", key })), setRules };
  if (alignByDevice) return { shape: "devices", partitionBy: [{ by: "device" }], setRules };
  return { shape: "columns", partitionBy: levels === undefined ? [] : [{ by: "level", levels }], setRules };
}

/** A tag may be named `Level` or `Device` too. */
function partitionOf(key: string, pathKeys: SelectStatement["pathKeys"]): PartitionBy {
  if (key === LEVEL_KEY && pathKeys?.levels !== undefined) return { by: "level", levels: pathKeys.levels };
  return key === DEVICE_KEY && pathKeys?.hasDevice === true ? { by: "device" } : { by: "tag", key };
}

function timeWindowsOf({ groupBy, groupByClock }: SelectStatement): BoundSelect["timeWindows"] {
  if (groupByClock !== undefined) return { ...groupByClock, kind: "clock" };
  if (groupBy === undefined) return undefined;
  const { start: _start, end: _end, ...windows } = groupBy;
  return { ...windows, kind: "range" };
}
