import { waitFor } from "@ringtide/common";
import {
  type BlockCursor,
  type Column,
  type ColumnStatistics,
  computeStatistics,
  isBytesType,
  type Pack,
  storedType,
  type Value,
  valueAs,
  valueAt,
} from "@ringtide/tsfile";
import type { ScannedSeries } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import { textBytes } from "../files/file-blocks.ts";
import type { DevicesRequest, LastVisitor } from "../scans.ts";
import type { PackLasts } from "../sources/pack-lasts.ts";
import { columnOfSeries, decodeInMemory, deletionsOver, type Source } from "../sources/source.ts";
import { type CapturedDevice, NO_ID } from "./device-queue.ts";
import type { LoadedEntries, ScanTools } from "./file-layer.ts";
import { HiddenPoints } from "./hidden-points.ts";
import { latestFirst, passToTheEnd } from "./last-rows.ts";
import { type PackView, PackViews } from "./pack-reader.ts";
import type { Steps } from "./source-pass.ts";

/** A slice holds this much text. Further devices are skipped, and then reported one at a time. */
const MAX_TEXT_BYTES = 8 * 1024 * 1024;
/** A device with a larger index in one file is skipped, because `LastValues` caches its result. */
const MAX_INDEX_BYTES = 32 * 1024;

/** The latest points found so far for the series of a slice. Arrays for each device would cost more than the search. */
class Points {
  readonly times: bigint[];
  readonly values: (Value | undefined)[];
  /** The version of each point: the position of its file, or more for memory. */
  readonly versions: Int32Array;
  /** The log position of each point's source, which decides whether a deletion affects it. */
  readonly positions: Float64Array;
  /** The memory of the texts among the values. */
  textBytes = 0;
  /** True once a text did not fit. */
  isFull = false;

  constructor(series: number, from: bigint) {
    this.times = new Array(series).fill(from);
    this.values = new Array(series).fill(undefined);
    this.versions = new Int32Array(series).fill(-1);
    this.positions = new Float64Array(series);
  }
}

/** One device's part of the points. */
class Search {
  readonly device: CapturedDevice;
  readonly #points: Points;
  readonly #start: number;
  isSkipped = false;

  constructor(device: CapturedDevice, points: Points, start: number) {
    this.device = device;
    this.#points = points;
    this.#start = start;
    if (device.from !== points.times[start]) points.times.fill(device.from, start, start + device.series.length);
  }

