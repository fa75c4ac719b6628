import { counted } from "./amounts.ts";
import { firstWhere } from "./binary-search.ts";
import { findPrefix, isPrefixPath } from "./names.ts";

/**
 * A time to live (TTL). `path` selects the devices: `root.a` those at and below it, `root.a.**` those below it, and
 * `root.a!` only that one. The nearest path applies to a device.
 */
export interface Ttl {
  readonly path: string;
  readonly ttlMs: number;
}

/** The TTL of points that never expire. It overrides a TTL on an ancestor. */
export const FOREVER_MS = Number.MAX_SAFE_INTEGER;

/** Strips `.**` or `!` from the path of a TTL. */
export function ttlTopOf(path: string): string {
  return path.replace(/(?:\.\*\*|!)$/, "");
}

/** Returns the path of the TTL that applies to a device, if any. */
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

/**
 * Returns a function that finds the value for the nearest TTL path of a device. Queries call it for each device. Only the
 * start of a path can match, and neighbors in a fleet share that start, so the last result is usually still right.
 */
export function nearestTtlFinder<T>(entries: Iterable<readonly [path: string, T]>): (device: string) => T | undefined {
  const byPath = new Map(entries);
  let longest = 0;
  for (const path of byPath.keys()) longest = Math.max(longest, path.length);
  let lastStart = "";
  let found: T | undefined;
  return (device) => {
    const start = device.slice(0, longest + 1);
    if (start !== lastStart) found = byPath.get(nearestTtlPath(byPath, start) ?? "");
    lastStart = start;
    return found;
  };
}

/** Returns a function that looks up a device's TTL, which is undefined if its points never expire. */
export function ttlFinder(ttls: readonly Ttl[]): (device: string) => number | undefined {
  const nearestOf = nearestTtlFinder(ttls.map(({ path, ttlMs }) => [path, ttlMs]));
  return (device) => {
    const ttlMs = nearestOf(device);
    return ttlMs === FOREVER_MS ? undefined : ttlMs;
  };
}

function indexIn(sorted: readonly Ttl[], path: string): number {
  return firstWhere(0, sorted.length, (index) => (sorted[index] as Ttl).path >= path);
}

/** Returns the TTL that was set for exactly this path. `sorted` is sorted by path, as the meta state's list is. */
export function ttlAt(sorted: readonly Ttl[], path: string): Ttl | undefined {
  const ttl = sorted[indexIn(sorted, path)];
  return ttl?.path === path ? ttl : undefined;
}

/** Returns the TTL of a sorted list that applies to a device. Unlike `ttlFinder`, it does not read the whole list. */
export function nearestTtl(sorted: readonly Ttl[], device: string): Ttl | undefined {
  const path = nearestTtlPath({ has: (one) => ttlAt(sorted, one) !== undefined }, device);
  return path === undefined ? undefined : ttlAt(sorted, path);
}

/** Returns the TTLs of a sorted list that were set above, at or below `top`, in the same order. */
export function ttlsNear(sorted: readonly Ttl[], top: string): readonly Ttl[] {
  const above: Ttl[] = [];
  findPrefix(top, (prefix) => {
    for (const path of prefix === top ? [top, `${top}!`] : [prefix, `${prefix}!`, `${prefix}.**`]) {
      const ttl = ttlAt(sorted, path);
      if (ttl !== undefined) above.push(ttl);
    }
    return false;
  });
  // "/" follows ".".
  const below = sorted.slice(indexIn(sorted, `${top}.`), indexIn(sorted, `${top}/`));
  return [...above, ...below].sort((a, b) => (a.path < b.path ? -1 : 1));
}

/** Returns the finite TTLs that affect points at or below a path. */
export function ttlsFor(ttls: readonly Ttl[], top: string): readonly Ttl[] {
  const paths = new Set(ttls.map(({ path }) => path));
  const nearest = [top, `${top}.*`].map((device) => nearestTtlPath(paths, device));
  return ttls.filter(
    ({ path, ttlMs }) => ttlMs !== FOREVER_MS && (nearest.includes(path) || isPrefixPath(top, ttlTopOf(path))),
  );
}

/** A TTL has a fixed length, so a month is 30 days and a year 365. */
const MS_PER_UNIT = { y: 31_536e6, mo: 2592e6, w: 6048e5, d: 864e5, h: 36e5, m: 6e4, s: 1000, ms: 1 } as const;
const DURATION_PART = /(\d+)(mo|ms|[ywdhms])/g;

/** Completes the sentence "a TTL is …". */
export const TTL_FORMS = "a duration such as 7d or 1h30m, a positive number of milliseconds, or INF";

/** The milliseconds of a TTL in one of `TTL_FORMS`. Undefined for any other text. */
export function parseTtl(text: string): number | undefined {
  const lower = text.toLowerCase();
  if (lower === "inf") return FOREVER_MS;
  const duration = /^\+?\d+$/.test(lower) ? `${lower.replace("+", "")}ms` : lower;
  if (!/^(?:\d+(?:mo|ms|[ywdhms]))+$/.test(duration)) return undefined;
  let ms = 0;
  for (const [, count, unit] of duration.matchAll(DURATION_PART))
    ms += Number(count) * MS_PER_UNIT[unit as keyof typeof MS_PER_UNIT];
  // IoTDB clients say "forever" with the largest 64-bit number.
  return ms >= 1 && ms <= 2 ** 63 ? Math.min(ms, FOREVER_MS) : undefined;
}

/** A TTL as SET TTL accepts it, without rounding: `7d`, `1h30m`, `7ms`, `INF`. */
export function ttlText(ttlMs: number): string {
  if (ttlMs === FOREVER_MS) return "INF";
  let text = "";
  let leftMs = ttlMs;
  for (const unit of ["d", "h", "m", "s", "ms"] as const) {
    const restMs = leftMs % MS_PER_UNIT[unit];
    if (restMs < leftMs) text += `${(leftMs - restMs) / MS_PER_UNIT[unit]}${unit}`;
    leftMs = restMs;
  }
  return text;
}

/** The note that statements and tools show after writing rows that are older than their TTL. */
export function expiredRowsText(rows: number): string {
  const [were, them] = rows === 1 ? ["was", "it"] : ["were", "them"];
  return `${counted(rows, "row")} ${were} already expired when written, so queries do not return ${them}`;
}
