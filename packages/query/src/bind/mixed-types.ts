import { hasCode } from "@ringtide/common";
import { callsIn, type SelectStatement, seriesIn } from "@ringtide/sql";
import { type SeriesType, typeName } from "@ringtide/tsfile";
import { OWN_RULES, type QueryCluster, type QueryOptions, type QueryResult } from "../api.ts";
import { type BoundSelect, seriesInputOf } from "../bound-select.ts";
import { QueryPacer } from "../budget.ts";
import { Catalog } from "../coordinator/catalog.ts";
import { withShortPaths } from "../coordinator/missing-paths.ts";
import { isHeldAggregate, splitLastNode } from "../expressions/held.ts";
import type { ResolvedSeries } from "../model.ts";
import type { Note } from "../note.ts";
import { OTHER_TYPE_REASON } from "../operators/common-type.ts";
import { choiceOf, devicesOf, pathTagsOf, patternsOfPath } from "../plan/select.ts";
import { isExact, skipKey } from "../series.ts";
import { bindClauses } from "./clauses.ts";
import { pathsOf } from "./read-paths.ts";
import { countOf, minorityOf, type PathUse, pathUsesOf, suits, TYPE_RULES, type TypeRule } from "./type-choice.ts";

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

/** Chooses the series to skip, if their types would make a SELECT fail for all others. */
export class TypeChoice {
  /** The query to try next. */
  select: BoundSelect;
  /** True until `lookUp` has made the requests that must precede the first attempt. */
  needsLookups: boolean;
  readonly #written: BoundSelect;
  readonly #cluster: QueryCluster;
  readonly #options: QueryOptions;
  /** The queries that read series. Empty if none may be skipped. */
  readonly #reads: readonly BoundSelect[];
  readonly #reportsExcluded: boolean;
  #excluded: readonly Skip[] = [];
  #skips: readonly Skip[] | undefined;
  /** The skips of each query under the rules that were not tried yet. */
  #choices: ReadonlyMap<BoundSelect, readonly Skip[]>[] | undefined;
  #firstError: unknown;

  constructor(statement: SelectStatement, cluster: QueryCluster, options: QueryOptions) {
    const select = bindClauses(statement, options);
    const mixesTypes = (options.rules ?? OWN_RULES).mixesTypes || select.keepsMissing;
    const maySkip = mixesTypes && !select.last && statement.rowMarker === undefined;
    this.#written = select;
    this.#cluster = cluster;
    this.#options = options;
    this.#reads = maySkip ? readsOf(select) : [];
    this.#reportsExcluded = maySkip && options.reportsExcluded === true;
    this.needsLookups = this.#reportsExcluded || this.#reads.some(namesTypes);
    this.select = this.#reads.some(filtersFleet) ? withSkips(select, () => []) : select;
  }

