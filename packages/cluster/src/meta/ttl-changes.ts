import { FOREVER_MS, nearestTtl, nearestTtlPath, type Ttl, ttlTopOf } from "@ringtide/common";
import type { ChangedTtl } from "../base/deletion-record.ts";

/** Returns all differences between two sorted lists of TTLs if any device gets a shorter TTL, and otherwise none. */
export function shorteningChanges(before: readonly Ttl[], after: readonly Ttl[]): readonly ChangedTtl[] {
  const changes = differences(before, after);
  const isShortened = (device: string): boolean =>
    (nearestTtl(after, device)?.ttlMs ?? FOREVER_MS) < (nearestTtl(before, device)?.ttlMs ?? FOREVER_MS);
  return changes.some(({ path }) => isShortened(ttlTopOf(path)) || isShortened(`${ttlTopOf(path)}.*`)) ? changes : [];
}

/** New paths come last. The order is part of the meta state. */
function differences(before: readonly Ttl[], after: readonly Ttl[]): readonly ChangedTtl[] {
  // Two lists of the meta state share their unchanged entries, which are usually all but one.
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) head++;
  let tail = 0;
  while (head + tail < shorter && before[before.length - 1 - tail] === after[after.length - 1 - tail]) tail++;
  const middleOf = (ttls: readonly Ttl[]): ReadonlyMap<string, number> =>
    new Map(ttls.slice(head, ttls.length - tail).map(({ path, ttlMs }) => [path, ttlMs]));
  const earlier = middleOf(before);
  const later = middleOf(after);
  return Array.from(new Set([...earlier.keys(), ...later.keys()]))
    .map((path) => ({ path, beforeMs: earlier.get(path), afterMs: later.get(path) }))
    .filter(({ beforeMs, afterMs }) => beforeMs !== afterMs);
}

/** Returns TTLs that give each device the longest one that undoing any of the changes could give it. */
export function longestAfterUndo(current: readonly Ttl[], changes: readonly ChangedTtl[]): readonly Ttl[] {
  const longest = new Map(current.map(({ path, ttlMs }) => [path, ttlMs]));
  const alwaysSet = new Set(longest.keys());
  for (const { path, beforeMs } of changes) {
    if (beforeMs === undefined) alwaysSet.delete(path);
    else longest.set(path, Math.max(beforeMs, longest.get(path) ?? 0));
  }
  return ttlsByDevice(longest.keys(), (device) => {
    let ttlMs = 0;
    // A path that may lose its TTL lets the search continue with its ancestors.
    const has = (path: string): boolean => {
      ttlMs = Math.max(ttlMs, longest.get(path) ?? 0);
      return alwaysSet.has(path);
    };
    return nearestTtlPath({ has }, device) === undefined ? FOREVER_MS : ttlMs;
  });
}

/** Turns a function into a list of TTLs. Its value may change only at `paths`. */
export function ttlsByDevice(paths: Iterable<string>, ttlMsOf: (device: string) => number): readonly Ttl[] {
  return Array.from(new Set(Array.from(paths, ttlTopOf))).flatMap((top) => {
    const own = ttlMsOf(top);
    const below = ttlMsOf(`${top}.*`);
    if (own === below) return [{ path: top, ttlMs: own }];
    return [
      { path: `${top}!`, ttlMs: own },
      { path: `${top}.**`, ttlMs: below },
    ];
  });
}
