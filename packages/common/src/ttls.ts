import { counted } from "./amounts.ts";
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

/** A TTL has a fixed length, so a month is 30 days and a year 365. */
const MS_PER_UNIT = { y: 31_536e6, mo: 2592e6, w: 6048e5, d: 864e5, h: 36e5, m: 6e4, s: 1000, ms: 1 } as const;
const DURATION_PART = /(\d+)(mo|ms|[ywdhms])/g;

/** Completes the sentence "a TTL is …". */
export const TTL_FORMS = "a duration such as 7d or 1h30m, a whole number of milliseconds from 1 on, or INF";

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

/** What every statement and tool says after it has written rows that are older than their TTL. */
export function expiredRowsText(rows: number): string {
  const [were, them] = rows === 1 ? ["was", "it"] : ["were", "them"];
  return `${counted(rows, "row")} ${were} already expired when written, so queries do not return ${them}`;
}