  /** True if a point with this time and version would replace the one found so far. */
  isLater(series: number, time: bigint, version: number): boolean {
    const at = this.#start + series;
    const known = this.#points.times[at] as bigint;
    return time > known || (time === known && version > (this.#points.versions[at] as number));
  }

  set(series: number, time: bigint, value: Value, version: number, position: number): void {
    const at = this.#start + series;
    const points = this.#points;
    if (typeof value === "string") {
      const bytes = points.textBytes + textBytes(value) - textBytes(points.values[at]);
      points.isFull ||= bytes > MAX_TEXT_BYTES;
      if (this.givesUp()) return;
      points.textBytes = bytes;
    }
    points.times[at] = time;
    points.values[at] = value;
    points.versions[at] = version;
    points.positions[at] = position;
  }

  /** Skips a device with texts if the slice has no room for them, so that they are not read in vain. */
  givesUp(): boolean {
    this.isSkipped ||= this.#points.isFull && this.device.series.some(({ type }) => isBytesType(storedType(type)));
    return this.isSkipped;
  }

  needs(maxTime: bigint, version: number): boolean {
    if (this.givesUp() || this.device.id === NO_ID) return false;
    for (let i = 0; i < this.device.series.length; i++) if (this.isLater(i, maxTime, version)) return true;
    return false;
  }

  /** Statistics do not tell which point comes before a deleted one. */
  get #hasDeletedPoint(): boolean {
    const { deletions, wanted } = this.device;
    const { times, values, positions } = this.#points;
    return wanted.some(({ id }, i) => {
      const at = this.#start + i;
      const touching = deletionsOver(deletions, positions[at] as number, times[at] as bigint, times[at] as bigint);
      return values[at] !== undefined && touching.some(({ seriesIds }) => seriesIds.has(id));
    });
  }

  get isComplete(): boolean {
    return !this.isSkipped && (this.device.deletions.length === 0 || !this.#hasDeletedPoint);
  }

  report(visitor: LastVisitor): void {
    const { at, series } = this.device;
    const { times, values } = this.#points;
    for (let i = 0; i < series.length; i++) {
      const value = values[this.#start + i];
      if (value !== undefined)
        visitor.point(at, i, times[this.#start + i] as bigint, valueAs(value, (series[i] as ScannedSeries).type));
    }
  }
}

/**
 * Finds the last points of a slice: first in memory, then in the files from the latest back, until no file can have a
 * later point. It reads only indexes and packs. Returns the positions of the devices for which those are not enough.
 */
export function* searchLastPoints(
  devices: readonly CapturedDevice[],
  files: readonly DataFile[],
  request: DevicesRequest,
  visitor: LastVisitor,
  tools: ScanTools,
): Steps<readonly number[]> {
  const points = new Points(
    devices.reduce((count, { series }) => count + series.length, 0),
    request.range.from,
  );
  let start = 0;
  const searches = devices.map((device) => {
    const search = new Search(device, points, start);
    start += device.series.length;
    searchMemory(search, files.length);
    return search;
  });
  const pass = passToTheEnd(HiddenPoints.ofDevices(devices), request);
  const views = new PackViews(pass);
  for (const [version, layer] of latestFirst(files, tools)) {
    yield;
    const { maxTime } = layer;
    for (let at = 0; at < searches.length; at++) pass.isRead[at] = searches[at]?.needs(maxTime, version) ? 1 : 0;
    if (!pass.isRead.includes(1)) break;
    yield* layer.forEachEntry(pass, MAX_INDEX_BYTES, (entries) =>
      searchEntries(searches, entries, views, layer.file, version),
    );
  }
  // All listings of a device are searched again together, so that they are in one state.
  const incomplete = new Set(searches.filter((search) => !search.isComplete).map(({ device }) => device.id));
  const left: number[] = [];
  for (const search of searches) {
    if (incomplete.has(search.device.id)) left.push(search.device.at);
    else search.report(visitor);
  }
  return left;
}

/** Begins with the newest source, so that older ones are seldom looked at. */
function searchMemory(search: Search, firstVersion: number): void {
  const { device } = search;
  const { inMemory } = device;
  for (let at = inMemory.length - 1; at >= 0; at--) {
    const source = inMemory[at] as Source;
    const version = firstVersion + at;
    const end = source.base + BigInt(source.last);
    for (let i = 0, column = -1; i < device.series.length; i++) {
      if (!search.isLater(i, end, version)) continue;
      column = columnOfSeries(source, device.seriesId(i), column + 1);
      if (column < 0) continue;
      const value = source.valueAtLast?.(column);
      if (value !== undefined) search.set(i, end, value, version, source.index);
      else searchSource(search, i, source, column, version);
    }
  }
}

function searchSource(search: Search, series: number, source: Source, column: number, version: number): void {
  const { count, lastTime, last } = source.statistics(column) ?? statisticsOfRows(source, column);
  const time = source.base + BigInt(lastTime);
  if (count === 0 || !search.isLater(series, time, version)) return;
  // Statistics omit a long text.
  if (last === undefined) search.isSkipped = true;
  else search.set(series, time, last, version, source.index);
}

function statisticsOfRows(source: Source, column: number): ColumnStatistics {
  const { times, columns } = decodeInMemory(source, [column]);
  return computeStatistics(columns[0] as Column, times);
}

function* searchEntries(
  searches: readonly Search[],
  { indexes, packs, own }: LoadedEntries,
  views: PackViews,
  file: DataFile,
  version: number,
): Steps {
  try {
    for (const { at, entry } of own) {
      const search = searches[at] as Search;
      if (entry === undefined) search.isSkipped = true;
      else if (!search.givesUp()) searchBlocks(search, indexes.cursorAt(entry), version, file);
    }
  } catch (error) {
    throw file.failureOf(error);
  }
  for (const pack of packs) {
    yield;
    let lasts = file.cachedLasts(pack);
    for (const view of views.of(file, pack))
      for (let nth = 0; nth < view.members.count; nth++) {
        const search = searches[view.members.ids[nth] as number] as Search;
        if (search.givesUp() || searchMember(search, pack, lasts, view, nth, version, file)) continue;
        lasts = yield* waitFor(file.loadLasts(pack, view.foundColumns(nth)));
        searchMember(search, pack, lasts, view, nth, version, file);
      }
  }
}

/** Searches the nth member of a view. False if `lasts` lacks a column. */
function searchMember(
  search: Search,
  pack: Pack,
  lasts: PackLasts,
  { members, lists }: PackView,
  nth: number,
  version: number,
  { record }: DataFile,
): boolean {
  const { device } = search;
  const member = members.from[nth] as number;
  const end = pack.base + BigInt(pack.lastTimes[member] as number);
  for (let i = 0; i < device.series.length; i++) {
    const at = lists.columns[(members.to[nth] as number) + i] as number;
    if (at < 0 || !search.isLater(i, end, version)) continue;
    const known = lasts[at];
    if (known === undefined) return false;
    const { values, times } = known;
    const value = valueAt(values, member);
    if (value === null) continue;
    const time = times === undefined ? end : pack.base + BigInt(times[member] as number);
    if (times === undefined || search.isLater(i, time, version)) search.set(i, time, value, version, record.index);
  }
  return true;
}

function searchBlocks(search: Search, cursor: BlockCursor, version: number, { record }: DataFile): void {
  const { device } = search;
  while (cursor.next()) {
    const end = cursor.base + BigInt(cursor.lastTime);
    for (let i = 0, column = -1; i < device.series.length; i++) {
      column = cursor.columnOf(device.seriesId(i), column + 1);
      if (column < 0 || cursor.count(column) === 0) continue;
      const lastTime = cursor.lastTimeOf(column);
      const time = lastTime === cursor.lastTime ? end : cursor.base + BigInt(lastTime);
      if (search.isLater(i, time, version)) search.set(i, time, cursor.lastValueOf(column), version, record.index);
    }
  }
}
