import type { AlignByTags } from "@ringtide/sql";
import { eraOf, sliceBatch, timeAt } from "@ringtide/tsfile";
import { spreadColumn } from "../../columns.ts";
import { rowsPerBatch } from "../../operators/merge.ts";
import { firstWhere, type WindowGrid } from "../../operators/window-grid.ts";
import { type PartitionedBatch, PartitionList, startOf } from "../../partitions.ts";
import type { TagSet } from "../../set-batch.ts";
import type { SetRun } from "./each-set.ts";

export interface EmptyWindowOptions extends Pick<AlignByTags<never, never>, "emptyWindows"> {
  readonly grid: WindowGrid;
  /** The first window that gets a row even if it is empty. */
  readonly firstEmpty: number;
  readonly descending: boolean;
  /** Only this many first rows of each set are needed. */
  readonly mostRows: number | undefined;
}

/** Adds a row of nulls for each window in which a set has no row. The input has at most one row per set and window. */
export async function* addEmptyWindows(
  batches: AsyncIterable<PartitionedBatch>,
  options: EmptyWindowOptions,
  { pacer }: SetRun,
): AsyncGenerator<PartitionedBatch> {
  const windows = new AllWindows(options);
  let last: PartitionedBatch | undefined;
  for await (const batch of batches) {
    last = batch;
    for (const made of windows.of(batch)) {
      if (pacer.isDue) await pacer.pace();
      yield made;
    }
  }
  for (const made of last === undefined ? [] : windows.end(last)) {
    if (pacer.isDue) await pacer.pace();
    yield made;
  }
}

/** The labels of the consecutive windows [from, to), which are in one era. */
interface Labels {
  readonly from: number;
  readonly to: number;
  readonly base: bigint;
  readonly offsets: Float64Array;
}

const LABELS_AT_ONCE = 4096;

/** Walks the windows of each set beside its rows, and builds batches in which these rows are spread out. */
class AllWindows {
  readonly #options: EmptyWindowOptions;
  readonly #step: 1 | -1;
  #labels: Labels = { from: 0, to: 0, base: 0n, offsets: new Float64Array(0) };
  #set: TagSet | undefined;
  /** The current set's next window, and how many more rows it needs. */
  #window = 0;
  #left = 0;
  /** The batch being built: its sets and times, and for each input row that it takes, its place. */
  #list = new PartitionList();
  #base = 0n;
  #offsets: number[] = [];
  #targets: number[] = [];
  #firstTaken = 0;

  constructor(options: EmptyWindowOptions) {
    this.#options = options;
    this.#step = options.descending ? -1 : 1;
  }

  *of(batch: PartitionedBatch): Generator<PartitionedBatch> {
    const { grid, descending, emptyWindows, mostRows = Number.POSITIVE_INFINITY } = this.#options;
    for (let at = 0; at < batch.partitions.length; at++) {
      const from = startOf(batch, at);
      if (batch.partitions[at] !== this.#set) {
        yield* this.#endSet(batch);
        this.#set = batch.partitions[at];
        this.#left = mostRows;
        this.#window = descending ? grid.count - 1 : 0;
        if (!descending && emptyWindows === "after the first point") {
          const time = timeAt(batch.times, from);
          this.#window = firstWhere(0, grid.count, (window) => grid.label(window) >= time);
        }
      }
      yield* this.#walk(batch, from, batch.ends[at] as number, false);
    }
    yield* this.#take(batch);
  }

  /** `last` only lends its types. */
  *end(last: PartitionedBatch): Generator<PartitionedBatch> {
    yield* this.#endSet(last);
    yield* this.#take(last);
  }

  #endSet(batch: PartitionedBatch): Iterable<PartitionedBatch> {
    const { descending, emptyWindows } = this.#options;
    return descending && emptyWindows === "after the first point" ? [] : this.#walk(batch, 0, 0, true);
  }

  /** Adds windows until the rows [from, to) have their places, or with `toEnd` until there are no more. */
  *#walk(batch: PartitionedBatch, from: number, to: number, toEnd: boolean): Generator<PartitionedBatch> {
    const { grid, firstEmpty } = this.#options;
    const most = rowsPerBatch(batch.columns.length);
    let row = from;
    for (
      ;
      (toEnd || row < to) && this.#left > 0 && this.#window >= 0 && this.#window < grid.count;
      this.#window += this.#step
    ) {
      const labels = this.#labelsAround(this.#window);
      const offset = labels.offsets[this.#window - labels.from] as number;
      const hasRow = row < to && batch.times.offsets[row] === offset && batch.times.base === labels.base;
      if (!hasRow && this.#window < firstEmpty) continue;
      // The rows that a batch takes must be consecutive, which they are not after a set that reached its limit.
      const skips = hasRow && this.#targets.length > 0 && row !== this.#firstTaken + this.#targets.length;
      if (skips || this.#offsets.length === most || labels.base !== this.#base) yield* this.#take(batch);
      this.#base = labels.base;
      if (hasRow) {
        if (this.#targets.push(this.#offsets.length) === 1) this.#firstTaken = row;
        row++;
      }
      this.#list.add(this.#set as TagSet, this.#offsets.push(offset));
      this.#left--;
    }
  }

  #labelsAround(window: number): Labels {
    if (window >= this.#labels.from && window < this.#labels.to) return this.#labels;
    const { grid } = this.#options;
    const base = eraOf(grid.label(window));
    const page = window - (window % LABELS_AT_ONCE);
    const from = firstWhere(page, window, (other) => eraOf(grid.label(other)) === base);
    const end = Math.min(grid.count, page + LABELS_AT_ONCE);
    const to = firstWhere(window, end, (other) => eraOf(grid.label(other)) !== base);
    this.#labels = { from, to, base, offsets: grid.labels(from, to, base) };
    return this.#labels;
  }

  *#take(batch: PartitionedBatch): Generator<PartitionedBatch> {
    const rows = this.#offsets.length;
    if (rows === 0) return;
    const targets = Int32Array.from(this.#targets);
    const first = targets.length === 0 ? 0 : this.#firstTaken;
    const taken = sliceBatch(batch, first, first + targets.length).columns;
    const columns = targets.length === rows ? taken : taken.map((column) => spreadColumn(column, targets, rows));
    const made = this.#list.of({
      rows,
      times: { base: this.#base, offsets: Float64Array.from(this.#offsets) },
      columns,
    });
    [this.#list, this.#offsets, this.#targets] = [new PartitionList(), [], []];
    yield made;
  }
}
