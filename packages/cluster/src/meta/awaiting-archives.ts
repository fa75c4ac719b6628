import { FOREVER_MS, PathPattern, type Precision, type Ttl, ticksOf, ttlTopOf } from "@ringtide/common";
import type { ExportTask } from "@ringtide/proto";
import {
  type AwaitingArchives,
  type DeletionStamp,
  type DeletionTarget,
  overlapTest,
  prefixesOfTarget,
} from "../base/deletion-record.ts";
import type { Exports } from "./exports.ts";

/** Returns the archives that have not ended, including those between two runs. */
export function activeArchives({ tasks, deleted }: Exports["lists"]): readonly ExportTask[] {
  return [...tasks.filter(({ isArchive }) => isArchive), ...deleted.filter(({ isPaused }) => isPaused)];
}

/** Returns the archives for which a deletion may remove expired rows, if there are any. This decides the meta state. */
export function awaitingArchives(
  { atMs, keepMs }: DeletionStamp,
  target: DeletionTarget,
  state: { readonly exports: Exports["lists"]; readonly ttls: readonly Ttl[] },
  precision: Precision,
): AwaitingArchives | undefined {
  const archives = activeArchives(state.exports);
  if (archives.length === 0 || keepMs === 0) return undefined;
  const isDeleted = overlapTest(prefixesOfTarget(target));
  const feeds = archives.filter(({ path }) => isDeleted(new PathPattern(path).prefixPath)).map(({ feed }) => feed);
  const ttls = [...state.ttls, ...(target.kind === "database" ? target.ttls : [])].filter(({ path }) =>
    isDeleted(ttlTopOf(path)),
  );
  const hitsExpired = ({ ttlMs }: Ttl): boolean =>
    ttlMs !== FOREVER_MS && (target.kind !== "points" || BigInt(target.from) < ticksOf(atMs - ttlMs, precision));
  return feeds.length > 0 && ttls.some(hitsExpired) ? { feeds, ttls } : undefined;
}
