/* Reads the packs of a file. A pack is one batch, whose runs come from a loop over its table. */

import { forEachConcurrently } from "@ringtide/common";
import {
  type Column,
  type ColumnReader,
  clearBit,
  columnAs,
  DataType,
  EMPTY_STATISTICS,
  emptyColumn,
  hasBit,
  joinStatistics,
  LazyBatch,
  MAX_BLOCK_ROWS,
  MAX_INSERT_DECODED_BYTES,
  type Pack,
  type PackRows,
  pooledValues,
  presenceBytes,
  rowNumbers,
  statisticsAs,
  storedType,
  takeFromColumns,
} from "@ringtide/tsfile";
import type { StatisticsOf } from "../reads.ts";
import type { ScannedSeries } from "../scans.ts";
import { emptyColumns } from "../sources/source.ts";
import { NO_ID } from "./device-queue.ts";
import { CONCURRENT_READS } from "./range-reads.ts";
import { RunList } from "./run-collector.ts";
import type { ScannedFile } from "./scanned-file.ts";
import type { Selection, Shape } from "./selection.ts";
import { LazyScanBatch, type SourcePass, type SourceRows, type Steps } from "./source-pass.ts";

/** The bodies that are read at a time. */
const BODY_BYTES = 1024 * 1024;
const VALUE_BYTES = 8;

/** The members of a pack that have the same list of requested series. */
export class PackView {
  readonly shape: Shape;
  /** The ids are positions in the selection. Each `from` is a member, and they ascend. Its list of columns is at `to`. */
  readonly members: RunList;
  /** Lists with the column of each series, or -1. Devices that leave out values have their series in many orders. */
  readonly columns: number[] = [];

  constructor(shape: Shape, members: RunList) {
    this.shape = shape;
    this.members = members;
  }

  /** True if all members have their series in the same columns. */
  get isUniform(): boolean {
    return this.columns.length <= this.shape.series.length;
  }

  /** The distinct columns in which the members have a series. */
  columnsOf(series: number): number[] {
    const { columns } = this;
    const width = this.shape.series.length;
    const distinct: number[] = [];
    for (let at = series; at < columns.length; at += width)
      if (!distinct.includes(columns[at] as number)) distinct.push(columns[at] as number);
    return distinct;
  }

  /** The columns in which the nth member has a series. */
  foundColumns(nth: number): number[] {
    const start = this.members.to[nth] as number;
    return this.columns.slice(start, start + this.shape.series.length).filter((column) => column >= 0);
  }

  /** Adds the list of a member unless it equals the previous one, and returns its start. It is -1 if all series are missing. */
  addColumns(pack: Pack, member: number, selection: Selection, at: number): number {
    const { columns } = this;
    const width = this.shape.series.length;
    const start = columns.length;
    const ids = selection.seriesIdsOf(at, width);
    let isSame = start > 0;
    let isEmpty = true;
    for (let i = 0; i < width; i++) {
      const before = start > 0 ? (columns[start - width + i] as number) : i;
      const column = pack.columnOf(member, ids[i] as number, Math.max(0, before));
      isSame &&= column === before;
      isEmpty &&= column < 0;
      FOUND_COLUMNS[i] = column;
    }
    if (isEmpty) return -1;
    if (isSame) return start - width;
    for (let i = 0; i < width; i++) columns.push(FOUND_COLUMNS[i] as number);
    return start;
  }
}

/** `addColumns` does not pause, so all scans of a thread share this. */
const FOUND_COLUMNS: number[] = [];

/** Finds the members of packs that a pass needs. */
export class PackViews {
  readonly #pass: SourcePass;
  readonly #lists: RunList[] = [];

  constructor(pass: SourcePass) {
    this.#pass = pass;
  }

  /** Leaves out members without rows in their range, or without a requested series. The next call overwrites the result. */
  of(pack: Pack): PackView[] {
    const views: PackView[] = [];
    this.#pass.moveTo(pack.base);
    this.#findMembers(pack, views);
    return views.filter(({ members }) => members.count > 0);
  }

