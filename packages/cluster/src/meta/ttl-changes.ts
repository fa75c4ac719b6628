import { FOREVER_MS, nearestTtlPath, type Ttl, ttlFinder, ttlTopOf } from "@ringtide/common";
import type { ChangedTtl } from "../base/deletion-record.ts";

/** Returns all differences between two lists of TTLs if any device gets a shorter TTL, and otherwise none. */
export function shorteningChanges(before: readonly Ttl[], after: readonly Ttl[]): readonly ChangedTtl[] {
  const earlier = new Map(before.map(({ path, ttlMs }) => [path, ttlMs]));
  const later = new Map(after.map(({ path, ttlMs }) => [path, ttlMs]));
  const changes = Array.from(new Set([...earlier.keys(), ...later.keys()]))
    .map((path) => ({ path, beforeMs: earlier.get(path), afterMs: later.get(path) }))
    .filter(({ beforeMs, afterMs }) => beforeMs !== afterMs);
  const ttlBefore = ttlFinder(before);
  const ttlAfter = ttlFinder(after);
  const isShortened = (device: string): boolean => (ttlAfter(device) ?? FOREVER_MS) < (ttlBefore(device) ?? FOREVER_MS);
  return changes.some(({ path }) => isShortened(ttlTopOf(path)) || isShortened(`${ttlTopOf(path)}.*`)) ? changes : [];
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
