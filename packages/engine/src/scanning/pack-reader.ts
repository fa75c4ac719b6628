/* Reads the packs of a file. A pack is one batch, whose runs come from a loop over its table. */

import { forEachConcurrently } from "@ringtide/common";
import {
  bitsOfRows,
  type Column,
  type ColumnReader,
  columnAs,
  type DataType,
  EMPTY_STATISTICS,
  emptyColumn,
  fullPresence,
  joinStatistics,
  LazyBatch,
  MAX_BLOCK_COLUMNS,
  MAX_BLOCK_ROWS,
  MAX_INSERT_DECODED_BYTES,
  type Pack,
  type PackRows,
  pooledValues,
  sliceBits,
  spliceColumns,
  statisticsAs,
  storedType,
} from "@ringtide/tsfile";
import type { ScannedSeries } from "../scans.ts";
import { ColumnLists, MemberColumns, NO_SERIES, UNKNOWN_LIST } from "../sources/column-lists.ts";
import { emptyColumns } from "../sources/source.ts";
import { NO_ID } from "./device-queue.ts";
import { CONCURRENT_READS } from "./range-reads.ts";
import { RunList } from "./run-collector.ts";
import type { ScannedFile } from "./scanned-file.ts";
import type { Selection, Shape } from "./selection.ts";
import { LazyScanBatch, type RowBounds, type SourcePass, type SourceRows, type Steps } from "./source-pass.ts";

/** The bodies that are read at a time. */
const BODY_BYTES = 1024 * 1024;
const VALUE_BYTES = 8;
/** Approximate memory of the objects of cached `MemberColumns`. */
const CACHE_ENTRY_BYTES = 500;
/** `PackView.columnsOf` marks columns in it, and clears them before it returns. */
const IS_LISTED = new Uint8Array(MAX_BLOCK_COLUMNS);

/** The members of a pack that have the same list of requested series. */
export class PackView {
  readonly shape: Shape;
  /** The ids are positions in the selection. Each `from` is a member, and they ascend. Its list of columns is at `to`. */
  readonly members: RunList;
  /** It may also have the lists of other members. */
  readonly lists: ColumnLists;
  /** The same object, if it is cached. */
  readonly cached: MemberColumns | undefined;

  constructor(shape: Shape, members: RunList, cached: MemberColumns | undefined) {
    this.shape = shape;
    this.members = members;
    this.lists = cached ?? new ColumnLists();
    this.cached = cached;
  }

  /** True if all members have their series in the same columns. */
  get isUniform(): boolean {
    return this.lists.length <= this.shape.series.length;
  }

  /** The distinct columns in which the members have a series, or any of them. */
  columnsOf(series?: number): number[] {
    const { columns, length } = this.lists;
    const step = series === undefined ? 1 : this.shape.series.length;
    const distinct: number[] = [];
    for (let at = series ?? 0; at < length; at += step) {
      const column = columns[at] as number;
      if (column < 0 || IS_LISTED[column] === 1) continue;
      IS_LISTED[column] = 1;
      distinct.push(column);
    }
    for (const column of distinct) IS_LISTED[column] = 0;
    return distinct;
  }

  /** The columns in which the nth member has a series. */
  foundColumns(nth: number): number[] {
    const start = this.members.to[nth] as number;
    const list = this.lists.columns.subarray(start, start + this.shape.series.length);
    return Array.from(list).filter((column) => column >= 0);
  }

  /** Returns the start of a member's list. Its device is at `at` in the selection. */
  listOf(pack: Pack, member: number, selection: Selection, at: number): number {
    const known = this.cached?.starts[member] ?? UNKNOWN_LIST;
    if (known !== UNKNOWN_LIST) return known;
    const width = this.shape.series.length;
    pack.findColumns(member, selection.seriesIdsOf(at, width), width, FOUND_COLUMNS);
    const start = this.lists.add(FOUND_COLUMNS, width);
    if (this.cached !== undefined) this.cached.starts[member] = start;
    return start;
  }
}

