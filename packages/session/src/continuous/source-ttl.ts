import type { ClusterFront } from "@ringtide/cluster";
import { FOREVER_MS, isPrefixPath, PathPattern, ttlFinder, ttlTopOf } from "@ringtide/common";
import { readPaths } from "@ringtide/query";
import type { SelectStatement } from "@ringtide/sql";

/** After this time all points have expired that the query may read. Undefined: some may never do. */
export function longestTtlMs(
  select: SelectStatement,
  { ttls, storageGroups }: Pick<ClusterFront["metaState"], "ttls" | "storageGroups">,
): number | undefined {
  if (ttls.length === 0) return undefined;
  const ttlOf = ttlFinder(ttls);
  let longest = 0;
  for (const path of readPaths(select)) {
    const { exactPrefix, isExact } = new PathPattern(path);
    const prefix = (isExact ? exactPrefix.slice(0, -1) : exactPrefix).join(".") || "root";
    for (const group of storageGroups) {
      if (!isPrefixPath(group, prefix) && !isPrefixPath(prefix, group)) continue;
      const top = group.length > prefix.length ? group : prefix;
      for (const device of [top, `${top}.*`]) longest = Math.max(longest, ttlOf(device) ?? FOREVER_MS);
      for (const { path, ttlMs } of ttls) if (isPrefixPath(top, ttlTopOf(path))) longest = Math.max(longest, ttlMs);
    }
  }
  return longest === 0 || longest === FOREVER_MS ? undefined : longest;
}
