import { PathPattern, RingtideError } from "@ringtide/common";
import type { QueryPacer } from "./budget.ts";
import type { DeviceSeries, Fragment, OperandColumn, ResolvedSeries, RowsPlan, Source } from "./model.ts";

/** The memory charged per resolved series, excluding its name. */
const SERIES_BYTES = 160;

export function seriesBytes(series: Pick<ResolvedSeries, "device" | "measurement" | "tags">): number {
  return SERIES_BYTES + 2 * (series.device.length + series.measurement.length + (series.tags?.length ?? 0));
}

/** The memory charged per column, excluding its values: its overhead in batches in flight and in the result header. */
export const COLUMN_BYTES = 2048;

/**
 * Returns the column memory charged per series in a group's response. It is 0 for LAST and ALIGN BY DEVICE, where all
 * series share a few columns.
 */
export function columnBytes({ operation, byDevice }: Pick<Fragment, "operation" | "byDevice">): number {
  return byDevice || operation.kind === "last" ? 0 : COLUMN_BYTES;
}

/** True if the predicate names measurements, and is applied to each device separately. */
export function filtersEachDevice({ byDevice, pathTags }: Pick<Fragment, "byDevice" | "pathTags">): boolean {
  return byDevice || pathTags?.filtersDevices === true;
}

/** True if the coordinator evaluates the filter, or applies the marks of one group. */
export function filtersOnCoordinator({ source, steps }: Pick<RowsPlan, "source" | "steps">): boolean {
  return source.matchFilter !== undefined || steps.some(({ kind }) => kind === "filter");
}

type TypedMeasurement = Pick<ResolvedSeries, "measurement" | "type">;

/**
 * Identifies the series of one measurement and type that a pattern is not to match. For a predicate that filters each
 * device, the pattern is the measurement. Nodes exchange these keys, so keep their form.
 */
export function skipKey(pattern: string, { measurement, type }: TypedMeasurement): string {
  return JSON.stringify([pattern, measurement, type]);
}

export function isSkipped(
  { pathTags }: Pick<Fragment, "pathTags">,
  pattern: string,
  series: TypedMeasurement,
): boolean {
  const skipped = pathTags?.skipped;
  return skipped !== undefined && skipped.size > 0 && skipped.has(skipKey(pattern, series));
}

/** True if the path has no wildcards. */
export function isExact(path: string): boolean {
  return new PathPattern(path).isExact;
}

/** True for a path from `root`, as opposed to a name below FROM. */
export function isFullPath(path: string): boolean {
  return path === "root" || path.startsWith("root.");
}

