import type { ClusterFront } from "@ringtide/cluster";
import { isPrefixPath, PathPattern } from "@ringtide/common";
import { readPaths } from "@ringtide/query";
import type { SelectStatement } from "@ringtide/sql";

/** After this time all points have expired that the query may read. Undefined: some never do. */
export function longestTtlMs(
  select: SelectStatement,
  { ttls, storageGroups }: Pick<ClusterFront["metaState"], "ttls" | "storageGroups">,
): number | undefined {
  if (ttls.length === 0) return undefined;
  const prefixes = new Set(readPaths(select).map((path) => new PathPattern(path).exactPrefix.join(".") || "root"));
  let longest: number | undefined;
  for (const prefix of prefixes)
    for (const group of storageGroups) {
      if (!isPrefixPath(group, prefix) && !isPrefixPath(prefix, group)) continue;
      const top = group.length > prefix.length ? group : prefix;
      const above = ttls.filter(({ path }) => isPrefixPath(path, top));
      if (above.length === 0) return undefined;
      const below = ttls.filter(({ path }) => isPrefixPath(top, path));
      longest = Math.max(longest ?? 0, ...[...above, ...below].map(({ ttlMs }) => ttlMs));
    }
  return longest;
}
