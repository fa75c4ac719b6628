import { DrivenStream, firstWhere, flatMapped, type Stream, withPauses } from "@ringtide/common";
import { type ColumnBatch, columnAt, sliceBatch, takeColumn, takeRows, timeAt } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { batchBytes, rowsToRepeat, spreadColumn } from "../columns.ts";
import type { EmptyWindowsStep, Rows } from "../model.ts";
import {
  mapPartitions,
  type PartitionedBatch,
  PartitionList,
  partitioned,
  splitBatch,
  startOf,
  withFirst,
} from "../partitions.ts";
import { rowsPerBatch } from "./merge.ts";
import { type WindowGrid, windowGrid } from "./window-grid.ts";

/** Implements the step `emptyWindows`. */
export function withEmptyWindows(rows: Rows, step: EmptyWindowsStep, pacer: QueryPacer): Rows {
  const isKey = rows.columns.map(({ item }) => step.keyItems?.includes(item) === true);
  const batches = isKey.includes(true)
    ? mapPartitions(rows.batches, (own) => windowsOfGroup(own, isKey, step, pacer))
    : addEmptyWindows(rows.batches, step, pacer);
  return { ...rows, batches };
}

/** Adds the empty windows of one value group, and copies its keys into them. */
async function* windowsOfGroup(
  batches: AsyncGenerator<ColumnBatch>,
  isKey: readonly boolean[],
  step: EmptyWindowsStep,
  pacer: QueryPacer,
): AsyncGenerator<ColumnBatch> {
  const first = await batches.next();
  if (first.done === true) return;
  const maxRows = rowsToRepeat(batchBytes(takeRows(first.value, Uint32Array.of(0))));
  for await (const windows of addEmptyWindows(withFirst(first, batches), step, pacer))
    for (const batch of splitBatch(windows, maxRows)) {
      const firstRow = new Uint32Array(batch.rows);
      const columns = batch.columns.map((column, at) =>
        isKey[at] ? takeColumn(columnAt(first.value, at), firstRow) : column,
      );
      yield { ...batch, columns };
    }
}

/** Adds a row of nulls for each window in which a partition has no row. The input has at most one row for each. */
function addEmptyWindows(
  batches: AsyncIterator<ColumnBatch>,
  step: EmptyWindowsStep,
  pacer: QueryPacer,
): AsyncGenerator<PartitionedBatch> {
  return new DrivenStream(allWindowsOf(batches, new AllWindows(step)), pacer);
}

function* allWindowsOf(batches: AsyncIterator<ColumnBatch>, windows: AllWindows): Stream<PartitionedBatch> {
  let last: PartitionedBatch | undefined;
  yield* flatMapped(batches, (batch) => {
    last = partitioned(batch);
    return windows.of(last);
  });
  if (last !== undefined) yield* withPauses(windows.end(last));
}

/** The labels of the consecutive windows [from, to), which are in one era. */
interface Labels {
  readonly from: number;
  readonly to: number;
  readonly base: bigint;
  readonly offsets: Float64Array;
}

const LABELS_AT_ONCE = 4096;

/** Walks the windows of each partition beside its rows, and builds batches in which these rows are spread out. */
class AllWindows {
  readonly #options: EmptyWindowsStep;
  readonly #grid: WindowGrid;
  /** The first window that gets a row even if it is empty. */
  readonly #firstEmpty: number;
  readonly #step: 1 | -1;
  #labels: Labels = { from: 0, to: 0, base: 0n, offsets: new Float64Array(0) };
  #partition: string | undefined;
  /** The current partition's next window, and how many more rows it needs. */
  #window = 0;
  #left = 0;
  /** The batch being built: its partitions and times, and for each input row that it takes, its place. */
  #list = new PartitionList();
  #base = 0n;
  #offsets: number[] = [];
  #targets: number[] = [];
  #firstTaken = 0;

  constructor(options: EmptyWindowsStep) {
    this.#options = options;
    this.#grid = windowGrid(options.windows);
    this.#firstEmpty = this.#grid.firstEndingFrom(options.from);
    this.#step = options.descending ? -1 : 1;
  }

