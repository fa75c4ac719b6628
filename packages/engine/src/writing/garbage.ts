import { hasCode, nearestTtlPath, type Pacer } from "@ringtide/common";
import { MIN_TIME } from "@ringtide/tsfile";
import type { Expired, ExpiredDevices } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { Memtable } from "../memory/memtable.ts";
import type { Schema } from "../schema/schema.ts";
import { type Deletion, type Deletions, deletionsOf, type Source } from "../sources/source.ts";

/**
 * Returns `covered` together with the deletions before log position `index` that no file needs any more. A file needs a
 * deletion that is newer than the file, if it may contain the device. A flush applies the deletions to its memtable.
 */
export async function needlessDeletions(
  deletions: Deletions,
  files: readonly DataFile[],
  index: number,
  covered: readonly Deletion[],
  pacer: Pacer,
): Promise<ReadonlySet<Deletion>> {
  const isNeeded = ({ index: position, deviceId }: Deletion) =>
    files.some((file) => file.record.index < position && file.mayHave(deviceId));
  const needless = new Set<Deletion>();
  for (const one of deletions.all()) {
    if (one.index < index && !isNeeded(one)) needless.add(one);
    if (pacer.isDue) await pacer.pace();
  }
  for (const one of covered) {
    needless.add(one);
    if (pacer.isDue) await pacer.pace();
  }
  return needless;
}

const FORGOTTEN_PER_STEP = 4096;

/** Removes deletions that nothing needs any more from memory. Reads give the same results with and without them. */
export async function forgetDeletions(deletions: Deletions, needless: Iterable<Deletion>, pacer: Pacer): Promise<void> {
  const all = Array.from(needless);
  for (let at = 0; at < all.length; at += FORGOTTEN_PER_STEP) {
    if (at > 0) await pacer.pace();
    deletions.remove(all.slice(at, at + FORGOTTEN_PER_STEP));
  }
}

/** Returns a lower bound for the times of points written after a log index, or undefined if there are none. */
export function oldestTimeAfter(
  index: number,
  files: readonly DataFile[],
  memtables: readonly Pick<Memtable, "minTime">[],
): bigint | undefined {
  const times = memtables.map(({ minTime }) => minTime);
  for (const file of files) if (file.record.order > index) times.push(minTimeOf(file));
  return times.reduce((first, time) => (first === undefined || (time !== undefined && time < first) ? time : first));
}

/** A damaged file may contain points of any time. */
function minTimeOf(file: DataFile): bigint {
  try {
    return file.minTime;
  } catch (error) {
    if (!hasCode(error, "DISK_CORRUPT")) throw error;
    return MIN_TIME;
  }
}

/**
 * Finds the first file of which half or more has expired, and returns the devices with expired blocks in it. Deleting
 * these makes the file worth rewriting. Files with fewer expired points are left alone: a deletion costs each replica a
 * record until the file is rewritten.
 */
export async function findExpired(
  files: readonly DataFile[],
  schema: Schema,
  deletions: Deletions,
  expired: readonly Expired[],
  pacer: Pacer,
): Promise<readonly ExpiredDevices[]> {
  if (expired.length === 0) return [];
  const floors = new Map(expired.map(({ path, from }) => [path, from]));
  let paths: ReadonlyMap<number, string> | undefined;
  for (const file of files) {
    const found = new Map<string, string[]>();
    let points = 0;
    let isNew = false;
    try {
      if (expired.every(({ from }) => file.minTime >= from)) continue;
      paths ??= await pathsById(schema, pacer);
      const sourcesOf = file.sourcesInOrder();
      for (const { id } of file.devices()) {
        if (pacer.isDue) await pacer.pace();
        const path = paths.get(id);
        const ttlPath = path === undefined ? undefined : nearestTtlPath(floors, path);
        if (path === undefined || ttlPath === undefined) continue;
        const floor = floors.get(ttlPath) as bigint;
        const gone = (await sourcesOf(id)).filter((source) => source.base + BigInt(source.last) < floor);
        for (const source of gone) points += pointsOf(source);
        isNew ||= gone.some((source) => deletionsOf(source, deletions.of(id)).length === 0);
        if (gone.length > 0) {
          const devices = found.get(ttlPath);
          if (devices === undefined) found.set(ttlPath, [path]);
          else devices.push(path);
        }
      }
    } catch (error) {
      // Skip a damaged file: it is repaired first.
      if (!hasCode(error, "DISK_CORRUPT")) throw error;
      continue;
    }
    if (isNew && points * 2 >= file.record.points)
      return Array.from(found, ([name, devices]) => ({ devices, to: (floors.get(name) as bigint) - 1n }));
  }
  return [];
}