  async lookUp(): Promise<void> {
    this.needsLookups = false;
    if (this.#reportsExcluded) this.#excluded = await excludedSeries(this.#written, this.#cluster, this.#options);
    if (this.#reads.some(namesTypes)) await this.#takeNextChoice(new Set());
  }

  /** Skips other series after an error about types. If no rule is left, it throws the first such error. */
  async chooseOthers(error: unknown): Promise<void> {
    this.#firstError ??= error;
    if (this.#reads.length === 0 || !(await this.#takeNextChoice(new Set([""])))) throw this.#firstError;
  }

  /** Makes another query over the same paths skip the same series. */
  applyTo(other: BoundSelect): BoundSelect {
    const skips = this.#skips ?? [];
    return skips.length > 0 || readsOf(other).some(filtersFleet) ? withSkips(other, () => skips) : other;
  }

  annotate(result: QueryResult): QueryResult {
    if (this.#skips === undefined && this.#excluded.length === 0) return result;
    return withNotes(result, [...this.#excluded, ...(this.#skips ?? [])]);
  }

  async #takeNextChoice(tried: Set<string>): Promise<boolean> {
    this.#choices ??= await this.#findChoices(tried);
    const choice = this.#choices.shift();
    if (choice === undefined) return false;
    this.#skips = Array.from(choice.values()).flat();
    this.select = withSkips(this.#written, (read) => choice.get(read) ?? []);
    return true;
  }

  /** Returns the choice of each rule, without those that skip the same series as an earlier one or as one of `tried`. */
  async #findChoices(tried: Set<string>): Promise<ReadonlyMap<BoundSelect, readonly Skip[]>[]> {
    const counted = new Map<BoundSelect, readonly CountedPath[]>();
    for (const read of this.#reads) counted.set(read, await countPaths(read, this.#cluster, this.#options));
    return TYPE_RULES.flatMap((rule) => {
      const choice = new Map(Array.from(counted, ([read, paths]) => [read, skipsOf(read, paths, rule)]));
      const key = Array.from(choice.values())
        .flat()
        .flatMap(({ keys }) => keys)
        .join();
      if (tried.has(key)) return [];
      tried.add(key);
      return [choice];
    });
  }
}

/** Returns the series that `wildcardTypes` excludes, except for the measurements that no device has with a suitable type. */
async function excludedSeries(
  written: BoundSelect,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<readonly Skip[]> {
  const select = { ...written, input: { ...seriesInputOf(written), wildcardTypes: undefined } };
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

/** Returns the queries that read series, rather than the rows of subqueries. */
function readsOf(select: BoundSelect): readonly BoundSelect[] {
  const { input } = select;
  if (input.of === "subquery") return readsOf(input.select);
  return input.of === "fields" ? input.selects.flatMap(readsOf) : [select];
}

function withSkips(select: BoundSelect, skipsIn: (read: BoundSelect) => readonly Skip[]): BoundSelect {
  const { input } = select;
  if (input.of === "subquery") return { ...select, input: { ...input, select: withSkips(input.select, skipsIn) } };
  if (input.of === "fields")
    return { ...select, input: { ...input, selects: input.selects.map((one) => withSkips(one, skipsIn)) } };
  const skipped = new Set(skipsIn(select).flatMap(({ keys }) => keys));
  return { ...select, input: { ...seriesInputOf(select), skipped } };
}

function namesTypes({ items, where, shape }: BoundSelect): boolean {
  if (shape !== "sets") return false;
  const expressions = [where, ...items.map(({ expression }) => expression)];
  return expressions.some((expression) => seriesIn(expression).some(({ types }) => types !== undefined));
}

/** True if replicas must be asked to check the types of WHERE in advance. For tag sets, they always do. */
function filtersFleet(select: BoundSelect): boolean {
  if (select.shape === "sets" || seriesIn(select.where).length === 0) return false;
  return seriesInputOf(select).from.length > 1 || !pathsOf(select).every(isExact);
}

/** Asks the groups for the types of the series that each path of a SELECT matches. */
async function countPaths(
  select: BoundSelect,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<readonly CountedPath[]> {
  const uses = pathUsesOf(select);
  const read: BoundSelect = select.shape === "sets" ? { ...select, shape: "devices" } : select;
  const filtersDevices = read.shape === "devices" || pathTagsOf(select, options.rules)?.filtersDevices === true;
  const ownPatterns = ({ text }: PathUse): readonly string[] => patternsOfPath(text, read, options);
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
  const found = await Catalog.ask(cluster, options, (catalog) =>
    catalog.types([...new Set(patterns.flat())], choiceOf(select)),
  );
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
  statement: SelectStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<SeriesCount> {
  const select = bindClauses(statement, options);
  const patterns = [...new Set(pathUsesOf(select).flatMap(({ text }) => patternsOfPath(text, select, options)))];
  const found = await Catalog.ask(cluster, options, (catalog) => catalog.types(patterns, choiceOf(select)));
  const series = [...new Set(Array.from(found.values()).flat())];
  const types = new Map<string, Set<SeriesType>>();
  for (const { measurement, type } of series)
    types.set(measurement, (types.get(measurement) ?? new Set<SeriesType>()).add(type));
  return { count: countOf(series), types };
}

/** Returns nothing if the statement itself is wrong, so that it keeps its error. */
function skipsOf(select: BoundSelect, paths: readonly CountedPath[], rule: TypeRule): readonly Skip[] {
  const hasSeries = paths.some(({ isSelected, keys, unsuitable }) => isSelected && keys.size > unsuitable.size);
  // A front end that names types has checked the statement against all devices, not only the selected ones.
  const mayLosePath = namesTypes(select) || (select.keepsMissing && hasSeries);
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
