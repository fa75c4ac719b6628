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
import { aggregateOf, type Gathered, madeFrom, type PointsPart } from "../functions/aggregates.ts";
import { Gatherer, type KeptPoints } from "../functions/gatherer.ts";
import { isRankedByRows } from "../functions/text-extremes.ts";
import type { AggregateColumn, AggregateItem, ResolvedSeries } from "../model.ts";
import { rowsPerBatch } from "./merge.ts";
import { firstWhere, type WindowEdges, type WindowGrid } from "./window-grid.ts";

/** The edges of some windows of a chunk. The first of them has position `at` in the chunk. */
interface EdgesInChunk extends WindowEdges {
  readonly at: number;
}

/** Windows [from, to) of a grid. The points of all series are gathered in them together. */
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
   * The edges of the windows that touch the era starting at `base`. The last answer is kept, because mostly all rows
   * are in one era.
   */
  edgesIn(base: bigint): EdgesInChunk {
    if (this.#base === base) return this.#edges;
    const from = Math.max(this.from, this.grid.firstEndingFrom(base));
    const to = Math.min(this.to, this.grid.lastBeginningBy(base + ERA_SPAN - 1n) + 1);
    this.#base = base;
    this.#edges = { at: from - this.from, ...this.grid.edges(from, Math.max(from, to), base) };
    return this.#edges;
  }

  /** Calls `add` for each window that has some of the rows: those in [from, to). Windows are numbered within the chunk. */
  cut({ base, offsets }: TimeVector, add: (window: number, from: number, to: number) => void): void {
    const { at, firsts, lasts } = this.edgesIn(base);
    let row = 0;
    for (let i = 0; row < offsets.length; i++) {
      i = lowerBoundNear(lasts, offsets[row] as number, i);
      if (i >= lasts.length) return;
      // `row` does not jump to the end: overlapping windows need the same rows again.
      row = lowerBoundNear(offsets, firsts[i] as number, row);
      const to = lowerBoundNear(offsets, (lasts[i] as number) + 1, row);
      if (to > row) add(at + i, row, to);
    }
  }
}

/** Gives the values of windows. */
export type WindowValues = Pick<WindowState, "column">;

/** The most cells (rows × columns) of a batch: a few milliseconds of work. */
const MAX_CELLS = 65536;

/** Windows of a batch with this many columns. */
export function windowsPerBatch(columns: number): number {
  return rowsPerBatch(columns, MAX_CELLS);
}

/**
 * Windows [from, to) of a grid as rows. The time of a row is the window's label. Each column is one function of one
 * series. Batches stay within an era.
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
 * Where a batch that begins with the window `low` ends: after at most `most` windows, with labels in one era. Labels
 * ascend.
 */
function runOn(grid: WindowGrid, low: number, high: number, most: number): number {
  const era = eraOf(grid.label(low));
  return firstWhere(low + 1, Math.min(high, low + most), (window) => eraOf(grid.label(window)) !== era);
}

/** Where a batch that ends before the window `high` begins: at most `most` windows earlier, with labels in one era. */
function runBack(grid: WindowGrid, low: number, high: number, most: number): number {
  const era = eraOf(grid.label(high - 1));
  return firstWhere(Math.max(low, high - most), high - 1, (window) => eraOf(grid.label(window)) === era);
}

/** Allocates the memory of a column. */
type Allocate = ReturnType<typeof sharedMemory>;

/** Memory of one window of one series, roughly. */
export const WINDOW_BYTES = 288;

/** The points of one series in the windows of a chunk, as far as they were added. They come in order of time. */
export class WindowState {
  readonly #chunk: WindowChunk;
  readonly #gatherer: Gatherer;
  /** By window; undefined for windows without points. */
  readonly #gathered: (Gathered | undefined)[];

  /** `parts` is what functions need besides the statistics of the points. */
  constructor(chunk: WindowChunk, parts?: ReadonlySet<PointsPart>) {
    this.#chunk = chunk;
    this.#gatherer = new Gatherer(chunk.points, parts);
    this.#gathered = new Array(chunk.to - chunk.from).fill(undefined);
  }

