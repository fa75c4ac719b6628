import type { RaftStatus } from "@ringtide/raft";
import type { DiskWatch } from "../health/disk-watch.ts";

const MAX_ROTATE_BYTES = 16 * 1024 * 1024;

/**
 * The size above which a truncation ends the current segment, and above which old segments justify an early
 * checkpoint. Retention does not depend on it: `logRetainBytes` follows from the configured segment size.
 */
export function rotateBytesOf({ segmentBytes }: { readonly segmentBytes: number }): number {
  return Math.min(MAX_ROTATE_BYTES, segmentBytes / 4);
}

/** Limits how much log is kept for lagging replicas. Replicas that need more get a snapshot. */
export interface LogRetention {
  /** Limit for the node's log, all groups together. */
  readonly logRetainBytes: number;
  /** Limit for entries of one group that are kept only for other replicas. */
  readonly logRetainEntries: number;
}

/**
 * Applies the limits while the disk has enough space. On a nearly full disk nothing is kept for other replicas, because
 * the retained log may be what fills the disk.
 */
export function retentionByRoom(limits: LogRetention, diskWatch: Pick<DiskWatch, "level">): LogRetention {
  return {
    get logRetainBytes() {
      return diskWatch.level === 0 ? limits.logRetainBytes : 0;
    },
    logRetainEntries: limits.logRetainEntries,
  };
}

/**
 * Returns the first index that must stay in a group's log. An entry stays if it follows the checkpoint, if the slowest
 * replica needs it and the log is within its limits, or if it follows a snapshot that is being sent.
 */
export function firstIndexToKeep(
  status: Pick<RaftStatus, "firstIndex" | "lastIndex" | "allMatch">,
  checkpointIndex: number,
  pinnedIndex: number | undefined,
  logBytes: number,
  { logRetainBytes, logRetainEntries }: LogRetention,
): number {
  const { firstIndex, lastIndex, allMatch } = status;
  // A new leader does not know the other replicas' positions yet, and never learns that of an offline replica. The
  // limit therefore counts the entries that are kept, not those that a replica may be missing.
  const keptForOthers = lastIndex - Math.max(allMatch, firstIndex - 1);
  const isOverLimit = logBytes > logRetainBytes || keptForOthers > logRetainEntries;
  const neededByReplicas = isOverLimit ? Number.POSITIVE_INFINITY : allMatch;
  return Math.min(checkpointIndex, neededByReplicas, pinnedIndex ?? Number.POSITIVE_INFINITY) + 1;
}
