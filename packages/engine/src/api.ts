import type { GroupNumber, PathPattern, RequestId } from "@ringtide/common";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { ChangeTracker } from "./changed.ts";
import type { Feed, FeedPosition, FeedUpdate, KnownPosition } from "./feeds/feed.ts";
import type { PieceRequest, ReplicaUsage, SeriesPiece, TimeRange } from "./reads.ts";
import type { DevicesRequest, LastVisitor, ScanCosts, ScanOutput, ScanPart, ScanRequest } from "./scans.ts";
import type { EmptyDevices, EmptyDevicesRequest, OwnSchema, SchemaView } from "./series.ts";
import type {
  DeletionMark,
  FileContentIdentity,
  ImportCommand,
  ImportItem,
  NumberRules,
  WrittenRow,
} from "./writes.ts";

export type * from "./changed.ts";
export type { Feed, FeedNews, FeedPosition, FeedUpdate } from "./feeds/feed.ts";
export type { KnownSplit, Origin, RangePlace } from "./feeds/origins.ts";
export type * from "./reads.ts";
export type * from "./scans.ts";
export type * from "./series.ts";
export type * from "./writes.ts";

/** Slots [from, to). */
export type SlotRun = readonly [from: number, to: number];

/** The time range of the rows of one device. */
export interface DeviceSpan extends TimeRange {
  readonly device: string;
}

/** The result of the leader's check of a write. */
export interface CheckedWrite {
  readonly request: RequestId | undefined;
  /** The group epoch that the write is addressed to; see `ReplicaStorage.epoch`. */
  readonly epoch: number;
  /**
   * Single rows that must be prepared for the log: `fitRows` converts their values, and rows without a time get one.
   * Undefined when the payload is ready for the log.
   */
  readonly rows: readonly WrittenRow[] | undefined;
  readonly numbers: NumberRules;
  /** True when the devices that `rows` create are aligned. */
  readonly isAligned?: boolean;
  /** The devices and time ranges of all rows that have times. */
  readonly spans: readonly DeviceSpan[];
  /** Paths of the series that the write would create under the current schema, or of their devices. */
  readonly creates: ReadonlySet<string>;
  /** Patterns of the series that the write deletes. They also match all series below them. */
  readonly deletes: readonly PathPattern[];
}

/**
 * The outcome of applying a command, identical on every replica. `affected` counts the inserted rows, or the series
 * that were created, dropped or had points deleted. `declined` lists the skipped inserts of a shared entry.
 */
export type ApplyOutcome =
  | { readonly ok: true; readonly affected: number; readonly declined?: readonly number[] }
  | { readonly ok: false; readonly code: string; readonly message: string };

/** Points before `from` have expired in the devices that the TTL of `path` applies to. */
export interface Expired {
  readonly path: string;
  readonly from: bigint;
}

/** Devices whose points up to `to` can be deleted. */
export interface ExpiredDevices {
  readonly devices: readonly string[];
  readonly to: bigint;
}

/** A file that is worth rewriting because of its deleted or expired points. */
export interface DeadFile {
  readonly index: number;
  /** The estimated size of the rewritten file. */
  readonly liveBytes: number;
}

/** Files that are worth rewriting once the points of `toDelete` have been deleted. */
export interface ExpiredFiles {
  readonly files: readonly DeadFile[];
  readonly toDelete: readonly ExpiredDevices[];
}

/** Adjacent files whose compaction would let aggregates use the statistics of their blocks again. */
export interface SlowFiles {
  readonly cause: "late_rows" | "deletions";
  readonly inputs: readonly number[];
  /** The log position of the newest rows or deletion concerned. It grows while more of them arrive. */
  readonly causedAt: number;
}

/**
 * The read interface of a replica. A read sees all series of a device in one state, which the replica has at some moment
 * during the read. That also holds if the request lists the device twice. Different devices may be in different states.
 */
