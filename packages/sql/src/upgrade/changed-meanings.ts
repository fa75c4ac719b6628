/*
 * Finds the parts of a syntax tree that releases up to 0.6.0 evaluated differently. The series are not known here, so a
 * statement counts as changed if its result differs for any data.
 */

import { hasWildcard } from "@ringtide/common";
import {
  type Call,
  type CreateAlertStatement,
  type Expression,
  fillNeedsLookBack,
  type PathText,
  type SelectStatement,
} from "../ast/ast.ts";
import { callsIn, expressionsOf, seriesIn, singleTime } from "../ast/expressions.ts";
import { hasEpisodes, isGroupKey } from "../ast/group-keys.ts";
import { aggregatesLocf, aggregatesLocfOverTime, locfColumnOf, readsPoints } from "../ast/locf-aggregates.ts";
import { nodesOfTarget } from "../ast/targets.ts";
import { entryOf, type FunctionName, isAggregate, isChoice } from "../catalogue/functions.ts";
import { levelsOf } from "../checks/into-sets.ts";
import { isAggregated } from "../checks/items.ts";
import { isFullPath } from "../checks/references.ts";

/** The functions that have a value in a row without a point of their series, or that count such rows. */
const TAKES_NULLS: ReadonlySet<FunctionName> = new Set(["coalesce", "is null", "case", "case of", "count_time"]);

function relativeNamesIn(expressions: readonly (Expression | undefined)[]): readonly PathText[] {
  return expressions.flatMap(seriesIn).filter((path) => path.isTag !== true && !isFullPath(path));
}

function callsOf(select: SelectStatement): readonly Call[] {
  return expressionsOf(select).flatMap(callsIn);
}

function hasSeveralSources({ from }: SelectStatement): boolean {
  return from.length > 1 || from.some(({ text }) => hasWildcard(text));
}

/** A last `*` also finds the series of deeper devices. */
function spansDevices({ text }: PathText): boolean {
  const nodes = nodesOfTarget(text);
  return /^\*+$/.test(nodes.at(-1) ?? "") || nodes.slice(0, -1).some(hasWildcard);
}

/** True if the query combined the rows of all its devices by time. */
function joinedDevices(select: SelectStatement): boolean {
  if (select.last || select.subquery !== undefined || select.alignByDevice || select.alignByTags !== undefined)
    return false;
  if (select.groupByTags === undefined) return true;
  return expressionsOf(select)
    .flatMap(seriesIn)
    .some(({ text }) => nodesOfTarget(text).length > 1);
}

/** Returns the relative names in conditions, if they had to hold for all devices at once. */
export function jointConditionNames(select: SelectStatement): readonly PathText[] {
  if (!joinedDevices(select)) return [];
  const names = relativeNamesIn([select.where, select.having, select.groupByRows?.decider]);
  const selected = relativeNamesIn(select.items.map(({ expression }) => expression));
  return hasSeveralSources(select) || (names.some(spansDevices) && selected.some(spansDevices)) ? names : [];
}

/** True if a column paired the series of different devices, or depended on the rows of other devices. */
export function hasJointColumns(select: SelectStatement): boolean {
  if (!joinedDevices(select)) return false;
  const isSeveral = hasSeveralSources(select);
  const countSpanning = (expression: Expression): number =>
    relativeNamesIn([expression]).filter((name) => isSeveral || spansDevices(name)).length;
  const windows = select.groupByRows?.windows;
  const splitsAtAnyRow = windows?.kind === "session" || (windows && "ignoresNull" in windows && !windows.ignoresNull);
  const dependsOnRows = splitsAtAnyRow === true || aggregatedLocfByRows(select) || testsRowsOfLocf(select);
  return [...select.items, ...(select.orderBy ?? [])].some(({ expression }) => {
    const count = countSpanning(expression);
    return count > 1 || (count === 1 && (dependsOnRows || callsIn(expression).some(readsEmptyRows)));
  });
}

/** The condition of `explicitRows` must stay relative if a text is upgraded again. */
function testsRowsOfLocf(select: SelectStatement): boolean {
  const tests = select.where === undefined ? [] : callsIn(select.where);
  return tests.some((call) => call.function === "is null") && callsOf(select).some(aggregatesLocf);
}

