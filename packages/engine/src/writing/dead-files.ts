import { nearestTtlFinder } from "@ringtide/common";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { DeadFile, Expired, ExpiredDevices, ExpiredFiles } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { Schema } from "../schema/schema.ts";
import type { Deletion, Deletions } from "../sources/source.ts";
import { affects, type Cutoffs, deadShare } from "./dead-share.ts";
import { type Search, sampleOf, unlessDamaged } from "./file-sample.ts";

/*
 * Chooses the files that are worth rewriting because of their dead points: those that are expired or deleted. With one
 * TTL and rows in time order, files die one after another, and waiting for that costs little space and no writing.
 */

/** A file with this share of dead points is always rewritten. */
const ALL_DEAD = 0.99;
/** So is a file with this share of deleted points, because waiting does not increase it. */
const HALF_DELETED = 0.5;
/** While more than this share of the group's bytes is dead, the file with the greatest share is rewritten. */
const TOLERATED_IN_GROUP = 0.1;
/** Normally no file with a smaller share is rewritten, so freeing a byte costs at most three. */
const WORTH_REWRITING = 0.25;
/** While rows are rejected for lack of space, every file with this share is rewritten. */
const WORTH_WHEN_SHORT = 1 / 32;
/** The part of the free space that a rewrite may always take. The rest is for the log, and for errors of the estimate. */
const ROOM_SHARE = 3 / 4;

/** The size up to which a compaction that frees space in the end may write, on a disk that should keep `keepFreeBytes`. */
export function rewriteRoomBytes(freeBytes: number, keepFreeBytes: number): number {
  return Math.max(freeBytes - keepFreeBytes / 2, freeBytes * ROOM_SHARE);
}

interface Estimate {
  readonly file: DataFile;
  readonly share: number;
}

/** Returns the files whose share is at least `enough`, the deadest first, or else the one that the group needs. */
function choose(estimates: readonly Estimate[], enough: number, isShortOfSpace: boolean): readonly Estimate[] {
  const least = isShortOfSpace ? WORTH_WHEN_SHORT : WORTH_REWRITING;
  const sorted = estimates.filter(({ share }) => share >= least).sort((a, b) => b.share - a.share);
  if (isShortOfSpace) return sorted;
  const due = sorted.filter(({ share }) => share >= enough);
  if (due.length > 0) return due;
  const groupBytes = estimates.reduce((bytes, { file }) => bytes + file.record.sizeBytes, 0);
  const deadBytes = estimates.reduce((bytes, { file, share }) => bytes + share * file.record.sizeBytes, 0);
  return deadBytes > TOLERATED_IN_GROUP * groupBytes ? sorted.slice(0, 1) : [];
}

function describe({ file: { record }, share }: Estimate): DeadFile {
  return { index: record.index, liveBytes: Math.max(0, Math.round((1 - share) * record.sizeBytes)) };
}

/** Returns the files that are worth rewriting because of their deleted points. */
export async function findGarbage(
  files: readonly DataFile[],
  deletions: Deletions,
  search: Search,
  isShortOfSpace: boolean,
): Promise<readonly DeadFile[]> {
  const bounds = await boundsOf(deletions, search);
  const estimates: Estimate[] = [];
  for (const file of files) {
    const share = affects(bounds, file) ? await deletedShare(file, deletions, search, bounds.index) : 0;
    estimates.push({ file, share });
  }
  return choose(estimates, HALF_DELETED, isShortOfSpace).map(describe);
}

/** Returns the newest log position and the whole time range of all deletions. */
async function boundsOf(deletions: Deletions, { pacer }: Search): Promise<Pick<Deletion, "index" | "from" | "to">> {
  const bounds = { index: 0, from: MAX_TIME, to: MIN_TIME };
  for (const { index, from, to } of deletions.all()) {
    bounds.index = Math.max(bounds.index, index);
    if (from < bounds.from) bounds.from = from;
    if (to > bounds.to) bounds.to = to;
    if (pacer.isDue) await pacer.pace();
  }
  return bounds;
}

/** The leader searches every minute, and usually nothing has been deleted since. */
const DELETED_SHARES = new WeakMap<DataFile, { readonly newest: number; readonly share: number }>();