/* The search for members does not pause, so all scans of a thread share these. */
const FOUND_COLUMNS: number[] = [];
const POSITIONS = new Int32Array(MAX_BLOCK_ROWS);
const FIRST_IDS = new Uint32Array(MAX_BLOCK_ROWS);
const SHAPES = new Int32Array(MAX_BLOCK_ROWS);

/**
 * Returns the range of members in which the selected ones are. A pack has its devices in another order than the selection,
 * and only in short loops do the cache misses overlap.
 */
function lookUpMembers(selection: Selection, { members, deviceIds, firstSeriesIds }: Pack): [from: number, to: number] {
  const { firstIds, shapeOf } = selection;
  let from = members;
  let to = 0;
  for (let member = 0; member < members; member++) {
    const at = selection.positionOf(deviceIds[member] as number);
    POSITIONS[member] = at;
    if (at < 0) continue;
    if (to === 0) from = member;
    to = member + 1;
  }
  for (let member = from; firstSeriesIds !== undefined && member < to; member++) {
    const at = POSITIONS[member] as number;
    if (at < 0) continue;
    FIRST_IDS[member] = firstIds[at] as number;
    SHAPES[member] = shapeOf[at] as number;
  }
  return [from, to];
}

/** Finds the members of packs that a pass needs. */
export class PackViews {
  readonly #pass: SourcePass;
  readonly #lists: RunList[] = [];

  constructor(pass: SourcePass) {
    this.#pass = pass;
  }

  /** Leaves out members without rows in their range, or without a requested series. The next call overwrites the result. */
  of({ memberColumns }: ScannedFile, pack: Pack): PackView[] {
    const { selection, needsOnlyTimes } = this.#pass;
    // Members with their series in the same columns are matched faster than their result is cached.
    const cache = pack.firstSeriesIds === undefined && !needsOnlyTimes ? memberColumns : undefined;
    const keyOf = ({ list }: Shape): string => `${pack.start} ${selection.listKeys[list]}`;
    const isCached = cache !== undefined && selection.listKeys.length > 0;
    this.#pass.moveTo(pack.base);
    const views = this.#findMembers(pack, (shape) =>
      isCached ? (cache.get(keyOf(shape)) ?? new MemberColumns(pack.members)) : undefined,
    );
    for (const { shape, cached } of views) {
      if (cached === undefined) continue;
      const key = keyOf(shape);
      cache?.put(key, cached, CACHE_ENTRY_BYTES + key.length + cached.starts.byteLength + cached.columns.byteLength);
    }
    return views.filter(({ members }) => members.count > 0);
  }

  #findMembers(pack: Pack, cachedOf: (shape: Shape) => MemberColumns | undefined): PackView[] {
    const views: PackView[] = [];
    const pass = this.#pass;
    const { selection, isRead, needsOnlyTimes } = pass;
    const { nextListing } = selection;
    const { firstTimes, lastTimes, firstSeriesIds } = pack;
    const isCovered = pass.covers(pack.firstTime, pack.lastTime);
    const bySeries = new Map<Shape["series"], PackView>();
    const only = selection.lists.size === 1 ? selection.shapes[0] : undefined;
    const [from, to] = lookUpMembers(selection, pack);
    let view: PackView | undefined;
    // A member with the previous one's shape has the same columns, if its ids are shifted alike.
    let shape = -1;
    let shift = 0;
    let start = 0;
    for (let member = from; member < to; member++)
      for (let at = POSITIONS[member] as number; at >= 0; at = nextListing?.[at] ?? -1) {
        if (isRead[at] === 0) continue;
        if (!isCovered && !pass.overlaps(at, firstTimes[member] as number, lastTimes[member] as number)) continue;
        const isRegular = firstSeriesIds !== undefined && FIRST_IDS[member] !== NO_ID && nextListing === undefined;
        const ownShift = isRegular ? ((FIRST_IDS[member] as number) - (firstSeriesIds[member] as number)) | 0 : 0;
        if (view === undefined || !isRegular || SHAPES[member] !== shape || ownShift !== shift) {
          const own = only ?? selection.shapeAt(at);
          if (view?.shape.series !== own.series) view = bySeries.get(own.series);
          // A request may list a device twice, but the runs of a batch must not overlap.
          if (view === undefined || (view.members.count > 0 && view.members.from[view.members.count - 1] === member)) {
            view = this.#addView(views, own, cachedOf(own));
            bySeries.set(own.series, view);
          }
          start = needsOnlyTimes ? 0 : view.listOf(pack, member, selection, at);
          shape = isRegular ? (SHAPES[member] as number) : -1;
          shift = ownShift;
        }
        if (start !== NO_SERIES) view.members.add(at, member, start);
      }
    return views;
  }

  #addView(views: PackView[], shape: Shape, cached: MemberColumns | undefined): PackView {
    const members = this.#lists[views.length] ?? new RunList();
    this.#lists[views.length] = members;
    members.clear();
    views.push(new PackView(shape, members, cached));
    return views.at(-1) as PackView;
  }
}

