import { assert } from "@ringtide/common";
import type { AggregateName } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  type ColumnStatistics,
  columnAt,
  columnFromValues,
  ERA_SPAN,
  eraOf,
  lowerBound,
  reverseBatch,
  sharedMemory,
  type TimeVector,
  type Value,
} from "@ringtide/tsfile";
import {
  type Aggregate,
  aggregateOf,
  type Gathered,
  madeFrom,
  type PointsPart,
  pointsPartOf,
} from "../functions/aggregates.ts";
import type { RunOfRows } from "../functions/collector.ts";
import { Gatherer, type KeptPoints } from "../functions/gatherer.ts";
import { isRankedByRows } from "../functions/text-extremes.ts";
import type { AggregateColumn, AggregateItem, ResolvedSeries } from "../model.ts";
import { rowsPerBatch } from "./merge.ts";
import { firstWhere, type WindowEdges, type WindowGrid } from "./window-grid.ts";

/** The edges of consecutive windows of a chunk, starting at index `at` in the chunk. */
interface EdgesInChunk extends WindowEdges {
  readonly at: number;
}

/** A chunk of windows [from, to) of a grid, into which the points of all series are aggregated together. */
export class WindowChunk {
  readonly grid: WindowGrid;
  readonly from: number;
  readonly to: number;
  readonly points: KeptPoints;
  #base: bigint | undefined;
  #edges: EdgesInChunk = { at: 0, firsts: new Float64Array(0), lasts: new Float64Array(0) };

  constructor(grid: WindowGrid, from: number, to: number, points: KeptPoints) {
    this.grid = grid;
    this.from = from;
    this.to = to;
    this.points = points;
  }

  /**
   * Returns the edges of the windows that overlap the era at `base`. The last result is cached, because usually all
   * rows are in one era.
   */
  edgesIn(base: bigint): EdgesInChunk {
    if (this.#base === base) return this.#edges;
    const from = Math.max(this.from, this.grid.firstEndingFrom(base));
    const to = Math.min(this.to, this.grid.lastBeginningBy(base + ERA_SPAN - 1n) + 1);
    this.#base = base;
    this.#edges = { at: from - this.from, ...this.grid.edges(from, Math.max(from, to), base) };
    return this.#edges;
  }

  /** True if each window contains either all of a time span or none of it. The times are offsets from `base`. */
  canTakeWhole(base: bigint, first: number, last: number): boolean {
    if (this.grid.count === 1) return true;
    const { firsts, lasts } = this.edgesIn(base);
    const low = lowerBound(lasts, first);
    const high = lowerBound(firsts, last + 1) - 1;
    return low > high || ((firsts[high] as number) <= first && (lasts[low] as number) >= last);
  }

  /** Calls `add` for each window that contains some of the rows [from, end), with its index in the chunk and its rows. */
  cut(times: TimeVector, from: number, end: number, add: (window: number, run: RunOfRows) => void): void {
    const { base, offsets } = times;
    const { at, firsts, lasts } = this.edgesIn(base);
    let row = from;
    for (let i = 0; row < end; i++) {
      i = lowerBoundNear(lasts, offsets[row] as number, i, lasts.length);
      if (i >= lasts.length) return;
      // `row` does not advance to the window's end, because overlapping windows need the same rows again.
      row = lowerBoundNear(offsets, firsts[i] as number, row, end);
      const last = lasts[i] as number;
      const to = (offsets[end - 1] as number) <= last ? end : lowerBoundNear(offsets, last + 1, row, end);
      if (to > row) add(at + i, { times, from: row, to });
    }
  }
}

/** Provides the aggregate values of windows as columns. */
export type WindowValues = Pick<WindowState, "column">;

/** The maximum cells (rows × columns) per batch, which is a few milliseconds of work. */
const MAX_CELLS = 65536;

/** Returns the maximum windows in a batch with this many columns. */
export function windowsPerBatch(columns: number): number {
  return rowsPerBatch(columns, MAX_CELLS);
}

/**
 * Yields windows [from, to) of a grid as rows, with each window's label as the timestamp. Each column is one function
 * of one series. Batches stay within one era.
 */
export function* assembleWindows(
  grid: WindowGrid,
  from: number,
  to: number,
  columns: readonly AggregateColumn[],
  stateOf: (series: number) => WindowValues | undefined,
  descending: boolean,
): Generator<ColumnBatch> {
  const most = windowsPerBatch(columns.length);
  let low = from;
  let high = to;
  while (low < high) {
    const [begin, end] = descending ? [runBack(grid, low, high, most), high] : [low, runOn(grid, low, high, most)];
    const base = eraOf(grid.label(begin));
    const offsets = grid.labels(begin, end, base);
    const allocate = sharedMemory(
      columns.map(({ type }) => type),
      end - begin,
    );
    const values = columns.map((column) => {
      const state = stateOf(column.series);
      assert(state !== undefined, "every series of a column was read");
      return state.column(column, [begin, end], allocate);
    });
    const batch: ColumnBatch = { rows: end - begin, times: { base, offsets }, columns: values };
    yield descending ? reverseBatch(batch) : batch;
    if (descending) high = begin;
    else low = end;
  }
}

/**
 * Returns the end of a batch that starts at window `low`: at most `most` windows, with (ascending) labels in one era.
 */
function runOn(grid: WindowGrid, low: number, high: number, most: number): number {
  const era = eraOf(grid.label(low));
  return firstWhere(low + 1, Math.min(high, low + most), (window) => eraOf(grid.label(window)) !== era);
}

/** Returns the start of a batch that ends before window `high`: at most `most` windows, with labels in one era. */
function runBack(grid: WindowGrid, low: number, high: number, most: number): number {
  const era = eraOf(grid.label(high - 1));
  return firstWhere(Math.max(low, high - most), high - 1, (window) => eraOf(grid.label(window)) === era);
}

type Allocate = ReturnType<typeof sharedMemory>;

/** The approximate memory per window and series. */
export const WINDOW_BYTES = 288;

/** Accumulates one series' points in the windows of a chunk. Points must arrive in time order. */
export class WindowState {
  readonly #chunk: WindowChunk;
  readonly #gatherer: Gatherer;
  /** One summary per window, or undefined for an empty window. */
  readonly #gathered: (Gathered | undefined)[];

