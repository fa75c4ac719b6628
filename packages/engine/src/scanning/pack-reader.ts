/* Reads the packs of a file. A pack is one batch, whose runs come from a loop over its table. */

import { forEachConcurrently } from "@ringtide/common";
import {
  type ColumnReader,
  columnAs,
  type DataType,
  EMPTY_STATISTICS,
  emptyColumn,
  LazyBatch,
  MAX_INSERT_DECODED_BYTES,
  type Pack,
  type PackRows,
  statisticsAs,
  storedType,
} from "@ringtide/tsfile";
import type { StatisticsOf } from "../reads.ts";
import type { ScannedSeries } from "../scans.ts";
import { emptyColumns } from "../sources/source.ts";
import { NO_ID } from "./device-queue.ts";
import { CONCURRENT_READS } from "./range-reads.ts";
import { RunList } from "./run-collector.ts";
import type { ScannedFile } from "./scanned-file.ts";
import type { Shape } from "./selection.ts";
import { filledRows, LazyScanBatch, type SourcePass, type SourceRows, type Steps } from "./source-pass.ts";

/** The bodies that are read at a time. */
const BODY_BYTES = 1024 * 1024;
/** How many of a pack's views are compared with a member's series before it gets a new one. */
const COMPARED_VIEWS = 64;
const VALUE_BYTES = 8;

/** The members of a pack that have the same requested series in the same columns. */
export interface PackView {
  readonly shape: Shape;
  /** The column of each series, or -1. */
  readonly columns: readonly number[];
  /** The number of series that the members have. */
  readonly found: number;
  /** The ids are positions in the selection, and each `from` is a member. They ascend. */
  readonly members: RunList;
}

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
    return this.#pass.needsOnlyTimes ? views : views.filter(({ found }) => found > 0);
  }

  #findMembers(pack: Pack, views: PackView[]): void {
    const pass = this.#pass;
    const { selection, isRead } = pass;
    const { shapeOf, firstIds, nextListing } = selection;
    const { deviceIds, firstTimes, lastTimes, firstSeriesIds } = pack;
    let view: PackView | undefined;
    // A member with the previous one's shape has the same columns, if its ids are shifted alike.
    let shape = -1;
    let shift = 0;
    for (let member = 0; member < pack.members; member++)
      for (let at = selection.positionOf(deviceIds[member] as number); at >= 0; at = nextListing?.[at] ?? -1) {
        if (isRead[at] === 0 || !pass.overlaps(at, firstTimes[member] as number, lastTimes[member] as number)) continue;
        const isRegular = firstSeriesIds !== undefined && firstIds[at] !== NO_ID && nextListing === undefined;
        const ownShift = isRegular ? ((firstIds[at] as number) - (firstSeriesIds[member] as number)) | 0 : 0;
        if (view === undefined || !isRegular || shapeOf[at] !== shape || ownShift !== shift) {
          view = this.#viewOf(pack, views, member, at);
          shape = isRegular ? (shapeOf[at] as number) : -1;
          shift = ownShift;
        }
        view.members.add(at, member, member + 1);
      }
  }

  #viewOf(pack: Pack, views: PackView[], member: number, at: number): PackView {
    const { selection, needsOnlyTimes } = this.#pass;
    for (let i = views.length - 1; i >= 0 && i >= views.length - COMPARED_VIEWS; i--)
      if (this.#fits(views[i] as PackView, pack, member, at)) return views[i] as PackView;
    const shape = selection.shapeAt(at);
    const columns = needsOnlyTimes
      ? []
      : shape.series.map((_, i) => pack.columnOf(member, selection.seriesId(at, i), i));
    const members = this.#lists[views.length] ?? new RunList();
    this.#lists[views.length] = members;
    members.clear();
    const view = { shape, columns, found: columns.reduce((count, column) => count + Number(column >= 0), 0), members };
    views.push(view);
    return view;
  }

  #fits({ shape, columns, members }: PackView, pack: Pack, member: number, at: number): boolean {
    const { selection } = this.#pass;
    // A request may list a device twice, but the runs of a batch must not overlap.
    if (shape.series !== selection.shapeAt(at).series || members.from[members.count - 1] === member) return false;
    for (let i = 0; i < columns.length; i++) {
      const column = columns[i] as number;
      const id = selection.seriesId(at, i);
      if (column >= 0 ? pack.seriesId(member, column) !== id : id !== NO_ID && pack.columnOf(member, id, 0) >= 0)
        return false;
    }
    return true;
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
        for (const member of view.members.finish().from)
          pass.countBlock(file, view.found, pack.rowsOf(member), isNeeded);
      return isNeeded;
    });
  return forEachPack(file, packs, viewsOf, (rows, views) => readPack(pass, file, rows, views));
}

