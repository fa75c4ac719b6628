import { type Column, type ColumnStatistics, computeStatistics, type Point, valueAt } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { DataFiles } from "../files/data-files.ts";
import { textBytes } from "../files/file-blocks.ts";
import type { CachePart, IndexCache } from "../files/index-cache.ts";
import type { PackLasts } from "../sources/pack-lasts.ts";
import { PackMember } from "../sources/pack-member.ts";
import {
  columnOfSeries,
  columnsOfWanted,
  type Deletion,
  deletionsOf,
  isDeletedFrom,
  loadWanted,
  type Source,
  type Wanted,
} from "../sources/source.ts";
import type { DeviceSnapshot } from "./eras.ts";

/** The last point of a series in the files up to an order. */
interface Known {
  readonly point: Point | undefined;
  readonly order: number;
}

/** A cache entry: the last points of a device, by series id, and the state in which they were found. */
interface Kept {
  readonly deletions: readonly Deletion[];
  readonly losses: number;
  readonly series: ReadonlyMap<number, Known>;
}

const NONE: Kept["series"] = new Map();
const UNKNOWN: Known = { point: undefined, order: -1 };

/** Approximate memory of a device and of each of its series. */
const DEVICE_BYTES = 350;
const POINT_BYTES = 170;
/** A longer text is read again each time, because it would evict many indexes. */
const MAX_CACHED_TEXT_BYTES = 64 * 1024;

/**
 * Finds the last points of devices, and caches the result for the data files. After a flush, only the new file is
 * searched. An entry is valid while the device has the same list of deletions, which is replaced and never mutated, and
 * while no file has lost points: a deletion may come and be compacted away between two reads. Rows in memory are
 * checked on every call, so late rows count too.
 */
export class LastValues {
  readonly #cache: CachePart<Kept>;
  readonly #files: DataFiles;

  constructor(indexCache: IndexCache, files: DataFiles) {
    this.#cache = indexCache.part();
    this.#files = files;
  }

  /** For each series, the point with the greatest time. The snapshot must have been taken in this turn. */
  async of(snapshot: DeviceSnapshot<DataFile>, wanted: readonly Wanted[]): Promise<(Point | undefined)[]> {
    const { files, inMemory, deletions } = snapshot;
    const order = files.at(-1)?.record.order ?? UNKNOWN.order;
    const kept = this.#kept(snapshot);
    const isCurrent = wanted.every(({ id }) => (kept.get(id) ?? UNKNOWN).order === order);
    const inFiles = isCurrent ? kept : await this.#update(snapshot, wanted, kept, order);
    const points: (Point | undefined)[] = [];
    for (const series of wanted) {
      const known = lastKnown(inMemory, series, deletions);
      const newer = known === undefined ? await lastRead(inMemory, series, deletions) : known.point;
      points.push(later(inFiles.get(series.id)?.point, newer));
    }
    return points;
  }

  /** Like `of`, but undefined if anything has to be read or decoded. */
  cached(snapshot: DeviceSnapshot<DataFile>, wanted: readonly Wanted[]): (Point | undefined)[] | undefined {
    const { files, inMemory, deletions } = snapshot;
    const order = files.at(-1)?.record.order ?? UNKNOWN.order;
    const kept = this.#kept(snapshot);
    const points: (Point | undefined)[] = [];
    for (const series of wanted) {
      const inFiles = kept.get(series.id) ?? UNKNOWN;
      const newer = inFiles.order === order ? lastKnown(inMemory, series, deletions) : undefined;
      if (newer === undefined) return undefined;
      points.push(later(inFiles.point, newer.point));
    }
    return points;
  }

  #kept({ deviceId, files, deletions }: DeviceSnapshot<DataFile>): Kept["series"] {
    const kept = this.#cache.get(deviceId);
    const holds = kept?.deletions === deletions && kept.losses === this.#files.losses;
    return holds && !files.some((file) => file.isDamaged) ? kept.series : NONE;
  }

  async #update(
    snapshot: DeviceSnapshot<DataFile>,
    wanted: readonly Wanted[],
    known: Kept["series"],
    order: number,
  ): Promise<Kept["series"]> {
    const { losses } = this.#files;
    const searches = wanted.map((series): Search => {
      const { point, order: searched } = known.get(series.id) ?? UNKNOWN;
      return { series, searched, point, version: searched };
    });
    await searchFiles(snapshot, searches);
    const series = new Map(known);
    for (const one of searches) series.set(one.series.id, { point: one.point, order });
    let sizeBytes = DEVICE_BYTES;
    const cached = new Map<number, Known>();
    for (const [id, one] of series) {
      const bytes = textBytes(one.point?.value);
      if (bytes > MAX_CACHED_TEXT_BYTES) continue;
      cached.set(id, one);
      sizeBytes += POINT_BYTES + bytes;
    }
    this.#cache.put(snapshot.deviceId, { deletions: snapshot.deletions, losses, series: cached }, sizeBytes);
    return series;
  }
}

/** The search for the last point of one series in the files. */
interface Search {
  readonly series: Wanted;
  /** Files up to this order were searched by an earlier call. */
  readonly searched: number;
  /** The latest point so far, and the order of its file. */
  point: Point | undefined;
  version: number;
}

/** True if a point at `time` in this file would replace the one found so far. */
function improves({ searched, point, version }: Search, time: bigint, { record: { order } }: DataFile): boolean {
  if (order <= searched) return false;
  return point === undefined || time > point.time || (time === point.time && order > version);
}

