import { assert, type BrokenRule, type GroupNumber, hasWildcard, PathPattern, RingtideError } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  type AggregateName,
  calledName,
  type Expression,
  isAggregate,
  nodesOfTarget,
  type SelectItem,
  type SelectStatement,
  selectedSeries,
  seriesIn,
} from "@ringtide/sql";
import { MIN_TIME, seriesTypeNamed } from "@ringtide/tsfile";
import { type DialectRules, OWN_RULES, type QueryCluster, type QueryOptions } from "../api.ts";
import { isHeldAggregate } from "../expressions/held.ts";
import { operandsIn } from "../expressions/operands.ts";
import { needsAllPoints, needsCoordinator } from "../functions/aggregates.ts";
import type { AggregateItem, PathTags, Predicate, Source } from "../model.ts";
import { ALL_TIMES, isEmptyRange } from "../ranges.ts";
import { filtersEachDevice } from "../series.ts";
import { clockRange, clockWindows } from "./clock.ts";
import { keyNamedBy } from "./keys.ts";
import { leafSeries, predicateOf, type SplitPredicate, splitByTime } from "./range.ts";
import { type WindowOptions, windowsOf } from "./windows.ts";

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
function joinPath(prefix: string, suffix: string): string {
  return isFull(suffix) ? suffix : `${prefix}.${suffix}`;
}

function isFull(path: string): boolean {
  return path === "root" || path.startsWith("root.");
}