/** Asks the request with the bounds of the pack, which are those of all its members together. */
function mayChangeResult(
  { request, selection }: SourcePass,
  pack: Pack,
  { shape, columns, members }: PackView,
): boolean {
  const { needsBlock, needsPack } = request;
  if (needsBlock === undefined && needsPack === undefined) return true;
  const statisticsOf: StatisticsOf = (series) => {
    const column = columns[series] as number;
    const { type } = shape.series[series] as ScannedSeries;
    return column < 0 ? EMPTY_STATISTICS : statisticsAs(pack.header.statistics(column + 1), type);
  };
  const device = selection.requested[members.ids[0] as number] as number;
  if (needsBlock?.(device, statisticsOf) === false) return false;
  return needsPack?.(device, statisticsOf, pack.base, pack.firstTime, pack.lastTime) !== false;
}

/** Returns a reader for the series of a view. `decode` reads the columns of its pack, or of some consecutive rows of it. */
export function columnReaderOf(
  file: ScannedFile,
  { shape, columns }: PackView,
  allRows: number,
  decode: ColumnReader,
): ColumnReader {
  let emptyOf: ReturnType<typeof emptyColumns> | undefined;
  return (series, rows) => {
    const column = columns[series] as number;
    const type = storedType((shape.series[series] as ScannedSeries).type);
    if (column < 0) {
      emptyOf ??= emptyColumns(allRows);
      return rows === undefined ? emptyOf(type) : emptyColumn(type, rows.length);
    }
    try {
      return columnAs(decode(column, rows), type);
    } catch (error) {
      throw file.failureOf(error);
    }
  };
}

/** The views share the decoded columns. Devices that leave out values have their series in many different orders. */
function* readPack(pass: SourcePass, file: ScannedFile, all: PackRows, views: readonly PackView[]): Steps {
  const { pack } = all;
  const first = views.reduce((least, { members }) => Math.min(least, members.from[0] as number), pack.members);
  const end = views.reduce((greatest, { members }) => Math.max(greatest, members.to[members.count - 1] as number), 0);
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
  for (const view of views) yield* readView(pass, file, pack, view, decoded, from);
}

/** `decoded` has the pack's rows from `firstRow` on. */
function* readView(
  pass: SourcePass,
  file: ScannedFile,
  pack: Pack,
  view: PackView,
  decoded: LazyBatch,
  firstRow: number,
): Steps {
  const { shape, columns, members } = view;
  const { times } = decoded;
  const read = columnReaderOf(file, view, decoded.rows, (column, rows) =>
    rows === undefined ? decoded.column(column) : decoded.take(column, rows),
  );
  pass.runs.clear();
  const types: readonly DataType[] = pass.needsOnlyTimes ? [] : shape.types;
  const batch = new LazyScanBatch(times, types, read, pass.runs);
  const columnOf = (series: number) => (series < types.length ? batch.column(series) : read(series));
  const isFull = columns.some((column) => column >= 0 && pack.count(column) === pack.header.rows);
  let whole: LazyBatch | undefined;
  const source: SourceRows = {
    index: file.record.index,
    times,
    filled: isFull
      ? undefined
      : filledRows(
          batch.rows,
          columns.flatMap((column, i) => (column < 0 ? [] : columnOf(i))),
        ),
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
  { columns }: PackView,
  rows: number,
): boolean {
  if (rows * (columns.length + 1) * VALUE_BYTES > MAX_INSERT_DECODED_BYTES && pack.members > 1) return true;
  if (needsOnlyTimes || request.isUnordered === true || request.statistics !== undefined) return false;
  let runRows = 0;
  for (let run = 0; run < runs.count; run++) runRows += (runs.to[run] as number) - (runs.from[run] as number);
  return 2 * runRows < rows;
}
