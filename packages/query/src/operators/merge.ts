import {
  type Column,
  type ColumnBatch,
  concatBatches,
  emptyColumn,
  type SeriesType,
  sliceBatch,
  type TimeVector,
  takeRows,
  unionOfTimes,
} from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import { batchBytes, spreadColumn } from "../columns.ts";
import { earlier, later } from "../ranges.ts";

/** Merges lists that are each sorted by `keyOf`. The merge is stable, and yields to the event loop. */
export async function mergeSorted<T>(
  lists: readonly (readonly T[])[],
  keyOf: (item: T) => string,
  pacer: QueryPacer,
): Promise<readonly T[]> {
  let left = lists;
  while (left.length > 1) {
    const merged: (readonly T[])[] = [];
    for (let i = 0; i < left.length; i += 2)
      merged.push(await mergeTwo(left[i] ?? [], left[i + 1] ?? [], keyOf, pacer));
    left = merged;
  }
  return left[0] ?? [];
}

async function mergeTwo<T>(
  some: readonly T[],
  others: readonly T[],
  keyOf: (item: T) => string,
  pacer: QueryPacer,
): Promise<readonly T[]> {
  const [first, last] = [others[0], some.at(-1)];
  // Most series lists cover different subtrees, and do not overlap.
  if (first === undefined || last === undefined || keyOf(last) <= keyOf(first)) return some.concat(others);
  const merged: T[] = [];
  let at = 0;
  for (const other of others) {
    const key = keyOf(other);
    for (let one = some[at]; one !== undefined && keyOf(one) <= key; one = some[++at]) {
      if (pacer.isDue) await pacer.pace();
      merged.push(one);
    }
    if (pacer.isDue) await pacer.pace();
    merged.push(other);
  }
  return merged.concat(some.slice(at));
}

/** The buffered rows of one source, sorted by key. */
export interface KeyedSource {
  /** The key of the next row, or undefined if the buffer is empty. */
  readonly next: string | undefined;
  /** Reads more rows if the buffer is empty. */
  refill(): Promise<void>;
}

/** Repeatedly refills the sources and yields those that have rows, until all are exhausted. */
export async function* refilled<T extends KeyedSource>(sources: readonly T[]): AsyncGenerator<readonly T[]> {
  for (;;) {
    await Promise.all(sources.map((source) => source.refill()));
    const open = sources.filter(({ next }) => next !== undefined);
    if (open.length === 0) return;
    yield open;
  }
}

/** Returns the source with the smallest key, or undefined if one needs a refill, as it may have a smaller key. */
export function nextOf<T extends KeyedSource>(sources: readonly T[]): T | undefined {
  let least: T | undefined;
  for (const source of sources) {
    if (source.next === undefined) return undefined;
    if (least?.next === undefined || source.next < least.next) least = source;
  }
  return least;
}

/** A stream of batches in time order, all with columns of these types. */
export interface TypedStream {
  readonly types: readonly SeriesType[];
  readonly batches: AsyncIterator<ColumnBatch, unknown, undefined>;
}

export interface MergeOptions {
  readonly descending: boolean;
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
}

/** How many streams to refill between yields. A stream with its data in memory does not yield by itself. */
const REFILLS_AT_ONCE = 64;
/** The minimum rows to take per stream. With 1, streams without common timestamps would give one-row batches. */
const MIN_SHARE = 2;
/** The maximum cells (rows × columns) per batch, except that MIN_ROWS rows are always allowed. */
const MAX_CELLS = 131072;
export const MAX_ROWS = 16384;
/** The cell limit including the columns of streams without rows in the batch, which are cheaper but not free. */
const MAX_CELLS_WITH_BLANKS = 4 * MAX_CELLS;
const MIN_ROWS = 64;

/** Returns the maximum rows of a batch with this many columns. */
export function rowsPerBatch(columns: number, maxCells = MAX_CELLS): number {
  return Math.max(MIN_ROWS, Math.min(MAX_ROWS, Math.floor(maxCells / Math.max(1, columns))));
}

/**
 * Aligns streams by time: one row per distinct timestamp, with the columns of all streams concatenated. It buffers one
 * batch per stream.
 */
export function mergeByTime(streams: readonly TypedStream[], options: MergeOptions): AsyncGenerator<ColumnBatch> {
  const [only] = streams;
  return only !== undefined && streams.length === 1 ? passOn(only, options) : alignStreams(streams, options);
}

