import { clampedOffset } from "@ringtide/tsfile";
import type { BlockCounts, TimeRange } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { FileBlocks } from "../files/file-blocks.ts";
import { countBlocks } from "../reads.ts";
import type { Deletion, Source, Wanted } from "../sources/source.ts";

export type IndexedFile = Pick<DataFile, "mayHaveTimes" | "blocksOf"> & Partial<Pick<DataFile, "cachedBlocksOf">>;

/** The state of one device at the start of a read. Later writes do not change it. */
export interface DeviceSnapshot<File extends IndexedFile = IndexedFile> {
  readonly deviceId: number;
  /** The data files, oldest first. All their versions are older than those of `inMemory`. */
  readonly files: readonly File[];
  readonly inMemory: readonly Source[];
  readonly deletions: readonly Deletion[];
}

/** The device's sources that may have rows in the range, oldest version first. May read indexes from the disk. */
export async function sourcesOf(snapshot: DeviceSnapshot, range: TimeRange): Promise<readonly Source[]> {
  const inFiles = blocksIn(cachedIndexesOf(snapshot, range) ?? (await indexesOf(snapshot, range)), range);
  return [...inFiles, ...snapshot.inMemory];
}

/** The device's indexes in the files that may have rows in the range, oldest first. */
export async function indexesOf({ deviceId, files }: DeviceSnapshot, range: TimeRange): Promise<readonly FileBlocks[]> {
  const inRange = files.filter((file) => file.mayHaveTimes(range));
  return (await Promise.all(inRange.map((file) => file.blocksOf(deviceId)))).filter((one) => one !== undefined);
}

/** Like `indexesOf`, but undefined if an index has to be read. */
export function cachedIndexesOf(
  { deviceId, files }: DeviceSnapshot,
  range: TimeRange,
): readonly FileBlocks[] | undefined {
  const indexes = files.filter((file) => file.mayHaveTimes(range)).map((file) => file.cachedBlocksOf?.(deviceId));
  return indexes.every((one) => one !== undefined) ? indexes : undefined;
}

export function blocksIn(indexes: readonly FileBlocks[], range: TimeRange): readonly Source[] {
  // `flatMap` copies long lists much more slowly.
  return ([] as Source[]).concat(...indexes.map((index) => index.sources(range)));
}

/** Like `blocksIn`, with summaries in place of the blocks that they cover. */
export function summariesIn(indexes: readonly FileBlocks[], range: TimeRange): readonly Source[] {
  return ([] as Source[]).concat(...indexes.map((index) => index.summaries(range)));
}

/** The sources of one era that a read needs, and the requested part of the era. */
export interface EraSources {
  readonly base: bigint;
  /** Oldest version first. */
  readonly sources: readonly Source[];
  /** The first and the last requested offset. */
  readonly from: number;
  readonly to: number;
}

/** The sources in `range` that have a wanted series, by era. The eras are in the requested order. */
export function erasOf(
  sources: readonly Source[],
  wanted: readonly Wanted[],
  range: TimeRange,
  descending: boolean,
): EraSources[] {
  const isWanted = hasSeriesOf(wanted);
  const eras = new Map<bigint, EraSources & { readonly sources: Source[] }>();
  for (const source of sources) {
    const { base, first, last } = source;
    let era = eras.get(base);
    if (era === undefined) {
      era = { base, sources: [], from: clampedOffset(base, range.from), to: clampedOffset(base, range.to) };
      eras.set(base, era);
    }
    if (first <= era.to && last >= era.from && isWanted(source)) era.sources.push(source);
  }
  return Array.from(eras.values())
    .filter((era) => era.sources.length > 0)
    .sort((a, b) => (a.base < b.base === descending ? 1 : -1));
}

/** Returns a test whether a source has any of these series. */
export function hasSeriesOf(wanted: readonly Wanted[]): (source: Source) => boolean {
  const ids = new Set(wanted.map(({ id }) => id));
  return ({ seriesIds }) => seriesIds.some((id) => ids.has(id));
}

/** Leaves out the sources that lie outside the requested part. */
export function narrowed({ base, sources, from, to }: EraSources): EraSources {
  return { base, from, to, sources: from > to ? [] : sources.filter(({ first, last }) => first <= to && last >= from) };
}

/** Counts the blocks of files that have a wanted series in the range. */
export function countInRange(
  blocks: BlockCounts | undefined,
  sources: readonly Source[],
  wanted: readonly Wanted[],
  range: TimeRange,
): void {
  if (blocks === undefined) return;
  for (const era of erasOf(sources, wanted, range, false))
    for (const { place, rows } of era.sources) if (place !== undefined) countBlocks(blocks, place, 1, rows, false);
}

/** The batch sizes of a read. */
export interface ReadLimits {
  /** The maximum number of rows in a result batch. */
  readonly maxBatchRows: number;
  /** The number of rows that a merge accumulates from small sources. */
  readonly targetRows: number;
}
