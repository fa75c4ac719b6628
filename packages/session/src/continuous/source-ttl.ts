import type { ClusterApi } from "@ringtide/cluster";
import { FOREVER_MS, isWildcard, nearestTtl, parentOf, type Ttl, ticksOf, ttlsNear, ttlTopOf } from "@ringtide/common";
import { nodesOfTarget } from "@ringtide/sql";
import type { Pattern } from "../into/paths.ts";
import { mayMatch } from "../into/pattern-index.ts";
import type { SessionServiceOptions } from "../options.ts";

type Cluster = Pick<ClusterApi, "metaState" | "expiry">;

/**
 * Returns the TTLs that series of these patterns may have. Series without a TTL count as `FOREVER_MS` on the path
 * `root`, and those in a storage group that does not exist yet as having `default_ttl`.
 */
export function ttlsOf(patterns: readonly Pattern[], { metaState, expiry }: Cluster): readonly Ttl[] {
  const { ttls } = metaState;
  const found = new Map<string, Ttl>();
  const add = (device: Pattern) => {
    const path = device.map((node) => (node === "**" ? "*" : node)).join(".");
    const group = device.slice(0, 2).join(".");
    const isNew = expiry.defaultTtlMs !== undefined && metaState.storageGroupOf(path) === undefined;
    const nearest = nearestTtl(ttls, path) ?? { path: "root", ttlMs: FOREVER_MS };
    const ttl = isNew ? { path: group, ttlMs: expiry.defaultTtlMs ?? FOREVER_MS } : nearest;
    found.set(ttl.path, ttl);
  };
  for (const device of new Map(patterns.map((nodes) => [parentOf(nodes), nodes.slice(0, -1)])).values()) {
    const wildcard = device.findIndex(isWildcard);
    if (wildcard < 0) {
      add(device);
      continue;
    }
    const prefix = device.slice(0, wildcard).join(".") || "root";
    const near = [...metaState.storageGroupsNear(prefix), ...ttlsNear(ttls, prefix).map(({ path }) => ttlTopOf(path))];
    const narrowed = near.flatMap((top) => below(nodesOfTarget(top), device));
    for (const one of narrowed) add(one);
    // Every device is in a storage group, so the pattern itself matters only if it matches none of them.
    if (narrowed.length === 0) add(device);
  }
  return [...found.values()];
}

/** Returns the devices of a pattern that are at or below the path `top`, as patterns. */
function below(top: Pattern, device: Pattern): readonly Pattern[] {
  for (const [at, name] of top.entries()) {
    const node = device[at];
    if (node === "**") return [top, [...top, "*"]];
    if (node === undefined || (node !== name && !(isWildcard(node) && mayMatch(node, name)))) return [];
  }
  return [[...top, ...device.slice(top.length)]];
}

/** Returns the longest TTL among the patterns, or undefined if some points may never expire. */
export function longestTtlMs(patterns: readonly Pattern[], cluster: Cluster): number | undefined {
  if (cluster.metaState.ttls.length === 0) return undefined;
  const longest = ttlsOf(patterns, cluster).reduce((most, { ttlMs }) => Math.max(most, ttlMs), 0);
  return longest === 0 || longest === FOREVER_MS ? undefined : longest;
}

/** Returns the shortest TTL among the patterns, or undefined if no points expire. */
export function shortestTtl(patterns: readonly Pattern[], cluster: Cluster): Ttl | undefined {
  const [shortest] = ttlsOf(patterns, cluster).toSorted((a, b) => a.ttlMs - b.ttlMs);
  return shortest?.ttlMs === FOREVER_MS ? undefined : shortest;
}

/**
 * Returns the time before which this TTL may have hidden or deleted points, `aheadMs` from now, or undefined if it affects
 * none. It uses the trusted time, because deleted points do not return when the clocks go back.
 */
export function expiredBefore(
  ttlMs: number | undefined,
  { cluster, precision }: SessionServiceOptions,
  aheadMs = 0,
): bigint | undefined {
  const { trustedMs } = cluster.time;
  if (ttlMs === undefined || trustedMs === undefined || ttlMs > trustedMs) return undefined;
  return ticksOf(trustedMs + aheadMs - ttlMs, precision);
}
