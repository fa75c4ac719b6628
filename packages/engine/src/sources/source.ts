import { assert } from "@ringtide/common";
import {
  areAllColumns,
  type BlockRef,
  type BlockView,
  blockBatch,
  type Column,
  type ColumnBatch,
  type ColumnStatistics,
  columnAs,
  type DataType,
  EMPTY_STATISTICS,
  emptyColumn,
  filterRows,
  hasFullColumn,
  lowerBound,
  presenceBytes,
  selectColumns,
  statisticsAs,
  type TimeVector,
  typeAt,
  type Value,
} from "@ringtide/tsfile";
import { RangeTree } from "./range-tree.ts";
import { type RowRange, withoutValues } from "./without-values.ts";

/** The series that a deletion applies to. A Set is one. */
export interface SeriesIds extends Iterable<number> {
  readonly size: number;
  has(id: number): boolean;
}

/** A deletion record (tombstone): hides the points of `seriesIds` in [from, to] written before log position `index`. */
export interface Deletion {
  readonly index: number;
  readonly deviceId: number;
  /** The number of earlier deletions for this device in the same log entry. Omitted if 0. */
  readonly nth?: number;
  readonly seriesIds: SeriesIds;
  readonly from: bigint;
  readonly to: bigint;
}

const NONE: readonly Deletion[] = [];

/**
 * Lists up to this length are copied for each new deletion, so that they have no unused capacity. That saves memory,
 * because every device may have a deletion.
 */
const SHORT = 16;

/** Holds the deletions that still affect a replica's data, by device, oldest first. */
export class Deletions {
  readonly #byDevice = new Map<number, Deletion[]>();
  /** Devices whose list a caller may still hold. The next deletion copies such a list instead of mutating it. */
  readonly #lent = new Set<number>();

  /** The deletions of a device, oldest first. The returned list never changes. */
  of(deviceId: number): readonly Deletion[] {
    const list = this.#byDevice.get(deviceId);
    if (list === undefined) return NONE;
    if (list.length > SHORT) this.#lent.add(deviceId);
    return list;
  }

  /** Counts a device's deletions made by log entry `index`, which must be the last one applied. */
  countOf(index: number, deviceId: number): number {
    const last = this.#byDevice.get(deviceId)?.at(-1);
    return last?.index === index ? (last.nth ?? 0) + 1 : 0;
  }

