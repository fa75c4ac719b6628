/* Assigns the coordinator's rows to cells. They arrive ordered by partition and time, so only open cells are kept. */

import type { Runs } from "@ringtide/engine";
import { type ColumnBatch, lowerBound, timeAt } from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import type { Accumulator } from "../functions/accumulator.ts";
import type { PartSeries } from "../model.ts";
import { type PartitionedBatch, PartitionList, partitioned, startOf } from "../partitions.ts";
import { Aggregation, type CellStore } from "./aggregation.ts";
import { longestText } from "./parts.ts";
import type { EraLabels, WindowGrid } from "./window-grid.ts";

/** Result rows that still lack their columns. Their cells are released when the next item is requested. */
export interface CompleteCells {
  readonly batch: PartitionedBatch;
  readonly cells: Uint32Array;
}

/** Yields cells as they become complete, and undefined where the caller may pause. */
export type CellSteps = Generator<CompleteCells | undefined>;

/** Divides ordered rows into windows, and adds them to the cells of a `CellStore`. */
export interface Windowing {
  add(batch: PartitionedBatch): CellSteps;
  end(): CellSteps;
}

export interface Partition {
  readonly key: string;
  readonly series: readonly PartSeries[] | undefined;
}

/** Collects complete cells into a batch. */
export class CellList {
  readonly #maxRows: number;
  #partitions = new PartitionList();
  #cells: number[] = [];
  #offsets: number[] = [];
  #base = 0n;

  constructor(maxRows: number) {
    this.#maxRows = maxRows;
  }

  /** False if `take` must come before a row in the era at `base`. */
  accepts(base: bigint): boolean {
    return this.#cells.length === 0 || (this.#cells.length < this.#maxRows && base === this.#base);
  }

  add({ key, series }: Partition, base: bigint, offset: number, cell: number): void {
    this.#base = base;
    this.#offsets.push(offset);
    this.#partitions.add(key, this.#cells.push(cell), series);
  }

