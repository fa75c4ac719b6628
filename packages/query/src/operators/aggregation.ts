/*
 * Aggregates rows by partition and time window. A *cell* is one partition in one window. Worker threads, replicas and
 * the coordinator all use this class.
 */
import type { Runs } from "@ringtide/engine";
import { type Column, type ColumnStatistics, lowerBound, type TimeVector } from "@ringtide/tsfile";
import type { AccumulatorState, Accumulators } from "../functions/accumulators.ts";
import type { Work } from "../work.ts";
import type { EraWindows, WindowGrid } from "./window-grid.ts";

/** Rows count only in the windows [from, to), and only for the partitions below `endPartition`. */
export interface CellBounds {
  readonly from: number;
  readonly to: number;
  readonly endPartition: number;
  /** A hint that only this many consecutive windows will get rows. Pages are then no larger. */
  readonly usedWindows?: number | undefined;
}

/** Cells that have rows, in ascending order of their keys. A key is `partition × grid.count + window`. */
export interface FilledCells {
  readonly keys: Float64Array;
  readonly cells: Uint32Array;
}

/** What a worker thread returns. */
export interface AggregationState {
  readonly keys: Float64Array;
  readonly state: AccumulatorState;
}

/** Stands for every cell without rows. It is never updated. */
const EMPTY_CELL = 0;

/** Consecutive windows of a partition are allocated together, in a page of at most this size. */
const PAGE_CELLS = 16;
const PAGE_BYTES = 1024;
/** The memory of a page's entry in the map. */
const PAGE_ENTRY_BYTES = 48;

/** The page that each partition used last is remembered in a slot: the partition plus 1, the first window, and the cell. */
const SLOT_FIELDS = 3;
const MIN_SLOTS = 1;
const MAX_SLOTS = 2 ** 18;
const SLOT_GROWTH = 4;

/** A step of an update ends after this many runs, or when it has done the work of this many values. */
const STEP_RUNS = 4096;
const STEP_VALUES = 2 ** 18;
/** The fixed cost of a run, in values. It also bounds the new cells of a step. */
const RUN_VALUES = 16;

/** The runs of the current step. A step does not pause, so all aggregations of a thread share these arrays. */
const CELL_RUNS = {
  count: 0,
  ids: new Uint32Array(STEP_RUNS),
  from: new Uint32Array(STEP_RUNS),
  to: new Uint32Array(STEP_RUNS),
};

/** Where the next step of an update continues. */
interface Cursor {
  run: number;
  row: number;
  window: number;
}

/** The part of `Accumulators` that is needed to add rows. */
export type CellStore = Pick<Accumulators, "cellBytes" | "resize" | "update" | "release">;

export class Aggregation<Store extends CellStore = Accumulators> {
  readonly accumulators: Store;
  /** Called before a cell gets its first rows. */
  onNewCell: ((cell: number, partition: number, window: number) => void) | undefined;
  /** A caller with little memory can shorten the steps of `update`. */
  stepValues = STEP_VALUES;
  readonly #grid: WindowGrid;
  readonly #pageCells: number;
  /** Pages start at this window, and at multiples of `#pageCells` after it. */
  readonly #firstWindow: number;
  /** Maps the key of each page's first cell to that cell. */
  readonly #pages = new Map<number, number>();
  readonly #freePages: number[] = [];
  #bounds: CellBounds;
  #nextCell = EMPTY_CELL + 1;
  #isFilled = new Uint8Array(0);
  /** A scan by source goes through all partitions again and again, and the map would then cost more than their rows. */
  #slots = new Float64Array(SLOT_FIELDS * MIN_SLOTS);
  #slotMask = MIN_SLOTS - 1;
  /** The times of the current era that are in one window, and in no other. */
  readonly #span = { from: 0, to: -1, window: 0 };

