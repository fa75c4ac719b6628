import type { Pacer } from "@ringtide/common";
import {
  type BlockCursor,
  type Column,
  type ColumnStatistics,
  computeStatistics,
  isPresent,
  type Pack,
  type PackRows,
  type Range,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { DevicesRequest, LastVisitor } from "../scans.ts";
import { columnOfSeries, decodeInMemory, deletionsOver, type Source, type Wanted } from "../sources/source.ts";
import { DeviceIndexes } from "./device-indexes.ts";
import { type CapturedDevice, DeviceQueue, type ReadableReplica } from "./device-queue.ts";
import { IndexLocations } from "./index-locations.ts";

/** The series whose last points are searched together. */
const RUN_SERIES = 4096;
const RUN_INDEX_BYTES = 1024 * 1024;
/** A device with a larger index in one file is skipped, because `last` caches its result. */
const MAX_INDEX_BYTES = 32 * 1024;

/** The latest points found so far for one device. */
class Search {
  readonly device: CapturedDevice;
  readonly times: bigint[];
  readonly values: (Value | undefined)[];
  /** The version of each point: the position of its file, or more for memory. */
  readonly #versions: number[];
  /** The log position of each point's source, which decides whether a deletion affects it. */
  readonly #positions: number[];
  isSkipped = false;

  constructor(device: CapturedDevice) {
    const { length } = device.wanted;
    this.device = device;
    this.times = new Array(length).fill(device.from);
    this.values = new Array(length).fill(undefined);
    this.#versions = new Array(length).fill(-1);
    this.#positions = new Array(length).fill(0);
  }

  /** True if a point with this time and version would replace the one found so far. */
  isLater(series: number, time: bigint, version: number): boolean {
    const known = this.times[series] as bigint;
    return time > known || (time === known && version > (this.#versions[series] as number));
  }

  set(series: number, time: bigint, value: Value, version: number, position: number): void {
    this.times[series] = time;
    this.values[series] = value;
    this.#versions[series] = version;
    this.#positions[series] = position;
  }

  needs(maxTime: bigint, version: number): boolean {
    if (this.isSkipped) return false;
    for (let i = 0; i < this.times.length; i++) if (this.isLater(i, maxTime, version)) return true;
    return false;
  }

  /** Statistics do not tell which point comes before a deleted one. */
  get hasDeletedPoint(): boolean {
    const { deletions, wanted } = this.device;
    if (deletions.length === 0) return false;
    return wanted.some(({ id }, i) => {
      const time = this.times[i] as bigint;
      const touching = deletionsOver(deletions, this.#positions[i] as number, time, time);
      return this.values[i] !== undefined && touching.some(({ seriesIds }) => seriesIds.has(id));
    });
  }
}

/**
 * Finds the last points of many devices: first in memory, then in the files from the latest back, until no file can
 * have a later point. It reads only indexes and packs. See `EngineReader.lastOfDevices`.
 */
export async function lastOfDevices(
  replica: ReadableReplica,
  request: DevicesRequest,
  visitor: LastVisitor,
  pacer: Pacer,
): Promise<void> {
  const queue = await DeviceQueue.of(replica, request, pacer);
  const indexes = new DeviceIndexes(request);
  const locations = new IndexLocations(queue.deviceIds);
  while (!queue.isEmpty) {
    if (pacer.isDue) await pacer.pace();
    request.signal.throwIfAborted();
    const files = replica.files();
    const run: Search[] = [];
    locations.moveTo(queue.position, files.length);
    for (let series = 0; series < RUN_SERIES && !queue.isEmpty && queue.position < locations.end; ) {
      const search = new Search(queue.take());
      search.isSkipped = !locations.knows(search.device);
      searchMemory(search, files.length);
      run.push(search);
      series += search.times.length + 1;
    }
    const latestFirst = Array.from(files.entries()).sort(([, a], [, b]) => Number(b.maxTime - a.maxTime));
    for (const [version, file] of latestFirst) {
      if (pacer.isDue) await pacer.pace();
      const { maxTime } = file;
      const open = run.filter((search) => search.needs(maxTime, version));
      if (open.length === 0) continue;
      if (!locations.has(file)) await locations.load([file], pacer);
      await searchFile(open, file, locations.in(file), version, indexes, pacer);
    }
    for (const search of run) report(search, visitor);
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
  indexes: DeviceIndexes,
  pacer: Pacer,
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
        for (const index of ofPack) {
          const search = found[index] as Search;
          searchMember(search, rows, indexes.memberOf(index, search.device.id), guesses, version, file);
        }
      });
    }
  }
}

/** `guesses` has the column of each series in the previous member, and is updated. */
function searchMember(
  search: Search,
  rows: PackRows,
  member: number,
  guesses: number[],
  version: number,
  { record }: DataFile,
): void {
  const { pack } = rows;
  const { wanted } = search.device;
  const start = pack.starts[member] as number;
  const last = (pack.starts[member + 1] as number) - 1;
  const end = pack.base + BigInt(pack.lastTimes[member] as number);
  for (let i = 0; i < wanted.length; i++) {
    const at = pack.columnOf(member, (wanted[i] as Wanted).id, guesses[i] ?? i);
    guesses[i] = Math.max(0, at);
    if (at < 0 || !search.isLater(i, end, version)) continue;
    const column = rows.column(at);
    let row = last;
    while (row >= start && !isPresent(column, row)) row--;
    if (row < start) continue;
    const time = row === last ? end : pack.base + BigInt(rows.times()[row] as number);
    if (row === last || search.isLater(i, time, version))
      search.set(i, time, valueAt(column, row) as Value, version, record.index);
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

function report(search: Search, visitor: LastVisitor): void {
  const { device, times, values } = search;
  if (search.isSkipped || search.hasDeletedPoint) {
    visitor.skipped(device.at);
    return;
  }
  for (let i = 0; i < values.length; i++) {
    const value = values[i];
    if (value !== undefined) visitor.point(device.at, i, times[i] as bigint, value);
  }
}
