import type { AddedFile } from "@ringtide/delta";
import { isOwnFile } from "./owner.ts";

/** Files of similar size are compacted when there are this many. */
const FILES_AT_ONCE = 8;
/** Larger files are not compacted. */
const LARGE_BYTES = 64 * 1024 * 1024;

/**
 * Chooses files of one month to compact, if any. Each row is rewritten once per 8x growth of its file, so a month has
 * few files however frequent the commits are.
 */
export function filesToJoin(files: Iterable<AddedFile>): readonly AddedFile[] | undefined {
  const tiers = new Map<string, AddedFile[]>();
  for (const file of files) {
    // Keep another engine's layout as long as its rows do not change.
    if (file.size >= LARGE_BYTES || !isOwnFile(file)) continue;
    const tier = Math.floor(Math.log(Math.max(file.size, 1)) / Math.log(FILES_AT_ONCE));
    const key = `${tier} ${JSON.stringify(file.partitionValues)}`;
    const others = tiers.get(key) ?? [];
    others.push(file);
    if (others.length === FILES_AT_ONCE) return others;
    tiers.set(key, others);
  }
  return undefined;
}
