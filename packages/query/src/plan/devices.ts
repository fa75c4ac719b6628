/* Decides how a query with a column per series or level keeps its devices apart. See `expressions/matches.ts`. */

import { hasWildcard, nodesOf, RingtideError } from "@ringtide/common";
import { type Call, callsIn, type Expression, expressionsOf, isGroupKey, nodesOfTarget, seriesIn } from "@ringtide/sql";
import { type DialectRules, OWN_RULES } from "../api.ts";
import { type BoundSelect, seriesInputOf } from "../bound-select.ts";
import { spansDevices } from "../expressions/matches.ts";
import type { OneDeviceRule, Source } from "../model.ts";
import { isFullPath, type MatchedSeries } from "../series.ts";

function isOneNode(path: string): boolean {
  return path !== "root" && nodesOfTarget(path).length === 1;
}

export function isMeasurementName(path: string): boolean {
  return isOneNode(path) && !hasWildcard(path);
}

function mayMatchSeveralPaths(from: readonly string[]): boolean {
  return from.length > 1 || hasWildcard(from[0] ?? "");
}

function namesIn(expressions: readonly (Expression | undefined)[]): readonly string[] {
  return expressions.flatMap(seriesIn).flatMap(({ text, isTag }) => (isTag === true ? [] : text));
}

function relativeNamesIn(...expressions: readonly (Expression | undefined)[]): readonly string[] {
  return namesIn(expressions).filter((name) => !isFullPath(name));
}

function selectedNamesOf(select: BoundSelect): readonly string[] {
  return namesIn(expressionsOf({ ...select, where: undefined }));
}

/** True if the columns of the query need their `Match`. */
export function matchesDevices(select: BoundSelect, { joinsDevices }: DialectRules = OWN_RULES): boolean {
  const { input, shape, last } = select;
  if (joinsDevices || last || input.of !== "series" || (shape !== "columns" && shape !== "pivot")) return false;
  return mayMatchSeveralPaths(input.from) || relativeNamesIn(...expressionsOf(select)).some(spansDevices);
}

/** True if WHERE may hold for one device and fail for another at the same time. */
export function testsEachDevice(select: BoundSelect, rules: DialectRules | undefined): boolean {
  const tested = relativeNamesIn(select.where);
  if (tested.length === 0 || !matchesDevices(select, rules)) return false;
  if (mayMatchSeveralPaths(seriesInputOf(select).from)) return true;
  return tested.some(spansDevices) && selectedNamesOf(select).some((name) => !isFullPath(name) && spansDevices(name));
}

/** True if replicas filter each device by its own measurements. */
export function filtersOnReplicas(select: BoundSelect, rules: DialectRules | undefined): boolean {
  return (select.shape === "pivot" || testsEachDevice(select, rules)) && testsOwnMeasurements(select);
}

/** True if the coordinator must test each match, because the series that WHERE names may be in other devices. */
export function filtersEachMatch(select: BoundSelect, rules: DialectRules | undefined): boolean {
  return testsEachDevice(select, rules) && !testsOwnMeasurements(select);
}

/** True if WHERE names only measurements of the devices that have the selected series. */
function testsOwnMeasurements(select: BoundSelect): boolean {
  if (!namesIn([select.where]).every(isMeasurementName)) return false;
  // With deeper paths, the device's own series would not be those that the statement names and has privileges for.
  if (!selectedNamesOf(select).every(isOneNode)) return false;
  return !mayFindNested(select) || seriesInputOf(select).assumesFlat === true;
}

/** `*` also finds the devices below those of FROM. Only GROUP BY TAGS filters them by their own series. */
function mayFindNested(select: BoundSelect): boolean {
  if (select.shape === "pivot" || seriesInputOf(select).from.every((path) => path.endsWith(".**"))) return false;
  return selectedNamesOf(select).some(spansDevices);
}

/** True if `*` also gives rows to the devices below those of FROM. WHERE tests these by their own measurements. */
export function alignsNestedDevices(select: BoundSelect, { fixesDepth }: DialectRules): boolean {
  const isAligned = select.shape === "devices" || select.shape === "sets";
  return isAligned && select.input.of === "series" && !fixesDepth && mayFindNested(select);
}

/** Returns the query with `assumesFlat`, if that lets replicas filter. Otherwise it returns undefined. */
export function assumingFlat(select: BoundSelect, rules: DialectRules): BoundSelect | undefined {
  const { input } = select;
  if (input.of !== "series" || !filtersEachMatch(select, rules)) return undefined;
  // Replicas name only examples of a level, which show a nested device by its depth. Skipped series are named by pattern.
  if (input.from.some((path) => path.includes("**")) || (input.skipped?.size ?? 0) > 0) return undefined;
  const flat = { ...select, input: { ...input, assumesFlat: true } } as const;
  return filtersOnReplicas(flat, rules) ? flat : undefined;
}

/** The binder then binds again without `assumesFlat`. A user sees the error only if the device appears after the first row. */
export class NestedDevices extends RingtideError {
  constructor(device: string) {
    super("QUERY_CANCELLED", `the device ${device} was created while the query was running: run it again`);
  }
}

/** Throws `NestedDevices` if the replicas have filtered a device by its own series, instead of those of its parent. */
export function checkFlat({ items, matchedPaths = [] }: Source, found: MatchedSeries): void {
  for (const { patterns } of items)
    for (const [prefix, pattern] of patterns.entries()) {
      const depth = nodesOf(matchedPaths[prefix] ?? "root").length;
      const nested = found[pattern]?.find(({ device }) => nodesOf(device).length > depth);
      if (nested !== undefined) throw new NestedDevices(nested.device);
    }
}

/** Returns the part of the query whose result depends on which rows each device has, and has no column for each. */
export function oneDeviceRuleOf(select: BoundSelect, rules: DialectRules | undefined): OneDeviceRule | undefined {
  if (!matchesDevices(select, rules)) return undefined;
  const isFiltered = testsEachDevice(select, rules);
  const calls = expressionsOf(select).flatMap(callsIn);
  const call = calls.find((one) => readsAllRows(one) && relativeNamesIn(one).length > 0);
  if (call !== undefined) return { part: partNameOf(call), isFiltered };
  const { groupByRows } = select;
  if (groupByRows === undefined) return undefined;
  const { windows, decider } = groupByRows;
  const skipsOtherRows = windows.kind !== "session" && !("ignoresNull" in windows && !windows.ignoresNull);
  if (skipsOtherRows && !isFiltered && relativeNamesIn(decider).length === 0) return undefined;
  return { part: `GROUP BY ${windows.kind.toUpperCase()}`, isFiltered };
}

function readsAllRows(call: Call): boolean {
  if (call.function === "count_if") return call.parameters?.get("ignoreNull")?.toLowerCase() === "false";
  return call.function === "count_time" || isGroupKey(call);
}

function partNameOf({ function: name, typed }: Call): string {
  return name === "count_if" ? "count_if with ignoreNull = false" : typed;
}
