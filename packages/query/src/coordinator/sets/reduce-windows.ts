import {
  type ColumnBatch,
  columnFromValues,
  eraOf,
  lowerBound,
  type SeriesType,
  timeAt,
  type Value,
} from "@ringtide/tsfile";
import { rowsPerBatch } from "../../operators/merge.ts";
import type { WindowGrid } from "../../operators/window-grid.ts";
import { type PartitionedBatch, PartitionList, startOf } from "../../partitions.ts";
import type { TagSet } from "../../set-batch.ts";
import type { SetRun } from "./each-set.ts";

export interface ReducedRow {
  readonly time: bigint;
  readonly values: readonly (Value | null | undefined)[];
}

/** Turns the rows of one set in one window into a few rows. */
export interface WindowReducer {
  add(batch: PartitionedBatch, from: number, to: number): void;
  /** Returns the rows in time order, and releases the reducer's memory. */
  end(): readonly ReducedRow[];
}

export interface Reduction<Reducer extends WindowReducer> {
  readonly grid: WindowGrid;
  readonly types: readonly SeriesType[];
  /** `previous` belongs to the set's last window with rows. */
  readonly begin: (window: number, previous: Reducer | undefined) => Reducer;
  /** Set if later windows can change the value of a window. No reducer then ends before its set does. */
  readonly waitsForSet?: boolean;
}

/** Reduces ascending rows window by window. Only windows with rows cost anything, and only the open ones are held. */
export async function* reduceWindows<Reducer extends WindowReducer>(
  batches: AsyncIterable<PartitionedBatch>,
  { grid, types, begin, waitsForSet = false }: Reduction<Reducer>,
  { pacer }: SetRun,
): AsyncGenerator<PartitionedBatch> {
  const out = new ReducedBatches(types);
  /** The open windows in ascending order. Several are open if windows overlap. */
  const open = new Map<number, Reducer>();
  let latest: Reducer | undefined;
  let set: TagSet = "";
  const endBefore = (time: bigint | undefined) => {
    for (const [window, reducer] of open) {
      if (time !== undefined && (waitsForSet || grid.last(window) >= time)) return;
      for (const row of reducer.end()) out.add(set, row);
      open.delete(window);
    }
  };
  for await (const batch of batches) {
    for (const [at, own] of batch.partitions.entries()) {
      if (own !== set) {
        endBefore(undefined);
        [set, latest] = [own, undefined];
      }
      for (const [window, from, to] of cutByWindows(grid, batch, startOf(batch, at), batch.ends[at] as number)) {
        if (!open.has(window)) {
          latest = begin(window, latest);
          open.set(window, latest);
        }
        open.get(window)?.add(batch, from, to);
        endBefore(timeAt(batch.times, from));
        if (out.isReady) yield* out.take();
        if (pacer.isDue) await pacer.pace();
      }
    }
  }
  endBefore(undefined);
  out.finish();
  yield* out.take();
}

/** Yields each window that has some of the rows [from, to), with these rows. */
function* cutByWindows(
  grid: WindowGrid,
  { times }: PartitionedBatch,
  from: number,
  to: number,
): Generator<readonly [window: number, from: number, to: number]> {
  const { base, offsets } = times;
  for (let row = from, window = 0; row < to; window++) {
    window = Math.max(window, grid.firstEndingFrom(timeAt(times, row)));
    if (window >= grid.count) return;
    // `row` does not advance to the window's end, because overlapping windows need the same rows again.
    row = lowerBound(offsets, Number(grid.first(window) - base), row, to);
    const end = lowerBound(offsets, Number(grid.last(window) - base) + 1, row, to);
    if (end > row) yield [window, row, end];
  }
}

/** Texts may be long, so a batch also ends at this many characters. */
const MAX_TEXT_LENGTH = 1 << 20;

/** Packs single rows into batches. */
class ReducedBatches {
  readonly #types: readonly SeriesType[];
  readonly #mostRows: number;
  readonly #ready: PartitionedBatch[] = [];
  #rows: ReducedRow[] = [];
  #list = new PartitionList();
  #base = 0n;
  #textLength = 0;

  constructor(types: readonly SeriesType[]) {
    this.#types = types;
    this.#mostRows = rowsPerBatch(types.length);
  }

  get isReady(): boolean {
    return this.#ready.length > 0;
  }

  add(set: TagSet, row: ReducedRow): void {
    const base = eraOf(row.time);
    if (base !== this.#base || this.#rows.length === this.#mostRows || this.#textLength > MAX_TEXT_LENGTH)
      this.finish();
    this.#base = base;
    this.#list.add(set, this.#rows.push(row));
    for (const value of row.values) if (typeof value === "string") this.#textLength += value.length;
  }

  /** Ends the current batch. */
  finish(): void {
    const [rows, base] = [this.#rows, this.#base];
    if (rows.length === 0) return;
    const batch: ColumnBatch = {
      rows: rows.length,
      times: { base, offsets: Float64Array.from(rows, ({ time }) => Number(time - base)) },
      columns: this.#types.map((type, at) =>
        columnFromValues(
          type,
          rows.map(({ values }) => values[at]),
        ),
      ),
    };
    this.#ready.push(this.#list.of(batch));
    [this.#rows, this.#list, this.#textLength] = [[], new PartitionList(), 0];
  }

  take(): readonly PartitionedBatch[] {
    return this.#ready.splice(0);
  }
}
