import { assert, type BrokenRule, type GroupNumber, hasWildcard, PathPattern, RingtideError } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  type AggregateName,
  calledName,
  type Expression,
  isAggregate,
  type SelectItem,
  selectedSeries,
  seriesIn,
} from "@ringtide/sql";
import { MIN_TIME, seriesTypeNamed } from "@ringtide/tsfile";
import { type DialectRules, OWN_RULES, type QueryCluster, type QueryOptions } from "../api.ts";
import {
  type BoundSelect,
  columnLevelsOf,
  keyNamesOf,
  NO_CLAUSES,
  readsResults,
  seriesInputOf,
} from "../bound-select.ts";
import { isHeldAggregate } from "../expressions/held.ts";
import { operandsIn } from "../expressions/operands.ts";
import { needsAllPoints, needsCoordinator } from "../functions/aggregates.ts";
import type { AggregateItem, MatchFilter, PathTags, Predicate, Source } from "../model.ts";
import { ALL_TIMES, intersectRanges, isEmptyRange } from "../ranges.ts";
import { filtersEachDevice, isFullPath } from "../series.ts";
import { clockRange, clockWindows } from "./clock.ts";
import { filtersEachMatch, filtersOnReplicas, matchesDevices } from "./devices.ts";
import { leafSeries, predicateOf, type SplitPredicate, splitByTime } from "./range.ts";
import { rangeWindowsOf, type WindowOptions } from "./windows.ts";

export interface PlanContext {
  readonly cluster: QueryCluster;
  readonly options: QueryOptions;
}

/**
 * Returns the prefix of the path that is one node longer than the pattern, where each `*` matches one node. Returns
 * undefined if the path does not match or is too short.
 */
export function childPath(pattern: PathPattern, nodes: readonly string[]): string | undefined {
  const depth = pattern.nodes.length;
  if (nodes.length <= depth) return undefined;
  const matches = pattern.nodes.every((_, at) => pattern.matchesNode(at, nodes[at]));
  return matches ? nodes.slice(0, depth + 1).join(".") : undefined;
}

/** Appends a suffix path to a FROM prefix. A path that starts with `root` is returned unchanged. */
export function joinPath(prefix: string, suffix: string): string {
  return isFullPath(suffix) ? suffix : `${prefix}.${suffix}`;
}

/** Returns patterns for the devices that may have matching series. A trailing wildcard matches any depth. */
export function devicesOf(series: string): string[] {
  const { nodes } = new PathPattern(series);
  const tail = nodes.at(-1);
  const device = nodes.slice(0, -1).join(".");
  if (device === "") return ["root.**", "root"];
  return tail === "*" || tail === "**" ? [device, `${device}.**`] : [device];
}

/** Returns the devices that a SHOW prefix covers: the path itself, its subtree, and its parent if it is a series. */
export function devicesBelow(path: string): PathPattern[] {
  const below = new PathPattern(path).nodes.join(".");
  return [...devicesOf(path), below, `${below}.**`].map((device) => new PathPattern(device));
}

/** Throws SQL_SEMANTIC if the filter of ALIGN BY DEVICE or of an outer query refers to anything but single names. */
export function checkByDevice(select: BoundSelect): void {
  if (!readsByDevice(select)) return;
  const path = seriesIn(select.where).find(({ text }) => hasWildcard(text) || text === "root");
  if (path === undefined) return;
  const rule = readsResults(select) ? "an outer query filters on columns" : "ALIGN BY DEVICE filters on measurements";
  throw semantic(`${rule}, not on the path '${path.text}'`);
}

/** True if the rows that are read have a column per measurement. An outer query treats its partitions as devices. */
export function readsByDevice(select: BoundSelect): boolean {
  return select.shape === "devices" || readsResults(select);
}