async function* alignStreams(streams: readonly TypedStream[], options: MergeOptions): AsyncGenerator<ColumnBatch> {
  const cursors = streams.map((stream) => new Cursor(stream, options));
  const allColumns = cursors.reduce((count, { types }) => count + types.length, 0);
  const maxRows = rowsPerBatch(allColumns, MAX_CELLS_WITH_BLANKS);
  let share = rowsPerBatch(allColumns);
  try {
    for (;;) {
      await refillAll(
        cursors.filter((cursor) => cursor.wantsBatch),
        options.pacer,
      );
      const open = cursors.filter((cursor) => cursor.batch !== undefined);
      if (open.length === 0) return;
      const base = open.map((cursor) => cursor.base).reduce(options.descending ? later : earlier);
      const inEra = open.filter((cursor) => cursor.base === base);
      const taken = takeNext(inEra, { share, maxRows, descending: options.descending });
      share = taken.share;
      yield joinTaken(cursors, { base, offsets: taken.offsets });
    }
  } finally {
    await Promise.all(streams.map(async (stream) => await stream.batches.return?.()));
  }
}

/** Passes a single stream through unchanged, so that its blocks need not be encoded again. */
async function* passOn({ batches }: TypedStream, { budget, pacer }: MergeOptions): AsyncGenerator<ColumnBatch> {
  try {
    for (;;) {
      if (pacer.isDue) await pacer.pace();
      const next = await batches.next();
      if (next.done === true) return;
      const bytes = batchBytes(next.value);
      budget.reserve(bytes);
      try {
        if (next.value.rows > 0) yield next.value;
      } finally {
        budget.release(bytes);
      }
    }
  } finally {
    await batches.return?.();
  }
}

async function refillAll(cursors: readonly Cursor[], pacer: QueryPacer): Promise<void> {
  for (let at = 0; at < cursors.length; at += REFILLS_AT_ONCE) {
    if (pacer.isDue) await pacer.pace();
    await Promise.all(cursors.slice(at, at + REFILLS_AT_ONCE).map((cursor) => cursor.refill()));
  }
}

/** Tracks the position in a stream's current batch. Times are compared as keys, which ascend even if times descend. */
class Cursor {
  readonly types: readonly SeriesType[];
  readonly #stream: TypedStream;
  readonly #sign: number;
  readonly #budget: MemoryBudget;
  #done = false;
  #bufferedBytes = 0;
  batch: ColumnBatch | undefined;
  base = 0n;
  #offsets: Float64Array = new Float64Array(0);
  #at = 0;
  taken: ColumnBatch | undefined;

  constructor(stream: TypedStream, options: MergeOptions) {
    this.types = stream.types;
    this.#stream = stream;
    this.#sign = options.descending ? -1 : 1;
    this.#budget = options.budget;
  }

  get wantsBatch(): boolean {
    return this.batch === undefined && !this.#done;
  }

  async refill(): Promise<void> {
    for (;;) {
      const next = await this.#stream.batches.next();
      if (next.done === true) {
        this.#done = true;
        return;
      }
      if (next.value.rows === 0 || next.value.times === undefined) continue;
      this.#hold(next.value, next.value.times);
      return;
    }
  }

