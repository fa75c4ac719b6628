import type { Config } from "@ringtide/common";

const MIB = 1024 * 1024;

/** Allowance for the fields around the items in a log entry. */
const ENTRY_HEAD_BYTES = 1024;

/** The maximum of unacknowledged chunk bytes per stream. */
export const WINDOW_BYTES = 4 * MIB;

/**
 * The maximum decoded size of the blocks in one entry. The leader accepts 256 MiB, which leaves space for columns that
 * are widened to twice their size, and for one more item.
 */
export const MAX_DECODED_BYTES = 96 * MIB;

export interface Limits {
  /** The maximum chunk size, both compressed and decompressed. A chunk must fit in one log entry. */
  readonly chunkBytes: number;
  /** Queued items are batched up to this size, which leaves space for widening columns. */
  readonly joinedBytes: number;
  /** Memory for the chunks that this node is processing, across all clients. */
  readonly sharedBytes: number;
  /** Bytes that all clients together may send before the node reads them. A thousand clients may be queued. */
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