export interface EngineReader {
  readonly group: GroupNumber;
  readonly appliedIndex: number;
  readonly schema: SchemaView;
  /**
   * Keeps all current data files open, also those that a compaction replaces, until the returned function is called.
   * Call it before reads that may take long.
   */
  hold(): () => void;
  /**
   * Returns the rows in which a requested series has a value, merged and without deleted points. Unless the request
   * `isUnordered`, each device's rows come in time order. Devices interleave, and statistics may come at any point, even for
   * times within a run.
   *
   * A batch is valid until the next one is requested. In a scan of one device, batches stay valid, and each is one run.
   */
  scan(request: ScanRequest): AsyncGenerator<ScanOutput>;
  /** Finds the last point of each series. It leaves out points before the range, and ignores the end of the range. */
  last(request: DevicesRequest, visitor: LastVisitor): Promise<void>;
  /** The first times of the files that overlap the range. A search backward in time can use them to open few files. */
  fileStarts?(range: ScanRequest["range"]): readonly bigint[];
  /** A range that includes all rows. Undefined if a file is damaged. */
  storedTimes?(): TimeRange | undefined;
  /** Divides a scan for worker threads. Undefined if it is too little work. Only the data decides where it is cut. */
  split?(request: ScanRequest, costs: ScanCosts): Promise<AsyncIterable<ScanPart> | undefined> | undefined;
}

/** Reads one series for the leader, which writes the result to the log. Queries use `EngineReader.scan`. */
export interface PieceReader {
  pieces(request: PieceRequest): AsyncGenerator<SeriesPiece>;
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
  /** The `groupState` that the host passed to `flushMemtable` for the checkpoint, hex-encoded. */
  readonly groupState: string;
  /** The replica's data files, plus one state file with everything else. */
  readonly files: readonly FileIdentity[];
  /** The names of the data files that are damaged at the source. They are installed unverified. Absent if none. */
  readonly damaged?: readonly string[];
}

/** An undoable deletion that a replica has applied at log position `index`. */
export interface AppliedMark extends DeletionMark {
  readonly index: number;
  readonly dropsSeries: boolean;
  /** The number of devices that it matched. */
  readonly devices: number;
  /** Series with lower ids were created before it. Absent in the trash of release 0.5.0. */
  readonly nextSeriesId?: number;
}

/** The undoable deletions between the checkpoint at `index` and the previous one. All replicas agree on it. */
export interface TrashHeader {
  readonly group: GroupNumber;
  readonly index: number;
  /** See `ReplicaStorage.slots`. */
  readonly slots: readonly SlotRun[] | undefined;
  /** In log order. */
  readonly marks: readonly AppliedMark[];
}

export interface TrashFile {
  readonly name: string;
  readonly index: number;
  readonly sizeBytes: number;
}

/** The files of a trash folder. They depend on the compactions that the replica had finished. */
export interface TrashContent {
  /** Hard links to data files, oldest first. */
  readonly files: readonly TrashFile[];
  readonly stateBytes: number;
}

/** The state digest version. FLUSH carries it so that all releases compute the same digest. 0 means no digest. */
export type DigestVersion = 0 | 1;

/** The content digest version. FLUSH carries it so that all replicas compute the same digest. 0 means no digest. */
export type ContentVersion = 0 | 1;

/** Digests of a replica's entire content at a log position, by category. They are the same on all replicas. */
export interface Content {
  readonly files: string;
  readonly schema: string;
  readonly deletions: string;
  readonly records: string;
}

export interface ContentDigest {
  readonly index: number;
  /** The content digests, or undefined while they are being computed. */
  readonly content: Content | undefined;
}

/** The parameters of a FLUSH entry. */
export interface FlushCommand {
  /** The encoder for new blocks of this file and for rows that arrive later. */
  readonly encoderVersion: EncoderVersion;
  readonly digestVersion: DigestVersion;
  /** Requests a digest of the entire content at this checkpoint. Default: 0. */
  readonly contentVersion?: ContentVersion;
  /** Updates to the change feeds. */
  readonly feeds?: FeedUpdate | undefined;
}

