import type { Clock, Disk, GroupNumber, Logger } from "@ringtide/common";
import type { DiskLevel } from "../base/proof-of-life.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Fitness } from "../health/fitness.ts";

/** Hard links of data files. */
interface Links {
  readonly group: GroupNumber;
  /** The size of each file, by name. */
  readonly files: ReadonlyMap<string, number>;
}

/** The dependencies that `RangeLinks` and `BackupLinks` share. */
export interface LinksOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replicas: Replicas;
  readonly fitness: Pick<Fitness, "requireTrue" | "differs">;
  /** See `StateWatch.confirm`. */
  readonly confirmState: (group: GroupNumber, timeoutMs: number) => Promise<boolean>;
  readonly diskLevel: () => DiskLevel;
  /** Free disk space. */
  readonly roomBytes: () => number;
}

/** Files that only links keep may take this share of the free space. More would make the group delete rows to gain room. */
const KEPT_SHARE = 1 / 8;

/** The links that have to go, because they keep files which their groups have replaced and the disk has no room for. */
export function linksWithoutRoom<T extends Links>(all: Iterable<T>, room: LinksOptions): readonly T[] {
  const limitBytes = room.diskLevel() > 0 ? 0 : room.roomBytes() * KEPT_SHARE;
  const kept = Array.from(all, (links) => ({ links, bytes: keptBytes(links, room.replicas) }));
  let totalBytes = kept.reduce((sum, { bytes }) => sum + bytes, 0);
  const going: T[] = [];
  for (const { links, bytes } of kept.sort((a, b) => b.bytes - a.bytes)) {
    if (totalBytes <= limitBytes) break;
    totalBytes -= bytes;
    going.push(links);
  }
  return going;
}

/** What the links take. Those of files that the group has too cost no room. */
function keptBytes({ group, files }: Links, replicas: Replicas): number {
  const { storage } = replicas.get(group) ?? {};
  const own = new Set(storage?.files().map(({ name }) => name));
  return files.entries().reduce((sum, [name, size]) => (own.has(name) ? sum : sum + size), 0);
}
