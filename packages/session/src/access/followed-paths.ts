/*
 * Senders of line protocol move to another path when the default retention policy of their database changes. An alert
 * rule on a former default follows them, and keeps watching the senders that have stayed.
 */
import type { ClusterApi } from "@ringtide/cluster";
import { inPolicy, omittedDefaults, supports } from "@ringtide/common";
import type { Guard } from "./guard.ts";
import { on } from "./needs.ts";

/** Returns the paths in default policies that a rule on `paths` also watches, if this user owns it. */
export function followedPaths(
  metaState: ClusterApi["metaState"],
  { rights }: Guard,
  user: string,
  paths: readonly string[],
): readonly string[] {
  // Earlier releases would show these instances to all users who may read ON.
  if (!supports(metaState, "alertChanges")) return [];
  const { map } = metaState.policies;
  const defaultsOf = (patterns: readonly string[]): readonly string[] =>
    omittedDefaults(patterns, map).flatMap(({ omittedDefault }) => omittedDefault ?? []);
  const omitted = defaultsOf(paths);
  if (omitted.length === 0) return [];
  const followed = paths.flatMap((path) =>
    defaultsOf([path]).flatMap((policy) => (omitted.includes(policy) ? inPolicy(path, policy) : [])),
  );
  return [...new Set(followed)].filter((path) => rights.missing(user, on("READ_TIMESERIES", [path])) === undefined);
}
