import type { AddedFile } from "@ringtide/delta";
import { isOwnFile } from "./owner.ts";

/** Files of about one size are joined when there are so many of them. */
const FILES_AT_ONCE = 8;
/** Larger files stay as they are. */
const LARGE_BYTES = 64 * 1024 * 1024;

/**
 * Chooses files of one month that are worth joining. Each row is written again once for every eightfold growth of its file.
 * So a month keeps few files, however often there are commits. Undefined when there is nothing to do.
 */
export function filesToJoin(files: Iterable<AddedFile>): readonly AddedFile[] | undefined {
  const tiers = new Map<string, AddedFile[]>();
  for (const file of files) {
    // The layout that another engine has chosen stays while its rows do not change.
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
