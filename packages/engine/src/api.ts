import type { GroupNumber, PathPattern, RequestId } from "@ringtide/common";
import type { ColumnBatch, ColumnStatistics, EncoderVersion, Point } from "@ringtide/tsfile";
import type { Border, Feed, FeedUpdate, KnownBorder } from "./feeds/feed.ts";
import type { OwnSchema, SchemaView } from "./series.ts";
import type { FileContentIdentity, ImportCommand, ImportItem, NumberRules, WriteRules, WrittenRow } from "./writes.ts";

export type { Border, Feed, FeedNews, FeedUpdate } from "./feeds/feed.ts";
export type { KnownSplit, Origin, RangePlace } from "./feeds/origins.ts";
export type * from "./series.ts";
export type * from "./writes.ts";

/** Slots [from, to). */
export type SlotRun = readonly [from: number, to: number];

/** The time range of the rows of one device. */
export interface DeviceSpan extends TimeRange {
  readonly device: string;
}

/** What the leader's check finds out about a write. */
export interface CheckedWrite {
  readonly request: RequestId | undefined;
  /** The epoch of the group for which the write was made; see ReplicaStorage. */
  readonly epoch: number;
  /**
   * Single rows that must be prepared for the log: `fitRows` converts their values, and rows without a time get one.
   * Undefined when the payload is ready for the log.
   */
  readonly rows: readonly WrittenRow[] | undefined;
  readonly numbers: NumberRules;
  /** True when the devices that `rows` create are aligned. */
  readonly isAligned?: boolean;
  /** True when one of its blocks has a BLOB, which nodes of earlier releases cannot store. */
  readonly hasBlobs?: boolean;
  /** The devices and time ranges of all rows that have times. */
  readonly spans: readonly DeviceSpan[];
  /** Paths of the series that the write creates, or of devices in which it creates some, by the current schema. */
  readonly creates: ReadonlySet<string>;
  /** Patterns of the series that the write deletes. They also match all series below them. */
  readonly deletes: readonly PathPattern[];
}

/**
 * The outcome of applying a command, the same on every replica. `affected` counts the inserted rows, or the series that
 * were created, deleted or got a deletion. `declined` has the places of the plain inserts that were left out.
 */
export type ApplyOutcome =
  | { readonly ok: true; readonly affected: number; readonly declined?: readonly number[] }
  | { readonly ok: false; readonly code: string; readonly message: string };

/** Points with times before `from` have expired, in the devices for which the time to live of `path` counts. */
export interface Expired {
  readonly path: string;
  readonly from: bigint;
}

/** Devices whose points up to `to` can be deleted. */
export interface ExpiredDevices {
  readonly devices: readonly string[];
  readonly to: bigint;
}

/** Both ends are inclusive. */
export interface TimeRange {
  readonly from: bigint;
  readonly to: bigint;
}

/**
 * Counts blocks of data files. A read adds those that have points of it in its range, and those of them that it decodes.
 * Blocks that statistics replace, and those behind a limit, are not decoded.
 */
export interface BlockCounts {
  inRange: number;
  decoded: number;
  /** The rows of those in the range. */
  rows: number;
  /** The files that have them. */
  readonly files: Set<object>;
}

export interface ScanRequest {
  readonly device: string;
  /** Columns of the result, in this order. PATH_NOT_FOUND when the device lacks one. */
  readonly measurements: readonly string[];
  readonly range: TimeRange;
  readonly descending: boolean;
  readonly signal: AbortSignal;
  /** Leaves out files that are known to be damaged, instead of failing. */
  readonly skipsDamaged?: boolean;
  /**
   * Returns false for a block whose rows may be left out. `statisticsOf` takes the position of a measurement, and its
   * answer is undefined when nothing is known. Some of the points may have been deleted since.
   */
  readonly needsBlock?: (statisticsOf: StatisticsOf) => boolean;
  readonly blocks?: BlockCounts;
}

export type StatisticsOf = (column: number) => ColumnStatistics | undefined;

/**
 * A piece of one series in order of time, merged and without deleted points. `statistics` replaces all its points in
 * [firstTime, lastTime], which are offsets from `base`. It is given only if the caller's `useStatistics` agreed and no
 * newer version, deletion or edge of the range touches these points.
 */
export type SeriesPiece =
  | { readonly kind: "points"; readonly batch: ColumnBatch }
  | { readonly kind: "statistics"; readonly base: bigint; readonly statistics: ColumnStatistics };

