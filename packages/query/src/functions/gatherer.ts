import { aggregateRange, type Column, type ColumnStatistics, type DataType, joinStatistics } from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import type { Gathered, PointsPart } from "./aggregates.ts";
import type { RunOfRows } from "./collector.ts";
import { DistinctValues } from "./distinct-values.ts";
import { joinExtremes, withExtreme } from "./extreme-points.ts";
import { NumberSummary, plainNumbers } from "./number-summary.ts";
import { toDoubles } from "./numbers.ts";
import { RankedValues } from "./ranked-values.ts";
import { joinSpreads, spreadOf } from "./spread.ts";
import { joinTexts, type TextExtremes, withTextsOf } from "./text-extremes.ts";
import { ValueCounts } from "./value-counts.ts";

/** The maximum memory per code unit of a JavaScript string. */
const BYTES_PER_UNIT = 2;

const HOLDS_VALUES =
  "median, percentile and count_distinct hold the values that they read: narrow the paths or the time range";

/** Accounts for the memory of point values that aggregates retain. */
export class KeptPoints {
  readonly #budget: MemoryBudget;
  readonly #keepsTexts: boolean;
  /** False if no function needs the least or the greatest value of a window. */
  readonly needsExtremes: boolean;
  heldBytes = 0;

  /** The first and last texts of windows are retained only for functions that return stored values. */
  constructor(budget: MemoryBudget, keepsTexts: boolean, needsExtremes = true) {
    this.#budget = budget;
    this.#keepsTexts = keepsTexts;
    this.needsExtremes = needsExtremes;
  }

  /**
   * Returns the statistics to retain for a span that follows `before` in a window. Texts may be long, so they are
   * charged to the budget, or dropped if no function needs them.
   */
  kept(span: ColumnStatistics, before: ColumnStatistics | undefined): ColumnStatistics {
    const { first, last } = span;
    if (typeof first !== "string" || typeof last !== "string") return span;
    if (!this.#keepsTexts) return { ...span, first: undefined, last: undefined };
    const replaced = typeof before?.last === "string" ? before.last : undefined;
    const length = last.length + (replaced === undefined ? first.length : -replaced.length);
    this.reserve(length * BYTES_PER_UNIT);
    return span;
  }

  reserve(bytes: number): void {
    this.heldBytes += bytes;
    this.#budget.reserve(bytes);
  }

  /** Like `reserve`, for aggregates whose memory grows with the points of their windows. */
  readonly hold = (bytes: number): void => {
    this.heldBytes += bytes;
    this.#budget.reserve(bytes, HOLDS_VALUES);
  };

  release(bytes = this.heldBytes): void {
    this.heldBytes -= bytes;
    this.#budget.release(bytes);
  }
}

/** The number of rows that are summed naively. The sums of these runs are then added with compensation. */
const SUMMED_ROWS = 4096;

/** False for the summaries that hold the values of their points. Moving those between threads would gain nothing. */
export function isJoinable(part: PointsPart | undefined): boolean {
  return part !== "counts" && part !== "ranked" && part !== "distinct";
}

const NO_PARTS: ReadonlySet<PointsPart> = new Set();

/**
 * Adds the points of a column to window summaries. Points arrive in time order, as runs of rows or as span statistics.
 * The overhead of a run is per window, not per point.
 */
export class Gatherer {
  /** True when statistics are enough for all functions. */
  readonly takesStatistics: boolean;
  readonly #points: KeptPoints;
  readonly #parts: ReadonlySet<PointsPart>;
  readonly #spare: NumberSummary[] = [];
  /** The most recent column, cached as DOUBLE. */
  #doubles: { readonly of: Column; readonly column: Column } | undefined;

  /** `parts` lists the summaries that the functions need in addition to statistics. */
  constructor(points: KeptPoints, parts: ReadonlySet<PointsPart> = NO_PARTS) {
    this.#points = points;
    this.#parts = parts;
    this.takesStatistics = parts.size === 0;
  }