  constructor(accumulators: Store, grid: WindowGrid, bounds?: CellBounds) {
    this.accumulators = accumulators;
    this.#grid = grid;
    this.#bounds = bounds ?? { from: 0, to: grid.count, endPartition: Number.POSITIVE_INFINITY };
    const { from, to, usedWindows = to - from } = this.#bounds;
    this.#firstWindow = from;
    this.#pageCells = Math.max(
      1,
      Math.min(PAGE_CELLS, usedWindows, to - from, Math.floor(PAGE_BYTES / accumulators.cellBytes)),
    );
    this.#resize(this.#nextCell + this.#pageCells);
  }

  /** The memory of the cells, without the values that the accumulators report themselves. */
  get sizeBytes(): number {
    return this.#pages.size * (PAGE_ENTRY_BYTES + this.#pageCells * (this.accumulators.cellBytes + 1));
  }

  /**
   * Adds runs whose ids are partitions and whose times ascend. It pauses after each bounded step, so that the caller can
   * check its memory. For `input`, see `Accumulators.update`.
   */
  *update(columns: readonly Column[], times: TimeVector, runs: Runs, input?: number): Work<void> {
    const cursor: Cursor = { run: 0, row: 0, window: 0 };
    while (cursor.run < runs.count) {
      this.#cutByWindows(times, runs, cursor, this.stepValues / columns.length);
      if (CELL_RUNS.count > 0) this.accumulators.update(columns, times, CELL_RUNS, input);
      yield;
    }
  }

  /** Adds a span that no window divides (`isUndivided`). */
  updateFromStatistics(
    this: Aggregation,
    partition: number,
    input: number,
    base: bigint,
    statistics: ColumnStatistics,
  ): void {
    const { from, to, endPartition } = this.#bounds;
    if (statistics.count === 0 || partition >= endPartition) return;
    const windows = this.#grid.inEra(base);
    const end = Math.min(to, windows.firstStartingAfter(statistics.firstTime));
    for (let window = Math.max(from, windows.firstEndingFrom(statistics.lastTime)); window < end; window++)
      this.accumulators.updateFromStatistics(input, this.#fill(partition, window), base, statistics);
  }

  /** Returns the cell to pass to `Accumulators.finish`, also for a window without rows. */
  cellOf(partition: number, window: number): number {
    const slot = SLOT_FIELDS * (partition & this.#slotMask);
    const at = window - (this.#slots[slot + 1] as number);
    if (this.#slots[slot] === partition + 1 && at >= 0 && at < this.#pageCells)
      return (this.#slots[slot + 2] as number) + at;
    const first = this.#pageStartOf(window);
    const cell = this.#pages.get(partition * this.#grid.count + first);
    if (cell === undefined) return EMPTY_CELL;
    this.#remember(partition, first, cell);
    return cell + window - first;
  }

  filledCells(): FilledCells {
    const keys = new Float64Array(this.#pages.size * this.#pageCells);
    const cells = new Uint32Array(keys.length);
    let count = 0;
    for (const key of new Float64Array(this.#pages.keys()).sort()) {
      const partition = Math.floor(key / this.#grid.count);
      const first = this.cellOf(partition, key - partition * this.#grid.count);
      for (let at = 0; at < this.#pageCells; at++) {
        if (this.#isFilled[first + at] === 0) continue;
        keys[count] = key + at;
        cells[count++] = first + at;
      }
    }
    return { keys: keys.subarray(0, count), cells: cells.subarray(0, count) };
  }

  state(this: Aggregation): AggregationState {
    const { keys, cells } = this.filledCells();
    return { keys: keys.slice(), state: this.accumulators.state(cells) };
  }

  /** Adds the state of an aggregation with the same calls and grid. */
  merge(this: Aggregation, { keys, state }: AggregationState): void {
    const { count } = this.#grid;
    const cells = new Uint32Array(keys.length);
    let isWithinBounds = true;
    for (let at = 0; at < keys.length; at++) {
      const partition = Math.floor((keys[at] as number) / count);
      const window = (keys[at] as number) - partition * count;
      cells[at] = this.#fill(partition, window);
      isWithinBounds &&= this.#isWithinBounds(partition, window);
    }
    this.accumulators.merge(state, cells);
    if (!isWithinBounds) this.narrow(this.#bounds);
  }

  /** Releases the cells outside the new bounds, and ignores their rows from now on. */
  narrow(bounds: CellBounds): void {
    this.#bounds = bounds;
    this.release((partition, window) => !this.#isWithinBounds(partition, window));
  }

  /** Empties the cells that pass the test, and frees the pages that have no others. */
  release(test: (partition: number, window: number) => boolean): void {
    const released: number[] = [];
    for (const [key, first] of this.#pages) {
      const partition = Math.floor(key / this.#grid.count);
      const window = key - partition * this.#grid.count;
      let isUsed = false;
      for (let at = 0; at < this.#pageCells; at++) {
        if (this.#isFilled[first + at] === 0) continue;
        if (test(partition, window + at)) released.push(first + at);
        else isUsed = true;
      }
      if (isUsed) continue;
      this.#pages.delete(key);
      this.#freePages.push(first);
    }
    for (const cell of released) this.#isFilled[cell] = 0;
    this.#slots.fill(0);
    this.accumulators.release(new Uint32Array(released));
  }

  #isWithinBounds(partition: number, window: number): boolean {
    const { from, to, endPartition } = this.#bounds;
    return partition < endPartition && window >= from && window < to;
  }

  /** Fills CELL_RUNS with about `maxRows` rows from the cursor on. Overlapping windows give overlapping runs. */
  #cutByWindows({ base, offsets }: TimeVector, runs: Runs, cursor: Cursor, maxRows: number): void {
    const windows = this.#grid.inEra(base);
    const { from, to, endPartition } = this.#bounds;
    const endWindow = Math.min(to, windows.end);
    let rows = 0;
    CELL_RUNS.count = 0;
    this.#span.to = -1;
    for (; cursor.run < runs.count; cursor.run++, cursor.row = 0, cursor.window = 0) {
      if (cursor.row === 0 && cursor.window === 0 && this.#span.to >= 0)
        rows += this.#addWithinSpan(offsets, runs, cursor, maxRows - rows);
      if (cursor.run === runs.count) return;
      const partition = runs.ids[cursor.run] as number;
      if (partition >= endPartition) continue;
      const end = runs.to[cursor.run] as number;
      let row = Math.max(cursor.row, runs.from[cursor.run] as number);
      let window = Math.max(cursor.window, from, windows.firstEndingFrom(offsets[row] as number));
      let next = row;
      while (window < endWindow) {
        if (CELL_RUNS.count === STEP_RUNS || rows > maxRows) {
          cursor.row = row;
          cursor.window = window;
          return;
        }
        const length = next - row;
        row = lowerBoundNear(offsets, windows.first(window), row, next, end);
        if (row === end) break;
        next = lowerBoundNear(offsets, windows.last(window) + 1, row, row + length, end);
        if (next === row) {
          window = windows.firstEndingFrom(offsets[row] as number);
          continue;
        }
        const at = CELL_RUNS.count++;
        CELL_RUNS.ids[at] = this.#fill(partition, window++);
        CELL_RUNS.from[at] = row;
        CELL_RUNS.to[at] = next;
        rows += RUN_VALUES + next - row;
        if (next - row === end - (runs.from[cursor.run] as number))
          this.#setSpan(windows, window - 1, offsets[row] as number);
      }
    }
  }

  /** Remembers a window that had a whole run, which began at `time`, unless it overlaps its neighbors. */
  #setSpan(windows: EraWindows, window: number, time: number): void {
    const span = this.#span;
    if (span.window === window && time >= span.from && time <= span.to) return;
    span.window = window;
    span.from = Math.max(0, windows.first(window));
    span.to = windows.last(window);
    if (windows.firstEndingFrom(span.from) !== window || windows.firstStartingAfter(span.to) !== window + 1)
      span.to = -1;
  }

  /** Adds runs from the cursor on while they are within the span, as most short ones are. Returns their work in rows. */
  #addWithinSpan(offsets: Float64Array, { count, ids, from, to }: Runs, cursor: Cursor, maxRows: number): number {
    const { from: earliest, to: latest, window } = this.#span;
    const { endPartition } = this.#bounds;
    const { ids: cells, from: starts, to: ends } = CELL_RUNS;
    let { run } = cursor;
    let added = CELL_RUNS.count;
    let rows = 0;
    let previous = -1;
    let cell = EMPTY_CELL;
    for (; run < count && added < STEP_RUNS && rows <= maxRows; run++) {
      const partition = ids[run] as number;
      if (partition >= endPartition) continue;
      const first = from[run] as number;
      const end = to[run] as number;
      if ((offsets[first] as number) < earliest || (offsets[end - 1] as number) > latest) break;
      if (partition !== previous) cell = this.#fill(partition, window);
      previous = partition;
      cells[added] = cell;
      starts[added] = first;
      ends[added++] = end;
      rows += RUN_VALUES + end - first;
    }
    cursor.run = run;
    CELL_RUNS.count = added;
    return rows;
  }

  /** Returns the cell for new rows, and allocates its page if necessary. */
  #fill(partition: number, window: number): number {
    const cell = this.cellOf(partition, window) || this.#addPage(partition, window);
    if (this.#isFilled[cell] === 0) this.onNewCell?.(cell, partition, window);
    this.#isFilled[cell] = 1;
    return cell;
  }

  #pageStartOf(window: number): number {
    return window - ((window - this.#firstWindow) % this.#pageCells);
  }

  /** Returns the cell of the window. */
  #addPage(partition: number, window: number): number {
    const first = this.#pageStartOf(window);
    const cell = this.#freePages.pop() ?? this.#appendPage();
    this.#pages.set(partition * this.#grid.count + first, cell);
    const slots = this.#slotMask + 1;
    if (partition >= slots && this.#pages.size > slots / 2 && slots < MAX_SLOTS) {
      this.#slots = new Float64Array(SLOT_FIELDS * SLOT_GROWTH * slots);
      this.#slotMask = SLOT_GROWTH * slots - 1;
    }
    this.#remember(partition, first, cell);
    return cell + window - first;
  }

  #remember(partition: number, firstWindow: number, cell: number): void {
    const slot = SLOT_FIELDS * (partition & this.#slotMask);
    this.#slots[slot] = partition + 1;
    this.#slots[slot + 1] = firstWindow;
    this.#slots[slot + 2] = cell;
  }

  #appendPage(): number {
    const first = this.#nextCell;
    this.#nextCell += this.#pageCells;
    if (this.#nextCell > this.#isFilled.length) this.#resize(2 * this.#nextCell);
    return first;
  }

  #resize(cells: number): void {
    const isFilled = new Uint8Array(cells);
    isFilled.set(this.#isFilled);
    this.#isFilled = isFilled;
    this.accumulators.resize(cells);
  }
}

/** Like `lowerBound` in [from, end), but tries `guess` first. With regular times, all windows have as many rows. */
export function lowerBoundNear(offsets: Float64Array, bound: number, from: number, guess: number, end: number): number {
  if ((offsets[end - 1] as number) < bound) return end;
  let low = Math.min(guess, end - 1);
  if ((offsets[low] as number) >= bound)
    return low === from || (offsets[low - 1] as number) < bound ? low : lowerBound(offsets, bound, from, low);
  let step = 1;
  while (low + step < end && (offsets[low + step] as number) < bound) {
    low += step;
    step *= 2;
  }
  return lowerBound(offsets, bound, low + 1, Math.min(low + step, end));
}