  #hold(batch: ColumnBatch, times: TimeVector): void {
    this.#bufferedBytes = batchBytes(batch);
    this.#budget.reserve(this.#bufferedBytes);
    this.batch = batch;
    this.base = times.base;
    this.#offsets = times.offsets;
    this.#at = 0;
  }

  /** Returns the key of the last row, if at most `share` rows are taken. */
  lastKey(share: number): number {
    return (this.#offsets[Math.min(this.#at + share, this.#offsets.length) - 1] as number) * this.#sign;
  }

  /** Returns the times of the rows up to the key. */
  timesUpTo(key: number): Float64Array {
    return this.#offsets.subarray(this.#at, this.#endOf(key));
  }

  #endOf(key: number): number {
    let low = this.#at;
    let high = this.#offsets.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#offsets[middle] as number) * this.#sign <= key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Takes the rows up to the key. */
  take(key: number): void {
    const { batch } = this;
    const end = this.#endOf(key);
    if (batch === undefined || end === this.#at) return;
    this.taken = sliceBatch(batch, this.#at, end);
    this.#at = end;
    if (end < batch.rows) return;
    this.batch = undefined;
    this.#budget.release(this.#bufferedBytes);
  }
}

/**
 * Takes up to `share` rows from each stream, within the batch size limit. Returns the distinct times, and the share for
 * the next batch. The best share depends on the data: streams with equal timestamps together give as many rows as one,
 * whereas the rows of streams without common timestamps add up.
 */
function takeNext(
  cursors: readonly Cursor[],
  { share, maxRows: maxOfAll, descending }: { share: number; maxRows: number; descending: boolean },
) {
  const ahead = timesAhead(cursors, share);
  const ascending = unionOfTimes(ahead.parts.map(({ times }) => times));
  const found = descending ? ascending.toReversed() : ascending;
  const columns = ahead.parts.reduce((sum, { cursor }) => sum + cursor.types.length, 0);
  const maxRows = Math.min(maxOfAll, rowsPerBatch(columns));
  const offsets = found.length > maxRows ? found.slice(0, maxRows) : found;
  const last = offsets[offsets.length - 1] as number;
  for (const { cursor } of ahead.parts) cursor.take(descending ? -last : last);
  if (found.length > maxRows) return { offsets, share: Math.floor((ahead.share * maxRows) / found.length) };
  return { offsets, share: found.length * 2 <= maxRows ? ahead.share * 2 : ahead.share };
}

/**
 * Returns the times of each stream's next rows: up to `share`, or fewer if the total would be too large. It stops at
 * the horizon, beyond which some stream may have rows that it has not offered yet. Streams without rows up to the
 * horizon are omitted.
 */
function timesAhead(cursors: readonly Cursor[], wantedShare: number) {
  let share = Math.min(MAX_ROWS, Math.max(MIN_SHARE, wantedShare));
  for (;;) {
    let horizon = Number.POSITIVE_INFINITY;
    for (const cursor of cursors) horizon = Math.min(horizon, cursor.lastKey(share));
    const parts = cursors
      .map((cursor) => ({ cursor, times: cursor.timesUpTo(horizon) }))
      .filter(({ times }) => times.length > 0);
    const count = parts.reduce((sum, { times }) => sum + times.length, 0);
    if (count <= MAX_CELLS || share === MIN_SHARE) return { parts, share };
    share = Math.max(MIN_SHARE, Math.floor((share * MAX_CELLS) / count / 2));
  }
}

function joinTaken(cursors: readonly Cursor[], times: TimeVector): ColumnBatch {
  const { offsets } = times;
  const blanks = new Map<SeriesType, Column>();
  const blank = (type: SeriesType): Column => {
    const made = blanks.get(type) ?? emptyColumn(type, offsets.length);
    blanks.set(type, made);
    return made;
  };
  const columns: Column[] = [];
  for (const cursor of cursors) {
    const part = cursor.taken;
    cursor.taken = undefined;
    if (part === undefined) for (const type of cursor.types) columns.push(blank(type));
    else if (part.rows === offsets.length) for (const column of part.columns) columns.push(column);
    else {
      const targets = positions(timesOf(part), offsets);
      for (const column of part.columns) columns.push(spreadColumn(column, targets, offsets.length));
    }
  }
  return { rows: offsets.length, times, columns };
}

function timesOf(batch: ColumnBatch): Float64Array {
  return batch.times?.offsets ?? new Float64Array(0);
}

/** Returns the index of each time in `union`, which contains all of them in the same order. */
function positions(times: Float64Array, union: Float64Array): Int32Array {
  const targets = new Int32Array(times.length);
  let at = 0;
  for (let i = 0; i < times.length; i++) {
    while (union[at] !== times[i]) at++;
    targets[i] = at++;
  }
  return targets;
}

/** The rows [from, from + rows) of a batch that was received. */
export interface RowRun {
  readonly part: { readonly batch: ColumnBatch };
  readonly from: number;
  readonly rows: number;
}

/**
 * Concatenates runs of one era. The runs of a part must ascend. `project` gives a slice of a part the columns of the
 * result. Consecutive rows of a single part are not copied. Without runs, the result has no columns.
 */
export function joinRuns<R extends RowRun>(
  runs: readonly R[],
  project: (run: R, slice: ColumnBatch) => ColumnBatch,
): ColumnBatch {
  if (runs.length === 0) return { rows: 0, times: undefined, columns: [] };
  const slices: ColumnBatch[] = [];
  const shifts = new Map<RowRun["part"], number>();
  let sliced = 0;
  for (const [part, ofPart] of Map.groupBy(runs, ({ part }) => part)) {
    const { from } = ofPart[0] as R;
    const last = ofPart.at(-1) as R;
    slices.push(project(last, sliceBatch(part.batch, from, last.from + last.rows)));
    shifts.set(part, sliced - from);
    sliced += last.from + last.rows - from;
  }
  const batch = concatBatches(slices);
  const rows = runs.reduce((sum, run) => sum + run.rows, 0);
  if (slices.length === 1 && rows === sliced) return batch;
  const order = new Uint32Array(rows);
  let at = 0;
  for (const run of runs) {
    const from = run.from + (shifts.get(run.part) as number);
    for (let row = 0; row < run.rows; row++) order[at++] = from + row;
  }
  return takeRows(batch, order);
}