  #findMembers(pack: Pack, views: PackView[]): void {
    const pass = this.#pass;
    const { selection, isRead, needsOnlyTimes } = pass;
    const { shapeOf, firstIds, nextListing } = selection;
    const { deviceIds, firstTimes, lastTimes, firstSeriesIds } = pack;
    const isCovered = pass.covers(pack.firstTime, pack.lastTime);
    const bySeries = new Map<Shape["series"], PackView>();
    let view: PackView | undefined;
    // A member with the previous one's shape has the same columns, if its ids are shifted alike.
    let shape = -1;
    let shift = 0;
    let start = 0;
    for (let member = 0; member < pack.members; member++)
      for (let at = selection.positionOf(deviceIds[member] as number); at >= 0; at = nextListing?.[at] ?? -1) {
        if (isRead[at] === 0) continue;
        if (!isCovered && !pass.overlaps(at, firstTimes[member] as number, lastTimes[member] as number)) continue;
        const isRegular = firstSeriesIds !== undefined && firstIds[at] !== NO_ID && nextListing === undefined;
        const ownShift = isRegular ? ((firstIds[at] as number) - (firstSeriesIds[member] as number)) | 0 : 0;
        if (view === undefined || !isRegular || shapeOf[at] !== shape || ownShift !== shift) {
          const own = selection.shapeAt(at);
          if (view?.shape.series !== own.series) view = bySeries.get(own.series);
          // A request may list a device twice, but the runs of a batch must not overlap.
          if (view === undefined || (view.members.count > 0 && view.members.from[view.members.count - 1] === member)) {
            view = this.#addView(views, own);
            bySeries.set(own.series, view);
          }
          start = needsOnlyTimes ? 0 : view.addColumns(pack, member, selection, at);
          shape = isRegular ? (shapeOf[at] as number) : -1;
          shift = ownShift;
        }
        if (start >= 0) view.members.add(at, member, start);
      }
  }

  #addView(views: PackView[], shape: Shape): PackView {
    const members = this.#lists[views.length] ?? new RunList();
    this.#lists[views.length] = members;
    members.clear();
    views.push(new PackView(shape, members));
    return views.at(-1) as PackView;
  }
}

/** Calls `read` for each pack for which `viewsOf` returns views. A pack that is not cached is loaded with the next needed ones. */
export function* forEachPack(
  file: ScannedFile,
  packs: readonly Pack[],
  viewsOf: (pack: Pack, isAhead: boolean) => readonly PackView[],
  read: (rows: PackRows, views: readonly PackView[]) => Steps,
): Steps {
  const loaded = new Map<Pack, PackRows>();
  const rowsOf = (pack: Pack) => loaded.get(pack) ?? file.withCachedRows(pack, (rows) => rows);
  for (const [i, pack] of packs.entries()) {
    let views = viewsOf(pack, false);
    if (views.length > 0 && rowsOf(pack) === undefined) {
      const unread = [pack];
      for (let next = i + 1, bytes = pack.header.bodyBytes; next < packs.length && bytes < BODY_BYTES; next++) {
        const later = packs[next] as Pack;
        bytes += later.header.bodyBytes;
        if (rowsOf(later) === undefined && viewsOf(later, true).length > 0) unread.push(later);
      }
      loaded.clear();
      yield forEachConcurrently(unread, CONCURRENT_READS, (one) =>
        file.withRows(one, (rows) => void loaded.set(one, rows)),
      );
      views = viewsOf(pack, true);
    }
    if (views.length > 0) yield* read(rowsOf(pack) as PackRows, views);
    yield;
  }
}

export function readPacks(pass: SourcePass, finder: PackViews, file: ScannedFile, packs: readonly Pack[]): Steps {
  const viewsOf = (pack: Pack, isAhead: boolean) =>
    finder.of(pack).filter((view) => {
      const isNeeded = mayChangeResult(pass, pack, view);
      if (!isAhead && pass.request.blocks !== undefined)
        for (const [nth, member] of view.members.finish().from.entries())
          pass.countBlock(file, view.foundColumns(nth).length, pack.rowsOf(member), isNeeded);
      return isNeeded;
    });
  return forEachPack(file, packs, viewsOf, (rows, views) => readPack(pass, file, rows, views));
}

/** Asks the request with the bounds of the pack, which are those of all its members together. */
function mayChangeResult({ request, selection }: SourcePass, pack: Pack, view: PackView): boolean {
  const { needsBlock, needsPack } = request;
  if (needsBlock === undefined && needsPack === undefined) return true;
  const statisticsOf: StatisticsOf = (series) => {
    const { type } = view.shape.series[series] as ScannedSeries;
    let bounds = EMPTY_STATISTICS;
    for (const column of view.columnsOf(series))
      if (column >= 0) bounds = joinStatistics(bounds, statisticsAs(pack.header.statistics(column + 1), type));
    return bounds;
  };
  const device = selection.requested[view.members.ids[0] as number] as number;
  if (needsBlock?.(device, statisticsOf) === false) return false;
  return needsPack?.(device, statisticsOf, pack.base, pack.firstTime, pack.lastTime) !== false;
}

