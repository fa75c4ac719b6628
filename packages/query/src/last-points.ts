import type { ColumnBatch } from "@ringtide/tsfile";

/** Larger results of SELECT LAST travel as rows, batch by batch. */
export const MAX_NAMED_POINTS = 16_384;

/** A coordinator takes the last points of a group apart from their names. Replicas know it from cluster version 3 on. */
export interface TakesPoints {
  /** It does if both together have at most this size. */
  readonly roomBytes: number;
  /** That of the names which it has. */
  readonly digest: bigint | undefined;
}

/** What a replica says of the names of its last points. */
export interface SentNames {
  readonly digest: bigint;
  /** Undefined: the coordinator has them. */
  readonly names: ColumnBatch | undefined;
}