/** A pack that is not cached is loaded with the next needed ones. */
export function* readPacks(pass: SourcePass, finder: PackViews, file: ScannedFile, packs: readonly Pack[]): Steps {
  const loaded = new Map<Pack, PackRows>();
  const rowsOf = (pack: Pack) => loaded.get(pack) ?? file.withCachedRows(pack, (rows) => rows);
  const viewsOf = (pack: Pack, isAhead: boolean) => neededViews(pass, finder, file, pack, !isAhead);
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
    if (views.length > 0) yield* readPack(pass, file, rowsOf(pack) as PackRows, views);
    yield;
  }
}

/** With `isCounted`, it counts the members as blocks of the file. */
function neededViews(
  pass: SourcePass,
  finder: PackViews,
  file: ScannedFile,
  pack: Pack,
  isCounted: boolean,
): PackView[] {
  const countsBlocks = pass.request.blocks !== undefined;
  if (!countsBlocks && !pass.needsAnyRows(boundsOf(pack, ({ type }) => pack.boundsAs(type)))) return [];
  return finder.of(file, pack).filter((view) => {
    const isNeeded = pass.needsRows(view.members.ids[0] as number, boundsOfView(pack, view));
    if (isCounted && countsBlocks)
      for (const [nth, member] of view.members.finish().from.entries())
        pass.countBlock(file, view.foundColumns(nth).length, pack.rowsOf(member), isNeeded);
    return isNeeded;
  });
}

function boundsOf({ base, firstTime, lastTime }: Pack, statisticsOf: RowBounds["statisticsOf"]): RowBounds {
  return { base, first: firstTime, last: lastTime, statisticsOf };
}

/** The statistics of a pack's column are those of all its members together. */
function boundsOfView(pack: Pack, view: PackView): RowBounds {
  return boundsOf(pack, ({ type }, series) => {
    let bounds = EMPTY_STATISTICS;
    for (const column of view.columnsOf(series))
      bounds = joinStatistics(bounds, statisticsAs(pack.header.statistics(column + 1), type));
    return bounds;
  });
}

/** Some rows of a pack, in ranges whose members have one list of columns. */
interface RowRanges {
  readonly rows: Uint32Array | undefined;
  readonly ends: readonly number[];
  readonly lists: readonly number[];
  /** The columns of the pack in these rows, by their number plus 1. */
  readonly columns: Column[];
}