/** Estimates the deleted share of a file. Pass the log position of the newest deletion to reuse an earlier result. */
export function deletedShare(file: DataFile, deletions: Deletions, search: Search, newest?: number): Promise<number> {
  return unlessDamaged(0, async () => {
    const known = DELETED_SHARES.get(file);
    if (known !== undefined && known.newest === newest) return known.share;
    const share = await deadShare(file, deletions, () => undefined, search);
    if (newest !== undefined) DELETED_SHARES.set(file, { newest, share });
    return share;
  });
}

interface ExpirySearch extends Search {
  readonly schema: Schema;
  readonly deletions: Deletions;
}

/** Finds the time before which the points of a device have expired. */
type CutoffOfPath = (path: string) => bigint | undefined;

/**
 * Returns the files that are worth rewriting because of their expired and deleted points, and what has to be deleted
 * first. Only deletions make the rewrite drop points, and they also hide the older versions of these points.
 */
export async function findExpired(
  files: readonly DataFile[],
  expired: readonly Expired[],
  search: ExpirySearch,
  isShortOfSpace: boolean,
): Promise<ExpiredFiles> {
  const cutoffOf: CutoffOfPath = nearestTtlFinder(expired.map(({ path, from }) => [path, from]));
  const old = files.filter(
    (file) => !file.isDamaged && expired.some(({ from }) => file.mayHaveTimes({ from: MIN_TIME, to: from - 1n })),
  );
  if (old.length === 0) return { files: [], toDelete: [] };
  const cutoffs = await cutoffsOfSamples(old, cutoffOf, search);
  const estimates: Estimate[] = [];
  for (const file of files) {
    const estimate = () => deadShare(file, search.deletions, cutoffs, search);
    estimates.push({ file, share: old.includes(file) ? await unlessDamaged(0, estimate) : 0 });
  }
  const chosen = choose(estimates, ALL_DEAD, isShortOfSpace);
  // An earlier leader may have deleted the points already.
  const undeleted: DataFile[] = [];
  for (const { file, share } of chosen)
    if ((await deletedShare(file, search.deletions, search)) < share) undeleted.push(file);
  const toDelete = await unlessDamaged(undefined, () => expiredDevices(undeleted, cutoffOf, search));
  return toDelete === undefined ? { files: [], toDelete: [] } : { files: chosen.map(describe), toDelete };
}

async function cutoffsOfSamples(
  files: readonly DataFile[],
  cutoffOf: CutoffOfPath,
  search: ExpirySearch,
): Promise<Cutoffs> {
  const cutoffs = new Map<number, bigint | undefined>();
  for (const file of files)
    for (const { id } of await unlessDamaged([], () => sampleOf(file, search))) cutoffs.set(id, undefined);
  for (const { id, path } of search.schema.devices()) {
    if (cutoffs.has(id)) cutoffs.set(id, cutoffOf(path));
    if (search.pacer.isDue) await search.pacer.pace();
  }
  return (id) => cutoffs.get(id);
}

/**
 * Returns the devices that may have expired points in these files, without reading any index. The deletions end with
 * the files' last time. Otherwise they could make the next file half deleted, shortly before all of it has expired.
 */
async function expiredDevices(
  files: readonly DataFile[],
  cutoffOf: CutoffOfPath,
  { schema, pacer }: ExpirySearch,
): Promise<readonly ExpiredDevices[]> {
  if (files.length === 0) return [];
  let end = MIN_TIME;
  for (const { maxTime } of files) if (maxTime > end) end = maxTime;
  const byCutoff = new Map<bigint, string[]>();
  for (const { id, path } of schema.devices()) {
    if (pacer.isDue) await pacer.pace();
    const cutoff = cutoffOf(path);
    if (cutoff === undefined || !files.some((file) => file.minTime < cutoff && file.mayHave(id))) continue;
    const devices = byCutoff.get(cutoff);
    if (devices === undefined) byCutoff.set(cutoff, [path]);
    else devices.push(path);
  }
  return Array.from(byCutoff, ([cutoff, devices]) => ({ devices, to: cutoff > end ? end : cutoff - 1n }));
}
