import type { Config } from "@ringtide/common";

const MIB = 1024 * 1024;

/** What surrounds the items in an entry of the log. */
const ENTRY_HEAD_BYTES = 1024;

/** A sender may have this many bytes of chunks unanswered on a stream. */
export const WINDOW_BYTES = 4 * MIB;

/**
 * Decoded size of the blocks of an entry. The leader takes 256 MiB: columns may become twice as wide, and one item may come
 * on top.
 */
export const MAX_DECODED_BYTES = 96 * MIB;

export interface Limits {
  /** Largest chunk, as sent and when decompressed: an entry has to take all of it. */
  readonly chunkBytes: number;
  /** Items that wait are joined up to this size. Columns that are widened need room. */
  readonly joinedBytes: number;
  /** What all senders together may have under way at this node. */
  readonly sharedBytes: number;
  /** What they may send before it is read. There may be a thousand that wait for their turn. */
  readonly sharedWindowBytes: number;
}

export function limitsOf({ raftLogBufferSize, memoryBudgetBytes }: Config): Limits {
  const chunkBytes = raftLogBufferSize - ENTRY_HEAD_BYTES;
  return {
    chunkBytes,
    joinedBytes: Math.min(4 * MIB, Math.floor(chunkBytes / 2)),
    sharedBytes: Math.max(16 * MIB, Math.floor(memoryBudgetBytes / 16)),
    sharedWindowBytes: Math.max(16 * MIB, Math.floor(memoryBudgetBytes / 32)),
  };
}
