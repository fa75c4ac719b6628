import type { TrashContent, TrashFile, TrashHeader } from "@ringtide/engine";
import type { ClusterOptions } from "../base/options.ts";
import { HYSTERESIS } from "../health/disk-watch.ts";
import { KEPT_SHARE } from "./kept-files.ts";

/** What one checkpoint of one replica has saved. */
export interface TrashFolder extends TrashHeader, TrashContent {
  readonly directory: string;
}

export interface FolderSize {
  readonly folder: TrashFolder;
  readonly newestNumber: number;
  /** The space that removing the folder frees, once the older folders are gone. */
  readonly bytes: number;
  /** The size of its files that replicas still use. A compaction adds it to `bytes`. */
  readonly sharedBytes: number;
}

export type DiskMarks = Pick<ClusterOptions, "diskLowWaterBytes" | "diskReserveBytes">;
type NamedFile = Pick<TrashFile, "name" | "sizeBytes">;

/** Above this multiple of disk_low_water_bytes, the trash has no limit. Rows that sync targets lack go only below 4. */
const AMPLE = 5;

/** The free space that a disk needs in order to keep `trashBytes` of trash. */
export function freeBytesToKeep(trashBytes: number, { diskLowWaterBytes, diskReserveBytes }: DiskMarks): number {
  const forShare = Math.min(AMPLE * diskLowWaterBytes, diskReserveBytes + trashBytes / KEPT_SHARE);
  return Math.max(forShare, HYSTERESIS * diskLowWaterBytes, HYSTERESIS * diskReserveBytes);
}

/** Omits the group, because the parts of a split share their files. */
export function keyOf({ name, sizeBytes }: NamedFile): string {
  return `${name}/${sizeBytes}`;
}

/** Measures the folders of one disk, and returns them oldest first. A file counts for the newest folder that links it. */
export function sizesOf(folders: readonly TrashFolder[], liveFiles: readonly NamedFile[]): readonly FolderSize[] {
  const live = new Set(liveFiles.map(keyOf));
  const counted = new Set<string>();
  const sizes = folders.map((folder) => {
    const newestNumber = folder.marks.reduce((newest, { number }) => Math.max(newest, number), 0);
    return { folder, newestNumber, bytes: folder.stateBytes, sharedBytes: 0 };
  });
  for (const size of sizes.sort((a, b) => b.newestNumber - a.newestNumber))
    for (const file of size.folder.files) {
      const key = keyOf(file);
      if (!counted.has(key)) size[live.has(key) ? "sharedBytes" : "bytes"] += file.sizeBytes;
      counted.add(key);
    }
  return sizes.reverse();
}

export function sumOf(sizes: readonly FolderSize[], field: "bytes" | "sharedBytes" = "bytes"): number {
  return sizes.reduce((sum, size) => sum + size[field], 0);
}

/** Returns the oldest folders that must go, so that the disk can keep the others and has `wantedBytes` free. */
export function foldersToRelease(
  sizes: readonly FolderSize[],
  freeBytes: number,
  wantedBytes: number,
  marks: DiskMarks,
): readonly TrashFolder[] {
  const totalBytes = sumOf(sizes);
  // Work that would not fit anyway must not cost the trash.
  const targetBytes = wantedBytes <= freeBytes + totalBytes ? wantedBytes : 0;
  const released: TrashFolder[] = [];
  let freedBytes = 0;
  for (const { folder, bytes } of sizes) {
    if (freeBytes + freedBytes >= Math.max(targetBytes, freeBytesToKeep(totalBytes - freedBytes, marks))) break;
    released.push(folder);
    freedBytes += bytes;
  }
  return released;
}
