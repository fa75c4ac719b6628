import {
  FOREVER_MS,
  listed,
  nearestTtlPath,
  TICKS_PER_MS,
  type Ttl,
  ttlsNear,
  ttlText,
  ttlTopOf,
} from "@ringtide/common";
import { formatTimestamp } from "@ringtide/sql";
import type { SearchOptions } from "../templates/search.ts";
import { MAX_LISTED, type TtlChange, type TtlScope } from "./scope.ts";

/* The notes with which a TTL statement reports which rows now expire. */

export function notesOnSet(change: TtlChange, ttlMs: number, scope: TtlScope, options: SearchOptions): string[] {
  const rows = `rows of ${listed(scope.paths.map(shown), MAX_LISTED)}`;
  const effect = ttlMs === FOREVER_MS ? "do not expire" : expiry(ttlMs, change.zone, options);
  return [`${rows} ${effect}`, ...notesOnNearer(scope), ...notesOnLaterGroups(change, scope, options)];
}

/** `earlier` holds the TTLs near the path from before the statement. */
export function notesOnUnset(
  { path, zone }: TtlChange,
  earlier: readonly Ttl[],
  scope: TtlScope,
  options: SearchOptions,
): string[] {
  const byPath = new Map(ttlsNear(options.cluster.metaState.ttls, path).map((ttl) => [ttl.path, ttl.ttlMs]));
  const hasRemoved = earlier.some((ttl) => !byPath.has(ttl.path));
  const notes = hasRemoved ? [] : [`${path} had no TTL of its own, so nothing has changed`];
  const inheritedBy = (one: string) => {
    const above = nearestTtlPath(byPath, one.endsWith("!") ? ttlTopOf(one) : `${ttlTopOf(one)}.*`);
    return above === undefined || byPath.get(above) === FOREVER_MS ? undefined : above;
  };
  for (const [above, paths] of Map.groupBy(scope.paths, inheritedBy)) {
    const rows = `rows of ${listed(paths.map(shown), MAX_LISTED)}`;
    const ttlMs = byPath.get(above ?? "");
    if (ttlMs === undefined) notes.push(`${rows} do not expire`);
    else
      notes.push(
        `under the TTL of ${above}, ${rows} still ${expiry(ttlMs, zone, options)}. SET TTL with INF keeps them`,
      );
  }
  return [...notes, ...notesOnNearer(scope)];
}

function expiry(ttlMs: number, zone: string, { cluster, precision }: SearchOptions): string {
  const before = cluster.time.nowTicks() - BigInt(ttlMs) * TICKS_PER_MS[precision];
  const effect =
    before < 0n
      ? "that reaches back before 1970, so no rows since then are hidden"
      : `those before ${formatTimestamp(before, precision, zone)} are hidden now and will be deleted`;
  return `expire after ${ttlText(ttlMs)}: ${effect}`;
}

function notesOnNearer({ nearer }: TtlScope): string[] {
  if (nearer.length === 0) return [];
  const paths = nearer.map(({ path, ttlMs }) => `${shown(path)} (${ttlText(ttlMs)})`);
  return [`these paths keep their own TTL: ${listed(paths, MAX_LISTED)}`];
}

/** A TTL above the storage groups may not reach those that are created later. */
function notesOnLaterGroups(
  { path, reach }: TtlChange,
  { groupsBelow }: TtlScope,
  { cluster }: SearchOptions,
): string[] {
  if (groupsBelow.length === 0 && path !== "root") return [];
  const { defaultTtlMs } = cluster.expiry;
  const later = "databases that are created later";
  if (defaultTtlMs !== undefined) return [`${later} get default_ttl (${ttlText(defaultTtlMs)}), not this TTL`];
  if (reach === "below") return [];
  return [`${later} do not get this TTL${reach === "storage groups" ? "" : `; a TTL on ${path}.** covers them`}`];
}

function shown(path: string): string {
  return path.replace(/!$/, "");
}
