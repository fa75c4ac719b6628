import { hasCode } from "@ringtide/common";
import { callsIn, type SelectStatement, seriesIn } from "@ringtide/sql";
import { type SeriesType, typeName } from "@ringtide/tsfile";
import { OWN_RULES, type QueryCluster, type QueryOptions, type QueryResult } from "../api.ts";
import { QueryPacer } from "../budget.ts";
import { withShortPaths } from "../coordinator/missing-paths.ts";
import { plainFragment, QueryRun } from "../coordinator/reply.ts";
import { isHeldAggregate, splitLastNode } from "../expressions/held.ts";
import type { ResolvedSeries } from "../model.ts";
import type { Note } from "../note.ts";
import { OTHER_TYPE_REASON } from "../operators/common-type.ts";
import { choiceByTags, devicesOf, groupsOf, pathTagsOf, patternsOfPath, readPaths } from "../plan/select.ts";
import {
  countOf,
  isTypeError,
  minorityOf,
  type PathUse,
  pathUsesOf,
  suits,
  TYPE_RULES,
  type TypeRule,
} from "../plan/type-choice.ts";
import { ALL_TIMES } from "../ranges.ts";
import { isExact, skipKey } from "../series.ts";

/*
 * One sender can give its series another type than the rest of a fleet has. A query that fails on types therefore asks
 * the groups which types its paths have, and runs again without the series that it cannot use. Other queries make no
 * extra request.
 */

/** A path of a SELECT with its series. Each entry stands for those of one measurement and type in one group. */
interface CountedPath extends PathUse {
  /** The `skipKey`s that make the replicas skip each entry. */
  readonly keys: ReadonlyMap<ResolvedSeries, readonly string[]>;
  readonly unsuitable: ReadonlySet<ResolvedSeries>;
}

interface Skip {
  readonly series: ResolvedSeries;
  readonly keys: readonly string[];
  readonly reason: keyof typeof REASONS;
}

const MAX_EXAMPLES = 3;
const REASONS = { unsuitable: "the statement needs another type", outnumbered: OTHER_TYPE_REASON };

/** Runs a SELECT, if necessary without the series whose types would make it fail for all others. */
export async function withMixedTypes(
  statement: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
  execute: (statement: SelectStatement) => Promise<QueryResult>,
): Promise<QueryResult> {
  const maySkip = (options.rules ?? OWN_RULES).mixesTypes || statement.keepsMissing === true;
  if (!maySkip || statement.last || statement.rowMarker !== undefined) return await execute(statement);
  const errors: unknown[] = [];
  const attempt = (select: SelectStatement): Promise<QueryResult | undefined> =>
    execute(select).catch((error: unknown) => {
      if (!isTypeError(error)) throw error;
      errors.push(error);
      return undefined;
    });
  const reads = readsOf(statement);
  const excluded = statement.reportsExcluded === true ? await excludedSeries(statement, cluster, options) : [];
  const tried = new Set<string>();
  if (!reads.some(namesTypes)) {
    const result = await attempt(reads.some(filtersFleet) ? withSkips(statement, new Map()) : statement);
    if (result !== undefined) return excluded.length === 0 ? result : withNotes(result, excluded);
    tried.add("");
  }
  const counted = new Map<SelectStatement, readonly CountedPath[]>();
  for (const read of reads) counted.set(read, await countPaths(read, cluster, options));
  for (const rule of TYPE_RULES) {
    const skips = new Map(Array.from(counted, ([read, paths]) => [read, skipsOf(read, paths, rule)]));
    const all = Array.from(skips.values()).flat();
    const key = all.flatMap(({ keys }) => keys).join();
    if (tried.has(key)) continue;
    tried.add(key);
    const result = await attempt(withSkips(statement, skips));
    if (result !== undefined) return withNotes(result, [...excluded, ...all]);
  }
  throw errors[0];
}