  /** `parts` lists the summaries that the functions need in addition to statistics. */
  constructor(chunk: WindowChunk, parts?: ReadonlySet<PointsPart>) {
    this.#chunk = chunk;
    this.#gatherer = new Gatherer(chunk.points, parts);
    this.#gathered = new Array(chunk.to - chunk.from).fill(undefined);
  }

  /** Merges the states of several series for an aggregate that cannot be folded. The result supports no other. */
  static joined(states: readonly WindowState[], name: AggregateName): WindowState {
    const [first] = states;
    assert(first !== undefined, "there is at least one state to merge");
    if (states.length === 1) return first;
    const joined = new WindowState(first.#chunk);
    const part = aggregateOf(name).madeFrom;
    for (const state of states)
      for (const [at, window] of state.#gathered.entries())
        if (window !== undefined)
          joined.#gathered[at] = joined.#gatherer.withSeries(joined.#gathered[at], window, part);
    return joined;
  }

  /** True when statistics are enough for all functions. */
  get takesStatistics(): boolean {
    return this.#gatherer.takesStatistics;
  }

  /** Adds a span for which `canTakeWhole` was true. */
  addStatistics(base: bigint, statistics: ColumnStatistics): void {
    if (statistics.count === 0) return;
    if (this.#chunk.grid.count === 1) {
      this.#gathered[0] = this.#gatherer.withSpan(this.#gathered[0], base, statistics);
      return;
    }
    const { at, firsts, lasts } = this.#chunk.edgesIn(base);
    for (let i = lowerBound(lasts, statistics.lastTime); (firsts[i] as number) <= statistics.firstTime; i++)
      this.#gathered[at + i] = this.#gatherer.withSpan(this.#gathered[at + i], base, statistics);
  }

  /** Adds the batch's column at index `at`. */
  addBatch(batch: ColumnBatch, at: number): void {
    if (batch.times !== undefined) this.addRows(batch.times, columnAt(batch, at));
  }

  addRows(times: TimeVector, column: Column): void {
    this.#chunk.cut(times, 0, times.offsets.length, (window, run) => this.addRun(window, column, run));
  }

  /** Adds rows that `WindowChunk.cut` has assigned to a window. */
  addRun(window: number, column: Column, run: RunOfRows): void {
    this.#gathered[window] = this.#gatherer.withRows(this.#gathered[window], column, run);
  }

  /** One summary per window of the chunk, or undefined for an empty window. */
  get summaries(): readonly (Gathered | undefined)[] {
    return this.#gathered;
  }

  /** Adds the summary of later points in a window, which is numbered within the chunk. */
  addLater(window: number, later: Gathered): void {
    this.#gathered[window] = this.#gatherer.withLater(this.#gathered[window], later);
  }

  /** Forgets all points, so that the state can serve the same series of another device. */
  clear(): void {
    const gathered = this.#gathered;
    for (let window = 0; window < gathered.length; window++) {
      this.#gatherer.recycle(gathered[window]);
      gathered[window] = undefined;
    }
  }

  /** Returns the function's values for windows [from, to) of the grid. */
  values(name: AggregateName, from: number, to: number): (Value | undefined)[] {
    const { value, withoutPoints } = aggregateOf(name);
    const values: (Value | undefined)[] = [];
    for (let at = from - this.#chunk.from; at < to - this.#chunk.from; at++) {
      const gathered = this.#gathered[at];
      values.push(gathered === undefined ? withoutPoints : value(gathered));
    }
    return values;
  }

  /** Returns the function's value in one window, which is numbered within the chunk. */
  value(aggregate: Aggregate, window: number): Value | undefined {
    const gathered = this.#gathered[window];
    return gathered === undefined ? aggregate.withoutPoints : aggregate.value(gathered);
  }

  column({ name, type }: AggregateColumn, [from, to]: readonly [number, number], allocate: Allocate): Column {
    return columnFromValues(type, this.values(name, from, to), allocate);
  }
}

/** Creates a state for each series, which keeps the summaries that its functions need. */
export function statesOf(
  chunk: WindowChunk,
  series: readonly ResolvedSeries[],
  items: readonly AggregateItem[],
): readonly WindowState[] {
  return partsOfSeries(series, items).map((parts) => new WindowState(chunk, parts));
}

/** For each series, what the functions need besides statistics. */
export function partsOfSeries(
  series: readonly ResolvedSeries[],
  items: readonly AggregateItem[],
): (ReadonlySet<PointsPart> | undefined)[] {
  const hasStrings = series.some(({ type }) => isRankedByRows(type));
  const demanding = items.filter(({ name }) => pointsPartOf(name, hasStrings) !== undefined);
  if (demanding.length === 0) return series.map(() => undefined);
  return series.map(({ patterns, type }) => {
    const own = demanding.filter(({ pattern }) => patterns.includes(pattern));
    return madeFrom(own, isRankedByRows(type));
  });
}

/** Aggregates rows into all windows of a chunk. The rows must ascend in time, and have one column per state. */
export async function gatherRows(
  batches: AsyncIterable<ColumnBatch>,
  states: readonly Pick<WindowState, "addBatch">[],
): Promise<void> {
  for await (const batch of batches) for (const [at, state] of states.entries()) state.addBatch(batch, at);
}

/** Like `lowerBound`, but uses exponential search, because the position is usually near. */
function lowerBoundNear(offsets: Float64Array, bound: number, from: number, end: number): number {
  if (from >= end || (offsets[from] as number) >= bound) return from;
  let low = from;
  let step = 1;
  while (low + step < end && (offsets[low + step] as number) < bound) {
    low += step;
    step *= 2;
  }
  return lowerBound(offsets, bound, low + 1, Math.min(low + step, end));
}
