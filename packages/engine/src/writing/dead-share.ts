import { assert } from "@ringtide/common";
import { MIN_TIME, type TimeVector } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import { DeletedRows, type Deletion, type Deletions, deletionsOf, type Source } from "../sources/source.ts";
import { nextStep, pointsOf, pointsOfColumn, type Search, sampleOf } from "./file-sample.ts";

/** Returns the time before which a device's points have expired, or undefined if none have. */
export type Cutoffs = (deviceId: number) => bigint | undefined;

/** Estimates the share of a file's points that are dead: deleted, or expired. It reads the index of the file's sample. */
export async function deadShare(
  file: DataFile,
  deletions: Deletions,
  cutoffs: Cutoffs,
  search: Search,
): Promise<number> {
  const sample = await sampleOf(file, search);
  const mayHaveDead = (id: number) =>
    (cutoffs(id) ?? MIN_TIME) > file.minTime || deletions.of(id).some((one) => affects(one, file));
  if (!sample.some(({ id }) => mayHaveDead(id))) return 0;
  let points = 0;
  let dead = 0;
  for (const { id, weight } of sample) {
    const cutoff = cutoffs(id) ?? MIN_TIME;
    for (const source of await file.sources(id)) {
      const removing = [...deletionsOf(source, deletions.of(id)), ...expiryOf(source, id, cutoff)];
      points += weight * pointsOf(source);
      if (removing.length > 0) dead += weight * (await removedPoints(source, removing));
      await nextStep(search);
    }
  }
  return dead === 0 ? 0 : dead / points;
}

/** False only if the deletion certainly removes nothing from the file. */
export function affects(deletion: Pick<Deletion, "index" | "from" | "to">, file: DataFile): boolean {
  return deletion.index > file.record.index && file.mayHaveTimes(deletion);
}

/** Expresses the expired points of a source as a deletion. */
function expiryOf({ base, first, seriesIds }: Source, deviceId: number, cutoff: bigint): readonly Deletion[] {
  if (cutoff <= base + BigInt(first)) return [];
  const index = Number.POSITIVE_INFINITY;
  return [{ index, deviceId, seriesIds: new Set(seriesIds), from: MIN_TIME, to: cutoff - 1n }];
}

async function removedPoints(source: Source, deletions: readonly Deletion[]): Promise<number> {
  const times = await timesFor(source, deletions);
  const deleted = new DeletedRows(times, deletions);
  return source.seriesIds.reduce((points, id, column) => {
    const rows = deleted.of(id).reduce((sum, { from, to }) => sum + to - from, 0);
    return rows === 0 ? points : points + (pointsOfColumn(source, column) * rows) / times.offsets.length;
  }, 0);
}

/**
 * Returns times that represent the source's rows. The real times are read only if the start of the source is removed,
 * as by a TTL: one late row stretches a block far into the past, and the estimate would then cause one rewrite after
 * another. A wrong estimate for other deletions causes at most one.
 */
async function timesFor(source: Source, deletions: readonly Deletion[]): Promise<TimeVector> {
  const { base, first, last, rows } = source;
  const [firstTime, lastTime] = [base + BigInt(first), base + BigInt(last)];
  const partial = deletions.filter(({ from, to }) => from > firstTime || to < lastTime);
  if (partial.length === 0) return { base, offsets: Float64Array.of(first) };
  if (source.hasRegularTimes === true || partial.every(({ from }) => from > firstTime))
    return { base, offsets: new Float64Array(rows).map((_, row) => first + ((last - first) * row) / (rows - 1)) };
  const { times } = await source.load([]);
  assert(times !== undefined, "a source has times");
  return times;
}