/** Statistics that replace the points of a series in one block or a whole file. Times are offsets from `base`. */
export interface SeriesStatistics {
  readonly base: bigint;
  readonly statistics: ColumnStatistics;
}

export interface StatisticsRequest {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly range: TimeRange;
  /** Returns false for a span whose points are needed. If left out, no points are needed. */
  readonly useStatistics?: (first: bigint, last: bigint) => boolean;
  /** Gets the blocks of series with statistics. Those of the others are counted when their points are read. */
  readonly blocks?: BlockCounts;
}

export interface PieceRequest {
  readonly device: string;
  readonly measurement: string;
  readonly range: TimeRange;
  /**
   * Called for each span that statistics could replace. Returns false to get the points. If left out, all points are
   * returned.
   */
  readonly useStatistics?: (first: bigint, last: bigint) => boolean;
  readonly signal: AbortSignal;
  readonly blocks?: BlockCounts;
}

/** What queries may read of a replica. Each read sees the state at the moment of its call. */
export interface EngineReader {
  readonly group: GroupNumber;
  readonly appliedIndex: number;
  readonly schema: SchemaView;
  /**
   * Keeps all current data files open, also those that a compaction replaces, until the returned function is called.
   * Call it before reads that may take long.
   */
  hold(): () => void;
  /** Rows in which at least one of the measurements has a value, in batches of bounded size. */
  scan(request: ScanRequest): AsyncGenerator<ColumnBatch>;
  pieces(request: PieceRequest): AsyncGenerator<SeriesPiece>;
  /**
   * For each measurement, the statistics that together replace all its points in the range, in order of time. Undefined
   * where statistics are not enough: then read `pieces`. Reads at most the indexes of files from the disk.
   */
  statistics(request: StatisticsRequest): Promise<readonly (readonly SeriesStatistics[] | undefined)[]>;
  /** For each measurement, the point with the greatest time. Undefined when there is none. */
  last(device: string, measurements: readonly string[]): Promise<readonly (Point | undefined)[]>;
}

/** Identifies a file of a replica or a snapshot. All replicas of a group have the same files. */
export interface FileIdentity {
  readonly name: string;
  readonly sizeBytes: number;
  readonly digest: string;
}

/** Describes a snapshot of a replica at one checkpoint. Sent as JSON. */
export interface SnapshotManifest {
  readonly format: 1;
  readonly group: GroupNumber;
  /** The log index of the checkpoint. The log continues after it. */
  readonly index: number;
  /** What the host passed to `flushMemtable` for the checkpoint, in hexadecimal digits. */
  readonly groupState: string;
  /** The data files of the replica, and one file with everything else. */
  readonly files: readonly FileIdentity[];
}

/** Which state digest a FLUSH asks for, so that replicas of several releases digest the same. 0: none. */
export type DigestVersion = 0 | 1;

/** What goes into the digest of a replica's content. A FLUSH names it, so that all replicas digest the same. 0: none. */
export type ContentVersion = 0 | 1;

/** Digests of all that a replica has at a log position, by kind. They are the same on all replicas. */
export interface Content {
  readonly files: string;
  readonly schema: string;
  readonly deletions: string;
  readonly records: string;
}

export interface ContentDigest {
  readonly index: number;
  /** Undefined while it is being made. */
  readonly content: Content | undefined;
}

/** What a FLUSH says. */
export interface FlushOrder {
  /** For blocks that are made for this file, and for those of later rows. */
  readonly encoderVersion: EncoderVersion;
  readonly digestVersion: DigestVersion;
  /** Asks for a digest of the whole content at this checkpoint. Default: 0. */
  readonly contentVersion?: ContentVersion;
  /** News of the copies outside. */
  readonly feeds?: FeedUpdate | undefined;
}

/** The state digest of a checkpoint. Replicas with the same index and another digest differ. */
export interface StateDigest {
  readonly index: number;
  readonly digest: string;
}

/** Rows of a device that no copy of a damaged file has any more. */
export interface FileLoss {
  readonly device: string;
  /** Undefined: all that the file had of the device. How much that is, and of which times, is unknown then. */
  readonly rows?: {
    readonly measurements: readonly string[];
    /** Both are inclusive. */
    readonly from: bigint;
    readonly to: bigint;
    readonly points: number;
  };
  /** Older files may have other values for the same times. These show again. */
  readonly showsOlder: boolean;
}