async function pathsById(schema: Schema, pacer: Pacer): Promise<ReadonlyMap<number, string>> {
  const paths = new Map<number, string>();
  for (const { id, path } of schema.devices()) {
    paths.set(id, path);
    if (pacer.isDue) await pacer.pace();
  }
  return paths;
}

function pointsOf(source: Source): number {
  return source.seriesIds.reduce((points, _, column) => points + (source.statistics(column)?.count ?? 0), 0);
}

/** The index of more devices than this is read in the order of the file, which joins the reads and spares the cache. */
const FEW_DEVICES = 1024;

/**
 * Returns the index of the oldest file that is at least half deleted, so that rewriting it frees that much. Counts only
 * entirely deleted columns of blocks, whose point counts are in the statistics.
 */
export async function findGarbage(
  files: readonly DataFile[],
  deletions: Deletions,
  pacer: Pacer,
): Promise<number | undefined> {
  for (const file of files) {
    const { index, points } = file.record;
    let deleted = 0;
    try {
      const devices = await devicesDeletedFrom(file, deletions, pacer);
      const isFew = devices.length <= FEW_DEVICES;
      const sourcesOf = isFew ? (id: number) => file.sources(id) : file.sourcesInOrder();
      const ids = new Set(devices);
      for (const device of isFew ? ids : file.devices().map(({ id }) => id)) {
        if (!ids.has(device)) continue;
        const ofDevice = deletions.of(device).toSorted((a, b) => (a.from < b.from ? -1 : 1));
        for (const source of await sourcesOf(device)) {
          deleted += deletedPoints(source, ofDevice);
          await pacer.pace();
        }
        await pacer.pace();
        if (deleted * 2 >= points && deleted > 0) return index;
      }
    } catch (error) {
      // Skip a damaged file: it is repaired first.
      if (!hasCode(error, "DISK_CORRUPT")) throw error;
    }
  }
  return undefined;
}

/** The devices of a file that have a deletion that may affect it. */
async function devicesDeletedFrom(file: DataFile, deletions: Deletions, pacer: Pacer): Promise<readonly number[]> {
  const affects = (one: Deletion) => one.index > file.record.index && file.mayHaveTimes(one);
  const devices: number[] = [];
  for (const id of deletions.devices()) {
    if (deletions.of(id).some(affects) && file.mayHave(id)) devices.push(id);
    if (pacer.isDue) await pacer.pace();
  }
  return devices;
}

/** `deletions` must be sorted by first time. */
function deletedPoints(source: Source, deletions: readonly Deletion[]): number {
  const touching = deletionsOf(source, deletions);
  if (touching.length === 0) return 0;
  return source.seriesIds.reduce((points, id, column) => {
    return isDeleted(source, id, touching) ? points + (source.statistics(column)?.count ?? 0) : points;
  }, 0);
}

/** True when the deletions together cover a series from the first to the last time of the source. */
function isDeleted({ base, first, last }: Source, seriesId: number, deletions: readonly Deletion[]): boolean {
  let next = base + BigInt(first);
  const end = base + BigInt(last);
  for (const { seriesIds, from, to } of deletions) {
    if (to < next || !seriesIds.has(seriesId)) continue;
    if (from > next) return false;
    next = to + 1n;
    if (next > end) return true;
  }
  return false;
}
