/** The size of each storage group. */
export interface UsageReport {
  /** Largest first. */
  readonly storageGroups: readonly StorageGroupUsage[];
  /** What the numbers leave out, such as a data group without a replica that responds. */
  readonly notes: readonly string[];
  /** The data directories of responding nodes that keep deleted rows for UNDO DELETION. Absent if there are none. */
  readonly trash?: readonly TrashUsage[];
}

interface TrashUsage {
  readonly node: number;
  readonly directory: string;
  /** The space that only the trash uses. */
  readonly bytes: number;
  /** The size of the trash's hard links to data files that are still in use. */
  readonly sharedBytes: number;
}

export interface StorageGroupUsage {
  readonly storageGroup: string;
  readonly devices: number;
  readonly series: number;
  /** An estimate: overwritten, deleted and expired points count until a compaction removes them. */
  readonly points: number;
  /** Those of `points` that are only in memory and in the log, so that `bytes` does not include them yet. */
  readonly unflushedPoints: number;
  /** An estimate of the size in the data files of one replica. */
  readonly bytes: number;
}