export function sourceOf(select: BoundSelect, { cluster, options }: PlanContext): Source {
  const { from, rowMarker, assumesFlat } = seriesInputOf(select);
  const byDevice = readsByDevice(select);
  const isPivot = select.shape === "pivot" && !byDevice;
  const { rules: dialect = OWN_RULES } = options;
  const rules = isPivot ? { ...dialect, countsMeasurementsTogether: false, ordersLevelsByName: false } : dialect;
  const isOnCoordinator = runsOnCoordinator(select, options);
  const prefixes = prefixesOf(select, rules);
  const patternsOf = (path: string) => seriesPatterns(path, select, rules);
  const patterns = new PatternList();
  const items = select.items.map((item) => {
    const { text, isReference, findsNested } = selectedSeries(item);
    // Without patterns, the item gets a column of nulls, which `addReferences` replaces.
    if (isReference) return { ...functionOf(item, rules), text, alias: item.alias, patterns: [] };
    // ALL AS takes only measurements, and one may be named `root`.
    const isFromRoot = isFullPath(text) && rowMarker === undefined;
    const parents = findsNested ? withDevicesBelow(prefixes) : prefixes;
    return {
      ...functionOf(item, rules),
      text,
      alias: item.alias,
      patterns: (isFromRoot ? [text] : parents.map((prefix) => `${prefix}.${text}`))
        .flatMap(patternsOf)
        .map((pattern) => patterns.indexOf(pattern)),
    };
  });
  const expand = (series: string) =>
    isFullPath(series) ? patternsOf(series) : prefixes.flatMap((prefix) => patternsOf(`${prefix}.${series}`));
  const pathTags = pathTagsOf(select, rules);
  const selected = patterns.all;
  const { range, predicate, compared, filterPatterns, matchFilter } = filterOf(select, options, {
    selected,
    expand: filtersEachDevice({ byDevice, pathTags }) ? undefined : expand,
  });
  return {
    rules,
    items,
    patterns: selected,
    filterPatterns,
    ...timesOf(select, range, options),
    // In this case, the compute step applies the filter.
    predicate: filtersDevicesOnCoordinator(select, isOnCoordinator) ? undefined : predicate,
    matchFilter,
    matchedPaths: matchesDevices(select, rules) ? from : undefined,
    assumesFlat: assumesFlat && select.shape === "columns" && matchesDevices(select, rules),
    unreportedNames: pathTags?.filtersDevices === true ? unreportedNamesOf(select, options) : undefined,
    runsOnCoordinator: isOnCoordinator,
    compared,
    groups: groupsOf(cluster, [...selected, ...filterPatterns]),
    filterGroup: oneGroup(cluster, [...new Set(compared.flat())]),
    byDevice,
    ordersByFrom: byDevice && rules.ordersByFrom && from.length > 1,
    levels: columnLevelsOf(select),
    tagKeys: isPivot ? keyNamesOf(select) : undefined,
    ...((select.keepsMissing || rowMarker !== undefined) && { keepsMissing: true }),
    pathTags: pathTags && { ...pathTags, fullPatterns: fullPathsIn(select.where).flatMap(patternsOf) },
  };
}

interface FilterPaths {
  readonly selected: readonly string[];
  /** Returns the patterns of a name. Undefined if each device is filtered by its own measurements. */
  readonly expand: ((series: string) => readonly string[]) | undefined;
}

function filterOf(
  select: BoundSelect,
  { now, rules }: QueryOptions,
  { selected, expand }: FilterPaths,
): Pick<Source, "range" | "predicate" | "compared" | "filterPatterns" | "matchFilter"> {
  const isPerMatch = filtersEachMatch(select, rules);
  const keepsNames = expand === undefined || isPerMatch;
  const { range, rest } = conditionOf(select, now, (series) => (keepsNames ? [series] : [...new Set(expand(series))]));
  if (expand === undefined || rest === undefined) return { range, predicate: rest, compared: [], filterPatterns: [] };
  const names = isPerMatch ? [...new Set(leafSeries(rest).flat())] : [];
  const compared = isPerMatch ? names.map(expand) : leafSeries(rest);
  // With a condition on tags, the same pattern may match more series in the filter than in SELECT.
  const isSelected = new Set(select.parameters.tagCondition === undefined ? selected : []);
  const filterPatterns = [...new Set(compared.flat())].filter((path) => !isSelected.has(path));
  if (!isPerMatch) return { range, predicate: rest, compared, filterPatterns };
  const places = new Map([...selected, ...filterPatterns].map((text, at) => [text, at]));
  const patterns: MatchFilter["patterns"] = new Map(
    names.map((name, at) => [name, (compared[at] ?? []).map((text) => places.get(text) ?? -1)]),
  );
  return { range, predicate: undefined, compared, filterPatterns, matchFilter: { predicate: rest, patterns } };
}

/** The most names of a condition that are looked up, with a request for each. */
const MAX_LOOKED_UP_NAMES = 8;

