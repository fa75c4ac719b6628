import type { ColumnBatch } from "@ringtide/tsfile";

/** Larger SELECT LAST results are sent as ordinary batches of rows. */
export const MAX_NAMED_POINTS = 16_384;

/** Tells a replica that the coordinator accepts last points separately from their names (cluster version 3). */
export interface TakesPoints {
  /** The maximum combined size of names and points for this format. */
  readonly roomBytes: number;
  /** The digest of the names that the coordinator has cached. */
  readonly digest: bigint | undefined;
}

/** The series names that accompany a replica's last points. */
export interface SentNames {
  readonly digest: bigint;
  /** The series names, or undefined if the coordinator already has them. */
  readonly names: ColumnBatch | undefined;
}