export interface SalvageReport {
  /** The points in the damaged file, and those of them that are whole. */
  readonly points: number;
  readonly wholePoints: number;
  readonly losses: readonly FileLoss[];
  /** Losses that are not listed. */
  readonly others: number;
  /** The same for the same losses. */
  readonly lossId: string;
  /** What was written. Undefined when nothing is whole, or nothing was to be written. */
  readonly file: FileContentIdentity | undefined;
}

export interface SalvageTarget {
  readonly directory: string;
  readonly name: string;
}

/** What is left of damaged files of a replica. */
export interface FileSalvage {
  /**
   * Looks for all that is whole in this replica's copy of a damaged file, and in copies of other replicas. Writes it to a
   * new file, unless `target` is undefined. DISK_NOT_FOUND when the replica has no such file.
   */
  salvage(
    name: string,
    copies: readonly string[],
    target: SalvageTarget | undefined,
    signal: AbortSignal,
  ): Promise<SalvageReport>;
  /**
   * Keeps the file at `path` durably, until the command `replaceFile` puts it in the place of the damaged file `name`. It
   * must be on the same file system, and still belongs to the caller. DISK_CORRUPT when it is another one than `identity`
   * says.
   */
  keepSalvaged(name: string, path: string, identity: Omit<FileIdentity, "name">): Promise<void>;
}