  add(deletion: Deletion): void {
    const { deviceId } = deletion;
    const list = this.#byDevice.get(deviceId);
    if (list === undefined) this.#byDevice.set(deviceId, [deletion]);
    else if (list.length <= SHORT || this.#lent.delete(deviceId))
      this.#byDevice.set(deviceId, list.toSpliced(list.length, 0, deletion));
    else list.push(deletion);
  }

  /** The devices that have deletions. */
  devices(): readonly number[] {
    return Array.from(this.#byDevice.keys());
  }

  /** The devices that have deletions before and after a log position. */
  devicesAround(position: number): readonly number[] {
    const devices: number[] = [];
    for (const list of this.#byDevice.values()) {
      const { index, deviceId } = list[0] as Deletion;
      if (index < position && (list.at(-1) as Deletion).index > position) devices.push(deviceId);
    }
    return devices;
  }

  all(): Deletion[] {
    // `flat` is several times slower, and every device may have a list.
    const all: Deletion[] = [];
    for (const list of this.#byDevice.values()) for (const deletion of list) all.push(deletion);
    return all;
  }

  remove(gone: readonly Deletion[]): void {
    const set = new Set(gone);
    for (const deviceId of new Set(gone.map((one) => one.deviceId))) {
      const rest = this.#byDevice.get(deviceId)?.filter((deletion) => !set.has(deletion)) ?? [];
      this.#lent.delete(deviceId);
      if (rest.length === 0) this.#byDevice.delete(deviceId);
      else this.#byDevice.set(deviceId, rest);
    }
  }
}

/** The search tree of each long list of deletions. It is built by the first search, and freed with the list. */
const TREES = new WeakMap<readonly Deletion[], RangeTree<Deletion>>();

/**
 * The deletions that affect a source of log position `index` with times in [first, last], in the order of the list.
 * The list must not change afterwards.
 */
export function deletionsOver(
  deletions: readonly Deletion[],
  index: number,
  first: bigint,
  last: bigint,
): readonly Deletion[] {
  if (deletions.length === 0) return NONE;
  if (deletions.length <= SHORT)
    return deletions.filter((one) => one.index > index && one.from <= last && one.to >= first);
  let tree = TREES.get(deletions);
  if (tree === undefined) {
    tree = new RangeTree(deletions);
    TREES.set(deletions, tree);
  }
  return tree.overlapping(first, last).filter((one) => one.index > index);
}

/** Finds the rows that deletions remove from a source. They are looked up once for all columns. */
export class DeletedRows {
  /** Sorted by first row. */
  readonly #taken: readonly (RowRange & { readonly seriesIds: SeriesIds })[];

  constructor({ base, offsets }: TimeVector, deletions: readonly Deletion[]) {
    this.#taken = deletions
      .map(({ seriesIds, from, to }) => ({
        seriesIds,
        // Ends beyond 2^53 are rounded. That does not matter: offsets of an era are below 2^52.
        from: lowerBound(offsets, Number(from - base)),
        to: lowerBound(offsets, Number(to - base + 1n)),
      }))
      .filter(({ from, to }) => from < to)
      .sort((a, b) => a.from - b.from);
  }

  /** The deleted rows of one series, as ascending ranges that do not touch each other. */
  of(seriesId: number): readonly RowRange[] {
    const joined: RowRange[] = [];
    let from = 0;
    let to = 0;
    for (const next of this.#taken) {
      if (!next.seriesIds.has(seriesId)) continue;
      if (next.from > to) {
        if (from < to) joined.push({ from, to });
        from = next.from;
      }
      to = Math.max(to, next.to);
    }
    if (from < to) joined.push({ from, to });
    return joined;
  }
}

/** The rows in which some column has a value. Undefined if all have one. */
export function filledRows(batch: ColumnBatch): Uint8Array | undefined {
  if (hasFullColumn(batch)) return undefined;
  const { rows, columns } = batch;
  if (columns.length === 1) return columns[0]?.present;
  const filled = new Uint8Array(presenceBytes(rows));
  for (const { present } of columns)
    for (let i = 0; i < filled.length; i++) (filled[i] as number) |= (present as Uint8Array)[i] as number;
  return filled;
}

/** The batch without the rows in which no column has a value. */
export function withoutEmptyRows(batch: ColumnBatch): ColumnBatch {
  const filled = filledRows(batch);
  return filled === undefined ? batch : filterRows(batch, filled);
}

/** A series that a read asks for. */
export interface Wanted {
  readonly id: number;
  readonly type: DataType;
}

/**
 * The rows of one device within one era (an aligned span of 2^52 ticks), in ascending time order: a block in a file or
 * in memory. A device's sources are ordered by version: if several have a value for the same series and time, the last
 * one wins.
 */
export interface Source {
  /** Log position of the source. Later deletions affect it. */
  readonly index: number;
  /** The series of each column. */
  readonly seriesIds: readonly number[];
  readonly rows: number;
  /** Start of the era. */
  readonly base: bigint;
  /** First and last time, as offsets from `base`. */
  readonly first: number;
  readonly last: number;
  /** True if the times are known to be evenly spaced from `first` to `last`. */
  readonly hasRegularTimes?: boolean;
  /** The statistics of one column. Undefined when they are not known without loading the rows. */
  statistics(column: number): ColumnStatistics | undefined;
  /** For a source without statistics: the value of a column at the time `last`. Undefined when that is not known. */
  valueAtLast?(column: number): Value | undefined;
  /** The memory that one column takes when decoded. */
  decodedBytes(column: number): number;
  /** Decodes the times and these columns, in this order. */
  load(columns: readonly number[]): Promise<ColumnBatch>;
  /** Like `load`, but synchronous. Only sources in memory have it. */
  decode?(columns: readonly number[]): ColumnBatch;
  /** Only a summary has parts: the smaller summaries and blocks that it covers. It has statistics, but cannot load rows. */
  readonly parts?: (() => readonly Source[]) | undefined;
  /** The file of the source. Sources of the same file can be read together. Undefined for sources in memory. */
  readonly place?: SourcePlace | undefined;
}

/** Some columns of a source. */
export interface SourceRequest {
  readonly source: Source;
  readonly columns: readonly number[];
}

export interface SourcePlace {
  /** Identifies the content of the file. */
  readonly name: string;
  /** See `CachedStatistics`. */
  cachedStatistics(key: string): readonly ColumnStatistics[] | undefined;
  cacheStatistics(key: string, statistics: readonly ColumnStatistics[]): void;
  /** Reads several sources together. Each is decoded when its function is called. */
  loadMany(requests: readonly SourceRequest[]): Promise<(() => ColumnBatch)[]>;
}

/** The deletions that may remove points of a source. */
export function deletionsOf(source: Source, deletions: readonly Deletion[]): readonly Deletion[] {
  const { base, first, last } = source;
  if (deletions.length === 0) return deletions;
  return deletionsOver(deletions, source.index, base + BigInt(first), base + BigInt(last));
}

/**
 * The deletions that cover the whole time range of a source. They remove entire columns, so no values need to be read.
 */
export function coveringDeletions(source: Source, deletions: readonly Deletion[]): readonly Deletion[] {
  const first = source.base + BigInt(source.first);
  const last = source.base + BigInt(source.last);
  return deletionsOf(source, deletions).filter(({ from, to }) => from <= first && to >= last);
}

/** True when a deletion may remove points of this series, which invalidates the source's statistics. */
export function isDeletedFrom(source: Source, seriesId: number, deletions: readonly Deletion[]): boolean {
  return deletionsOf(source, deletions).some(({ seriesIds }) => seriesIds.has(seriesId));
}

/** Loads the source's rows with one column for each wanted series, without deleted points. */
export async function loadWanted(
  source: Source,
  wanted: readonly Wanted[],
  deletions: readonly Deletion[],
  load = (columns: readonly number[]): Promise<ColumnBatch> => source.load(columns),
): Promise<ColumnBatch> {
  const columnsOfWanted = wanted.map(({ id }, i) => columnOfSeries(source, id, i));
  const batch = await load(columnsOfWanted.filter((column) => column >= 0));
  return withoutDeleted(spreadToWanted(batch, wanted, columnsOfWanted), wanted, deletionsOf(source, deletions));
}

/** Decodes a source in memory. */
export function decodeInMemory(source: Source, columns: readonly number[]): ColumnBatch {
  assert(source.decode !== undefined, "a source in memory decodes synchronously");
  return source.decode(columns);
}

/** Returns the rows of a source in memory, with one column for each wanted series. Ignores deletions. */
export function wantedIn(source: Source, wanted: readonly Wanted[]): ColumnBatch {
  const columns = wanted.map(({ id }, i) => columnOfSeries(source, id, i));
  const loaded = decodeInMemory(source, columns.includes(-1) ? columns.filter((column) => column >= 0) : columns);
  return spreadToWanted(loaded, wanted, columns);
}

/** Inserts an empty column for each wanted series whose entry in `columns` is -1, and converts widened series. */
export function spreadToWanted(batch: ColumnBatch, wanted: readonly Wanted[], columns: readonly number[]): ColumnBatch {
  if (wanted.every(({ type }, i) => columns[i] !== -1 && typeAt(batch, i) === type)) return batch;
  let next = 0;
  const emptyOf = emptyColumns(batch.rows);
  const all = wanted.map(({ type }, i) =>
    columns[i] === -1 ? emptyOf(type) : columnAs(batch.columns[next++] as Column, type),
  );
  return { rows: batch.rows, times: batch.times, columns: all };
}

/** Returns a source of columns without values. Those of one type are shared, because thousands of series may be missing. */
export function emptyColumns(rows: number): (type: DataType) => Column {
  const made = new Map<DataType, Column>();
  return (type) => {
    const column = made.get(type) ?? emptyColumn(type, rows);
    made.set(type, column);
    return column;
  };
}

/** Removes the points that the deletions cover. The batch has a column for each wanted series. */
export function withoutDeleted(
  batch: ColumnBatch,
  wanted: readonly Wanted[],
  deletions: readonly Deletion[],
): ColumnBatch {
  if (deletions.length === 0) return batch;
  const { rows, times, columns } = batch;
  assert(times !== undefined, "a source has times");
  const deleted = new DeletedRows(times, deletions);
  return { rows, times, columns: wanted.map(({ id }, i) => withoutValues(columns[i] as Column, rows, deleted.of(id))) };
}

/** The source's columns that belong to a wanted series. */
export function columnsOfWanted(source: Source, wanted: readonly Wanted[]): number[] {
  return wanted.map(({ id }, i) => columnOfSeries(source, id, i)).filter((column) => column >= 0);
}

/** Returns a source's statistics of a wanted series, if it has statistics. `guess` is as for `columnOfSeries`. */
export function statisticsOfWanted(source: Source, { id, type }: Wanted, guess: number): ColumnStatistics | undefined {
  const column = columnOfSeries(source, id, guess);
  const stored = column < 0 ? EMPTY_STATISTICS : source.statistics(column);
  return stored && statisticsAs(stored, type);
}

/** For blocks with the same series. Their types differ only if one of those was widened. */
export function haveSameTypes(a: StoredBlock, b: StoredBlock): boolean {
  for (let column = 0; column < a.seriesIds.length; column++) if (a.type(column) !== b.type(column)) return false;
  return true;
}

/** True when two blocks have the same series in the same order. */
export function areSameSeries(a: readonly number[], b: readonly number[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/**
 * Returns the column of a series, or -1. Series and columns are usually in the same order, so position `guess` is tried
 * first.
 */
export function columnOfSeries(source: Source, seriesId: number, guess: number): number {
  return source.seriesIds[guess] === seriesId ? guess : source.seriesIds.indexOf(seriesId);
}

/** A source from which files are written: a whole encoded block, or the member of a pack. */
export interface StoredBlock extends Source {
  type(column: number): DataType;
  /** The block's size in its data file. Undefined for a block in memory. */
  readonly storedBytes?: number;
  /** The bytes of the whole block, as it was encoded. The member of a pack has none. */
  readonly read?: (() => Promise<Uint8Array>) | undefined;
}

/** A block in memory. */
export interface BlockSource extends StoredBlock {
  readonly bytes: Uint8Array;
}

/** `index` is the log position of the newest row in it. */
export function blockSource(
  index: number,
  seriesIds: readonly number[],
  view: BlockView,
  bytes: Uint8Array,
): BlockSource {
  return {
    ...describeBlock(index, seriesIds, view),
    bytes,
    load: (columns) =>
      Promise.resolve(areAllColumns(columns, view.columnCount) ? blockBatch(bytes) : decodeColumns(view, columns)),
    decode: (columns) => decodeColumns(view, columns),
    read: () => Promise.resolve(bytes),
  };
}

/**
 * Describes a block by its header, which a file has in its index. Deletions before log position `index` do not affect
 * the block.
 */
export function describeBlock(
  index: number,
  seriesIds: readonly number[],
  block: BlockRef | BlockView,
): Omit<StoredBlock, "load" | "read"> {
  return {
    index,
    seriesIds,
    rows: block.rows,
    base: block.base,
    first: block.firstTime,
    last: block.lastTime,
    hasRegularTimes: block.hasRegularTimes,
    statistics: (column) => block.statistics(column),
    decodedBytes: (column) => block.decodedColumnBytes(column),
    type: (column) => block.type(column),
  };
}

/** A view of the block with only these columns, in this order. */
export function selectedBlock(block: StoredBlock, columns: readonly number[]): StoredBlock {
  const { read } = block;
  const ofBlock = (column: number) => columns[column] as number;
  return {
    index: block.index,
    seriesIds: columns.map((column) => block.seriesIds[column] as number),
    rows: block.rows,
    base: block.base,
    first: block.first,
    last: block.last,
    statistics: (column) => block.statistics(ofBlock(column)),
    decodedBytes: (column) => block.decodedBytes(ofBlock(column)),
    type: (column) => block.type(ofBlock(column)),
    load: (wanted) => block.load(wanted.map(ofBlock)),
    read: read && (async () => selectColumns(await read(), columns)),
  };
}

/** Decodes these columns of a block and its times. */
function decodeColumns(view: BlockView, columns: readonly number[]): ColumnBatch {
  return { rows: view.rows, times: view.times(), columns: columns.map((column) => view.column(column)) };
}
