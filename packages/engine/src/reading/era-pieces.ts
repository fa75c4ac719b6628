import type { Pacer } from "@ringtide/common";
import { type ColumnBatch, lowerBound, sliceBatch } from "@ringtide/tsfile";
import type { BlockCounts, SeriesPiece } from "../api.ts";
import { clustersOf, mergeSources, ReadAhead } from "../sources/merge.ts";
import { type Deletion, type Wanted, withoutEmptyRows } from "../sources/source.ts";
import { pointsOfAlone } from "./alone.ts";
import { BlockSummary, type LatePoints, timesOf } from "./block-summary.ts";
import type { EraSources, ReadLimits } from "./eras.ts";
import type { Span, SpanPlan } from "./spans.ts";

/** A read of one series. */
export interface SeriesRead {
  readonly series: Wanted;
  /** The deletions of this series. */
  readonly deletions: readonly Deletion[];
  readonly limits: ReadLimits;
  readonly pacer: Pacer;
  readonly signal: AbortSignal;
  readonly blocks: BlockCounts | undefined;
}

/** A piece in the making: a summary that has all its late points, or points between summarized spans. */
type Part = BlockSummary | ColumnBatch;

interface Overlap extends LatePoints {
  readonly summary: BlockSummary;
  readonly source: Span["source"];
}

/**
 * Produces the pieces of one series in one era. It merges the spans that are read into one stream of points, and cuts
 * that at the edges of the summarized spans. Points inside such a span become part of its statistics.
 */
export class EraPieces {
  readonly #read: SeriesRead;
  readonly #era: EraSources;
  readonly #spans: readonly Span[];
  readonly #summaries: readonly BlockSummary[];
  /** The first summary that may still get late points. */
  #next = 0;

  constructor(read: SeriesRead, era: EraSources, plan: SpanPlan) {
    this.#read = read;
    this.#era = era;
    this.#spans = plan.read;
    this.#summaries = plan.summarized.map((span) => new BlockSummary(span, read.series));
  }

  /** Yields the pieces in time order, several at a time. */
  async *groups(): AsyncGenerator<readonly SeriesPiece[]> {
    // Use one merge for the whole era, so that distant blocks are read together too.
    for await (const batch of this.#pointsOf(this.#spans, this.#era)) {
      const { parts, overlaps } = this.#cut(batch);
      if (overlaps.length > 0) await this.#addLate(overlaps);
      if (parts.length === 1 && parts[0] === batch) yield [{ kind: "points", batch }];
      else yield* this.#finish(parts);
    }
    yield* this.#finish(this.#summaries.slice(this.#next));
  }

  /** Yields the merged points of the spans, which are sorted by first time. Every batch has rows. */
  async *#pointsOf(spans: readonly Span[], era: EraSources): AsyncGenerator<ColumnBatch> {
    if (spans.length === 0) return;
    const { series, deletions, limits, pacer, blocks } = this.#read;
    const needsMerge = spans.some((span) => span.deletions.length > 0) || clustersOf(spans).length < spans.length;
    const batches = needsMerge
      ? mergeSources({
          sources: spans.toSorted((a, b) => a.version - b.version).map(({ source }) => source),
          wanted: [series],
          deletions,
          from: era.from,
          to: era.to,
          descending: false,
          targetRows: limits.targetRows,
          pacer,
          readsAll: true,
          blocks,
        })
      : pointsOfAlone(spans, series, era, limits, pacer, blocks);
    for await (const rows of batches) {
      if (this.#isDue()) await pacer.pace();
      const batch = withoutEmptyRows(rows);
      if (batch.rows > 0) yield batch;
    }
  }

  #cut(batch: ColumnBatch): { readonly parts: readonly Part[]; readonly overlaps: Overlap[] } {
    const { offsets } = timesOf(batch);
    const parts: Part[] = [];
    const overlaps: Overlap[] = [];
    let row = 0;
    for (; this.#next < this.#summaries.length; this.#next++) {
      const summary = this.#summaries[this.#next] as BlockSummary;
      const from = lowerBound(offsets, summary.span.first, row);
      const to = lowerBound(offsets, summary.span.last + 1, from);
      if (from > row) parts.push(sliceBatch(batch, row, from));
      if (to > from) overlaps.push({ summary, source: summary.source, batch, from, to });
      row = to;
      // The next batch may have more points in this span.
      if (row === batch.rows) break;
      parts.push(summary);
    }
    if (row < batch.rows) parts.push(sliceBatch(batch, row, batch.rows));
    return { parts, overlaps };
  }

  async #addLate(overlaps: readonly Overlap[]): Promise<void> {
    const queue = overlaps.filter(({ source }) => !source.hasRegularTimes).reverse();
    for (const overlap of overlaps) if (overlap.source.hasRegularTimes) overlap.summary.addLate(overlap);
    const ahead = new ReadAhead({ wanted: [], readsAll: true });
    for (let next = queue.pop(); next !== undefined; next = queue.pop()) {
      if (this.#isDue()) await this.#read.pacer.pace();
      next.summary.addLate(next, await ahead.load(next.source, [], queue));
    }
  }

  async *#finish(parts: readonly Part[]): AsyncGenerator<readonly SeriesPiece[]> {
    const { base } = this.#era;
    const toMerge = await this.#subtract(parts.filter((part) => part instanceof BlockSummary));
    let pieces: SeriesPiece[] = [];
    for (const part of parts) {
      if (!(part instanceof BlockSummary)) pieces.push({ kind: "points", batch: part });
      else if (toMerge.has(part)) {
        yield pieces;
        pieces = [];
        const { span } = part;
        const spans = [span, ...this.#spans.filter((other) => overlap(span, other))].sort((a, b) => a.first - b.first);
        for await (const batch of this.#pointsOf(spans, { ...this.#era, from: span.first, to: span.last }))
          yield [{ kind: "points", batch }];
      } else {
        const { statistics } = part;
        if (statistics.count > 0) pieces.push({ kind: "statistics", base, statistics });
      }
    }
    yield pieces;
  }

  /**
   * Subtracts deleted and overwritten points. Returns the summaries for which that is not possible: the block shares a
   * time with the stream and may be the newer version, so its span has to be merged again.
   */
  async #subtract(summaries: readonly BlockSummary[]): Promise<ReadonlySet<BlockSummary>> {
    const { series, pacer, blocks } = this.#read;
    const toMerge = new Set<BlockSummary>();
    const queue: BlockSummary[] = [];
    for (const summary of summaries.filter(({ needsValues }) => needsValues).reverse()) {
      if (this.#isDue()) await pacer.pace();
      const { span, sharesTimes } = summary;
      if (sharesTimes && this.#spans.some((other) => other.version < span.version && overlap(span, other)))
        toMerge.add(summary);
      else queue.push(summary);
    }
    const ahead = new ReadAhead({ wanted: [series], readsAll: true, blocks });
    for (let next = queue.pop(); next !== undefined; next = queue.pop()) {
      if (this.#isDue()) await pacer.pace();
      const batch = await ahead.load(next.source, [next.span.column], queue);
      next.subtract(batch);
    }
    return toMerge;
  }

  /** True if the read should yield to the event loop. Throws if it was aborted. */
  #isDue(): boolean {
    this.#read.signal.throwIfAborted();
    return this.#read.pacer.isDue;
  }
}

function overlap(a: Span, b: Span): boolean {
  return a.first <= b.last && b.first <= a.last;
}