/** The storage of one replica. `Engine` (engine.ts) implements it, and `Engine.open(options)` opens one. */
export interface ReplicaStorage extends EngineReader {
  readonly schema: OwnSchema;
  /** Empties the node's cache of file indexes. The cache only speeds up reads. */
  clearCache(): void;
  /**
   * The state up to this log index is durable in files and the key-value store. Replay begins after it, and the log
   * before it may be cut.
   */
  readonly checkpointIndex: number;
  /** The `groupState` that `flushMemtable` got for the checkpoint. Empty before the first checkpoint. */
  readonly checkpointState: Uint8Array;
  /**
   * The log index of the last split of the group; 0 when it has never split. A command that was made for another epoch is
   * refused with SLOT_NOT_OWNED, because the group may not have its slots.
   */
  readonly epoch: number;
  /** The slots of the group since its last split. Undefined while it has never split. */
  readonly slots: readonly SlotRun[] | undefined;
  /** The indexes of files that also have data of groups that have split off. Compacting such a file drops that data. */
  filesToClean(): readonly number[];
  /** True while a close waits for room on the disk. It is retried until there is room. */
  readonly isDiskFull: boolean;
  /** Memory of the open memtable and of those that are being closed. */
  readonly memtableBytes: number;
  /** True while a memtable is being closed. It takes memory until its file is written. */
  readonly isFlushing: boolean;
  /** Log index of the oldest entry whose data is only in memory; 0 when there is none. */
  readonly oldestIndexInMemory: number;
  /**
   * Checks a payload completely before it is proposed, and decodes every block once. Throws when the payload is
   * refused. The caller must take all steps, and may let other work run between them. `isCurrent` (default: true) says
   * that this replica has applied all that was acknowledged. Then the types of values are checked, too; `apply` checks
   * them again.
   */
  check(payload: Uint8Array, isCurrent?: boolean, rules?: WriteRules): Iterable<void, CheckedWrite>;
  /**
   * False for a repeat: the request has an outcome already, and has no effect whatever it carries. Considers only
   * entries that were applied here.
   */
  isNew(request: RequestId): boolean;
  /** The items of an import that this replica has not applied yet. Throws as `check` does if the source does not match. */
  missingOf(command: ImportCommand): readonly ImportItem[];
  /**
   * Applies the payload of a PHYSICAL_PLAN entry. Synchronous and deterministic. Throws only when this replica cannot
   * go on. Indexes must ascend.
   */
  apply(index: number, payload: Uint8Array): ApplyOutcome;
  /** Applies an entry without a command (EMPTY_CONTENT, CONFIG_CHANGE). */
  skip(index: number): void;
  /**
   * Applies FLUSH. In the background, everything before `index` is written to one immutable file, then the
   * checkpoint moves to `index`. `groupState` belongs to the host and is stored with the checkpoint; it has at most 64
   * KiB.
   */
  flushMemtable(index: number, groupState: Uint8Array, order: FlushOrder): void;
  /** Those of the last checkpoints, oldest first: that of the stored one, and up to 8 since the replica was opened. */
  readonly stateDigests: readonly StateDigest[];
  /**
   * Those that CLOSE_FILEs have asked for since the replica was opened, oldest first, at most 4. One appears with its
   * checkpoint. It is gone if it could not be made.
   */
  readonly contentDigests: readonly ContentDigest[];
  /** What the group knows of the copies of its rows outside of the cluster. */
  feeds(): readonly Feed[];
  /** The feeds of other clusters whose rows the group has taken. */
  sources(): readonly number[];
  /** No point that was written after this log index is earlier. Undefined: there is none. */
  oldestTimeAfter(index: number): bigint | undefined;
  /** False only when nothing was written, created or deleted after the border. Undefined: since the beginning. */
  hasNewsAfter(border: KnownBorder | undefined): boolean;
  /**
   * Applies COMPACT, whose payload `encodeCompaction` makes. In the background, several files become one, once a later
   * FLUSH has its checkpoint. If one of the files is gone by then, the compaction is void.
   */
  compact(index: number, payload: Uint8Array): void;
  /** The number of compactions that were applied and have not finished. */
  readonly pendingCompactions: number;
  /** Some of them begin only after the next FLUSH. */
  readonly needsFlush: boolean;
  /** The index of the oldest file of which half or more is deleted: it is worth rewriting. Reads only file indexes. */
  findGarbage(): Promise<number | undefined>;
  /** Finds expired data whose deletion makes a file worth rewriting. Empty while there is no such file. */
  findExpired(expired: readonly Expired[]): Promise<readonly ExpiredDevices[]>;
  /**
   * Resolves when all compactions that a checkpoint covers have finished. Rejects when one failed, or when `close`
   * prevents one. `mayUseReserve`: until then, compactions may use some of the disk space that is otherwise kept free.
   */
  compacted(options?: { readonly mayUseReserve: boolean }): Promise<void>;
  /**
   * Resolves when no memtable is being closed, so all checkpoints are written. Rejects when a close failed, or when the
   * call of `close` prevents one.
   */
  settled(): Promise<void>;
  /** Called after each checkpoint. */
  onCheckpoint(listener: (index: number) => void): void;
  /**
   * The data files, oldest first. Replicas that have applied the same entries and finished all compactions have the
   * same.
   */
  files(): readonly {
    readonly name: string;
    /** Names the file for `encodeCompaction`. */
    readonly index: number;
    /** The file has rows of log entries up to this one. */
    readonly order: number;
    readonly sizeBytes: number;
    readonly digest: string;
    readonly points: number;
  }[];
  /**
   * Writes a snapshot of the last checkpoint to `directory`: hard links to the data files, and one file with everything
   * else, all durable. The directory must be on the same file system. It is created if needed, and belongs to the
   * caller. Applying, closing and reading go on meanwhile. NO_CHECKPOINT before the first FLUSH, DISK_CORRUPT
   * while a file is damaged. A failed export removes what it made.
   */
  exportSnapshot(directory: string): Promise<SnapshotManifest>;
  /**
   * Writes what a feed's copy lacks to `directory`, for `RangeReader`: links of data files, and one file with everything
   * else. The directory must be on the same file system. It is created if needed, and belongs to the caller.
   * BORDER_UNKNOWN when the feed's range does not end at `end`, NO_CHECKPOINT while this replica's files do not reach it.
   */
  exportRange(feed: number, end: Border, directory: string): Promise<void>;
  /**
   * Files that are missing or damaged, as found at opening, by a read or by `verify`. Reads that may need such a file
   * fail with DISK_CORRUPT (details: file).
   */
  damagedFiles(): readonly FileIdentity[];
  /** The listener is called once for each file that is found damaged from now on. */
  onDamage(listener: (file: FileIdentity) => void): void;
  /**
   * Reads every file completely, or only the file `name`. Marks files that differ from the manifest as damaged. Throws
   * the signal's reason when the signal aborts.
   */
  verify(signal: AbortSignal, options?: { readonly bytesPerSecond?: number; readonly name?: string }): Promise<void>;
  /**
   * Replaces a file durably by the good copy at `path`. The file then no longer counts as damaged. The copy must be on
   * the same file system, and still belongs to the caller. DISK_CORRUPT when the copy differs from the manifest;
   * nothing changes then. Reads under way may fail with DISK_CORRUPT.
   */
  replaceFile(name: string, path: string): Promise<void>;
  readonly salvager: FileSalvage;
  close(): Promise<void>;
  /**
   * Ends all work but reads. From then on nothing of the replica changes on the disk, so that another storage can take
   * over. Finishes the close that is under way, unless it waits for room on the disk.
   */
  rest(): Promise<void>;
  /** Like `close`, but waits until the reads that are under way have ended. */
  closeAfterReads(): Promise<void>;
}
