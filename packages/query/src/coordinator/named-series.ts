import { batchesByPath, PathPattern, splitSeries } from "@ringtide/common";
import { type Typed, typedAs } from "@ringtide/tsfile";
import type { QueryCluster, QueryOptions } from "../api.ts";
import type { ResolvedSeries } from "../model.ts";
import { groupsOf } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import { plainFragment, QueryRun } from "./reply.ts";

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
    const run = new QueryRun(cluster, options, false);
    try {
      const devices = patterns.map((path) => new PathPattern(splitSeries(path).device));
      const names = plainFragment(
        run,
        { patterns, range: ALL_TIMES },
        { kind: "raw", filter: "here", offset: 0, limit: 0 },
      );
      const asked = new Map(cluster.groupsOf(devices).map((group) => [group, { ...names, byDevice: true }]));
      for (const { series } of await run.openSelect(asked))
        for (const one of series)
          for (const path of one.patterns.flatMap((at) => patterns[at] ?? []))
            if (splitSeries(path).device === one.device) found.set(path, stored(one));
    } finally {
      await run.close();
    }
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
  const run = new QueryRun(cluster, options, false);
  try {
    const operation = { kind: "raw", filter: "here", offset: 0, limit: 0 } as const;
    const names = plainFragment(run, { patterns, range: { from: ALL_TIMES.from, to: ALL_TIMES.from } }, operation);
    const fragment = { ...names, byDevice: true, streamsDevices: true };
    const replies = await run.openSelect(new Map(groupsOf(cluster, patterns).map((group) => [group, fragment])));
    const found = new Map<string, Map<string, NamedSeries>>();
    for (const one of replies.flatMap(({ series }) => series)) {
      const series = stored(one);
      const variants = found.get(one.measurement) ?? new Map<string, NamedSeries>();
      found.set(one.measurement, variants.set(`${one.type} ${series.measurement}`, series));
      if (run.pacer.isDue) await run.pacer.pace();
    }
    return new Map(Array.from(found, ([name, variants]) => [name, Array.from(variants.values())]));
  } finally {
    await run.close();
  }
}

function stored({ path: named, storedPath: path = named, type }: ResolvedSeries): NamedSeries {
  return { path, measurement: splitSeries(path).measurement, ...typedAs(type) };
}