  /** The values of all series, counted together. Functions of a joined state can need nothing else. */
  static joined(states: readonly WindowState[]): WindowState {
    const [first] = states;
    assert(first !== undefined, "points come from a series");
    if (states.length === 1) return first;
    const joined = new WindowState(first.#chunk);
    for (const state of states)
      for (const [at, window] of state.#gathered.entries()) if (window !== undefined) joined.#join(at, window);
    return joined;
  }

  #join(at: number, { counts, ...window }: Gathered): void {
    assert(counts !== undefined, "joined states have counted values");
    const joined = this.#gathered[at]?.counts ?? this.#gatherer.newCounts(counts.type);
    joined.join(counts);
    this.#gathered[at] = { ...window, counts: joined };
  }

  /** True when statistics are enough for all functions. */
  get takesStatistics(): boolean {
    return this.#gatherer.takesStatistics;
  }

  /** True when each window contains either all of the span or nothing of it. */
  canTakeWhole(first: bigint, last: bigint): boolean {
    const { grid } = this.#chunk;
    const low = grid.firstEndingFrom(first);
    const high = grid.lastBeginningBy(last);
    return low > high || (grid.first(high) <= first && grid.last(low) >= last);
  }

  /** Adds a span for which `canTakeWhole` was true. */
  addStatistics(base: bigint, statistics: ColumnStatistics): void {
    if (statistics.count === 0) return;
    const { grid, from, to } = this.#chunk;
    if (grid.count === 1) {
      this.#gathered[0] = this.#gatherer.withSpan(this.#gathered[0], base, statistics);
      return;
    }
    const first = base + BigInt(statistics.firstTime);
    const last = base + BigInt(statistics.lastTime);
    const high = Math.min(grid.lastBeginningBy(first), to - 1);
    for (let at = Math.max(grid.firstEndingFrom(last), from) - from; at <= high - from; at++)
      this.#gathered[at] = this.#gatherer.withSpan(this.#gathered[at], base, statistics);
  }

  /** Adds the column at that position. */
  addBatch(batch: ColumnBatch, at: number): void {
    if (batch.times !== undefined) this.addRows(batch.times, columnAt(batch, at));
  }

  addRows(times: TimeVector, column: Column): void {
    this.#chunk.cut(times, (at, from, to) => {
      this.#gathered[at] = this.#gatherer.withRows(this.#gathered[at], column, { times, from, to });
    });
  }

  /** The function's values in windows [from, to) of the grid. */
  values(name: AggregateName, from: number, to: number): (Value | undefined)[] {
    const { value, withoutPoints } = aggregateOf(name);
    const values: (Value | undefined)[] = [];
    for (let at = from - this.#chunk.from; at < to - this.#chunk.from; at++) {
      const gathered = this.#gathered[at];
      values.push(gathered === undefined ? withoutPoints : value(gathered));
    }
    return values;
  }

  column({ name, type }: AggregateColumn, [from, to]: readonly [number, number], allocate: Allocate): Column {
    return columnFromValues(type, this.values(name, from, to), allocate);
  }
}

/** A state for each series, which keeps what the functions of the items need. */
export function statesOf(
  chunk: WindowChunk,
  series: readonly ResolvedSeries[],
  items: readonly AggregateItem[],
): readonly WindowState[] {
  const hasStrings = series.some(({ type }) => isRankedByRows(type));
  const demanding = items.filter(({ name }) => madeFrom([{ name }], hasStrings).size > 0);
  if (demanding.length === 0) return series.map(() => new WindowState(chunk));
  return series.map(({ patterns, type }) => {
    const own = demanding.filter(({ pattern }) => patterns.includes(pattern));
    return new WindowState(chunk, madeFrom(own, isRankedByRows(type)));
  });
}

/** Gathers rows in all windows of a chunk. They come in ascending order of time, and have a column for each state. */
export async function gatherRows(
  batches: AsyncIterable<ColumnBatch>,
  states: readonly Pick<WindowState, "addBatch">[],
): Promise<void> {
  for await (const batch of batches) for (const [at, state] of states.entries()) state.addBatch(batch, at);
}

/** Like `lowerBound` from `from` on, but faster where the position is near, as it mostly is here. */
function lowerBoundNear(offsets: Float64Array, bound: number, from: number): number {
  if (from >= offsets.length || (offsets[from] as number) >= bound) return from;
  let low = from;
  let step = 1;
  while (low + step < offsets.length && (offsets[low + step] as number) < bound) {
    low += step;
    step *= 2;
  }
  return lowerBound(offsets, bound, low + 1, Math.min(low + step, offsets.length));
}
