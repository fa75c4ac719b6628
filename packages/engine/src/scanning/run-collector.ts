import {
  type Column,
  type ColumnBatch,
  DataType,
  type DecodeBuffer,
  decodedBytesOf,
  GrowingColumn,
  isPresent,
  reverseBatch,
  sliceBatch,
  storedType,
  type TimeVector,
  takeColumn,
} from "@ringtide/tsfile";
import type { Runs, ScanBatch, ScannedSeries } from "../scans.ts";

/** Each builder may grow to the size of all collected rows, so only a few keep their memory. */
const REUSED_BUILDERS = 4;
const MIN_RUNS = 16;
const RUNS_GROWTH = 4;

/** Builds the runs of one batch. Its arrays are longer than `count`. */
export class RunList implements Runs {
  count = 0;
  ids: Uint32Array = new Uint32Array(MIN_RUNS);
  from: Uint32Array = new Uint32Array(MIN_RUNS);
  to: Uint32Array = new Uint32Array(MIN_RUNS);

  add(id: number, from: number, to: number): void {
    if (this.count === this.ids.length) this.#grow();
    this.ids[this.count] = id;
    this.from[this.count] = from;
    this.to[this.count++] = to;
  }

  #grow(): void {
    const capacity = RUNS_GROWTH * this.count;
    const all = new Uint32Array(3 * capacity);
    all.set(this.ids);
    all.set(this.from, capacity);
    all.set(this.to, 2 * capacity);
    this.ids = all.subarray(0, capacity);
    this.from = all.subarray(capacity, 2 * capacity);
    this.to = all.subarray(2 * capacity);
  }

  clear(): void {
    this.count = 0;
  }

  /** The result is valid until the list is cleared. */
  finish(): Runs {
    const { count, ids, from, to } = this;
    // A view of a small array would move it off the heap, which costs more than a copy.
    if (ids.length === MIN_RUNS)
      return { count, ids: ids.slice(0, count), from: from.slice(0, count), to: to.slice(0, count) };
    return { count, ids: ids.subarray(0, count), from: from.subarray(0, count), to: to.subarray(0, count) };
  }
}

export function oneRun(id: number, from: number, to: number): Runs {
  return { count: 1, ids: Uint32Array.of(id), from: Uint32Array.of(from), to: Uint32Array.of(to) };
}

export function scanBatch({ rows, times, columns }: ColumnBatch, runs: Runs): ScanBatch {
  return { kind: "rows", rows, times: times as TimeVector, columns, runs, series: undefined };
}

export function reverseRuns(batch: ScanBatch): ScanBatch {
  const { count, ids, from, to } = batch.runs;
  const mirror = (rows: Uint32Array) => rows.map((row) => batch.rows - row).reverse();
  return scanBatch(reverseBatch(batch), { count, ids: ids.toReversed(), from: mirror(to), to: mirror(from) });
}

/** The collected rows of devices that have the same series and era. */
class BatchBuilder {
  readonly base: bigint;
  readonly runs = new RunList();
  rows = 0;
  /** The time of the row that was added last. */
  lastTime = 0;
  readonly #times: GrowingColumn;
  readonly #columns: readonly GrowingColumn[];
  #pending: PendingRows | undefined;