/** Defines path order, which compares whole paths by UTF-16 code units. */
export function comparePaths(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

export function pathOf(series: { readonly device: string; readonly measurement: string }): string {
  return `${series.device}.${series.measurement}`;
}

/**
 * Returns the key of the first series that a column is computed from, or undefined if it has only times and constants.
 * The column's name cannot tell, because names and strings may contain anything.
 */
export function sourceOfColumn({ key, operands, source }: OperandColumn): string | undefined {
  if (source !== undefined || operands === undefined) return source ?? key;
  return operands.map(sourceOfColumn).find((found) => found !== undefined);
}

/** Groups adjacent series by device. A device may recur, because its series need not be contiguous in path order. */
export function* runsOfDevices(series: readonly ResolvedSeries[]): Generator<DeviceSeries> {
  for (let from = 0, to = 0; from < series.length; from = to) {
    const device = series[from]?.device ?? "";
    while (to < series.length && series[to]?.device === device) to++;
    yield { device, series: series.slice(from, to) };
  }
}

/** Groups series by device. Both devices and their series are in path order. */
export async function byDevice(
  pacer: QueryPacer,
  resolved: readonly ResolvedSeries[],
): Promise<readonly DeviceSeries[]> {
  const devices = new Map<string, { device: string; series: ResolvedSeries[] }>();
  let isSorted = true;
  let before = "";
  for (const series of resolved) {
    if (pacer.isDue) await pacer.pace();
    const { device } = series;
    const known = devices.get(device);
    if (known !== undefined) known.series.push(series);
    else {
      devices.set(device, { device, series: [series] });
      isSorted &&= before < device;
      before = device;
    }
  }
  const parts = Array.from(devices.values());
  return isSorted ? parts : parts.sort((a, b) => comparePaths(a.device, b.device));
}

/** True if the series matches a pattern of the SELECT clause, rather than only one of the filter. */
export function isSelected(series: ResolvedSeries, { patterns }: { readonly patterns: readonly string[] }): boolean {
  return series.patterns.some((at) => at < patterns.length);
}

/** The matching series of each pattern: first the selected patterns, then the filter patterns. */
export type MatchedSeries = readonly (readonly ResolvedSeries[])[];

/** True if there is at least one pattern and every pattern has a match. */
function hasAll(found: MatchedSeries): boolean {
  return found.length > 0 && found.every(({ length }) => length > 0);
}

/** Collects the series of each pattern from all groups, in path order or in the order that the client expects. */
export function findSeries(source: Source, groups: readonly (readonly ResolvedSeries[])[]): MatchedSeries {
  const found: ResolvedSeries[][] = [...source.patterns, ...source.filterPatterns].map(() => []);
  for (const series of groups) for (const one of series) for (const pattern of one.patterns) found[pattern]?.push(one);
  for (const matches of found) matches.sort((a, b) => comparePaths(a.path, b.path));
  const { order } = source.rules;
  return order === undefined ? found : found.map((matches) => order(matches));
}

/**
 * Throws PATH_NOT_FOUND if an item or a filter operand has only exact paths and none of them exists. An unmatched
 * wildcard is not an error, and neither is an unmatched item if the dialect lacks `requiresSeries`. A condition on
 * tags may leave out any series.
 */
export function checkFound(source: Source, found: MatchedSeries): void {
  if (hasAll(found) || source.keepsMissing === true || source.pathTags?.condition !== undefined) return;
  const texts = [...source.patterns, ...source.filterPatterns];
  const places = placesOf(texts);
  for (const item of source.rules.requiresSeries ? source.items : []) {
    requireOne(
      item.patterns.map((at) => texts[at] ?? ""),
      places,
      found,
    );
  }
  for (const series of source.compared) requireOne(series, places, found);
}

/** Builds a map instead of searching, because FROM may have thousands of paths. */
function placesOf(texts: readonly string[]): ReadonlyMap<string, number> {
  return new Map(texts.map((text, at) => [text, at]));
}

function requireOne(names: readonly string[], places: ReadonlyMap<string, number>, found: MatchedSeries): void {
  if (!names.every(isExact) || names.some((name) => (found[places.get(name) ?? -1]?.length ?? 0) > 0)) return;
  throw noSeriesError(names);
}

export function noSeriesError(names: readonly string[]): RingtideError {
  const message = `no series ${names.slice(0, 3).join(", ")}`;
  return new RingtideError("PATH_NOT_FOUND", message, { details: { paths: names } });
}

/** Returns the unmatched patterns among the FROM paths, the items and the filter operands. */
export function missingNames(source: Source, found: MatchedSeries): string[] {
  if (hasAll(found)) return [];
  const { patterns: selected, filterPatterns, items, compared, pathTags } = source;
  const texts = [...selected, ...filterPatterns];
  const places = placesOf(texts);
  const isMissing = (pattern: number | undefined): boolean => (found[pattern ?? -1]?.length ?? 0) === 0;
  // A condition on tags is meant to leave out some FROM paths.
  const prefixes = pathTags?.condition === undefined ? (items[0]?.patterns ?? []) : [];
  const names = [
    ...prefixes.filter((_, prefix) => items.every(({ patterns }) => isMissing(patterns[prefix]))),
    ...items.flatMap(({ patterns }) => (patterns.every(isMissing) ? patterns.slice(0, 1) : [])),
    ...compared.flatMap((series) => {
      const patterns = series.map((text) => places.get(text) ?? -1);
      return patterns.every(isMissing) ? patterns.slice(0, 1) : [];
    }),
  ];
  return Array.from(new Set(names), (name) => texts[name] ?? "root");
}
