/* Some repairs have no evidence that the rows are more complete than a stored result. They report it instead. */

import { earlier } from "@ringtide/query";
import { MAX_TIME } from "@ringtide/tsfile";
import type { Pattern } from "../into/paths.ts";
import type { Target } from "../into/targets.ts";
import type { RunRange } from "./schedule.ts";
import { listSeries, type Read, readAggregates, selectOf } from "./source-reads.ts";

/** The stored results that a repair must keep although they are not final. It still adds the missing ones. */
export interface Protection {
  /** Earlier results are not removed. */
  readonly removesFrom: bigint;
  /** Earlier results of the target are not replaced. */
  replacesFrom(target: Target): bigint;
  /** Why results that differ from their rows were kept. */
  readonly reason: string;
}

/** After such a loss, the results may be the only record of some rows. */
export const AFTER_LOSS: Protection = {
  removesFrom: MAX_TIME,
  replacesFrom: () => MAX_TIME,
  reason:
    "they differ from their source rows, but were kept, because a restore, a forced quorum, a damaged file or a large deletion has left the changes of those rows unknown",
};

/** Skipped windows are repeated for all targets, whose results may have been kept after such a loss. */
export const AFTER_SKIP: Protection = {
  ...AFTER_LOSS,
  reason: "they differ from their source rows, but were kept when skipped targets were filled in",
};

/**
 * From `trackedFrom` on, the query has written its results itself, and horizons tell of all removed rows. No earlier result
 * is replaced if its source begins after `neededFrom`.
 */
export async function protectionOfRefresh(
  read: Read,
  reads: readonly Pattern[],
  rows: RunRange,
  trackedFrom: bigint,
  neededFrom: bigint,
): Promise<Protection | undefined> {
  if (rows.start >= trackedFrom) return undefined;
  const firsts = await readAggregates(read, selectOf(reads, { end: rows.end }, "min_time"));
  const series = new Set(await listSeries(read, reads));
  const firstOfAll = firsts.values().reduce(earlier, MAX_TIME);
  return {
    removesFrom: trackedFrom,
    replacesFrom: ({ sourceDevice, column }) => {
      const path = sourceDevice === undefined ? column.series : `${sourceDevice}.${column.series}`;
      const first = series.has(path) ? (firsts.get(path) ?? MAX_TIME) : firstOfAll;
      return first > neededFrom ? trackedFrom : earlier(first, trackedFrom);
    },
    reason:
      "they were kept, because they may have been imported, or their source rows were deleted before the upgrade to 0.7.0",
  };
}
