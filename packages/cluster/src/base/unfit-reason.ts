/**
 * Why a replica should neither lead nor answer while one without flaws can. The numbers are sent between nodes and must
 * never change. A replica can have several: they are added up, and the greater sum is worse.
 */
export const UnfitReason = {
  /** Some of its data files are damaged: reads that need them fail. */
  DAMAGED: 1,
  /** The majority has made another state of the same log. Nothing of this replica's state may be used. */
  DIFFERS: 2,
  /** It gets everything anew, as somebody has ordered. */
  REPLACED: 4,
} as const;
export type UnfitReason = (typeof UnfitReason)[keyof typeof UnfitReason];
