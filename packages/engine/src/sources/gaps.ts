/*
 * Old and current rows of a device share a row buffer, and later a block. By its first and last time, such a source
 * overlaps the whole history, although it has no row in most of it.
 */

import { lowerBound, type TimeVector } from "@ringtide/tsfile";
import type { Source } from "./source.ts";

/** A source whose time range includes other sources. */
export interface SpanningSource {
  readonly source: Source;
  /** The sources with statistics that begin within its time range, sorted by first time. */
  readonly inside: readonly Source[];
}

/** The rows [from, to) of a source, and their first and last time. */
export interface SourcePart {
  readonly from: number;
  readonly to: number;
  readonly first: number;
  readonly last: number;
}

/** A device that was overwritten thousands of times has as many spanning sources, and dividing them would gain nothing. */
const MAX_SPANNING_SOURCES = 64;

/**
 * Finds the sources of one era whose range includes more than `ratio` times their own rows, those that include the most
 * first. Only rows with statistics count, because the others have to be read in any case.
 */
export function spanningSources(sources: readonly Source[], ratio: number): readonly SpanningSource[] {
  if (sources.length < 2) return [];
  const sorted = sources.filter(hasStatistics).sort((a, b) => a.first - b.first);
  const firsts = new Float64Array(sorted.map(({ first }) => first));
  const rowsBefore = [0];
  for (const [i, { rows }] of sorted.entries()) rowsBefore.push((rowsBefore[i] as number) + rows);
  const found: { readonly source: Source; readonly from: number; readonly to: number; readonly rows: number }[] = [];
  for (const source of sources) {
    if (source.parts !== undefined) continue;
    const from = lowerBound(firsts, source.first + 1);
    const to = lowerBound(firsts, source.last, from);
    const rows = (rowsBefore[to] as number) - (rowsBefore[from] as number);
    if (rows > ratio * source.rows) found.push({ source, from, to, rows });
  }
  return found
    .sort((a, b) => b.rows - a.rows)
    .slice(0, MAX_SPANNING_SOURCES)
    .map(({ source, from, to }) => ({ source, inside: sorted.slice(from, to) }));
}

function hasStatistics(source: Source): boolean {
  return source.parts !== undefined || source.statistics(0) !== undefined;
}

/** Reads the times of a source, and divides it wherever another source lies between two of its rows. */
export async function partsBetweenGaps({ source, inside }: SpanningSource): Promise<readonly SourcePart[]> {
  const { offsets } = (await source.load([])).times as TimeVector;
  const parts: SourcePart[] = [];
  let from = 0;
  const endPartAt = (to: number): void => {
    parts.push({ from, to, first: offsets[from] as number, last: offsets[to - 1] as number });
    from = to;
  };
  for (const { first, last } of inside) {
    const row = lowerBound(offsets, first, from);
    if (row > from && (offsets[row] as number) > last) endPartAt(row);
  }
  endPartAt(offsets.length);
  return parts;
}
