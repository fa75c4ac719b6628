import type { Clock, Disk, GroupNumber, Logger } from "@ringtide/common";
import { type GroupDisks, isInside } from "../base/group-disks.ts";
import type { DiskLevel } from "../base/liveness-report.ts";
import type { Replicas } from "../group/replicas.ts";
import type { ReplicaHealth } from "../health/replica-health.ts";

interface Links {
  readonly group: GroupNumber;
  readonly directory: string;
  /** File sizes by name. */
  readonly files: ReadonlyMap<string, number>;
}

/** The dependencies that `RangeLinks` and `BackupLinks` share. */
export interface LinksOptions {
  readonly disk: Disk;
  readonly disks: GroupDisks;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replicas: Replicas;
  readonly replicaHealth: Pick<ReplicaHealth, "requireTrue" | "differs">;
  /** See `StateWatch.confirm`. */
  readonly confirmState: (group: GroupNumber, timeoutMs: number) => Promise<boolean>;
  readonly diskLevel: () => DiskLevel;
  /** Free disk space. */
  readonly roomBytes: () => number;
}

/** The share of free space for files that only links keep. More would make the group delete rows to free space. */
export const KEPT_SHARE = 1 / 8;

/** Returns the links to release, largest first, because they keep more obsolete files than the disk has space for. */
export function linksWithoutRoom<T extends Links>(all: Iterable<T>, room: LinksOptions): readonly T[] {
  const limitBytes = room.diskLevel() > 0 ? 0 : room.roomBytes() * KEPT_SHARE;
  const kept = Array.from(all, (links) => ({ links, bytes: keptBytes(links, room) }));
  let totalBytes = kept.reduce((sum, { bytes }) => sum + bytes, 0);
  const going: T[] = [];
  for (const { links, bytes } of kept.sort((a, b) => b.bytes - a.bytes)) {
    if (totalBytes <= limitBytes) break;
    totalBytes -= bytes;
    going.push(links);
  }
  return going;
}

/** The size of the linked files that the group no longer has on their disk. The others take no extra space. */
function keptBytes({ group, directory, files }: Links, { replicas, disks }: LinksOptions): number {
  const storage = isInside(directory, disks.directoryOf(group)) ? replicas.get(group)?.storage : undefined;
  const own = new Set(storage?.files().map(({ name }) => name));
  return files.entries().reduce((sum, [name, size]) => (own.has(name) ? sum : sum + size), 0);
}