/** Reads the series of a view from some rows of its pack. */
export class ViewColumns {
  readonly #file: ScannedFile;
  readonly #view: PackView;
  readonly #decoded: LazyBatch;
  readonly #allocate: typeof pooledValues;
  readonly #emptyOf: ReturnType<typeof emptyColumns>;
  /** Unless the view is uniform: for each row, where its list of columns starts. */
  readonly #starts: Uint32Array | undefined;

  /** `decoded` has the columns of the pack. `endOf` returns the row in it after those of the view's nth member. */
  constructor(
    file: ScannedFile,
    view: PackView,
    decoded: LazyBatch,
    endOf: (nth: number) => number,
    allocate: typeof pooledValues,
  ) {
    this.#file = file;
    this.#view = view;
    this.#decoded = decoded;
    this.#allocate = allocate;
    this.#emptyOf = emptyColumns(decoded.rows);
    if (view.isUniform) return;
    const starts = allocate(DataType.INT32, decoded.rows).values as Int32Array;
    for (let nth = 0, row = 0; nth < view.members.count; nth++)
      for (const end = endOf(nth); row < end; row++) starts[row] = view.members.to[nth] as number;
    this.#starts = new Uint32Array(starts.buffer, starts.byteOffset, starts.length);
  }

  readonly read: ColumnReader = (series, rows) => {
    const type = storedType((this.#view.shape.series[series] as ScannedSeries).type);
    const columns = this.#view.columnsOf(series);
    if (columns.length === 1) return this.#column(columns[0] as number, type, rows);
    const sources = new Array<Column | undefined>(this.#decoded.types.length + 1).fill(undefined);
    for (const column of columns) sources[column + 1] = this.#column(column, type, undefined);
    const taken = rows ?? ALL_ROWS.subarray(0, this.#decoded.rows);
    findSources(this.#view.columns, series, this.#starts as Uint32Array, taken);
    return takeFromColumns(type, sources, SOURCES, taken, rows === undefined ? this.#allocate : pooledValues);
  };

  #column(column: number, type: DataType, rows: Uint32Array | undefined): Column {
    if (column < 0) return rows === undefined ? this.#emptyOf(type) : emptyColumn(type, rows.length);
    try {
      return columnAs(rows === undefined ? this.#decoded.column(column) : this.#decoded.take(column, rows), type);
    } catch (error) {
      throw this.#file.failureOf(error);
    }
  }
}

const ALL_ROWS = rowNumbers(0, MAX_BLOCK_ROWS);
/** `ViewColumns.read` does not pause, so all scans of a thread share this. */
const SOURCES = new Uint16Array(MAX_BLOCK_ROWS);

function findSources(columns: readonly number[], series: number, starts: Uint32Array, rows: Uint32Array): void {
  for (let i = 0; i < rows.length; i++)
    SOURCES[i] = (columns[(starts[rows[i] as number] as number) + series] as number) + 1;
}

/** The views share the decoded columns. */
function* readPack(pass: SourcePass, file: ScannedFile, all: PackRows, views: readonly PackView[]): Steps {
  const { pack } = all;
  const first = views.reduce((least, { members }) => Math.min(least, members.from[0] as number), pack.members);
  const end = 1 + views.reduce((last, { members }) => Math.max(last, members.from[members.count - 1] as number), 0);
  const from = pack.starts[first] as number;
  const to = pack.starts[end] as number;
  const allocate = pass.beginSource();
  let offsets: Float64Array;
  try {
    offsets = all.decodeTimes(first, end, allocate);
  } catch (error) {
    throw file.failureOf(error);
  }
  const decoded = new LazyBatch({ base: pack.base, offsets }, pack.types, (column, rows) =>
    rows === undefined
      ? all.decodeRows(column, from, to, allocate)
      : all.take(column, from === 0 ? rows : rows.map((row) => from + row)),
  );
  for (const view of views) yield* readView(pass, file, pack, view, decoded, from, allocate);
}

/** `decoded` has the pack's rows from `firstRow` on. */
function* readView(
  pass: SourcePass,
  file: ScannedFile,
  pack: Pack,
  view: PackView,
  decoded: LazyBatch,
  firstRow: number,
  allocate: typeof pooledValues,
): Steps {
  const { shape, members } = view;
  const { times } = decoded;
  const endOf = (nth: number) => (pack.starts[(members.from[nth] as number) + 1] as number) - firstRow;
  const { read } = new ViewColumns(file, view, decoded, endOf, allocate);
  pass.runs.clear();
  const types: readonly DataType[] = pass.needsOnlyTimes ? [] : shape.types;
  const batch = new LazyScanBatch(times, types, read, pass.runs);
  const columnOf = (series: number) => (series < types.length ? batch.column(series) : read(series));
  let whole: LazyBatch | undefined;
  const source: SourceRows = {
    index: file.record.index,
    times,
    filled: pass.needsOnlyTimes ? undefined : filledRowsOf(pack, view, decoded, firstRow, file),
    all: () => {
      whole ??= new LazyBatch(
        times,
        shape.series.map(({ type }) => storedType(type)),
        columnOf,
      );
      return whole;
    },
  };
  pass.moveTo(pack.base);
  addMembers(pass, pack, members, source, firstRow);
  const { runs } = pass;
  if (runs.count > 0 && !isWorthCopying(pass, pack, view, batch.rows)) {
    batch.runs = runs.finish();
    yield pass.inOrder(batch);
  } else
    for (let run = 0; run < runs.count; run++) {
      pass.collect(members.ids[0] as number, batch, runs, run, run + 1);
      // The runs of a device must stay in one batch, because a descending scan reverses each batch by itself.
      if (pass.isFull && runs.ids[run] !== runs.ids[run + 1]) yield* pass.takeCollected();
    }
  if (pass.isFull) yield* pass.takeCollected();
}

/** The rows in which a member has a value for one of its series. Undefined if all have one. */
function filledRowsOf(
  pack: Pack,
  { shape, columns, members }: PackView,
  decoded: LazyBatch,
  firstRow: number,
  file: ScannedFile,
): Uint8Array | undefined {
  const width = shape.series.length;
  const isFull = (column: number) => column >= 0 && pack.count(column) === pack.header.rows;
  if (columns.length === width && columns.some(isFull)) return undefined;
  const bits: (Uint8Array | undefined)[] = [];
  try {
    for (const column of new Set(columns))
      if (column >= 0 && !isFull(column)) bits[column] = decoded.column(column).present;
  } catch (error) {
    throw file.failureOf(error);
  }
  let filled: Uint8Array | undefined;
  for (let nth = 0; nth < members.count; nth++) {
    const member = members.from[nth] as number;
    const start = members.to[nth] as number;
    const end = (pack.starts[member + 1] as number) - firstRow;
    for (let row = (pack.starts[member] as number) - firstRow; row < end; row++) {
      let at = start;
      while (at < start + width && ((columns[at] as number) < 0 || !hasBit(bits[columns[at] as number], row))) at++;
      if (at < start + width) continue;
      filled ??= new Uint8Array(presenceBytes(decoded.rows)).fill(0xff);
      clearBit(filled, row);
    }
  }
  return filled;
}

function addMembers(pass: SourcePass, { starts }: Pack, members: RunList, source: SourceRows, firstRow: number): void {
  const { count, ids, from } = members;
  for (let i = 0; i < count; i++) {
    const member = from[i] as number;
    pass.addRows(
      ids[i] as number,
      source,
      (starts[member] as number) - firstRow,
      (starts[member + 1] as number) - firstRow,
    );
  }
}

/**
 * Readers in time order process all rows of a batch, so a few rows of a pack are copied instead. So are packs that lack
 * many of the series: their empty columns take no memory only until the caller copies them.
 */
function isWorthCopying(
  { request, runs, needsOnlyTimes }: SourcePass,
  pack: Pack,
  { shape }: PackView,
  rows: number,
): boolean {
  const width = needsOnlyTimes ? 0 : shape.series.length;
  if (rows * (width + 1) * VALUE_BYTES > MAX_INSERT_DECODED_BYTES && pack.members > 1) return true;
  if (needsOnlyTimes || request.isUnordered === true || request.statistics !== undefined) return false;
  let runRows = 0;
  for (let run = 0; run < runs.count; run++) runRows += (runs.to[run] as number) - (runs.from[run] as number);
  return 2 * runRows < rows;
}