  *of(batch: PartitionedBatch): Generator<PartitionedBatch> {
    if (this.#skipIfComplete(batch)) return yield batch;
    const grid = this.#grid;
    const { descending, startsAtFirstPoint, maxRows = Number.POSITIVE_INFINITY } = this.#options;
    for (let at = 0; at < batch.partitions.length; at++) {
      const from = startOf(batch, at);
      if (batch.partitions[at] !== this.#partition) {
        yield* this.#endPartition(batch);
        this.#partition = batch.partitions[at];
        this.#left = maxRows;
        this.#window = descending ? grid.count - 1 : 0;
        if (!descending && startsAtFirstPoint) {
          const time = timeAt(batch.times, from);
          this.#window = firstWhere(0, grid.count, (window) => grid.label(window) >= time);
        }
      }
      yield* this.#walk(batch, from, batch.ends[at] as number, false);
    }
    yield* this.#take(batch);
  }

  /** Advances past a batch that lacks no window, which is the usual case. Otherwise it changes nothing. */
  #skipIfComplete({ times, partitions, ends }: PartitionedBatch): boolean {
    const { descending, maxRows = Number.POSITIVE_INFINITY } = this.#options;
    const { count } = this.#grid;
    let window = this.#window;
    let left = this.#left;
    let labels: Labels | undefined;
    for (let at = 0, row = 0; at < partitions.length; at++) {
      if (at > 0 || partitions[at] !== this.#partition) {
        if (left > 0 && window >= 0 && window < count) return false;
        window = descending ? count - 1 : 0;
        left = maxRows;
      }
      for (const end = ends[at] as number; row < end; row++, left--, window += this.#step) {
        if (left === 0 || window < 0 || window >= count) return false;
        if (labels === undefined || window < labels.from || window >= labels.to) {
          labels = this.#labelsAround(window);
          if (labels.base !== times.base) return false;
        }
        if (times.offsets[row] !== labels.offsets[window - labels.from]) return false;
      }
    }
    this.#partition = partitions.at(-1);
    this.#window = window;
    this.#left = left;
    return true;
  }

  /** Completes the last partition. `last` provides the column types. */
  *end(last: PartitionedBatch): Generator<PartitionedBatch> {
    yield* this.#endPartition(last);
    yield* this.#take(last);
  }

  #endPartition(batch: PartitionedBatch): Iterable<PartitionedBatch> {
    const { descending, startsAtFirstPoint } = this.#options;
    return descending && startsAtFirstPoint ? [] : this.#walk(batch, 0, 0, true);
  }

  /** Adds windows until the rows [from, to) have their places, or with `toEnd` until there are no more. */
  *#walk(batch: PartitionedBatch, from: number, to: number, toEnd: boolean): Generator<PartitionedBatch> {
    const grid = this.#grid;
    const batchRows = rowsPerBatch(batch.columns.length);
    let row = from;
    for (
      ;
      (toEnd || row < to) && this.#left > 0 && this.#window >= 0 && this.#window < grid.count;
      this.#window += this.#step
    ) {
      const labels = this.#labelsAround(this.#window);
      const offset = labels.offsets[this.#window - labels.from] as number;
      const hasRow = row < to && batch.times.offsets[row] === offset && batch.times.base === labels.base;
      if (!hasRow && this.#window < this.#firstEmpty) continue;
      // The rows that a batch takes must be consecutive, which they are not after a partition that reached its limit.
      const skips = hasRow && this.#targets.length > 0 && row !== this.#firstTaken + this.#targets.length;
      if (skips || this.#offsets.length === batchRows || labels.base !== this.#base) yield* this.#take(batch);
      this.#base = labels.base;
      if (hasRow) {
        if (this.#targets.push(this.#offsets.length) === 1) this.#firstTaken = row;
        row++;
      }
      this.#list.add(this.#partition as string, this.#offsets.push(offset));
      this.#left--;
    }
  }

  #labelsAround(window: number): Labels {
    if (window >= this.#labels.from && window < this.#labels.to) return this.#labels;
    const era = this.#grid.labelsAround(window);
    const page = window - (window % LABELS_AT_ONCE);
    const from = Math.max(era.from, page);
    const to = Math.min(era.to, page + LABELS_AT_ONCE);
    const offsets = new Float64Array(to - from).map((_, at) => era.offsetOf(from + at));
    this.#labels = { from, to, base: era.base, offsets };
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
    this.#list = new PartitionList();
    this.#offsets = [];
    this.#targets = [];
    yield made;
  }
}