/** Searches from the latest file back, and skips those that cannot have a later point. */
async function searchFiles(
  { deviceId, files, deletions }: DeviceSnapshot<DataFile>,
  searches: readonly Search[],
): Promise<void> {
  // A file that could not be opened may have any device and time. Its `maxTime` throws, which fails the read.
  const latestFirst = files
    .filter((file) => file.mayHave(deviceId))
    .map((file) => ({ file, maxTime: file.maxTime }))
    .reverse()
    .sort((a, b) => Number(b.maxTime - a.maxTime));
  for (const { file, maxTime } of latestFirst) {
    const open = searches.filter((search) => improves(search, maxTime, file));
    if (open.length === 0) continue;
    const sources = await file.sources(deviceId);
    const [member] = sources;
    const isIntact = member instanceof PackMember && deletionsOf(member, deletions).length === 0;
    const lasts = isIntact
      ? await file.loadLasts(
          member.pack,
          columnsOfWanted(
            member,
            open.map(({ series }) => series),
          ),
        )
      : [];
    for (const search of open) {
      const known = isIntact
        ? { point: lastOfMember(member, lasts, search.series) }
        : lastKnown(sources, search.series, deletions);
      const point = known === undefined ? await lastRead(sources, search.series, deletions) : known.point;
      if (point === undefined || !improves(search, point.time, file)) continue;
      search.point = point;
      search.version = file.record.order;
    }
  }
}

function lastOfMember(source: PackMember, lasts: PackLasts, series: Wanted): Point | undefined {
  const { base, last, member } = source;
  const column = lasts[columnOfSeries(source, series.id, 0)];
  const value = column === undefined ? null : valueAt(column.values, member);
  return value === null ? undefined : { time: base + BigInt(column?.times?.[member] ?? last), value };
}

/** The later of two points. If the times are equal, the newer version wins. */
function later(older: Point | undefined, newer: Point | undefined): Point | undefined {
  if (older === undefined || newer === undefined) return newer ?? older;
  return older.time > newer.time ? older : newer;
}

/** A source that may have the last point. All its points are at or before `bound`. */
interface Candidate {
  readonly source: Source;
  readonly version: number;
  readonly bound: bigint;
}

/** Finds the newest version of a series' last point by reading `sources`, which are in version order. */
async function lastRead(
  sources: readonly Source[],
  series: Wanted,
  deletions: readonly Deletion[],
): Promise<Point | undefined> {
  let best: (Point & { readonly version: number }) | undefined;
  for (const { source, version, bound } of candidatesOf(sources, series)) {
    if (best !== undefined && bound < best.time) break;
    const point = await lastOfSource(source, series, deletions);
    if (point === undefined) continue;
    if (best === undefined || point.time > best.time || (point.time === best.time && version > best.version))
      best = { ...point, version };
  }
  return best === undefined ? undefined : { time: best.time, value: best.value };
}

/**
 * Finds the last point by statistics alone. Undefined when they are not enough, because of a deletion or a long
 * text. Begins with the newest version, so an older one counts only if it has a later time.
 */
function lastKnown(
  all: readonly Source[],
  series: Wanted,
  deletions: readonly Deletion[],
): { readonly point: Point | undefined } | undefined {
  let base = 0n;
  let best: Ending | undefined;
  for (let i = all.length - 1; i >= 0; i--) {
    const source = all[i] as Source;
    if (best !== undefined && (source.base === base ? source.last <= best.lastTime : source.base < base)) continue;
    const column = columnOfSeries(source, series.id, 0);
    if (column < 0) continue;
    const statistics = source.statistics(column) ?? endingOf(source, column);
    if (statistics === undefined) return undefined;
    if (statistics.count === 0) continue;
    if (isDeletedFrom(source, series.id, deletions)) return undefined;
    if (best !== undefined && source.base === base && statistics.lastTime <= best.lastTime) continue;
    best = statistics;
    ({ base } = source);
  }
  if (best === undefined) return { point: undefined };
  return best.last === undefined ? undefined : { point: { time: base + BigInt(best.lastTime), value: best.last } };
}

type Ending = Pick<ColumnStatistics, "count" | "lastTime" | "last">;

/** Buffered rows have no statistics, but the latest row usually has a value for every series. */
function endingOf(source: Source, column: number): Ending | undefined {
  const last = source.valueAtLast?.(column);
  return last === undefined ? undefined : { count: 1, lastTime: source.last, last };
}

/** Returns the candidates in descending order of `bound`. */
function candidatesOf(sources: readonly Source[], series: Wanted): Candidate[] {
  const candidates: Candidate[] = [];
  sources.forEach((source, version) => {
    const column = columnOfSeries(source, series.id, 0);
    if (column < 0) return;
    const statistics = source.statistics(column);
    if (statistics?.count === 0) return;
    candidates.push({ source, version, bound: source.base + BigInt(statistics?.lastTime ?? source.last) });
  });
  return candidates.sort((a, b) => (a.bound === b.bound ? b.version - a.version : a.bound < b.bound ? 1 : -1));
}

async function lastOfSource(
  source: Source,
  series: Wanted,
  deletions: readonly Deletion[],
): Promise<Point | undefined> {
  const isTouched = isDeletedFrom(source, series.id, deletions);
  let statistics = isTouched ? undefined : source.statistics(columnOfSeries(source, series.id, 0));
  if (statistics === undefined || (statistics.count > 0 && statistics.last === undefined)) {
    const batch = await loadWanted(source, [series], deletions);
    statistics = computeStatistics(batch.columns[0] as Column, batch.times);
  }
  const { count, last, lastTime } = statistics;
  return count === 0 || last === undefined ? undefined : { time: source.base + BigInt(lastTime), value: last };
}
