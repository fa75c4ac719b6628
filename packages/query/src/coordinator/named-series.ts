import { batchesByPath, PathPattern, splitSeries } from "@ringtide/common";
import { type Typed, typedAs } from "@ringtide/tsfile";
import type { QueryCluster, QueryOptions } from "../api.ts";
import type { ResolvedSeries } from "../model.ts";
import { ALL_TIMES } from "../ranges.ts";
import { plainFragment, QueryRun } from "./reply.ts";

/** A series under its real name, even if it was requested by alias. */
type NamedSeries = Typed & { readonly path: string; readonly measurement: string };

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

function stored({ path: named, storedPath: path = named, type }: ResolvedSeries): NamedSeries {
  return { path, measurement: splitSeries(path).measurement, ...typedAs(type) };
}