/** The state digest of a checkpoint. Replicas with the same index but different digests have diverged. */
export interface StateDigest {
  readonly index: number;
  readonly digest: string;
}

/** Rows of one device that cannot be recovered from any copy of a damaged file. */
export interface FileLoss {
  readonly device: string;
  /**
   * The size and time range of the loss. Unknown, and so undefined, if all of the device's data in the file is lost.
   */
  readonly rows?: {
    readonly measurements: readonly string[];
    /** Both ends are inclusive. */
    readonly from: bigint;
    readonly to: bigint;
    readonly points: number;
  };
  /** True when older files may hold values for the same times. Those values become visible again. */
  readonly showsOlder: boolean;
}

export interface SalvageReport {
  /** The number of points in the damaged file. `wholePoints` counts the intact ones. */
  readonly points: number;
  readonly wholePoints: number;
  readonly losses: readonly FileLoss[];
  /** The number of further losses that are not listed. */
  readonly others: number;
  /** Identifies the set of losses: equal losses give the same id. */
  readonly lossId: string;
  /** The salvaged file. Undefined when nothing is intact or no target was given. */
  readonly file: FileContentIdentity | undefined;
}

export interface SalvageTarget {
  readonly directory: string;
  readonly name: string;
}

/** Recovers the intact parts of a replica's damaged files. */
export interface FileSalvage {
  /**
   * Collects the intact parts of a damaged file from this replica's copy and from other replicas' copies. Writes them
   * to a new file unless `target` is undefined. Throws DISK_NOT_FOUND if the replica has no such file.
   */
  salvage(
    name: string,
    copies: readonly string[],
    target: SalvageTarget | undefined,
    signal: AbortSignal,
  ): Promise<SalvageReport>;
  /**
   * Durably keeps the file at `path` until a `replaceFile` command substitutes it for the damaged file `name`. It must
   * be on the same file system, and the caller still owns it. Throws DISK_CORRUPT if it does not match `identity`.
   */
  keepSalvaged(name: string, path: string, identity: Omit<FileIdentity, "name">): Promise<void>;
}

