import { hasCode, type Pacer } from "@ringtide/common";
import { MIN_TIME } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { Memtable } from "../memory/memtable.ts";
import type { Deletion, Deletions } from "../sources/source.ts";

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