function readsEmptyRows(call: Call): boolean {
  if (isGroupKey(call)) return true;
  const keepsNulls = call.parameters?.get("ignoreNull")?.toLowerCase() === "false";
  return (keepsNulls || TAKES_NULLS.has(call.function)) && !takesAggregates(call);
}

function takesAggregates({ inputs }: Call): boolean {
  return inputs.some((expression) => isAggregated({ expression }));
}

/** True if the query read the devices of a tag set, or the series of its subquery, as one sequence of rows. */
export function interleavedDevices(select: SelectStatement): boolean {
  const calls = callsOf(select);
  if (select.subquery !== undefined) {
    const hasSeries = levelsOf(select.subquery.select).some(
      ({ alignByDevice, alignByTags, groupByTags }) => alignByDevice || (alignByTags ?? groupByTags) !== undefined,
    );
    return (
      hasSeries &&
      !select.alignByDevice &&
      calls.some((call) => call.function === "count_if" || call.function === "integral")
    );
  }
  if (select.alignByTags === undefined || select.pathKeys !== undefined) return false;
  const fillsPoints = !select.items.some(isAggregated) && select.fill.some(({ method }) => method !== "value");
  return fillsPoints || calls.some(readsConsecutivePoints);
}

export function alertInterleavedDevices({ tagKeys, when, until }: CreateAlertStatement): boolean {
  return tagKeys !== undefined && [when, until ?? when].flatMap(callsIn).some(readsConsecutivePoints);
}

function readsConsecutivePoints(call: Call): boolean {
  if (call.function === "integral") return readsPoints(call);
  return call.function === "count_if" || (entryOf(call.function).kind === "neighbours" && !takesAggregates(call));
}

/** True if FILL(previous) left the first rows of the range empty. */
export function filledWithinRange(select: SelectStatement): boolean {
  const { where, groupBy, groupByClock, alignByTags } = select;
  return fillNeedsLookBack(select, {
    windows: groupBy === undefined ? groupByClock && "clock" : "range",
    isSingleTime: singleTime(where) !== undefined,
    hasTagSets: alignByTags !== undefined,
  });
}

/** True if an aggregate of `locf` described the rows that the query happened to have. */
export function aggregatedLocfByRows(select: SelectStatement): boolean {
  if (choosesRows(select)) return false;
  const aggregates = callsOf(select).filter((call) => isAggregate(call.function));
  const ofLocf = aggregates.filter((call) => aggregatesLocf(call) && callsIn(call).some(isLocf));
  const inner = select.subquery?.select;
  if (inner !== undefined)
    return ofLocf.some((call) => call.function === "avg") || aggregates.some((call) => readsLocfColumn(call, inner));
  const relatesRows = (call: Call): boolean => callsIn(call).some((one) => isChoice(one.function));
  const needsRows = aggregates.some(relatesRows) || computesWithTime(select.where);
  return ofLocf.some((call) => {
    if (aggregatesLocfOverTime(call)) return needsRows;
    return call.function !== "count_if" && !(call.function === "sum" && relatesRows(call));
  });
}

function isLocf(expression: Expression): boolean {
  return expression.kind === "call" && expression.function === "locf";
}

function choosesRows(select: SelectStatement): boolean {
  if (hasEpisodes(select)) return false;
  const { groupByRows, where } = select;
  return groupByRows !== undefined || singleTime(where) !== undefined || (where !== undefined && readsPoints(where));
}

function computesWithTime(where: Expression | undefined): boolean {
  const calls = where === undefined ? [] : callsIn(where);
  return calls.some((call) => /^[-+*/%]$/.test(call.function) && call.inputs.some(({ kind }) => kind === "time"));
}

function readsLocfColumn(call: Call, inner: SelectStatement): boolean {
  if (!["avg", "integral", "min_value", "max_value"].includes(call.function)) return false;
  if (inner.fill.length > 0 || inner.limit !== undefined || choosesRows(inner)) return false;
  return locfColumnOf(call, inner.items) !== undefined;
}
