import { type ColumnBatch, type ColumnStatistics, MAX_TIME, MIN_TIME } from "@ringtide/tsfile";

/** Both ends are inclusive. */
export interface TimeRange {
  readonly from: bigint;
  readonly to: bigint;
}

export const ALL_TIMES: TimeRange = { from: MIN_TIME, to: MAX_TIME };

export function earlier(a: bigint, b: bigint): bigint {
  if (a < b) return a;
  return b;
}

export function later(a: bigint, b: bigint): bigint {
  if (a < b) return b;
  return a;
}

/**
 * Counts the data file blocks that a read touches: those with requested points in its time range, and those that it
 * decodes. Blocks that are answered from statistics or lie beyond a LIMIT are not decoded.
 */
export interface BlockCounts {
  inRange: number;
  decoded: number;
  /** The number of rows in the blocks in range. */
  rows: number;
  /** The files that contain those blocks. */
  readonly files: Set<object>;
}

/** Counts `count` blocks of a file, which have `rows` rows each. */
export function countBlocks(counts: BlockCounts, file: object, count: number, rows: number, isDecoded: boolean): void {
  counts.inRange += count;
  counts.rows += count * rows;
  if (isDecoded) counts.decoded += count;
  counts.files.add(file);
}

export function addCounts({ inRange, decoded, rows, files }: BlockCounts, to: BlockCounts): void {
  to.inRange += inRange;
  to.decoded += decoded;
  to.rows += rows;
  for (const file of files) to.files.add(file);
}

/** A replica's share of a storage group. `StorageGroupUsage` in the proto package describes the numbers. */
export interface UsageCounts {
  devices: number;
  series: number;
  points: number;
  unflushedPoints: number;
  bytes: number;
}

export interface ReplicaUsage {
  /** Only the storage groups that have devices in this replica. */
  readonly storageGroups: readonly (readonly [name: string, counts: UsageCounts])[];
  /** The number of data files that are not counted because they are damaged. */
  readonly damagedFiles: number;
}

export type StatisticsOf = (column: number) => ColumnStatistics | undefined;

/**
 * A piece of one series in time order, merged and without deleted points. `statistics` stands in for all points in
 * [firstTime, lastTime], which are offsets from `base`. It is returned only if the caller's `useStatistics` agreed to
 * a span that contains these times. It omits long texts.
 */
export type SeriesPiece =
  | { readonly kind: "points"; readonly batch: ColumnBatch }
  | { readonly kind: "statistics"; readonly base: bigint; readonly statistics: ColumnStatistics };

export interface PieceRequest {
  readonly device: string;
  readonly measurement: string;
  readonly range: TimeRange;
  /** Called for each span that statistics could replace. Return false, or omit the function, to get the points. */
  readonly useStatistics?: (first: bigint, last: bigint) => boolean;
  /** Returns the points of blocks that have deletions or overlaps, so that the caller sees the gaps within them. */
  readonly keepsGaps?: boolean;
  readonly signal: AbortSignal;
  readonly blocks?: BlockCounts | undefined;
}
