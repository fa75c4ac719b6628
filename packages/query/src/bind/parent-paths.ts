/*
 * In IoTDB 0.12, a path that is no series selects all series below it. Finding such paths needs all groups, so the binder
 * looks for them only after a path has matched nothing.
 */

import { MAX_PATH_LENGTH } from "@ringtide/common";
import type { QueryResult } from "../api.ts";
import type { Catalog } from "../coordinator/catalog.ts";

/** Returns those of the paths that a result has no series for. */
export function notFoundIn(result: QueryResult, paths: readonly string[]): readonly string[] {
  const sources = paths.length === 0 ? undefined : result.sources?.();
  if (sources === undefined) return [];
  // Paths that end in an alias appear only in the columns.
  const found = new Set([...sources.series, ...sources.columns.map(({ series }) => series)]);
  return paths.filter((path) => !found.has(path));
}

/** Returns the paths that are not series but have series below them. */
export async function parentsAmong(all: readonly string[], catalog: Catalog): Promise<ReadonlySet<string>> {
  const paths = all.filter(({ length }) => length + ".*".length <= MAX_PATH_LENGTH);
  if (paths.length === 0) return new Set();
  const series = await catalog.series([...paths, ...paths.map((path) => `${path}.*`)], { groups: catalog.allGroups });
  const found = new Set<number>();
  for (const { patterns } of series) for (const pattern of patterns) found.add(pattern);
  return new Set(paths.filter((_, at) => !found.has(at) && found.has(paths.length + at)));
}
