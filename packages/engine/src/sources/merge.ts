import { assert, type Pacer } from "@ringtide/common";
import {
  decodedBytesOf as bytesOfBatch,
  type ColumnBatch,
  columnAt,
  encodeBlock,
  lowerBound,
  mergeBatches,
  openBlock,
  sliceBatch,
  unionOfTimes,
} from "@ringtide/tsfile";
import {
  blockSource,
  columnOfSeries,
  columnsOfWanted,
  type Deletion,
  loadWanted,
  type Source,
  type Wanted,
} from "./source.ts";

/** An item with a time range. Both offsets are inclusive. */
interface Spanning {
  readonly first: number;
  readonly last: number;
}

/** Groups the items that overlap, directly or through others. The groups are in order of time. */
export function clustersOf<T extends Spanning>(items: readonly T[]): T[][] {
  const clusters: T[][] = [];
  let cluster: T[] = [];
  let end = -1;
  for (const item of items.toSorted((a, b) => a.first - b.first)) {
    if (item.first > end && cluster.length > 0) {
      clusters.push(cluster);
      cluster = [];
    }
    cluster.push(item);
    end = Math.max(end, item.last);
  }
  if (cluster.length > 0) clusters.push(cluster);
  return clusters;
}

/** The maximum number of values to read ahead. */
const MAX_VALUES = 262_144;
/** Texts may be long, so their decoded size is limited too. That many numbers never reach it. */
const MAX_AHEAD_BYTES = 5 * 1024 * 1024;
/** The number of blocks in the first read. Later reads grow, because a long scan is likely to continue. */
const FIRST_BLOCKS = 2;
const GROWTH = 4;

/** Loads sources in order, and prefetches the next ones from the same file in the same read. */
export class ReadAhead {
  readonly #wanted: readonly Wanted[];
  readonly #counts: MergeRequest["blocks"];
  readonly #ready = new Map<Source, () => ColumnBatch>();
  #blocks: number;

  constructor({ wanted, readsAll = false, blocks }: Pick<MergeRequest, "wanted" | "readsAll" | "blocks">) {
    this.#wanted = wanted;
    this.#counts = blocks;
    this.#blocks = readsAll ? Number.POSITIVE_INFINITY : FIRST_BLOCKS;
  }

