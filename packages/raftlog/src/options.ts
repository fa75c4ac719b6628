import type { Clock, Disk, GroupNumber, Logger, Metrics, RingtideError } from "@ringtide/common";
import type { Entry, HardState, TermRun } from "@ringtide/raft";

export interface RaftLogOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** A directory used only by the log, created if missing. The caller must hold the data directory's lock. */
  readonly directory: string;
  /** A new segment begins when the current one reaches this size. */
  readonly segmentBytes: number;
  /**
   * A new segment also begins at a truncation that finds the current one larger than this, because only whole segments
   * are unlinked. By default, it does not.
   */
  readonly rotateBytes?: number;
  /**
   * The node's UUID, which is stored in the log's files. Opening another node's log fails with DATA_DIR_FOREIGN. If
   * omitted, this is not checked.
   */
  readonly identity?: string;
  /** If true, opening a missing log fails with DISK_CORRUPT: with a new log, the node could vote twice in a term. */
  readonly mustExist?: boolean;
  /**
   * Called once, when a write or fdatasync fails. The node must stop, because the disk's contents are unknown. All
   * pending and later appends reject with the same error.
   */
  readonly onFailure: (error: RingtideError) => void;
}

/** The state of one group's log. An empty log has lastIndex = firstIndex − 1. */
export interface RecoveredGroup {
  readonly group: GroupNumber;
  readonly hardState: HardState;
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Covers [firstIndex, lastIndex]. `RaftLog.term(group, firstIndex − 1)` returns the term before. */
  readonly termRuns: readonly TermRun[];
  /** The index of the last durable entry. */
  readonly durableIndex: number;
  /**
   * True if durable entries of the group were, or may have been, lost. The replica must not vote or count toward a
   * quorum until it has caught up. The flag persists across restarts until `RaftLog.trust` is called.
   */
  readonly damaged: boolean;
}

/** The input of one append. The entries are consecutive, and start anywhere in [firstIndex, lastIndex + 1]. */
export interface AppendBatch {
  readonly hardState?: HardState;
  readonly entries: readonly Entry[];
}
