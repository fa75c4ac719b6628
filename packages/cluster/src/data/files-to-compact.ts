export interface CompactionPolicy {
  /** The number of similarly sized files that are compacted into one. */
  readonly compactionFiles: number;
  /** The maximum total size of a compaction's inputs. */
  readonly compactionMaxBytes: number;
}

interface CompactableFile {
  readonly index: number;
  readonly sizeBytes: number;
}

/**
 * Groups the files by the feed positions that they are between. A compaction never crosses a position, because the
 * files after it are exactly what the feed has not delivered.
 */
export function stretchesOf<File extends { readonly order: number }>(
  files: readonly File[],
  borders: readonly number[],
): readonly (readonly File[])[] {
  if (borders.length === 0) return [files];
  return Array.from(Map.groupBy(files, ({ order }) => borders.filter((border) => border < order).length).values());
}

/** All files below this size are in the lowest tier. */
const SMALL_BYTES = 1024 * 1024;

/**
 * Returns the indexes of the files to compact next, if any. Files form size tiers, each `compactionFiles` times larger
 * than the previous one. When a tier has `compactionFiles` files, they are compacted into one file of the next tier.
 * Smaller files between them are included, because only files that are adjacent in version order can be compacted. Each
 * point is thus rewritten about once per tier.
 */
export function filesToCompact(files: readonly CompactableFile[], policy: CompactionPolicy): readonly number[] {
  const tiers = files.map(({ sizeBytes }) => tierOf(sizeBytes, policy.compactionFiles));
  for (const tier of new Set(tiers.toSorted((a, b) => a - b))) {
    const run = oldestRun(files, tiers, tier, policy);
    if (run.length > 0) return run;
  }
  return [];
}

/** Returns the oldest run of adjacent files of this tier or below that includes `compactionFiles` of this tier. */
function oldestRun(
  files: readonly CompactableFile[],
  tiers: readonly number[],
  tier: number,
  { compactionFiles, compactionMaxBytes }: CompactionPolicy,
): readonly number[] {
  let run: number[] = [];
  let bytes = 0;
  let ofTier = 0;
  for (const [i, { index, sizeBytes }] of files.entries()) {
    const own = tiers[i] as number;
    if (own > tier || bytes + sizeBytes > compactionMaxBytes) {
      run = [];
      bytes = 0;
      ofTier = 0;
    }
    if (own > tier) continue;
    run.push(index);
    bytes += sizeBytes;
    if (own === tier) ofTier++;
    if (ofTier === compactionFiles) return run;
  }
  return [];
}

function tierOf(sizeBytes: number, ratio: number): number {
  return sizeBytes <= SMALL_BYTES ? 0 : Math.ceil(Math.log(sizeBytes / SMALL_BYTES) / Math.log(ratio));
}

/**
 * Divides all files into runs of adjacent files, each to be compacted into one. No run exceeds `compactionMaxBytes`,
 * which bounds the disk space needed. Larger files are skipped.
 */
export function runsOfAll(files: readonly CompactableFile[], { compactionMaxBytes }: CompactionPolicy): number[][] {
  const runs: number[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const { index, sizeBytes } of files) {
    bytes += sizeBytes;
    if (bytes <= compactionMaxBytes) runs.at(-1)?.push(index);
    else if (sizeBytes <= compactionMaxBytes) {
      runs.push([index]);
      bytes = sizeBytes;
    }
  }
  return runs;
}