/** Returns the series that `wildcardTypes` excludes, except for the measurements that no device has with a suitable type. */
async function excludedSeries(
  { wildcardTypes: _, ...select }: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<readonly Skip[]> {
  const paths = await countPaths(select, cluster, options).catch((error: unknown) => {
    // The query itself does not hold the names of the excluded series, so their number must not make it fail.
    if (!hasCode(error, "QUERY_TOO_LARGE")) throw error;
    return [];
  });
  return paths
    .filter(({ isSelected }) => isSelected)
    .flatMap(({ keys, unsuitable }) => {
      const read = new Set(keys.keys().flatMap((series) => (unsuitable.has(series) ? [] : [series.measurement])));
      return [...unsuitable]
        .filter(({ measurement }) => read.has(measurement))
        .map((series): Skip => ({ series, keys: [], reason: "unsuitable" }));
    });
}

/** Returns the SELECTs that read series, rather than the rows of subqueries. */
function readsOf(select: SelectStatement): readonly SelectStatement[] {
  if (select.subquery !== undefined) return readsOf(select.subquery.select);
  return select.alignByTags?.subqueries?.selects.flatMap(readsOf) ?? [select];
}

function withSkips(select: SelectStatement, skips: ReadonlyMap<SelectStatement, readonly Skip[]>): SelectStatement {
  const { alignByTags, subquery } = select;
  if (subquery !== undefined) return { ...select, subquery: { select: withSkips(subquery.select, skips) } };
  if (alignByTags?.subqueries === undefined)
    return { ...select, skipped: new Set(skips.get(select)?.flatMap(({ keys }) => keys)) };
  const selects = alignByTags.subqueries.selects.map((one) => withSkips(one, skips));
  return { ...select, alignByTags: { ...alignByTags, subqueries: { ...alignByTags.subqueries, selects } } };
}

function namesTypes({ items, where, alignByTags }: SelectStatement): boolean {
  if (alignByTags === undefined) return false;
  const expressions = [where, ...items.map(({ expression }) => expression)];
  return expressions.some((expression) => seriesIn(expression).some(({ types }) => types !== undefined));
}

/** True if replicas must be asked to check the types of WHERE in advance. For tag sets, they always do. */
function filtersFleet(select: SelectStatement): boolean {
  if (select.alignByTags !== undefined || seriesIn(select.where).length === 0) return false;
  return select.from.length > 1 || !readPaths(select).every(isExact);
}

/** Asks the groups for the types of the series that each path of a SELECT matches. */
async function countPaths(
  select: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<readonly CountedPath[]> {
  const uses = pathUsesOf(select);
  const alignByDevice = select.alignByDevice || select.alignByTags !== undefined;
  const filtersDevices = alignByDevice || pathTagsOf(select)?.filtersDevices === true;
  const ownPatterns = ({ text }: PathUse): readonly string[] =>
    patternsOfPath(text, { ...select, alignByDevice }, options);
  // `*` also selects deeper devices, and a filter reads the measurements of each selected device.
  const devices = new Set(
    uses
      .filter(({ isSelected }) => isSelected)
      .flatMap(ownPatterns)
      .flatMap(devicesOf),
  );
  const isPerDevice = ({ isFiltered, text }: PathUse): boolean =>
    filtersDevices && isFiltered && !text.startsWith("root.");
  const patterns = uses.map((use) => [
    ...ownPatterns(use),
    ...(isPerDevice(use) ? Array.from(devices, (device) => `${device}.${use.text}`) : []),
  ]);
  const found = await seriesByPattern([...new Set(patterns.flat())], select, new QueryRun(cluster, options));
  const pacer = new QueryPacer(options.deadline.clock, options.signal);
  const counted: CountedPath[] = [];
  for (const [at, use] of uses.entries()) {
    if (pacer.isDue) await pacer.pace();
    const keys = new Map<ResolvedSeries, string[]>();
    const names = isPerDevice(use) ? [use.text] : [];
    // Replicas find the later series of such an argument by their measurements, like those of a filter.
    if (use.expressions.values().flatMap(callsIn).some(isHeldAggregate)) names.push(splitLastNode(use.text).name);
    for (const pattern of new Set(patterns[at]))
      for (const series of found.get(pattern) ?? []) {
        const known = keys.get(series) ?? names.map((name) => skipKey(name, series));
        keys.set(series, [...known, skipKey(pattern, series)]);
      }
    const unsuitable = Array.from(Map.groupBy(keys.keys(), ({ type }) => type)).flatMap(([type, series]) =>
      use.expressions.values().every((expression) => suits(expression, use.text, type)) ? [] : series,
    );
    counted.push({ ...use, keys, unsuitable: new Set(unsuitable) });
  }
  return counted;
}

interface SeriesCount {
  readonly count: number;
  /** The types that each measurement has. */
  readonly types: ReadonlyMap<string, ReadonlySet<SeriesType>>;
}

/** Counts the series that a SELECT reads. The responses do not grow with a fleet. */
export async function countSeries(
  select: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<SeriesCount> {
  const patterns = [...new Set(pathUsesOf(select).flatMap(({ text }) => patternsOfPath(text, select, options)))];
  const found = await seriesByPattern(patterns, select, new QueryRun(cluster, options));
  const series = [...new Set(Array.from(found.values()).flat())];
  const types = new Map<string, Set<SeriesType>>();
  for (const { measurement, type } of series)
    types.set(measurement, (types.get(measurement) ?? new Set<SeriesType>()).add(type));
  return { count: countOf(series), types };
}

/** Returns, for each pattern, one series for each measurement, type and group. Closes the run. */
export async function seriesByPattern(
  patterns: readonly string[],
  select: SelectStatement,
  run: QueryRun,
): Promise<ReadonlyMap<string, readonly ResolvedSeries[]>> {
  try {
    const fragment = {
      ...plainFragment(run, { patterns, range: ALL_TIMES }, { kind: "countTypes" }),
      // With `byDevice`, listing the names is not charged any column memory.
      byDevice: true,
      pathTags: choiceByTags(select.tagCondition, select),
    };
    const replies = await run.openSelect(new Map(groupsOf(run.cluster, patterns).map((group) => [group, fragment])));
    const found = new Map<string, ResolvedSeries[]>(patterns.map((pattern) => [pattern, []]));
    for (const series of replies.flatMap((reply) => reply.series))
      for (const at of series.patterns) found.get(patterns[at] as string)?.push(series);
    return found;
  } finally {
    await run.close();
  }
}

/** Returns nothing if the statement itself is wrong, so that it keeps its error. */
function skipsOf(select: SelectStatement, paths: readonly CountedPath[], rule: TypeRule): readonly Skip[] {
  const hasSeries = paths.some(({ isSelected, keys, unsuitable }) => isSelected && keys.size > unsuitable.size);
  // A front end that names types has checked the statement against all devices, not only the selected ones.
  const mayLosePath = namesTypes(select) || (select.keepsMissing === true && hasSeries);
  const lost = paths.filter(({ keys, unsuitable }) => keys.size > 0 && unsuitable.size === keys.size);
  if (lost.some((path) => !mayLosePath || needsSeveralTypes(path))) return [];
  const unwanted = new Set(paths.flatMap(({ unsuitable }) => [...unsuitable]));
  return paths.flatMap(({ keys, unsuitable, sharesColumn }) => {
    const competing = sharesColumn || rule !== "columns" ? keys.keys().filter((one) => !unsuitable.has(one)) : [];
    const outnumbered = Map.groupBy(competing, ({ measurement }) => measurement)
      .values()
      .flatMap((series) => minorityOf(series, rule, (one) => unwanted.has(one)));
    return [...unsuitable, ...outnumbered].map(
      (series): Skip => ({
        series,
        keys: keys.get(series) ?? [],
        reason: unsuitable.has(series) ? "unsuitable" : "outnumbered",
      }),
    );
  });
}

/** True if each expression suits some of the path's series, as in `v > 1 OR v = 'n/a'`. */
function needsSeveralTypes({ text, expressions, keys }: CountedPath): boolean {
  const types = [...new Set(keys.keys().map(({ type }) => type))];
  return expressions.values().every((expression) => types.some((type) => suits(expression, text, type)));
}

function withNotes(result: QueryResult, skips: readonly Skip[]): QueryResult {
  const distinct = new Map(skips.map((skip) => [skip.series.path, skip]));
  const groups = Map.groupBy(distinct.values(), ({ series, reason }) => `${series.type} ${reason}`);
  const described = Array.from(groups.values(), (group): Note => {
    const { series: first, reason } = group[0] as Skip;
    const count = countOf(group.map(({ series }) => series));
    const examples = group
      .map(({ series }) => withShortPaths(series.path))
      .sort()
      .slice(0, MAX_EXAMPLES);
    const more = count > examples.length ? ` and ${count - examples.length} more` : "";
    const text = `skipped ${count} ${typeName(first.type)} series (${examples.join(", ")}${more}): ${REASONS[reason]}`;
    return { kind: reason === "outnumbered" ? "outnumberedType" : "unsuitableType", level: "note", text };
  }).sort((a, b) => (a.text < b.text ? -1 : 1));
  // A skipped series would otherwise also be reported as missing.
  const others = result.notes?.filter(({ kind, path = "" }) => kind !== "missingSeries" || !distinct.has(path)) ?? [];
  return {
    ...result,
    notes: [...described, ...others],
    skipped: new Set(skips.flatMap(({ keys }) => keys)),
  };
}
