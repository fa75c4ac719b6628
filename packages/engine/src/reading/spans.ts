import { type ColumnStatistics, lowerBound } from "@ringtide/tsfile";
import type { PieceRequest } from "../api.ts";
import { clustersOf } from "../sources/merge.ts";
import { columnOfSeries, type Deletion, deletionsOver, type Source, type Wanted } from "../sources/source.ts";
import type { EraSources } from "./eras.ts";

/** The time range in which one source has points of a series. */
export interface Span {
  readonly source: Source;
  readonly column: number;
  /** Newer sources have a greater version. */
  readonly version: number;
  readonly first: number;
  readonly last: number;
  /** The stored statistics, if the caller accepts statistics for this span. They include deleted points. */
  readonly statistics: ColumnStatistics | undefined;
  /** The deletions that may remove some of these points, oldest first. */
  readonly deletions: readonly Deletion[];
}

export interface SummarizedSpan extends Span {
  readonly statistics: ColumnStatistics;
}

/** The spans of a series in one era. Both lists are sorted by first time. */
export interface SpanPlan {
  /** The spans that are answered with statistics. They do not overlap each other. */
  readonly summarized: readonly SummarizedSpan[];
  /** The spans whose points are read. They may overlap any other span. */
  readonly read: readonly Span[];
}

/** Decides which spans to read. Of overlapping spans it reads the sparse ones, which usually hold the late rows. */
export function planSpans(
  era: EraSources,
  series: Wanted,
  deletions: readonly Deletion[],
  { useStatistics, keepsGaps }: Pick<PieceRequest, "useStatistics" | "keepsGaps">,
): SpanPlan {
  const summarized: SummarizedSpan[] = [];
  const read: Span[] = [];
  for (const cluster of clustersOf(spansOf(era, series, deletions, useStatistics))) {
    const sparse = cluster.length === 1 ? undefined : sparseOf(cluster.filter(hasStatistics));
    for (const span of cluster) {
      const needsPoints = keepsGaps === true && (cluster.length > 1 || span.deletions.length > 0);
      if (hasStatistics(span) && !sparse?.has(span) && !needsPoints) summarized.push(span);
      else read.push(span);
    }
  }
  return { summarized, read };
}

function hasStatistics(span: Span): span is SummarizedSpan {
  return span.statistics !== undefined;
}

/** Omits the sources that have no points in the range, or whose points one deletion removes. */
function spansOf(
  { base, sources, from, to }: EraSources,
  series: Wanted,
  all: readonly Deletion[],
  useStatistics: PieceRequest["useStatistics"],
): Span[] {
  const spans: Span[] = [];
  sources.forEach((source, version) => {
    const column = columnOfSeries(source, series.id, 0);
    const stored = source.statistics(column);
    const first = stored?.firstTime ?? source.first;
    const last = stored?.lastTime ?? source.last;
    if (stored?.count === 0 || first > to || last < from) return;
    const firstTime = base + BigInt(first);
    const lastTime = base + BigInt(last);
    const deletions = deletionsOver(all, source.index, firstTime, lastTime);
    if (deletions.some((one) => one.from <= firstTime && one.to >= lastTime)) return;
    const isAccepted = stored !== undefined && first >= from && last <= to && useStatistics?.(firstTime, lastTime);
    spans.push({ source, column, version, first, last, statistics: isAccepted ? stored : undefined, deletions });
  });
  return spans;
}

/**
 * Chooses the disjoint spans that have the most points together (weighted interval scheduling), and returns the others.
 * Of equal spans it chooses the oldest, whose overwritten points are the cheapest to subtract.
 */
function sparseOf(spans: readonly SummarizedSpan[]): ReadonlySet<Span> {
  const byEnd = spans.toSorted((a, b) => a.last - b.last || a.version - b.version);
  const ends = new Float64Array(byEnd.map(({ last }) => last));
  // points[n] is the best result among the first n spans.
  const points = [0];
  byEnd.forEach(({ first, statistics }, n) => {
    points.push(Math.max(points[n] as number, statistics.count + (points[lowerBound(ends, first)] as number)));
  });
  const sparse = new Set<Span>();
  let chosenFrom = Number.POSITIVE_INFINITY;
  for (let n = byEnd.length; n > 0; n--) {
    const span = byEnd[n - 1] as Span;
    if (span.last >= chosenFrom || points[n] === points[n - 1]) sparse.add(span);
    else chosenFrom = span.first;
  }
  return sparse;
}