  /** Decodes these columns of a source. `queue` has the sources that are needed later, the next one last. */
  async load(
    source: Source,
    columns: readonly number[],
    queue: readonly { readonly source: Source }[],
  ): Promise<ColumnBatch> {
    if (this.#counts !== undefined && source.place !== undefined) this.#counts.decoded++;
    const ready = this.#ready.get(source);
    if (ready !== undefined) {
      this.#ready.delete(source);
      return ready();
    }
    const { place } = source;
    const following = place === undefined ? [] : this.#following(source, queue);
    if (place === undefined || following.length === 0) return source.load(columns);
    const requests = following.map((one) => ({ source: one, columns: columnsOfWanted(one, this.#wanted) }));
    const [first, ...others] = await place.loadMany([{ source, columns }, ...requests]);
    for (const [i, take] of others.entries()) this.#ready.set(following[i] as Source, take);
    return first === undefined ? source.load(columns) : first();
  }

  #following(source: Source, queue: readonly { readonly source: Source }[]): Source[] {
    const found: Source[] = [];
    // Without a wanted series, only the times are read.
    const width = Math.max(1, this.#wanted.length);
    let values = source.rows * width;
    let bytes = 0;
    for (let i = queue.length - 1; i >= 0 && found.length + 1 < this.#blocks; i--) {
      const next = (queue[i] as { readonly source: Source }).source;
      values += next.rows * width;
      if (next.place !== source.place || values > MAX_VALUES) break;
      bytes += decodedBytesOf(next, this.#wanted);
      if (bytes > MAX_AHEAD_BYTES) break;
      found.push(next);
    }
    this.#blocks *= GROWTH;
    return found;
  }
}

/** Limit for the decoded rows of the sources that a merge has in memory at the same time. */
const MAX_OVERLAP_BYTES = 32 * 1024 * 1024;
const TIME_BYTES = 8;

/** Rows [from, to) of a source, with the wanted columns. */
interface LoadedRows {
  readonly source: Source;
  readonly batch: ColumnBatch;
  readonly from: number;
  readonly to: number;
}

/**
 * Returns the number of parts that each source must be split into so that one part of every overlapping source fits in
 * memory. Usually 1, but a device may have been overwritten thousands of times, and a block of a few hundred bytes may
 * decode to megabytes.
 */
export function partsNeeded(sources: readonly Source[], wanted: readonly Wanted[]): number {
  const spans = sources.map((source) => ({
    first: source.first,
    last: source.last,
    bytes: decodedBytesOf(source, wanted),
  }));
  if (spans.reduce((sum, { bytes }) => sum + bytes, 0) <= MAX_OVERLAP_BYTES) return 1;
  const byEnd = spans.toSorted((a, b) => a.last - b.last);
  let ended = 0;
  let bytes = 0;
  let peakBytes = 0;
  for (const span of spans.toSorted((a, b) => a.first - b.first)) {
    for (let end = byEnd[ended]; end !== undefined && end.last < span.first; end = byEnd[ended]) {
      bytes -= end.bytes;
      ended++;
    }
    bytes += span.bytes;
    peakBytes = Math.max(peakBytes, bytes);
  }
  return Math.ceil(peakBytes / MAX_OVERLAP_BYTES);
}

/** The memory that the wanted columns of a source take when decoded, with the times. */
export function decodedBytesOf(source: Source, wanted: readonly Wanted[]): number {
  return columnsOfWanted(source, wanted).reduce(
    (bytes, column) => bytes + source.decodedBytes(column),
    source.rows * TIME_BYTES,
  );
}

/** Splits the loaded rows of a source into at least `parts` sources of similar size, re-encoded to save memory. */
async function cutUp(
  { source, batch, from, to }: LoadedRows,
  wanted: readonly Wanted[],
  parts: number,
  pacer: Pacer,
): Promise<Source[]> {
  // Omit the series that the source does not have, because a block has a limited number of columns.
  const own = wanted.flatMap(({ id }, i) => (columnOfSeries(source, id, i) < 0 ? [] : [i]));
  const seriesIds = own.map((i) => (wanted[i] as Wanted).id);
  const columns = own.map((i) => columnAt(batch, i));
  const all = sliceBatch({ rows: batch.rows, times: batch.times, columns }, from, to);
  const partBytes = bytesOfBatch(all) / parts;
  const cut: Source[] = [];
  const left = [all];
  for (let next = left.pop(); next !== undefined; next = left.pop()) {
    if (next.rows > 1 && bytesOfBatch(next) > partBytes) {
      const middle = next.rows >>> 1;
      left.push(sliceBatch(next, middle, next.rows), sliceBatch(next, 0, middle));
      continue;
    }
    const bytes = encodeBlock(next);
    cut.push(blockSource(source.index, seriesIds, openBlock(bytes), bytes));
    await pacer.pace();
  }
  return cut;
}

/** The input of a merge: sources of one device and one era, oldest version first. */
export interface MergeRequest {
  readonly sources: readonly Source[];
  readonly wanted: readonly Wanted[];
  readonly deletions: readonly Deletion[];
  /** The first and the last requested offset in the era. */
  readonly from: number;
  readonly to: number;
  readonly descending: boolean;
  /** Small sources are accumulated until a batch has this many rows. */
  readonly targetRows: number;
  /** A source that overlaps no other is not divided up to this many rows, because that would decode it. */
  readonly maxAloneRows?: number;
  readonly pacer: Pacer;
  /** True when all rows will certainly be read. Read-ahead then starts at its maximum. */
  readonly readsAll?: boolean;
  /** Counts the blocks of files that are decoded. */
  readonly blocks?: { decoded: number } | undefined;
}

/** Wide batches have fewer rows, so that no step blocks the event loop for long. */
const MAX_BATCH_VALUES = 131_072;
const MIN_BATCH_ROWS = 128;
/** Text values may be long, so a batch of about this size is emitted however few rows it has. */
const TARGET_BYTES = 4 * 1024 * 1024;

/** The maximum rows to merge in one step, as a multiple of `targetRows`. This keeps event loop turns short. */
export const MAX_TARGETS = 2;
/** A source that overlaps no other is emitted on its own if it has at least 1/8 of `targetRows`. */
const ALONE_SHARE = 8;

/** A source that is not loaded yet. Newer sources have a greater `version`. */
interface Queued {
  readonly version: number;
  readonly source: Source;
  /** True for a part of a larger source that was split. */
  readonly isPart?: boolean;
}

/** The rows of a loaded source that were not emitted yet. */
interface Active extends LoadedRows {
  readonly version: number;
  /** Average memory of a row. */
  readonly rowBytes: number;
  /** The share of the wanted series that the source has. */
  readonly width: number;
  from: number;
  to: number;
}

/** The number of rows for a batch with this many columns. */
export function rowsOfWidth(rows: number, columns: number): number {
  return Math.min(rows, Math.max(MIN_BATCH_ROWS, Math.floor(MAX_BATCH_VALUES / columns)));
}

/**
 * Merges the rows of all sources into batches. The batches come in the requested direction; within a batch, times
 * always ascend. A source is loaded when the merge reaches its time range, so memory holds only the overlapping sources
 * and about `targetRows` other rows. If too many overlap, each is first split into parts, which stay encoded until the
 * merge reaches them.
 */
export async function* mergeSources(request: MergeRequest): AsyncGenerator<ColumnBatch> {
  const { descending, from, to, wanted, pacer } = request;
  const lastFirst = ({ source: a }: Queued, { source: b }: Queued) =>
    descending ? a.last - b.last : b.first - a.first;
  const queue: Queued[] = request.sources
    .map((source, version) => ({ source, version }))
    .filter(({ source }) => source.last >= from && source.first <= to)
    .sort(lastFirst);
  const parts = partsNeeded(
    queue.map(({ source }) => source),
    wanted,
  );
  const ahead = new ReadAhead(request);
  let active: Active[] = [];
  const pace = { share: 1 };
  while (active.length > 0 || queue.length > 0) {
    for (let next = queue.at(-1); next !== undefined; next = queue.at(-1)) {
      if (isEnough(request, active, descending ? next.source.last : next.source.first)) break;
      queue.pop();
      const { source, version } = next;
      const loaded = await load(request, next, (columns) => ahead.load(source, columns, queue));
      if (loaded.from === loaded.to) continue;
      if (parts === 1 || next.isPart) active.push(loaded);
      else {
        for (const part of await cutUp(loaded, wanted, parts, pacer))
          queue.push({ version, source: part, isPart: true });
        queue.sort(lastFirst);
      }
    }
    if (active.length === 0) continue;
    const next = queue.at(-1)?.source;
    const horizon = next === undefined ? undefined : descending ? next.last : next.first;
    const slices = await takeUpTo(active, limitCut(request, active, horizon, pace), request);
    active = active.filter((one) => one.from < one.to);
    yield slices.length === 1 ? (slices[0] as ColumnBatch) : mergeBatches(slices);
  }
}

async function load(
  request: MergeRequest,
  { source, version }: Queued,
  read: (columns: readonly number[]) => Promise<ColumnBatch>,
): Promise<Active> {
  const batch = await loadWanted(source, request.wanted, request.deletions, read);
  const rowBytes = decodedBytesOf(source, request.wanted) / source.rows;
  const width = columnsOfWanted(source, request.wanted).length / request.wanted.length;
  const from = rowsBefore({ source, batch }, request.from);
  return { version, source, rowBytes, width, batch, from, to: rowsBefore({ source, batch }, request.to + 1) };
}

/** The times of a source's rows. This may decode them. */
function offsetsOf({ times }: ColumnBatch): Float64Array {
  const offsets = times?.offsets;
  assert(offsets !== undefined, "a source has times");
  return offsets;
}

/** Counts the loaded rows before an offset. Decodes the times only if the offset falls within the source. */
function rowsBefore({ source, batch }: Pick<LoadedRows, "source" | "batch">, offset: number): number {
  if (offset <= source.first) return 0;
  return offset > source.last ? batch.rows : lowerBound(offsetsOf(batch), offset);
}

/** True when the rows before `horizon` are enough for a batch. The next source begins at `horizon`. */
function isEnough({ targetRows, descending }: MergeRequest, active: readonly Active[], horizon: number): boolean {
  let rows = 0;
  let bytes = 0;
  for (const one of active) {
    const count = countBefore(one, horizon, descending);
    rows += count;
    bytes += count * one.rowBytes;
  }
  if (rows >= targetRows || bytes >= TARGET_BYTES) return true;
  const [only] = active;
  return active.length === 1 && only !== undefined && rows === only.to - only.from && rows * ALONE_SHARE >= targetRows;
}

/** The number of rows that come before the offset `horizon`, in the direction of the merge. */
function countBefore(active: Active, horizon: number, descending: boolean): number {
  const { from, to } = active;
  if (descending) return to - Math.max(from, Math.min(to, rowsBefore(active, horizon + 1)));
  return Math.max(from, Math.min(to, rowsBefore(active, horizon))) - from;
}

/**
 * Returns the offset before which the next batch ends: `horizon` (undefined: no limit), or a nearer one if too many
 * rows come before it.
 *
 * The size of a merge's output is not known in advance: it is small if the sources have different series at the same
 * times, and large if their times differ. `pace` therefore remembers how many rows per source fit last time, and the
 * next search starts with twice as many.
 */
function limitCut(
  { descending, targetRows, maxAloneRows = 0 }: MergeRequest,
  active: readonly Active[],
  horizon: number | undefined,
  pace: { share: number },
): number {
  const end = horizon ?? (descending ? -1 : Number.MAX_SAFE_INTEGER);
  const maxRows = targetRows * MAX_TARGETS;
  const rows = active.reduce((sum, one) => sum + countBefore(one, end, descending), 0);
  if (rows <= maxRows || (active.length === 1 && rows <= maxAloneRows)) return end;
  const least = Math.max(1, Math.floor(maxRows / active.length));
  const most = Math.max(least, Math.floor(maxRows / active.reduce((width, one) => width + one.width, 0)));
  for (let share = Math.min(most, Math.max(least, pace.share * 2)); ; share = Math.max(least, share >>> 1)) {
    const cut = cutOfShare(active, share, end, descending);
    pace.share = share;
    if (share === least || countTimes(active, cut, descending) <= maxRows) return cut;
  }
}

/**
 * Moves the batch boundary so that no source contributes more than `share` rows. The source that determines it
 * contributes exactly that many, so each batch makes progress.
 */
function cutOfShare(active: readonly Active[], share: number, end: number, descending: boolean): number {
  let cut = end;
  for (const one of active) {
    const { from, to } = one;
    if (to - from <= share) continue;
    const offsets = offsetsOf(one.batch);
    if (descending) cut = Math.max(cut, offsets[to - 1 - share] as number);
    else cut = Math.min(cut, offsets[from + share] as number);
  }
  return cut;
}

/** Counts the rows that result from merging everything before `cut`. */
function countTimes(active: readonly Active[], cut: number, descending: boolean): number {
  const lists = active.map((one) => {
    const count = countBefore(one, cut, descending);
    const start = descending ? one.to - count : one.from;
    return offsetsOf(one.batch).subarray(start, start + count);
  });
  return unionOfTimes(lists).length;
}

/**
 * Removes the rows before `cut` from the active sources and returns them, oldest version first. This may decode
 * columns, so it yields to the event loop between sources.
 */
async function takeUpTo(
  active: readonly Active[],
  cut: number,
  { descending, pacer }: MergeRequest,
): Promise<ColumnBatch[]> {
  const slices: { readonly version: number; readonly batch: ColumnBatch }[] = [];
  for (const one of active) {
    const count = countBefore(one, cut, descending);
    if (count === 0) continue;
    const start = descending ? one.to - count : one.from;
    if (slices.length > 0) await pacer.pace();
    slices.push({ version: one.version, batch: sliceBatch(one.batch, start, start + count) });
    if (descending) one.to -= count;
    else one.from += count;
  }
  return slices.sort((a, b) => a.version - b.version).map(({ batch }) => batch);
}
