export interface CompactionPolicy {
  /** The number of similarly sized files that are compacted into one. */
  readonly compactionFiles: number;
  /** The maximum total size of a compaction's inputs. */
  readonly compactionMaxBytes: number;
}

interface CompactableFile {
  readonly index: number;
  readonly sizeBytes: number;
  readonly points: number;
}

/** Under a TTL, a compaction takes at most this share of the group's bytes, unless that is below `MIN_LIMIT_BYTES`. */
const SHARE_UNDER_TTL = 1 / 16;
const MIN_LIMIT_BYTES = 16 * 1024 * 1024;

/**
 * Returns the maximum total size of a compaction's inputs, given all files of the group. Expired points stay on disk
 * until nearly all of their file has expired. At a steady rate of writes, a file with a sixteenth of the bytes spans at
 * most a sixteenth of the TTL, whatever the TTL is.
 */
export function limitOf(files: readonly CompactableFile[], policy: CompactionPolicy, hasTtl: boolean): number {
  if (!hasTtl) return policy.compactionMaxBytes;
  return Math.min(policy.compactionMaxBytes, Math.max(MIN_LIMIT_BYTES, sizeOf(files) * SHARE_UNDER_TTL));
}

export function sizeOf(files: readonly Pick<CompactableFile, "sizeBytes">[]): number {
  return files.reduce((bytes, { sizeBytes }) => bytes + sizeBytes, 0);
}

/**
 * Groups the files by the feed positions that they are between. A compaction never crosses a position, because the
 * files after it are exactly what the feed has not delivered.
 */
export function stretchesOf<File extends { readonly order: number }>(
  files: readonly File[],
  feedPositions: readonly number[],
): readonly (readonly File[])[] {
  if (feedPositions.length === 0) return [files];
  return Array.from(
    Map.groupBy(files, ({ order }) => feedPositions.filter((feedPosition) => feedPosition < order).length).values(),
  );
}

/** All files up to this size are in the lowest tier. */
const SMALL_BYTES = 1024 * 1024;

/**
 * Returns the indexes of the files to compact next, if any. Files form tiers, each with `compactionFiles` times the
 * points of the previous one. When a tier has `compactionFiles` files, they are compacted into one file of the next
 * tier. Smaller files between them are included, because only files that are adjacent in version order can be compacted.
 * Each point is thus rewritten about once per tier.
 *
 * Tiers go by points because bytes need not add up: compacting the short blocks of many devices yields a file that is
 * hardly larger than one input.
 */
export function filesToCompact(
  files: readonly CompactableFile[],
  compactionFiles: number,
  limitBytes: number,
): readonly number[] {
  // Compacting a file above half the limit would not even double it.
  const tiers = files.map((file) => (file.sizeBytes > limitBytes / 2 ? FINISHED : tierOf(file, compactionFiles)));
  for (const tier of new Set(tiers.filter((one) => one !== FINISHED).sort((a, b) => a - b))) {
    const run = oldestRun(files, tiers, tier, { compactionFiles, compactionMaxBytes: limitBytes });
    if (run.length > 0) return run;
  }
  return [];
}

const FINISHED = Number.POSITIVE_INFINITY;

/**
 * Returns the oldest run of adjacent files of this tier or below that includes `compactionFiles` of this tier, or that
 * cannot take the next file without exceeding the limit.
 */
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
    if (own > tier) {
      run = [];
      bytes = 0;
      ofTier = 0;
      continue;
    }
    if (bytes + sizeBytes > compactionMaxBytes) return run;
    run.push(index);
    bytes += sizeBytes;
    if (own === tier) ofTier++;
    if (ofTier === compactionFiles) return run;
  }
  return [];
}

function tierOf({ sizeBytes, points }: CompactableFile, ratio: number): number {
  if (sizeBytes <= SMALL_BYTES) return 0;
  let tier = 1;
  for (let bound = ratio; bound <= points; bound *= ratio) tier++;
  return tier;
}

/**
 * Divides all files into runs of adjacent files, each to be compacted into one. No run of several files exceeds
 * `limitBytes`. Files above `compactionMaxBytes` are skipped, which bounds the disk space needed.
 */
export function runsOfAll(
  files: readonly CompactableFile[],
  { compactionMaxBytes }: CompactionPolicy,
  limitBytes: number,
): number[][] {
  const runs: number[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const { index, sizeBytes } of files) {
    bytes += sizeBytes;
    if (bytes <= limitBytes) runs.at(-1)?.push(index);
    else if (sizeBytes <= compactionMaxBytes) {
      runs.push([index]);
      bytes = sizeBytes;
    }
  }
  return runs;
}
