import type { Disk } from "@ringtide/common";
import { freeBytesAt, missingIn, stateBytesOf } from "./fetching.ts";
import { type BackedUpGroup, bytesOf } from "./manifest.ts";

type Files = BackedUpGroup["files"];

/** The part of a restore that goes to one data directory. */
export interface Share {
  readonly directory: string;
  /** The folder for its downloads. Installing them makes hard links, so it must be on the same disk. */
  readonly downloads: string;
  readonly freeBytes: number;
  readonly groups: BackedUpGroup[];
  /** The size of the data files and state files that remain to be downloaded. */
  missingBytes: number;
}

/**
 * Spreads the groups over a node's data directories: the largest first, each to the one with the most space per
 * replica. After an interrupted restore, a group stays with the files that were already downloaded.
 */
export async function placeGroups(
  disk: Disk,
  places: readonly Pick<Share, "directory" | "downloads">[],
  groups: readonly BackedUpGroup[],
  filesOf: (group: BackedUpGroup) => Files,
  lowWaterBytes: number,
): Promise<readonly Share[]> {
  const shares: Share[] = [];
  for (const place of places)
    shares.push({ ...place, freeBytes: await freeBytesAt(disk, place.directory), groups: [], missingBytes: 0 });
  const missingBytesOf = async ({ downloads }: Share, some: readonly BackedUpGroup[]) =>
    bytesOf(await missingIn(disk, downloads, some.flatMap(filesOf))) + stateBytesOf(some);
  for (const group of groups.toSorted((a, b) => bytesOf(filesOf(b)) - bytesOf(filesOf(a)))) {
    const choices = [];
    for (const share of shares) {
      const cost = await missingBytesOf(share, [group]);
      const leftBytes = share.freeBytes - lowWaterBytes - share.missingBytes - cost;
      choices.push({ share, cost, room: leftBytes > 0 ? leftBytes / (share.groups.length + 1) : leftBytes });
    }
    const { share } = choices.reduce((best, one) => ((one.cost - best.cost || best.room - one.room) < 0 ? one : best));
    share.groups.push(group);
    // The parts of a split may have files in common, which count once.
    share.missingBytes = await missingBytesOf(share, share.groups);
  }
  return shares;
}