/** For a query whose replicas test each device. GROUP BY TAGS takes a name that no device has as null, like ALIGN BY. */
export function unreportedNamesOf(select: BoundSelect, options: QueryOptions): Source["unreportedNames"] {
  if (select.shape !== "columns") return undefined;
  const names = new Set(seriesIn(select.where).map(({ text }) => text));
  for (const { expression } of select.items) names.delete(seriesIn(expression)[0]?.text ?? "");
  return [...names].slice(0, MAX_LOOKED_UP_NAMES).map((name) => patternsOfPath(name, select, options));
}

/** Finds the patterns of the items and their groups, as for ALIGN BY DEVICE without other clauses. */
export function sourceOfDevices(from: readonly string[], items: readonly SelectItem[], context: PlanContext): Source {
  return sourceOf({ ...NO_CLAUSES, input: { of: "series", from }, items, shape: "devices" }, context);
}

/** Plans the range to read and its windows. `where` is the range of WHERE. */
export function timesOf(
  { timeWindows, parameters }: BoundSelect,
  where: TimeRange,
  options: WindowOptions,
): Pick<Source, "range" | "windows" | "grid"> {
  if (parameters.windows !== undefined) return { range: where, windows: parameters.windows, grid: undefined };
  if (timeWindows?.kind !== "clock") {
    const grid = timeWindows && rangeWindowsOf(timeWindows, parameters, options);
    return { range: where, windows: grid?.spec, grid };
  }
  const { now } = options;
  const range = clockRange(where, parameters.lastPoint ?? now);
  const from = range.from === MIN_TIME ? parameters.firstPoint : range.from;
  // A plan needs a window even if there are no rows. The binder has then set the limit to 0.
  const covered = from === undefined || isEmptyRange(range) ? { from: now, to: now } : { from, to: range.to };
  return { range, windows: clockWindows(timeWindows, covered, options).spec, grid: undefined };
}

function fullPathsIn(condition: Expression | undefined): string[] {
  return [...new Set(seriesIn(condition).map(({ text }) => text))].filter(isFullPath);
}

/** Returns the range of WHERE and the predicate within it. */
export function conditionOf(
  { where, parameters }: Pick<BoundSelect, "where" | "parameters">,
  now: bigint,
  expand: (series: string) => readonly string[],
): SplitPredicate {
  const { range, rest } = splitByTime(where && predicateOf(where, { now, expand }));
  return { range: intersectRanges(parameters.range ?? ALL_TIMES, range), rest };
}

function functionOf({ expression }: SelectItem, { namesAsTyped }: DialectRules) {
  if (expression.kind !== "call") return { aggregate: undefined, called: "" };
  const { function: name, typed } = expression;
  assert(isAggregate(name), "functions in SELECT are aggregates");
  return {
    aggregate: name,
    called: namesAsTyped ? typed : calledName(name, typed),
    ...(isHeldAggregate(expression) && { heldCall: expression }),
  };
}

/** Maps the same series to the cluster's current groups, which may have split. */
export function findAgain(source: Source, cluster: QueryCluster): Source {
  return {
    ...source,
    groups: groupsOf(cluster, [...source.patterns, ...source.filterPatterns]),
    filterGroup: oneGroup(cluster, [...new Set(source.compared.flat())]),
  };
}

/** Returns the patterns that `sourceOf` gives a path of the query. */
export function patternsOfPath(
  text: string,
  select: BoundSelect,
  { rules = OWN_RULES }: QueryOptions,
): readonly string[] {
  return prefixesOf(select, rules).flatMap((prefix) => seriesPatterns(joinPath(prefix, text), select, rules));
}

function prefixesOf(select: BoundSelect, { findsDeepDevices }: DialectRules): readonly string[] {
  const { from } = seriesInputOf(select);
  if (!readsByDevice(select) || !findsDeepDevices) return from;
  return withDevicesBelow(from.map((text) => text.replace(/\.\*$/, ".**")));
}

function withDevicesBelow(paths: readonly string[]): readonly string[] {
  return paths.flatMap((path) => (path.endsWith(".**") ? path : [path, `${path}.**`]));
}

/** True if the last node is a wildcard that matches at any depth. */
function endsWithAny(path: string): boolean {
  return path.endsWith(".*") || path.endsWith(".**");
}

/** Returns the patterns that match the series of a path. Throws PATH_INVALID if the path is not a valid pattern. */
function seriesPatterns(path: string, select: BoundSelect, rules: DialectRules): readonly string[] {
  const { parentPaths } = seriesInputOf(select);
  if (new PathPattern(path).isExact) return [parentPaths?.has(path) === true ? `${path}.*` : path];
  if (rules.fixesDepth) return [`${path}!`];
  return rules.selectsBelow && !readsByDevice(select) && !endsWithAny(path) ? [path, `${path}.*`] : [path];
}

