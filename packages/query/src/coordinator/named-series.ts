import { batchesByPath, lastNodeOf, PathPattern, splitSeries } from "@ringtide/common";
import { MIN_TIME, type Typed, typedAs } from "@ringtide/tsfile";
import type { QueryCluster, QueryOptions } from "../api.ts";
import { QueryPacer } from "../budget.ts";
import type { ResolvedSeries } from "../model.ts";
import { Catalog } from "./catalog.ts";

/** A series under its real name, even if it was requested by alias. */
export type NamedSeries = Typed & { readonly path: string; readonly measurement: string };

/** The maximum number of paths per request. */
const PATHS_AT_ONCE = 2000;

/** Looks up series by exact path. The result has those that exist, keyed by the requested path. */
export async function findNamedSeries(
  paths: readonly string[],
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<ReadonlyMap<string, NamedSeries>> {
  const found = new Map<string, NamedSeries>();
  for (const patterns of batchesByPath(paths, PATHS_AT_ONCE, (path) => path)) {
    const devices = patterns.map((path) => splitSeries(path).device);
    const groups = cluster.groupsOf(Array.from(new Set(devices), (device) => new PathPattern(device)));
    for (const one of await Catalog.ask(cluster, options, (catalog) => catalog.series(patterns, { groups })))
      for (const at of one.patterns) if (devices[at] === one.device) found.set(patterns[at] as string, stored(one));
  }
  return found;
}

/**
 * Returns, for each measurement or alias that the patterns match, one series of each type and stored name. Replicas
 * name only one device of each kind, so the response does not grow with a fleet. Needs `streamedDevices`.
 */
export async function findMeasurements(
  patterns: readonly string[],
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<ReadonlyMap<string, readonly NamedSeries[]>> {
  const lookup = { range: { from: MIN_TIME, to: MIN_TIME }, onePerKind: true };
  const pacer = new QueryPacer(options.deadline.clock, options.signal);
  const found = new Map<string, Map<string, NamedSeries>>();
  for (const one of await Catalog.ask(cluster, options, (catalog) => catalog.series(patterns, lookup))) {
    const series = stored(one);
    const variants = found.get(one.measurement) ?? new Map<string, NamedSeries>();
    found.set(one.measurement, variants.set(`${one.type} ${series.measurement}`, series));
    if (pacer.isDue) await pacer.pace();
  }
  return new Map(Array.from(found, ([name, variants]) => [name, Array.from(variants.values())]));
}

/** Returns the patterns that match a series or an alias. The responses do not grow with a fleet. */
export async function findMatchingPatterns(
  all: readonly string[],
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<ReadonlySet<string>> {
  const found = new Set<string>();
  for (const patterns of batchesByPath(all, PATHS_AT_ONCE, (path) => path)) {
    for (const [pattern, series] of await Catalog.ask(cluster, options, (catalog) => catalog.types(patterns)))
      if (series.length > 0) found.add(pattern);
  }
  return found;
}

function stored({ path: named, storedPath: path = named, type }: ResolvedSeries): NamedSeries {
  return { path, measurement: lastNodeOf(path), ...typedAs(type) };
}