/** Reads the series of a view from some rows of its pack. */
export class ViewColumns {
  readonly #file: ScannedFile;
  readonly #view: PackView;
  readonly #decoded: LazyBatch;
  readonly #endOf: (nth: number) => number;
  readonly #allocate: typeof pooledValues;
  readonly #emptyOf: ReturnType<typeof emptyColumns>;
  /** The rows that were asked for last. */
  #ranges: RowRanges | undefined;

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
    this.#endOf = endOf;
    this.#allocate = allocate;
    this.#emptyOf = emptyColumns(decoded.rows);
  }

  readonly read: ColumnReader = (series, rows) => {
    const { shape, isUniform } = this.#view;
    const { columns } = this.#view.lists;
    const type = storedType((shape.series[series] as ScannedSeries).type);
    if (isUniform || rows?.length === 0) return this.#column(columns[series] as number, type, rows);
    if (this.#ranges === undefined || this.#ranges.rows !== rows) this.#ranges = this.#rangesOf(rows);
    const ranges = this.#ranges;
    const sources: Column[] = [];
    const sourceOf = new Array<number>(this.#decoded.types.length + 1).fill(-1);
    const { lists, ends } = ranges;
    const choices = new Array<number>(lists.length);
    for (let i = 0; i < lists.length; i++) {
      const column = columns[(lists[i] as number) + series] as number;
      if (sourceOf[column + 1] === -1)
        sourceOf[column + 1] = sources.push(this.#sharedColumn(ranges, column, type)) - 1;
      choices[i] = sourceOf[column + 1] as number;
    }
    const allocate = rows === undefined ? this.#allocate : pooledValues;
    return sources.length === 1 ? (sources[0] as Column) : spliceColumns(sources, choices, ends, allocate);
  };

  /** Several series may be in one column of the pack, and it is decoded once. */
  #sharedColumn({ rows, columns }: RowRanges, column: number, type: DataType): Column {
    if (columns[column + 1]?.type !== type) columns[column + 1] = this.#column(column, type, rows);
    return columns[column + 1] as Column;
  }

  #rangesOf(rows: Uint32Array | undefined): RowRanges {
    const { members } = this.#view;
    const length = rows?.length ?? this.#decoded.rows;
    const lists: number[] = [];
    const ends: number[] = [];
    for (let nth = 0, end = 0; end < length; nth++) {
      const from = end;
      if (nth === members.count - 1) end = length;
      else if (rows === undefined) end = this.#endOf(nth);
      else for (const endRow = this.#endOf(nth); end < length && (rows[end] as number) < endRow; ) end++;
      if (end === from) continue;
      if (members.to[nth] !== lists.at(-1)) lists.push(members.to[nth] as number);
      ends[lists.length - 1] = end;
    }
    return { rows, ends, lists, columns: [] };
  }

  #column(column: number, type: DataType, rows: Uint32Array | undefined): Column {
    if (column < 0) return rows === undefined ? this.#emptyOf(type) : emptyColumn(type, rows.length);
    try {
      return columnAs(rows === undefined ? this.#decoded.column(column) : this.#decoded.take(column, rows), type);
    } catch (error) {
      throw this.#file.failureOf(error);
    }
  }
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
  for (const view of views) yield* readView(pass, file, all, view, decoded, from, allocate);
}

/** `decoded` has the pack's rows from `firstRow` on. */
function* readView(
  pass: SourcePass,
  file: ScannedFile,
  all: PackRows,
  view: PackView,
  decoded: LazyBatch,
  firstRow: number,
  allocate: typeof pooledValues,
): Steps {
  const { pack } = all;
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
    filled: pass.needsOnlyTimes
      ? undefined
      : sliceBits(filledRowsOf(file, all, view), firstRow, firstRow + decoded.rows),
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
function filledRowsOf(file: ScannedFile, all: PackRows, { shape, lists, members }: PackView): Uint8Array | undefined {
  const { pack } = all;
  const { rows } = pack.header;
  const width = shape.series.length;
  const { columns } = lists;
  const isFull = (column: number, at: number) => at < width && column >= 0 && pack.count(column) === rows;
  if (lists.length === width && columns.some(isFull)) return undefined;
  const maps: (Uint8Array | undefined)[] = pack.types.map(() => undefined);
  let filled: Uint8Array | undefined;
  try {
    for (let nth = 0; nth < members.count; nth++) {
      const from = pack.starts[members.from[nth] as number] as number;
      const to = pack.starts[(members.from[nth] as number) + 1] as number;
      const start = members.to[nth] as number;
      for (let byte = from >>> 3; byte << 3 < to; byte++) {
        let empty = bitsOfRows(byte, from, to);
        for (let at = start; at < start + width && empty !== 0; at++) {
          const column = columns[at] as number;
          if (column < 0) continue;
          maps[column] ??= all.presence(column) ?? fullPresence(rows);
          empty &= ~(maps[column][byte] as number);
        }
        if (empty === 0) continue;
        filled ??= fullPresence(rows);
        (filled[byte] as number) &= ~empty;
      }
    }
  } catch (error) {
    throw file.failureOf(error);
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
