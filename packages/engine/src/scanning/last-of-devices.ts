import type { Pacer } from "@ringtide/common";
import {
  type BlockCursor,
  type Column,
  type ColumnStatistics,
  computeStatistics,
  MAX_TIME,
  type Pack,
  type Range,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { DevicesRequest, SkippingLastVisitor } from "../scans.ts";
import { columnOfSeries, decodeInMemory, deletionsOver, type Source, type Wanted } from "../sources/source.ts";
import { DeviceIndexes } from "./device-indexes.ts";
import { type CapturedDevice, DeviceQueue, type ReadableReplica } from "./device-queue.ts";
import { IndexLocations } from "./index-locations.ts";
import { type LastOfMembers, PackLasts } from "./pack-lasts.ts";

/** The series whose last points are searched together. */
const RUN_SERIES = 4096;
const RUN_INDEX_BYTES = 1024 * 1024;
/** A device with a larger index in one file is skipped, because `last` caches its result. */
const MAX_INDEX_BYTES = 32 * 1024;

/** The latest points found so far for the series of a run. Arrays for each device would cost more than the search. */
class Points {
  readonly times: bigint[];
  readonly values: (Value | undefined)[];
  /** The version of each point: the position of its file, or more for memory. */
  readonly versions: Int32Array;
  /** The log position of each point's source, which decides whether a deletion affects it. */
  readonly positions: Float64Array;

  constructor(series: number, from: bigint) {
    this.times = new Array(series).fill(from);
    this.values = new Array(series).fill(undefined);
    this.versions = new Int32Array(series).fill(-1);
    this.positions = new Float64Array(series);
  }

  /** No file that ends before this time can have a later point. */
  get earliest(): bigint {
    const { times } = this;
    let earliest = MAX_TIME;
    for (let at = 0; at < times.length; at++) if ((times[at] as bigint) < earliest) earliest = times[at] as bigint;
    return earliest;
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
    if (device.from !== points.times[start]) points.times.fill(device.from, start, start + device.wanted.length);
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
    points.times[at] = time;
    points.values[at] = value;
    points.versions[at] = version;
    points.positions[at] = position;
  }

  needs(maxTime: bigint, version: number): boolean {
    if (this.isSkipped) return false;
    for (let i = 0; i < this.device.wanted.length; i++) if (this.isLater(i, maxTime, version)) return true;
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

  report(visitor: SkippingLastVisitor): void {
    const { at, wanted, deletions } = this.device;
    if (this.isSkipped || (deletions.length > 0 && this.#hasDeletedPoint)) {
      visitor.skipped(at);
      return;
    }
    const { times, values } = this.#points;
    for (let i = 0; i < wanted.length; i++) {
      const value = values[this.#start + i];
      if (value !== undefined) visitor.point(at, i, times[this.#start + i] as bigint, value);
    }
  }
}

/**
 * Finds the last points of many devices: first in memory, then in the files from the latest back, until no file can
 * have a later point. It reads only indexes and packs. See `EngineReader.lastOfDevices`.
 */
export async function lastOfDevices(
  replica: ReadableReplica,
  request: DevicesRequest,
  visitor: SkippingLastVisitor,
  pacer: Pacer,
): Promise<void> {
  const queue = await DeviceQueue.of(replica, request, pacer);
  const indexes = new DeviceIndexes(request);
  const lasts = new PackLasts();
  const locations = new IndexLocations(queue.deviceIds);
  while (!queue.isEmpty) {
    if (pacer.isDue) await pacer.pace();
    request.signal.throwIfAborted();
    const files = replica.files();
    locations.moveTo(queue.position, files.length);
    const devices: CapturedDevice[] = [];
    let series = 0;
    while (series + devices.length < RUN_SERIES && !queue.isEmpty && queue.position < locations.end) {
      const device = queue.take();
      devices.push(device);
      series += device.wanted.length;
    }
    const points = new Points(series, request.range.from);
    let start = 0;
    const run = devices.map((device) => {
      const search = new Search(device, points, start);
      start += device.wanted.length;
      search.isSkipped = !locations.knows(device);
      searchMemory(search, files.length);
      return search;
    });
    const latestFirst = Array.from(files.entries()).sort(([, a], [, b]) => Number(b.maxTime - a.maxTime));
    let { earliest } = points;
    for (const [version, file] of latestFirst) {
      const { maxTime } = file;
      if (maxTime < earliest) break;
      if (pacer.isDue) await pacer.pace();
      const open = run.filter((search) => search.needs(maxTime, version));
      if (open.length === 0) continue;
      if (!locations.has(file)) await locations.load([file], pacer);
      await searchFile(open, file, locations.in(file), version, { indexes, lasts, pacer });
      ({ earliest } = points);
    }
    for (const search of run) search.report(visitor);
  }
}

/** Begins with the newest source, so that older ones are seldom looked at. */
function searchMemory(search: Search, firstVersion: number): void {
  const { inMemory, wanted } = search.device;
  for (let at = inMemory.length - 1; at >= 0; at--) {
    const source = inMemory[at] as Source;
    const version = firstVersion + at;
    const end = source.base + BigInt(source.last);
    for (let i = 0, column = -1; i < wanted.length; i++) {
      if (!search.isLater(i, end, version)) continue;
      column = columnOfSeries(source, (wanted[i] as Wanted).id, column + 1);
      if (column < 0) continue;
      const value = source.valueAtLast?.(column);
      if (value !== undefined) search.set(i, end, value, version, source.index);
      else searchSource(search, i, source, column, version);
    }
  }
}

function searchSource(search: Search, series: number, source: Source, column: number, version: number): void {
  const { lastTime, last } = source.statistics(column) ?? statisticsOfRows(source, column);
  const time = source.base + BigInt(lastTime);
  if (last !== undefined && search.isLater(series, time, version))
    search.set(series, time, last, version, source.index);
}

function statisticsOfRows(source: Source, column: number): ColumnStatistics {
  const { times, columns } = decodeInMemory(source, [column]);
  return computeStatistics(columns[0] as Column, times);
}

async function searchFile(
  searches: readonly Search[],
  file: DataFile,
  rangeOf: (position: number) => Range | undefined,
  version: number,
  { indexes, lasts, pacer }: { readonly indexes: DeviceIndexes; readonly lasts: PackLasts; readonly pacer: Pacer },
): Promise<void> {
  for (let next = 0; next < searches.length; ) {
    const found: Search[] = [];
    indexes.clear();
    for (; next < searches.length && indexes.sizeBytes < RUN_INDEX_BYTES; next++) {
      const search = searches[next] as Search;
      const range = rangeOf(search.device.position);
      if (range === undefined) continue;
      // Only the entry of a pack is shared by two devices.
      search.isSkipped =
        range.length > MAX_INDEX_BYTES &&
        !indexes.isShared(file, range) &&
        rangeOf(searches[next + 1]?.device.position ?? -1)?.start !== range.start;
      if (search.isSkipped) continue;
      indexes.add(file, range);
      found.push(search);
    }
    await indexes.load();
    const packs = new Map<Pack, number[]>();
    for (let index = 0; index < found.length; index++) {
      const pack = indexes.packOf(index);
      if (pack !== undefined) {
        if (packs.get(pack)?.push(index) === undefined) packs.set(pack, [index]);
        continue;
      }
      try {
        searchBlocks(found[index] as Search, indexes.open(index), version, file);
      } catch (error) {
        throw file.failureOf(error);
      }
    }
    for (const [pack, ofPack] of packs) {
      if (pacer.isDue) await pacer.pace();
      await file.withRows(pack, (rows) => {
        const guesses: number[] = [];
        const lastsOf = lasts.of(rows);
        for (const index of ofPack) {
          const search = found[index] as Search;
          searchMember(search, pack, lastsOf, indexes.memberOf(index, search.device.id), guesses, version, file);
        }
      });
    }
  }
}

/** `guesses` has the column of each series in the previous member, and is updated. */
function searchMember(
  search: Search,
  pack: Pack,
  lastsOf: (column: number) => LastOfMembers,
  member: number,
  guesses: number[],
  version: number,
  { record }: DataFile,
): void {
  const { wanted } = search.device;
  const end = pack.base + BigInt(pack.lastTimes[member] as number);
  for (let i = 0; i < wanted.length; i++) {
    const at = pack.columnOf(member, (wanted[i] as Wanted).id, guesses[i] ?? i);
    guesses[i] = Math.max(0, at);
    if (at < 0 || !search.isLater(i, end, version)) continue;
    const { values, times } = lastsOf(at);
    const value = valueAt(values, member);
    if (value === null) continue;
    const time = times === undefined ? end : pack.base + BigInt(times[member] as number);
    if (times === undefined || search.isLater(i, time, version)) search.set(i, time, value, version, record.index);
  }
}

function searchBlocks(search: Search, cursor: BlockCursor, version: number, { record }: DataFile): void {
  const { wanted } = search.device;
  while (cursor.next()) {
    const end = cursor.base + BigInt(cursor.lastTime);
    for (let i = 0, column = -1; i < wanted.length; i++) {
      column = cursor.columnOf((wanted[i] as Wanted).id, column + 1);
      if (column < 0 || cursor.count(column) === 0) continue;
      const lastTime = cursor.lastTimeOf(column);
      const time = lastTime === cursor.lastTime ? end : cursor.base + BigInt(lastTime);
      if (search.isLater(i, time, version)) search.set(i, time, cursor.lastValueOf(column), version, record.index);
    }
  }
}