  /** May change `before`. */
  withRows(before: Gathered | undefined, column: Column, run: RunOfRows): Gathered | undefined {
    const { times, from, to } = run;
    const numbers = this.takesStatistics && from < to ? plainNumbers(column, to - from) : undefined;
    if (numbers === undefined) return this.#withAnyRows(before, column, run);
    let summary: NumberSummary;
    if (before === undefined) {
      summary = this.#spare.pop() ?? new NumberSummary();
      summary.begin(times.base, times.offsets[from] as number, numbers[from] as number);
    } else summary = before instanceof NumberSummary ? before : NumberSummary.after(before);
    summary.add(numbers, times, from, to, this.#points.needsExtremes);
    return summary;
  }

  /** Takes back a summary that is no longer used. Creating one costs as much as adding dozens of rows. */
  recycle(gathered: Gathered | undefined): void {
    if (gathered instanceof NumberSummary) this.#spare.push(gathered);
  }

  #withAnyRows(before: Gathered | undefined, column: Column, { times, from, to }: RunOfRows): Gathered | undefined {
    let gathered = before;
    for (let at = from; at < to; at += SUMMED_ROWS) {
      const end = Math.min(to, at + SUMMED_ROWS);
      const span = aggregateRange(column, times, at, end);
      const { spread, counts, texts } = gathered ?? {};
      gathered = this.withSpan(gathered, times.base, span);
      if (this.#parts.size === 0 || span.count === 0 || gathered === undefined) continue;
      gathered = {
        ...gathered,
        ...(this.#parts.has("spread") && { spread: this.#spread(spread, column, [at, end], span) }),
        ...(this.#parts.has("texts") && { texts: this.#texts(texts, column, at, end) }),
        ...(this.#parts.has("counts") && { counts: counts ?? this.#newCounts(column.type) }),
      };
      gathered.counts?.add(column, times, at, end);
      gathered = this.#withValues(gathered, column, { times, from: at, to: end }, span);
    }
    return gathered;
  }

  #withValues(before: Gathered, column: Column, run: RunOfRows, { min, max }: ColumnStatistics): Gathered {
    const parts = this.#parts;
    let gathered = before;
    if (parts.has("least")) gathered = { ...gathered, least: withExtreme("least", before.least, min, column, run) };
    if (parts.has("greatest"))
      gathered = { ...gathered, greatest: withExtreme("greatest", before.greatest, max, column, run) };
    if (parts.has("ranked") && before.ranked === undefined)
      gathered = { ...gathered, ranked: new RankedValues(this.#points.hold) };
    if (parts.has("distinct") && before.distinct === undefined)
      gathered = { ...gathered, distinct: new DistinctValues(this.#points.hold) };
    gathered.ranked?.add(column, run.from, run.to);
    gathered.distinct?.add(column, run.from, run.to);
    return gathered;
  }

  /** Merges one summary of another series' window into `before`, which is undefined or a result of this method. */
  withSeries(before: Gathered | undefined, other: Gathered, part: PointsPart | undefined): Gathered {
    const { firstBase, lastBase, statistics, counts, ranked, distinct } = other;
    const joined: Gathered = before ?? {
      ...{ firstBase, lastBase, statistics },
      ...(part === "counts" && counts !== undefined && { counts: this.#newCounts(counts.type) }),
      ...(part === "ranked" && { ranked: new RankedValues(this.#points.hold) }),
      ...(part === "distinct" && { distinct: new DistinctValues(this.#points.hold) }),
    };
    if (counts !== undefined) joined.counts?.join(counts);
    if (ranked !== undefined) joined.ranked?.join(ranked);
    if (distinct !== undefined) joined.distinct?.join(distinct);
    return joined;
  }

  /** Appends the summary of later points of the same series. Both must have only parts for which `isJoinable` holds. */
  withLater(before: Gathered | undefined, later: Gathered): Gathered | undefined {
    const joined = this.withSpan(before, later.lastBase, later.statistics);
    if (joined === undefined) return undefined;
    const firstBase = before?.firstBase ?? later.firstBase;
    if (this.takesStatistics) return joined.firstBase === firstBase ? joined : { ...joined, firstBase };
    const spread = before?.spread && later.spread ? joinSpreads(before.spread, later.spread) : later.spread;
    const texts = later.texts && this.#charged(before?.texts, joinTexts(before?.texts, later.texts));
    const least = joinExtremes("least", before?.least, later.least);
    const greatest = joinExtremes("greatest", before?.greatest, later.greatest);
    return { ...joined, firstBase, least, greatest, ...(spread && { spread }), ...(texts && { texts }) };
  }

  withSpan(before: Gathered | undefined, base: bigint, span: ColumnStatistics): Gathered | undefined {
    if (span.count === 0) return before;
    const statistics = this.#points.kept(span, before?.statistics);
    if (before === undefined) return { firstBase: base, lastBase: base, statistics };
    const joined = joinStatistics(before.statistics, statistics);
    // Spreading an object is slow, and this runs for every block.
    if (this.takesStatistics) return { firstBase: before.firstBase, lastBase: base, statistics: joined };
    return { ...before, lastBase: base, statistics: joined };
  }

  #newCounts(type: DataType): ValueCounts {
    return new ValueCounts(type, (bytes) => this.#points.reserve(bytes));
  }

  #texts(before: TextExtremes | undefined, column: Column, from: number, to: number): TextExtremes {
    return this.#charged(before, withTextsOf(before, column, from, to));
  }

  #charged(before: TextExtremes | undefined, texts: TextExtremes): TextExtremes {
    const lengthOf = (one?: TextExtremes) => (one === undefined ? 0 : one.least.length + one.greatest.length);
    this.#points.reserve((lengthOf(texts) - lengthOf(before)) * BYTES_PER_UNIT);
    return texts;
  }

  #spread(
    before: Gathered["spread"],
    column: Column,
    [from, to]: readonly [number, number],
    span: ColumnStatistics,
  ): NonNullable<Gathered["spread"]> {
    if (this.#doubles?.of !== column)
      this.#doubles = { of: column, column: toDoubles(column, (rows) => new Float64Array(rows)) };
    const spread = spreadOf(this.#doubles.column, from, to, span);
    return before === undefined ? spread : joinSpreads(before, spread);
  }
}