  /** Takes over the memory of `previous`, which has the same series. */
  constructor(series: readonly ScannedSeries[], base: bigint, previous: BatchBuilder | undefined) {
    this.base = base;
    this.#times = previous === undefined ? new GrowingColumn(DataType.DOUBLE) : previous.#times;
    this.#columns =
      previous === undefined ? series.map(({ type }) => new GrowingColumn(storedType(type))) : previous.#columns;
    for (const column of [this.#times, ...this.#columns]) column.clear();
  }

  /** Returns the approximate memory of the rows. */
  add(batch: ColumnBatch, from: number, to: number): number {
    let pending = this.#pending;
    if (pending?.batch === batch && pending.to === from) pending.to = to;
    else {
      const rowBytes = pending?.batch === batch ? pending.rowBytes : decodedBytesOf(batch) / batch.rows;
      this.copyPending();
      pending = { batch, rowBytes, from, to };
      this.#pending = pending;
    }
    this.rows += to - from;
    return (to - from) * pending.rowBytes;
  }

  copyPending(): void {
    if (this.#pending === undefined) return;
    const { batch, from, to } = this.#pending;
    const { times, columns } = batch;
    this.#times.append({ type: DataType.DOUBLE, values: (times as TimeVector).offsets, present: undefined }, from, to);
    for (let i = 0; i < columns.length; i++) this.#columns[i]?.append(columns[i] as Column, from, to);
    this.#pending = undefined;
  }

  finish(): ScanBatch {
    const pending = this.#pending;
    if (pending !== undefined && pending.to - pending.from === this.rows)
      return scanBatch(sliceBatch(pending.batch, pending.from, pending.to), this.runs.finish());
    this.copyPending();
    const times = { base: this.base, offsets: this.#times.finish().values as Float64Array };
    const columns = this.#columns.map((column) => column.finish());
    return scanBatch({ rows: this.rows, times, columns }, this.runs.finish());
  }
}

/** Rows [from, to) of a batch that were added, but not copied yet. The next run often continues them. */
interface PendingRows {
  readonly batch: ColumnBatch;
  readonly rowBytes: number;
  readonly from: number;
  to: number;
}

/** Copies short runs of many devices into a few batches: one for each list of series and era. */
export class RunCollector {
  sizeBytes = 0;
  #builders = new Map<readonly ScannedSeries[], BatchBuilder[]>();
  /** The builders of the last `take`. */
  #previous: ReadonlyMap<readonly ScannedSeries[], BatchBuilder[]> | undefined;
  /** The builders that have pending rows. */
  readonly #unsaved = new Set<BatchBuilder>();

  /** The rows must stay unchanged until `copyPending` is called, or the result of `take` has been used. */
  add(id: number, series: readonly ScannedSeries[], batch: ColumnBatch, from: number, to: number): void {
    const { base, offsets } = batch.times as TimeVector;
    const builder = this.#builderOf(series, base);
    const { runs, rows } = builder;
    const continuesRun = runs.ids[runs.count - 1] === id && (offsets[from] as number) > builder.lastTime;
    builder.lastTime = offsets[to - 1] as number;
    if (continuesRun) runs.to[runs.count - 1] = rows + to - from;
    else runs.add(id, rows, rows + to - from);
    this.sizeBytes += builder.add(batch, from, to);
    this.#unsaved.add(builder);
  }

  #builderOf(series: readonly ScannedSeries[], base: bigint): BatchBuilder {
    const builders = this.#builders.get(series) ?? [];
    for (const builder of builders) if (builder.base === base) return builder;
    const builder = new BatchBuilder(series, base, this.#previous?.get(series)?.pop());
    this.#builders.set(series, [...builders, builder]);
    return builder;
  }

  copyPending(): void {
    for (const builder of this.#unsaved) builder.copyPending();
    if (this.#unsaved.size > 0) this.#unsaved.clear();
  }

  /** Removes and returns all rows, earliest era first. They are valid until the next `add`. */
  take(): ScanBatch[] {
    if (this.#builders.size === 0) return [];
    this.#unsaved.clear();
    const builders = Array.from(this.#builders.values()).flat();
    this.#previous = builders.length <= REUSED_BUILDERS ? this.#builders : undefined;
    this.#builders = new Map();
    this.sizeBytes = 0;
    return builders.sort((a, b) => Number(a.base - b.base)).map((builder) => builder.finish());
  }
}

/**
 * Merges the runs of each device into one. The runs cover the batch. Among rows with the same time, the last one that has
 * a value wins, column by column.
 */
export function mergeRuns(
  batch: ScanBatch,
  isNeeded: (device: number) => boolean,
  { allocate }: DecodeBuffer,
): ScanBatch {
  const { ids, from, to } = batch.runs;
  const { base, offsets } = batch.times;
  // `order` has all rows, by device, time and version. `newest` has the last position in it of each device and time.
  const order = new Uint32Array(batch.rows);
  const newest = new Uint32Array(batch.rows);
  const merged = new RunList();
  let end = 0;
  let rows = 0;
  for (const [id, runs] of Map.groupBy(ids.keys(), (run) => ids[run] as number)) {
    if (!isNeeded(id)) continue;
    const start = end;
    const firstRow = rows;
    for (const run of runs) end = insertRun(offsets, order, start, end, from[run] as number, to[run] as number);
    for (let at = start; at < end; at++)
      if (at + 1 === end || offsets[order[at] as number] !== offsets[order[at + 1] as number]) newest[rows++] = at;
    merged.add(id, firstRow, rows);
  }
  const rowsOf = (column: Column) =>
    rows === batch.rows ? order : newestValues(column, order, newest.subarray(0, rows));
  const timeColumn: Column = { type: DataType.DOUBLE, values: offsets, present: undefined };
  const newestRows = rowsOf(timeColumn);
  const take = (column: Column) =>
    takeColumn(column, column.present === undefined ? newestRows : rowsOf(column), allocate);
  const times = { base, offsets: take(timeColumn).values as Float64Array };
  return scanBatch({ rows, times, columns: batch.columns.map(take) }, merged.finish());
}

/** Merges the rows [from, to) into `order[start, end)`, behind older rows of the same time. Returns the new end. */
function insertRun(
  times: Float64Array,
  order: Uint32Array,
  start: number,
  end: number,
  from: number,
  to: number,
): number {
  let older = end - 1;
  let target = older + to - from;
  for (let row = to - 1; row >= from; row--) {
    const time = times[row] as number;
    while (older >= start && (times[order[older] as number] as number) > time)
      order[target--] = order[older--] as number;
    order[target--] = row;
  }
  return end + to - from;
}

/** For each time, the newest row that has a value in the column, or any row if none has. */
function newestValues(column: Column, order: Uint32Array, newest: Uint32Array): Uint32Array {
  const rows = new Uint32Array(newest.length);
  for (let i = 0, oldest = 0; i < rows.length; i++) {
    let at = newest[i] as number;
    while (at > oldest && !isPresent(column, order[at] as number)) at--;
    rows[i] = order[at] as number;
    oldest = (newest[i] as number) + 1;
  }
  return rows;
}