export function groupsOf(cluster: QueryCluster, patterns: readonly string[]): readonly GroupNumber[] {
  return [...new Set(cluster.groupsOf(devicePatternsOf(patterns)))];
}

export function devicePatternsOf(series: readonly string[]): readonly PathPattern[] {
  return Array.from(new Set(series.flatMap(devicesOf)), (device) => new PathPattern(device));
}

function oneGroup(cluster: QueryCluster, series: readonly string[]): GroupNumber | undefined {
  if (series.length === 0) return undefined;
  const groups = groupsOf(cluster, series);
  return groups.length === 1 ? groups[0] : undefined;
}

/** Deduplicates patterns and numbers them in order of first use. */
class PatternList {
  readonly #numbers = new Map<string, number>();

  get all(): readonly string[] {
    return [...this.#numbers.keys()];
  }

  indexOf(path: string): number {
    const number = this.#numbers.get(path) ?? this.#numbers.size;
    this.#numbers.set(path, number);
    return number;
  }
}

export function aggregateItems({ items }: Source): AggregateItem[] {
  return items.flatMap(({ aggregate, patterns }, item) =>
    aggregate === undefined ? [] : patterns.map((pattern) => ({ name: aggregate, pattern, item })),
  );
}

export function semantic(message: string, broken?: BrokenRule): RingtideError {
  return new RingtideError("SQL_SEMANTIC", message, { details: { ...broken } });
}

export function tagPredicateOf(condition: Expression): Predicate {
  return predicateOf(condition, { now: 0n, expand: (key) => [key] });
}

/** Describes how replicas choose series by a condition on tags, or by none. */
export function choiceByTags(condition: Expression | undefined): PathTags {
  return { condition: condition && tagPredicateOf(condition), fullPatterns: [], filtersDevices: false };
}

/** Describes how replicas choose the series of a query. */
export function choiceOf(select: BoundSelect): PathTags {
  const { wildcardTypes, skipped } = seriesInputOf(select);
  return {
    condition: select.parameters.tagCondition,
    fullPatterns: [],
    filtersDevices: false,
    ...(wildcardTypes && { wildcardTypes: wildcardTypes.map(seriesTypeNamed) }),
    ...(skipped && { skipped }),
  };
}

/** Returns undefined if a SELECT does not need the tags in paths. */
export function pathTagsOf(select: BoundSelect, rules: DialectRules | undefined): PathTags | undefined {
  const { input, parameters } = select;
  if (input.of !== "series") return undefined;
  const { wildcardTypes, skipped, rowMarker } = input;
  if (rowMarker !== undefined) return { ...choiceOf(select), rowMarker };
  const filtersDevices = filtersOnReplicas(select, rules);
  const needsTags = select.shape === "pivot" || (parameters.tagCondition ?? wildcardTypes ?? skipped) !== undefined;
  return needsTags || filtersDevices ? { ...choiceOf(select), filtersDevices } : undefined;
}

/**
 * True if replicas must send raw rows for the coordinator to filter and aggregate, because the caller asks for that, or
 * because an aggregate needs the points of all groups on one node.
 */
export function runsOnCoordinator(select: BoundSelect, { computesHere }: QueryOptions): boolean {
  if (computesHere === true || readsResults(select)) return true;
  if (columnLevelsOf(select) === undefined) return false;
  const { items, having, withoutNull, orderBy = [] } = select;
  const columns = [...items, ...(withoutNull?.columns ?? []), ...orderBy].map(({ expression }) => expression);
  const aggregates = [...columns, ...(having === undefined ? [] : [having])].flatMap(operandsIn).flatMap(aggregateIn);
  return aggregates.some((name) => !needsCoordinator(name) && needsAllPoints(name));
}

/**
 * True if the coordinator filters the rows of ALIGN BY DEVICE. It then selects the filter's series, which a condition on
 * tags might leave out. With such a condition, the replicas therefore apply the filter.
 */
export function filtersDevicesOnCoordinator(select: BoundSelect, isOnCoordinator: boolean): boolean {
  return isOnCoordinator && readsByDevice(select) && select.parameters.tagCondition === undefined;
}

function aggregateIn(operand: Expression): readonly AggregateName[] {
  return operand.kind === "call" && isAggregate(operand.function) ? [operand.function] : [];
}
