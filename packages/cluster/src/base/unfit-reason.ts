/**
 * The reasons why a replica should neither lead nor serve reads while a fit replica can. A replica's reasons are added
 * up, and a greater sum is worse. The numbers are sent between nodes and must never change.
 */
export const UnfitReason = {
  /** Some of its data files are damaged: reads that need them fail. */
  DAMAGED: 1,
  /** The majority reached a different state from the same log. None of this replica's state may be used. */
  DIFFERS: 2,
  /** An operator has ordered the replica to be rebuilt from scratch. */
  REPLACED: 4,
} as const;
export type UnfitReason = (typeof UnfitReason)[keyof typeof UnfitReason];
