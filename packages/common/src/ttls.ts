import { isPrefixPath } from "./names.ts";

/**
 * A time to live. `path` says for which devices: `root.a` for those at and below it, `root.a.**` for those below it, and
 * `root.a!` for that one only. The nearest one counts for a device.
 */
export interface Ttl {
  readonly path: string;
  readonly ttlMs: number;
}

/** The time to live of points that do not expire, whatever holds further up. */
export const FOREVER_MS = Number.MAX_SAFE_INTEGER;

/** The path of a time to live without its `.**` or `!`. */
export function ttlTopOf(path: string): string {
  return path.replace(/(?:\.\*\*|!)$/, "");
}

/** The path of the time to live that counts for a device. Undefined: none does. */
export function nearestTtlPath(paths: { has(path: string): boolean }, device: string): string | undefined {
  if (paths.has(`${device}!`)) return `${device}!`;
  if (paths.has(device)) return device;
  for (let end = device.lastIndexOf("."); end > 0; end = device.lastIndexOf(".", end - 1)) {
    const above = device.slice(0, end);
    if (paths.has(`${above}.**`)) return `${above}.**`;
    if (paths.has(above)) return above;
  }
  return undefined;
}

/** Finds the time to live of devices. Undefined for one whose points do not expire. */
export function ttlFinder(ttls: readonly Ttl[]): (device: string) => number | undefined {
  const byPath = new Map(ttls.map(({ path, ttlMs }) => [path, ttlMs]));
  return (device) => {
    const ttlMs = byPath.get(nearestTtlPath(byPath, device) ?? "");
    return ttlMs === FOREVER_MS ? undefined : ttlMs;
  };
}

/** The times to live that let points at or below a path expire. */
export function ttlsFor(ttls: readonly Ttl[], top: string): readonly Ttl[] {
  const paths = new Set(ttls.map(({ path }) => path));
  const nearest = [top, `${top}.*`].map((device) => nearestTtlPath(paths, device));
  return ttls.filter(
    ({ path, ttlMs }) => ttlMs !== FOREVER_MS && (nearest.includes(path) || isPrefixPath(top, ttlTopOf(path))),
  );
}
