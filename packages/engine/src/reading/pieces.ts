import type { Pacer } from "@ringtide/common";
import { type ColumnBatch, type ColumnStatistics, lowerBound, sliceBatch } from "@ringtide/tsfile";
import type { BlockCounts, PieceRequest, SeriesPiece } from "../api.ts";
import { clustersOf, mergeSources } from "../sources/merge.ts";
import { columnOfSeries, deletionsOf, type Source, type Wanted, withoutEmptyRows } from "../sources/source.ts";
import { pointsOfAlone } from "./alone.ts";
import { countInRange, type DeviceSnapshot, type EraSources, erasOf, type ReadLimits, sourcesOf } from "./eras.ts";

type Asked = Pick<PieceRequest, "range" | "useStatistics" | "signal" | "blocks">;

/** The time range in which one source has points of the series. */
interface Span {
  readonly source: Source;
  readonly version: number;
  readonly first: number;
  readonly last: number;
  readonly statistics: ColumnStatistics | undefined;
}

/** Yields the points of one series in time order. Statistics replace a block's points where they are equivalent. */
export async function* seriesPieces(
  snapshot: DeviceSnapshot,
  series: Wanted,
  asked: Asked,
  limits: ReadLimits,
  pacer: Pacer,
): AsyncGenerator<SeriesPiece> {
  const { range, signal, blocks } = asked;
  signal.throwIfAborted();
  const sources = await sourcesOf(snapshot, range);
  countInRange(blocks, sources, [series], range);
  for (const era of erasOf(sources, [series], range, false)) {
    const replaced: ColumnStatistics[] = [];
    const read: Span[] = [];
    let needsMerge = false;
    for (const cluster of clustersOf(spansOf(era, series))) {
      const statistics = answerOf(cluster, snapshot, series, era, asked);
      if (statistics !== undefined) {
        replaced.push(statistics);
        continue;
      }
      for (const span of cluster) read.push(span);
      needsMerge ||= cluster.length > 1 || deletionsOf((cluster[0] as Span).source, snapshot.deletions).length > 0;
    }
    // Use one merge for the whole era, so that distant blocks are read together too.
    const points = needsMerge
      ? pointsOf(read, snapshot, series, era, limits, pacer, blocks)
      : pointsOfAlone(read, series, era, limits, pacer, blocks);
    yield* inOrder(points, replaced, era.base, asked.signal, pacer);
  }
}

function spansOf({ sources, from, to }: EraSources, series: Wanted): Span[] {
  const spans: Span[] = [];
  sources.forEach((source, version) => {
    const column = columnOfSeries(source, series.id, 0);
    const statistics = source.statistics(column);
    if (statistics?.count === 0) return;
    const first = statistics?.firstTime ?? source.first;
    const last = statistics?.lastTime ?? source.last;
    if (first <= to && last >= from) spans.push({ source, version, first, last, statistics });
  });
  return spans;
}

/** Returns the statistics that can replace a cluster of overlapping spans, or undefined if its points are needed. */
function answerOf(
  cluster: readonly Span[],
  { deletions }: DeviceSnapshot,
  series: Wanted,
  { base, from, to }: EraSources,
  { useStatistics }: Asked,
): ColumnStatistics | undefined {
  const [span] = cluster;
  if (cluster.length !== 1 || span?.statistics === undefined || useStatistics === undefined) return undefined;
  if (span.first < from || span.last > to) return undefined;
  const first = base + BigInt(span.first);
  const last = base + BigInt(span.last);
  const isTouched = deletionsOf(span.source, deletions).some(
    (one) => one.seriesIds.has(series.id) && one.from <= last && one.to >= first,
  );
  return !isTouched && useStatistics(first, last) ? span.statistics : undefined;
}

function pointsOf(
  spans: readonly Span[],
  { deletions }: DeviceSnapshot,
  series: Wanted,
  { from, to }: EraSources,
  { targetRows }: ReadLimits,
  pacer: Pacer,
  blocks: BlockCounts | undefined,
): AsyncGenerator<ColumnBatch> {
  const sources = spans.toSorted((a, b) => a.version - b.version).map(({ source }) => source);
  const descending = false;
  return mergeSources({
    sources,
    wanted: [series],
    deletions,
    from,
    to,
    descending,
    targetRows,
    pacer,
    readsAll: true,
    blocks,
  });
}

/** Interleaves the statistics with the points in time order. */
async function* inOrder(
  batches: AsyncIterable<ColumnBatch>,
  statistics: readonly ColumnStatistics[],
  base: bigint,
  signal: AbortSignal,
  pacer: Pacer,
): AsyncGenerator<SeriesPiece> {
  let next = 0;
  for await (const rows of batches) {
    signal.throwIfAborted();
    if (pacer.isDue) await pacer.pace();
    const batch = withoutEmptyRows(rows);
    const offsets = batch.times?.offsets ?? new Float64Array(0);
    const last = offsets.at(-1) ?? -1;
    let from = 0;
    for (let one = statistics[next]; one !== undefined && one.firstTime < last; one = statistics[++next]) {
      const to = lowerBound(offsets, one.firstTime);
      if (to > from) yield { kind: "points", batch: sliceBatch(batch, from, to) };
      yield { kind: "statistics", base, statistics: one };
      from = to;
    }
    if (from < batch.rows) yield { kind: "points", batch: sliceBatch(batch, from, batch.rows) };
  }
  for (const one of statistics.slice(next)) {
    signal.throwIfAborted();
    if (pacer.isDue) await pacer.pace();
    yield { kind: "statistics", base, statistics: one };
  }
}