/** The storage of one replica. `Engine` (engine.ts) implements it, and `Engine.open(options)` opens one. */
export interface ReplicaStorage extends EngineReader, PieceReader {
  readonly schema: OwnSchema;
  /** Empties the node's cache of file indexes. The cache only speeds up reads. */
  clearCache(): void;
  /**
   * The state up to this log index is durable in files and the key-value store. Replay starts after it, and the log
   * before it may be truncated.
   */
  readonly checkpointIndex: number;
  /** The `groupState` passed to `flushMemtable` for the checkpoint. Empty before the first checkpoint. */
  readonly checkpointState: Uint8Array;
  /**
   * The log index of the group's last split, or 0 if it has never split. A command addressed to another epoch is
   * rejected with SLOT_NOT_OWNED, because the group may not own its slots.
   */
  readonly epoch: number;
  /** The slots of the group since its last split. Undefined while it has never split. */
  readonly slots: readonly SlotRun[] | undefined;
  /** The indexes of files that still contain data of groups that have split off. Compaction drops that data. */
  filesToClean(): readonly number[];
  /** True while a flush waits for disk space. The flush is retried until it succeeds. */
  readonly isDiskFull: boolean;
  /** Memory used by the active memtable and by those being flushed. */
  readonly memtableBytes: number;
  /** True while a memtable is being flushed. It stays in memory until its file is written. */
  readonly isFlushing: boolean;
  /** Log index of the oldest entry whose data is only in memory; 0 when there is none. */
  readonly oldestIndexInMemory: number;
  /**
   * Validates a payload before it is proposed, decoding every block once, and throws if it is invalid. The caller must
   * run all steps, and may yield between them. Pass `isCurrent` (default: true) if this replica has applied all
   * acknowledged entries: value types are then checked too. `apply` checks them again.
   */
  check(payload: Uint8Array, isCurrent?: boolean): Iterable<void, CheckedWrite>;
  /**
   * False for a duplicate: the request already has an outcome, so it has no effect whatever its payload. Considers only
   * entries that this replica has applied.
   */
  isNew(request: RequestId): boolean;
  /** Returns the import items that this replica has not applied yet. Throws like `check` on a source mismatch. */
  missingOf(command: ImportCommand): readonly ImportItem[];
  /**
   * Applies the payload of a PHYSICAL_PLAN entry. Synchronous and deterministic. Throws only when this replica cannot
   * continue. Indexes must ascend.
   */
  apply(index: number, payload: Uint8Array): ApplyOutcome;
  /** Applies an entry without a command (EMPTY_CONTENT, CONFIG_CHANGE). */
  skip(index: number): void;
  /**
   * Applies FLUSH. In the background, everything before `index` is written to one immutable file, then the checkpoint
   * advances to `index`. The host's `groupState` (at most 64 KiB) is stored with the checkpoint.
   */
  flushMemtable(index: number, groupState: Uint8Array, order: FlushCommand): void;
  /** The state digests of up to 8 recent checkpoints, oldest first. After opening, only the stored one is known. */
  readonly stateDigests: readonly StateDigest[];
  /**
   * Durably changes the state digest of a replica whose content is known to be wrong. From then on it matches no other
   * replica's, until a snapshot replaces the state. `salt` must differ between replicas.
   */
  invalidateStateDigest(salt: number): Promise<void>;
  /**
   * The content digests that FLUSH entries have requested since the replica was opened, oldest first, at most 4. An
   * entry appears with its checkpoint and is removed if the digest cannot be computed.
   */
  readonly contentDigests: readonly ContentDigest[];
  /** The undoable deletions that no checkpoint has saved to the trash yet. */
  unsavedMarks(): readonly AppliedMark[];
  /** The group's change feeds, one for each sync target or export. */
  feeds(): readonly Feed[];
  /** The ids of other clusters' feeds from which the group has imported rows. */
  sources(): readonly number[];
  /** A lower bound for the times of points written after this log index. Undefined if there are no such points. */
  oldestTimeAfter(index: number): bigint | undefined;
  /** False only if nothing was written, created or deleted after the feed position (undefined: ever). */
  hasNewsAfter(feedPosition: KnownPosition | undefined): boolean;
  /**
   * Applies COMPACT, whose payload comes from `encodeCompaction`. The files are compacted in the background once a
   * later FLUSH has written its checkpoint. If an input file is gone by then, the compaction has no effect.
   */
  compact(index: number, payload: Uint8Array): void;
  /** The number of compactions that were applied and have not finished. */
  readonly pendingCompactions: number;
  /** True when a compaction or file replacement is waiting for the next FLUSH. */
  readonly needsFlush: boolean;
  /** Counts what the replica has of each storage group. Pass all of them, because the results for files are cached. */
  usage(storageGroups: readonly string[]): Promise<ReplicaUsage>;
  /** Returns those of these files that may have any deleted point, or any point of a group that has split off. */
  findAffectedFiles(indexes: readonly number[]): Promise<readonly number[]>;
  /**
   * Returns the files that are worth rewriting because of deleted points. With `isShortOfSpace`, a small share of them is
   * enough. Like the next two, it reads only samples.
   */
  findGarbage(isShortOfSpace?: boolean): Promise<readonly DeadFile[]>;
  /** Returns the files that are worth rewriting because of expired and deleted points. */
  findExpired(expired: readonly Expired[], isShortOfSpace?: boolean): Promise<ExpiredFiles>;
  /**
   * Returns the files in which late rows overlap, or deletions touch, many blocks. Several files are returned together
   * only if they are in the same of the `stretches` of adjacent files, and have at most `maxBytes`.
   */
  findSlowFiles(stretches: readonly (readonly number[])[], maxBytes: number): Promise<readonly SlowFiles[]>;
  /**
   * Finds the devices that `expireDevices` may remove: those with no point from their cutoff on, and none in a file that
   * a feed lacks. A batch is up to date at the moment when it is yielded. The search ends if a file is damaged.
   */
  findEmptyDevices(request: EmptyDevicesRequest): AsyncGenerator<EmptyDevices>;
  /**
   * Resolves when all checkpointed compactions have finished. Rejects if one fails or `close` prevents it. With
   * `mayUseReserve`, compactions may use part of the reserved disk space until then.
   */
  compacted(options?: { readonly mayUseReserve: boolean }): Promise<void>;
  /** Resolves when all flushes have written their checkpoints. Rejects if one fails or `close` prevents it. */
  settled(): Promise<void>;
  /**
   * The data files, oldest first. The list is the same on replicas that have applied the same entries and finished all
   * compactions.
   */
  files(): readonly {
    readonly name: string;
    /** Identifies the file in `encodeCompaction`. */
    readonly index: number;
    /** The file contains rows of log entries up to this index. */
    readonly order: number;
    readonly sizeBytes: number;
    readonly digest: string;
    readonly points: number;
  }[];
  /**
   * Durably writes a snapshot of the last checkpoint to `directory`: hard links to the data files, and a state file.
   * The directory must be on the same file system; it is created if needed, and the caller owns it. Applies, flushes
   * and reads continue meanwhile. Throws NO_CHECKPOINT before the first FLUSH, and DISK_CORRUPT while a file is
   * damaged, unless `allowsDamaged` is set. A failed export removes its files.
   */
  exportSnapshot(directory: string, options?: { readonly allowsDamaged: boolean }): Promise<SnapshotManifest>;
  /**
   * Writes a feed's change range to `directory` for `RangeReader`: hard links to data files, and a state file. The
   * rules for the directory are those of `exportSnapshot`. Throws BORDER_UNKNOWN if the feed's range does not end at
   * `end`, and NO_CHECKPOINT until this replica has flushed up to `end`. A feed's first range has no deletions,
   * or with `hasEarlierDeletions` all that the group still retains.
   */
  exportRange(feed: number, end: FeedPosition, directory: string, hasEarlierDeletions?: boolean): Promise<void>;
  /**
   * Files that are missing or damaged, as found at opening, by a read or by `verify`. Reads that may need such a file
   * fail with DISK_CORRUPT (details: file).
   */
  damagedFiles(): readonly FileIdentity[];
  /** The listener is called once for each file that is found damaged from now on. */
  onDamage(listener: (file: FileIdentity) => void): void;
  /**
   * Reads every file (or only the file `name`) in full, and marks those that differ from the manifest as damaged.
   * Throws the signal's reason when it is aborted.
   */
  verify(signal: AbortSignal, options?: { readonly bytesPerSecond?: number; readonly name?: string }): Promise<void>;
  /**
   * Durably replaces a file with the intact copy at `path`, which clears its damaged state. The copy must be on the
   * same file system, and the caller still owns it. Throws DISK_CORRUPT, changing nothing, if the copy differs from the
   * manifest. Reads in progress may fail with DISK_CORRUPT.
   */
  replaceFile(name: string, path: string): Promise<void>;
  readonly salvager: FileSalvage;
  readonly changes: ChangeTracker;
  close(): Promise<void>;
  /**
   * Stops all work except reads. The replica's disk state no longer changes, so another instance can take it over. A
   * flush in progress completes first, unless it is waiting for disk space.
   */
  rest(): Promise<void>;
  /** Like `close`, but first waits for the reads in progress. */
  closeAfterReads(): Promise<void>;
}
