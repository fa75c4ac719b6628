import type { Pacer } from "@ringtide/common";
import { type ColumnBatch, lowerBound, sliceBatch } from "@ringtide/tsfile";
import type { BlockCounts } from "../api.ts";
import { MAX_TARGETS, ReadAhead } from "../sources/merge.ts";
import { columnOfSeries, type Source, spreadToWanted, type Wanted } from "../sources/source.ts";
import type { EraSources, ReadLimits } from "./eras.ts";

/**
 * Reads one series from blocks that need no merge: they are in time order, do not overlap, and have no deletions. This
 * fast path exists because merging a block costs more than evaluating a function over its points.
 */
export async function* pointsOfAlone(
  blocks: readonly { readonly source: Source }[],
  series: Wanted,
  { from, to }: EraSources,
  { targetRows }: ReadLimits,
  pacer: Pacer,
  counts: BlockCounts | undefined,
): AsyncGenerator<ColumnBatch> {
  const maxRows = targetRows * MAX_TARGETS;
  const wanted = [series];
  const ahead = new ReadAhead({ wanted, readsAll: true, blocks: counts });
  const queue = blocks.toReversed();
  for (let next = queue.pop(); next !== undefined; next = queue.pop()) {
    if (pacer.isDue) await pacer.pace();
    const { source } = next;
    const columns = [columnOfSeries(source, series.id, 0)];
    const batch = spreadToWanted(await ahead.load(source, columns, queue), wanted, columns);
    const offsets = batch.times?.offsets ?? new Float64Array(0);
    const end = lowerBound(offsets, to + 1);
    for (let begin = lowerBound(offsets, from); begin < end; begin += maxRows)
      yield sliceBatch(batch, begin, Math.min(end, begin + maxRows));
  }
}