  take(): CompleteCells | undefined {
    if (this.#cells.length === 0) return undefined;
    const cells = new Uint32Array(this.#cells);
    const times = { base: this.#base, offsets: new Float64Array(this.#offsets) };
    const batch = this.#partitions.of({ rows: cells.length, times, columns: [] });
    this.#partitions = new PartitionList();
    this.#cells = [];
    this.#offsets = [];
    return { batch, cells };
  }
}

interface TimeWindowsOptions {
  readonly grid: WindowGrid;
  /** Which windows of a partition get a row, and in which order. `sparse` is those with rows, ascending. */
  readonly output: "ascending" | "descending" | "sparse";
  /** Set if the rows are not partitioned. Their one partition then exists even without a batch. */
  readonly isOnePartition?: boolean;
  readonly maxRows: number;
  readonly budget: MemoryBudget;
  readonly link?: Accumulator["link"];
}

/** The query memory for each value of a step. The cells of a step may hold their values, as those of a median do. */
const STEP_BYTES_PER_VALUE = 256;
/** A cell is charged two bytes per character, and most of the memory must remain for the cells that are still open. */
const STEP_BYTES_PER_TEXT_BYTE = 16;

/** Windows of time. Partitions are numbered as they arrive, so cells are created in the order of their keys. */
export class TimeWindows implements Windowing {
  readonly #options: TimeWindowsOptions;
  readonly #aggregation: Aggregation<CellStore>;
  readonly #complete: CellList;
  readonly #maxStepValues: number;
  /** The partitions from number `#firstPartition` on. Earlier ones are complete. */
  readonly #partitions: Partition[] = [];
  #firstPartition = 0;
  /** All cells below this key have been returned. */
  #returnedKey = 0;
  #newestKey = -1;
  #newestCell = 0;
  #labels: EraLabels | undefined;
  #reservedBytes = 0;

  constructor(store: CellStore, options: TimeWindowsOptions) {
    const { grid, maxRows, link } = options;
    const aggregation = new Aggregation(store, grid);
    this.#maxStepValues = aggregation.stepValues;
    aggregation.onNewCell = (cell, partition, window) => {
      const previous = this.#newestKey >= partition * grid.count ? this.#newestCell : undefined;
      link?.(cell, { first: grid.first(window), last: grid.last(window) }, previous);
      this.#newestKey = partition * grid.count + window;
      this.#newestCell = cell;
    };
    this.#options = options;
    this.#aggregation = aggregation;
    this.#complete = new CellList(maxRows);
    if (options.isOnePartition === true) this.#partitions.push({ key: "", series: undefined });
  }

  *add(batch: PartitionedBatch): CellSteps {
    const { grid, budget } = this.#options;
    const { partitions, ends, times } = batch;
    if (grid.count === 0 || partitions.length === 0) return;
    const runs = runsOf(batch, (at) => {
      const key = partitions[at] as string;
      if (this.#partitions.at(-1)?.key !== key) this.#partitions.push({ key, series: batch.series?.[at] });
      return this.#lastPartition;
    });
    // The next batch may continue the last partition, from its last time on.
    let openKey = this.#lastPartition * grid.count;
    if (startOf(batch, ends.length - 1) < batch.rows)
      openKey += Math.min(grid.count - 1, grid.firstEndingFrom(timeAt(times, batch.rows - 1)));
    const textBytes = longestText(batch.columns) / Math.max(1, batch.rows);
    const valueBytes = STEP_BYTES_PER_VALUE + STEP_BYTES_PER_TEXT_BYTE * textBytes;
    this.#aggregation.stepValues = Math.min(this.#maxStepValues, budget.maxBytes / valueBytes);
    const newestBefore = this.#newestKey;
    for (const _ of this.#aggregation.update(batch.columns, times, runs)) {
      this.#reserve();
      // Once this batch has created a cell, all earlier cells have their rows of it.
      if (this.#newestKey > newestBefore) yield* this.#completeBelow(Math.min(this.#newestKey, openKey));
      yield;
    }
    yield* this.#completeBelow(openKey);
  }

  end(): CellSteps {
    return this.#completeBelow((this.#lastPartition + 1) * this.#options.grid.count);
  }

  get #lastPartition(): number {
    return this.#firstPartition + this.#partitions.length - 1;
  }

  #reserve(): void {
    const { sizeBytes } = this.#aggregation;
    this.#options.budget.reserve(sizeBytes - this.#reservedBytes);
    this.#reservedBytes = sizeBytes;
  }

  /** Returns and releases the cells below a key, except those that must wait for the end of their partition. */
  *#completeBelow(key: number): CellSteps {
    const { grid, output, link } = this.#options;
    if (key <= this.#returnedKey) return;
    const endPartition = Math.floor(key / grid.count);
    const endKey = output === "sparse" && link === undefined ? key : endPartition * grid.count;
    if (endKey === this.#returnedKey) return;
    const filled = output === "sparse" ? this.#aggregation.filledCells().keys : undefined;
    const rows = filled === undefined ? endKey - this.#returnedKey : lowerBound(filled, endKey);
    for (let row = 0; row < rows; row++) {
      const own = filled === undefined ? this.#returnedKey + row : (filled[row] as number);
      const number = Math.floor(own / grid.count);
      const position = own - number * grid.count;
      const window = output === "descending" ? grid.count - 1 - position : position;
      if (this.#labels === undefined || window < this.#labels.from || window >= this.#labels.to)
        this.#labels = grid.labelsAround(window);
      const { base } = this.#labels;
      if (!this.#complete.accepts(base)) yield this.#complete.take();
      const partition = this.#partitions[number - this.#firstPartition] as Partition;
      this.#complete.add(partition, base, this.#labels.offsetOf(window), this.#aggregation.cellOf(number, window));
    }
    yield this.#complete.take();
    this.#aggregation.release((partition, window) => partition * grid.count + window < endKey);
    this.#partitions.splice(0, endPartition - this.#firstPartition);
    this.#firstPartition = endPartition;
    this.#returnedKey = endKey;
    this.#reserve();
  }
}

/** Returns a run for each partition with rows. `idOf` is called for all partitions, in order. */
export function runsOf(batch: PartitionedBatch, idOf: (at: number) => number): Runs {
  const { length } = batch.partitions;
  const runs = { count: 0, ids: new Uint32Array(length), from: new Uint32Array(length), to: new Uint32Array(length) };
  for (let at = 0; at < length; at++) {
    runs.ids[runs.count] = idOf(at);
    runs.from[runs.count] = startOf(batch, at);
    runs.to[runs.count] = batch.ends[at] as number;
    if (runs.from[runs.count] !== runs.to[runs.count]) runs.count++;
  }
  return runs;
}

/** Passes all rows through the windows, and yields the batches that `finish` makes of the complete cells. */
export async function* windowedBatches(
  batches: AsyncIterable<ColumnBatch>,
  windowing: Windowing,
  finish: (complete: CompleteCells) => Iterable<PartitionedBatch>,
  pacer: QueryPacer,
): AsyncGenerator<PartitionedBatch> {
  for await (const batch of batches)
    for (const complete of windowing.add(partitioned(batch))) {
      if (complete !== undefined) for (const result of finish(complete)) yield result;
      if (pacer.isDue) await pacer.pace();
    }
  for (const complete of windowing.end()) {
    if (complete !== undefined) for (const result of finish(complete)) yield result;
    if (pacer.isDue) await pacer.pace();
  }
}
