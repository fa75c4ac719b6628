import type {
  Clock,
  Compute,
  Disk,
  GroupNumber,
  Kv,
  Logger,
  Metrics,
  Precision,
  RingtideError,
  SlotStrategy,
} from "@ringtide/common";
import type { TrashContent, TrashHeader } from "./api.ts";

import type { IndexCache } from "./files/index-cache.ts";
import type { CleaningTurns } from "./writing/cleaning-turns.ts";
import type { FlushThread } from "./writing/flush-task.ts";

export interface EngineOptions {
  readonly group: GroupNumber;
  /** The group's exclusive directory: data files that are not in the manifest are removed. */
  readonly directory: string;
  readonly kv: Kv;
  /** All keys of the group begin with this prefix, and no other keys do. */
  readonly kvPrefix: Uint8Array;
  readonly disk: Disk;
  readonly compute: Compute;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Shared by all groups of the node. */
  readonly indexCache: IndexCache;
  /** Shared by all groups of the node. By default, the group does not coordinate with others. */
  readonly cleaningTurns?: CleaningTurns;
  /** Shared by all groups of the node. Without it, flushes encode on the event loop. */
  readonly flushThread?: FlushThread | undefined;
  readonly slotStrategy: SlotStrategy;
  /**
   * True when inserts create missing series; otherwise they fail with PATH_NOT_FOUND. Must be the same on all replicas.
   */
  readonly autoCreateSeries: boolean;
  /** The largest payload that `check` accepts. */
  readonly maxEntryBytes: number;
  /** The cluster's precision. If given, `check` refuses rows beyond the year 9999. If left out, it accepts any time. */
  readonly timeLimit?: Precision | undefined;
  /** The ticks in a minute, up to which rows share a span of changes. Default: that of milliseconds. */
  readonly minuteTicks?: number;
  /** The rows per merged block. Must be the same on all replicas, because their files depend on it. */
  readonly blockRows?: number;
  /** The maximum number of rows in a result batch. */
  readonly maxBatchRows?: number;
  /** Limit for the write rate of compactions. */
  readonly compactionBytesPerSecond?: number;
  /** The number of the group's replicas that run a compaction before this one does. */
  readonly compactionTurn?: number;
  /** Disk space that compactions leave free. */
  readonly keepFreeBytes?: number;
  /** Called when a compaction has to wait until the disk has `wantedBytes` free. */
  readonly makeRoom?: (wantedBytes: number) => Promise<unknown>;
  /**
   * Called before a checkpoint that follows undoable deletions, and again if that is retried or replayed. `write` fills
   * an empty directory on the replica's file system. The host reports failures itself, and must not reject.
   */
  readonly saveTrash?: (header: TrashHeader, write: (directory: string) => Promise<TrashContent>) => Promise<void>;
  /**
   * Called when writing a file or a checkpoint failed. The engine writes nothing more, and the host should stop the
   * replica.
   */
  readonly onFailure?: (error: RingtideError) => void;
}

export const DEFAULT_MINUTE_TICKS = 60_000;
export const DEFAULT_BLOCK_ROWS = 4096;
export const DEFAULT_MAX_BATCH_ROWS = 16_384;
export const DEFAULT_COMPACTION_BYTES_PER_SECOND = 16 * 1024 * 1024;