/** Returns the series patterns that a SELECT reads in any of its clauses. */
export function readPaths(statement: SelectStatement): readonly string[] {
  const { items, from, where, groupByRows, having, withoutNull, orderBy = [] } = statement;
  if (statement.subquery !== undefined) return readPaths(statement.subquery.select);
  if (statement.rowMarker !== undefined) return from.map(({ text }) => joinPath(text, "*"));
  const subqueries = statement.alignByTags?.subqueries?.selects;
  if (subqueries !== undefined) return [...new Set(subqueries.flatMap(readPaths))];
  const isAlias = (expression: Expression) =>
    expression.kind === "series" && items.some(({ alias }) => alias === expression.path.text);
  const named = [...(withoutNull?.columns ?? []), ...orderBy].map(({ expression }) => expression);
  // With LAST, ORDER BY refers to result columns, not to series.
  const others = statement.last ? [] : named.filter((one) => !isAlias(one) && keyNamedBy(one, statement) === undefined);
  const read = [...items.map(({ expression }) => expression), where, groupByRows?.decider, having, ...others].flatMap(
    seriesIn,
  );
  const series = read.filter(({ isTag }) => isTag !== true);
  return [...new Set(from.flatMap(({ text }) => series.map((path) => joinPath(text, path.text))))];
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

/** Throws SQL_SEMANTIC if an ALIGN BY DEVICE filter refers to anything but single measurements. */
function checkByDevice(statement: SelectStatement): void {
  const path = seriesIn(statement.where).find(({ text }) => hasWildcard(text) || text === "root");
  if (path !== undefined) {
    throw semantic(`ALIGN BY DEVICE filters on measurements, not on the path '${path.text}'`);
  }
}

export function sourceOf(statement: SelectStatement, cluster: QueryCluster, options: QueryOptions): Source {
  const { rules = OWN_RULES } = options;
  const isOnCoordinator = runsOnCoordinator(statement, options);
  if (statement.alignByDevice) checkByDevice(statement);
  const prefixes = prefixesOf(statement, rules);
  const patternsOf = (path: string) => seriesPatterns(path, statement, options);
  const patterns = new PatternList();
  const items = statement.items.map((item) => {
    const { text, isReference } = selectedSeries(item);
    // Without patterns, the item gets a column of nulls, which `addReferences` replaces.
    if (isReference) return { ...functionOf(item, rules), text, alias: item.alias, patterns: [] };
    // ALL AS takes only measurements, and one may be named `root`.
    const isFromRoot = isFull(text) && statement.rowMarker === undefined;
    return {
      ...functionOf(item, rules),
      text,
      alias: item.alias,
      patterns: (isFromRoot ? [text] : prefixes.map((prefix) => `${prefix}.${text}`))
        .flatMap(patternsOf)
        .map((pattern) => patterns.indexOf(pattern)),
    };
  });
  const expand = (series: string) => [...new Set(prefixes.flatMap((prefix) => patternsOf(joinPath(prefix, series))))];
  const pathTags = pathTagsOf(statement);
  const isPerDevice = filtersEachDevice({ byDevice: statement.alignByDevice, pathTags });
  const { range, rest } = conditionOf(statement, options.now, isPerDevice ? (series) => [series] : expand);
  const compared = isPerDevice || rest === undefined ? [] : leafSeries(rest);
  const named = [...new Set(compared.flat())];
  const selected = patterns.all;
  // With a condition on tags, the same pattern may match more series in the filter than in SELECT.
  const isSelected = new Set(statement.tagCondition === undefined ? selected : []);
  const filterPatterns = named.filter((path) => !isSelected.has(path));
  return {
    rules,
    items,
    patterns: selected,
    filterPatterns,
    ...timesOf(statement, range, options),
    // In this case, the compute step applies the filter.
    predicate: filtersDevicesOnCoordinator(statement, isOnCoordinator) ? undefined : rest,
    runsOnCoordinator: isOnCoordinator,
    compared,
    groups: groupsOf(cluster, [...selected, ...filterPatterns]),
    filterGroup: oneGroup(cluster, named),
    byDevice: statement.alignByDevice,
    ordersByFrom: statement.alignByDevice && rules.ordersByFrom && statement.from.length > 1,
    levels: statement.groupByLevels,
    tagKeys: statement.groupByTags,
    ...((statement.keepsMissing || statement.rowMarker !== undefined) && { keepsMissing: true }),
    pathTags: pathTags && { ...pathTags, fullPatterns: fullPathsIn(statement.where).flatMap(patternsOf) },
  };
}

/** Finds the patterns of the items and their groups, as for ALIGN BY DEVICE without other clauses. */
export function sourceOfDevices(
  { from, items }: Pick<SelectStatement, "from" | "items">,
  cluster: QueryCluster,
  options: QueryOptions,
): Source {
  const none = {
    where: undefined,
    groupBy: undefined,
    groupByLevels: undefined,
    fill: [],
    limit: undefined,
    offset: 0,
  };
  return sourceOf(
    { kind: "select", last: false, from, items, alignByDevice: true, descending: false, ...none },
    cluster,
    options,
  );
}

/** Plans the range to read and its windows. `where` is the range of WHERE. */
function timesOf(
  { groupBy, groupByClock: clock }: SelectStatement,
  where: TimeRange,
  options: WindowOptions,
): Pick<Source, "range" | "windows" | "grid"> {
  if (clock === undefined) {
    const grid = groupBy && windowsOf(groupBy, options);
    return { range: where, windows: grid?.spec, grid };
  }
  const { now } = options;
  const range = clockRange(where, now);
  const from = range.from === MIN_TIME ? clock.firstPoint : range.from;
  // A plan needs a window even if there are no rows. `withFirstPoint` has then set the limit to 0.
  const covered = from === undefined || isEmptyRange(range) ? { from: now, to: now } : { from, to: range.to };
  // Without a grid, FILL does not look outside the range.
  return { range, windows: clockWindows(clock, covered, options).spec, grid: undefined };
}

/** Returns the range outside which a WHERE is false. */
export function timeRangeOf(where: Expression | undefined, now: bigint): TimeRange {
  return conditionOf({ where }, now, (series) => [series]).range;
}

function fullPathsIn(condition: Expression | undefined): string[] {
  return [...new Set(seriesIn(condition).map(({ text }) => text))].filter(isFull);
}

function conditionOf(
  { where }: Pick<SelectStatement, "where">,
  now: bigint,
  expand: (series: string) => readonly string[],
): SplitPredicate {
  if (where === undefined) return { range: ALL_TIMES, rest: undefined };
  return splitByTime(predicateOf(where, { now, expand }));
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

/** Returns the patterns that `sourceOf` gives a path of the statement. */
export function patternsOfPath(text: string, statement: SelectStatement, options: QueryOptions): readonly string[] {
  const prefixes = prefixesOf(statement, options.rules ?? OWN_RULES);
  return prefixes.flatMap((prefix) => seriesPatterns(joinPath(prefix, text), statement, options));
}

function prefixesOf({ from, alignByDevice }: SelectStatement, { findsDeepDevices }: DialectRules): string[] {
  if (!alignByDevice || !findsDeepDevices) return from.map(({ text }) => text);
  return from.flatMap(({ text }) => (endsWithAny(text) ? text.replace(/\.\*$/, ".**") : [text, `${text}.**`]));
}

/** True if the last node is a wildcard that matches at any depth. */
function endsWithAny(path: string): boolean {
  return path.endsWith(".*") || path.endsWith(".**");
}

/** Returns the patterns that match the series of a path. Throws PATH_INVALID if the path is not a valid pattern. */
function seriesPatterns(
  path: string,
  { alignByDevice }: SelectStatement,
  { rules = OWN_RULES, parentPaths }: QueryOptions,
): readonly string[] {
  if (new PathPattern(path).isExact) return [parentPaths?.has(path) === true ? `${path}.*` : path];
  if (rules.fixesDepth) return [`${path}!`];
  return rules.selectsBelow && !alignByDevice && !endsWithAny(path) ? [path, `${path}.*`] : [path];
}

export function groupsOf(cluster: QueryCluster, patterns: readonly string[]): readonly GroupNumber[] {
  const devices = new Set(patterns.flatMap(devicesOf));
  return [...new Set(cluster.groupsOf(Array.from(devices, (device) => new PathPattern(device))))];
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
export function choiceByTags(
  condition: Expression | undefined,
  { wildcardTypes, skipped }: Pick<SelectStatement, "wildcardTypes" | "skipped"> = {},
): PathTags {
  return {
    condition: condition && tagPredicateOf(condition),
    fullPatterns: [],
    filtersDevices: false,
    ...(wildcardTypes && { wildcardTypes: wildcardTypes.map(seriesTypeNamed) }),
    ...(skipped && { skipped }),
  };
}

/** Returns undefined if a SELECT does not need the tags in paths. */
export function pathTagsOf(statement: SelectStatement): PathTags | undefined {
  const { items, where, tagCondition, groupByTags, wildcardTypes, skipped, rowMarker } = statement;
  if (rowMarker !== undefined) return { ...choiceByTags(tagCondition, statement), rowMarker };
  const isGrouped = groupByTags !== undefined;
  if (tagCondition === undefined && !isGrouped && wildcardTypes === undefined && skipped === undefined)
    return undefined;
  // With deeper paths, the device's own series would not be those that the statement names and has privileges for.
  const namesMeasurements = () =>
    seriesIn(where).every(({ text }) => isOneNode(text) && !hasWildcard(text)) &&
    items.every(({ expression }) => seriesIn(expression).every(({ text }) => isOneNode(text)));
  return { ...choiceByTags(tagCondition, statement), filtersDevices: isGrouped && namesMeasurements() };
}

function isOneNode(path: string): boolean {
  return path !== "root" && nodesOfTarget(path).length === 1;
}

/**
 * True if replicas must send raw rows for the coordinator to filter and aggregate, because the caller asks for that, or
 * because an aggregate needs the points of all groups on one node.
 */
export function runsOnCoordinator(
  { items, groupByLevels, having, withoutNull, orderBy = [] }: SelectStatement,
  { computesHere }: QueryOptions,
): boolean {
  if (computesHere === true) return true;
  if (groupByLevels === undefined) return false;
  const columns = [...items, ...(withoutNull?.columns ?? []), ...orderBy].map(({ expression }) => expression);
  const aggregates = [...columns, ...(having === undefined ? [] : [having])].flatMap(operandsIn).flatMap(aggregateIn);
  return aggregates.some((name) => !needsCoordinator(name) && needsAllPoints(name));
}

/**
 * True if the coordinator filters the rows of ALIGN BY DEVICE. It then selects the filter's series, which a condition on
 * tags might leave out. With such a condition, the replicas therefore apply the filter.
 */
export function filtersDevicesOnCoordinator(
  { alignByDevice, tagCondition }: SelectStatement,
  isOnCoordinator: boolean,
): boolean {
  return isOnCoordinator && alignByDevice && tagCondition === undefined;
}

function aggregateIn(operand: Expression): readonly AggregateName[] {
  return operand.kind === "call" && isAggregate(operand.function) ? [operand.function] : [];
}
