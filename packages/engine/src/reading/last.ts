import { type Column, type ColumnStatistics, computeStatistics, type Point } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { CachePart, IndexCache } from "../files/index-cache.ts";
import {
  columnOfSeries,
  type Deletion,
  isDeletedFrom,
  loadWanted,
  type Source,
  type Wanted,
} from "../sources/source.ts";
import { type DeviceSnapshot, fileSourcesOf, sourcesOf } from "./eras.ts";

type Known = ReturnType<typeof lastKnown>;

/** A cache entry: the last points of a device for the given files and deletions. */
interface Kept {
  readonly files: readonly DataFile[];
  readonly deletions: readonly Deletion[];
  /** The last points by series id. Undefined where statistics are not enough and the points must be read. */
  readonly series: ReadonlyMap<number, Known>;
}

const NONE: Kept["series"] = new Map();

/** Approximate memory of a device and of each of its series. */
const DEVICE_BYTES = 350;
const POINT_BYTES = 150;

/**
 * Finds the last points of devices, and caches the result for the data files. An entry is valid while the device has
 * the same lists of files and deletions; these are replaced, never mutated, so comparing references is enough. Rows in
 * memory are checked on every call, so late rows count too.
 */
export class LastValues {
  readonly #cache: CachePart<Kept>;

  constructor(indexCache: IndexCache) {
    this.#cache = indexCache.part();
  }

  /** For each series, the point with the greatest time. */
  async of(snapshot: DeviceSnapshot, wanted: readonly Wanted[]): Promise<(Point | undefined)[]> {
    const kept = this.#kept(snapshot);
    const inFiles = hasAll(kept, wanted) ? kept : await this.#inFiles(snapshot, wanted, kept);
    const { inMemory, deletions } = snapshot;
    const points: (Point | undefined)[] = [];
    let all: readonly Source[] | undefined;
    for (const series of wanted) {
      const older = inFiles.get(series.id);
      if (older === undefined) {
        all ??= await sourcesOf(snapshot);
        points.push(await lastRead(all, series, deletions));
        continue;
      }
      if (inMemory.length === 0) {
        points.push(older.point);
        continue;
      }
      const known = lastKnown(inMemory, series, deletions);
      points.push(later(older.point, known === undefined ? await lastRead(inMemory, series, deletions) : known.point));
    }
    return points;
  }

  #kept({ deviceId, files, deletions }: DeviceSnapshot): Kept["series"] {
    const kept = this.#cache.get(deviceId);
    const holds = kept?.files === files && kept.deletions === deletions && !files.some((file) => file.isDamaged);
    return holds ? kept.series : NONE;
  }

  async #inFiles(snapshot: DeviceSnapshot, wanted: readonly Wanted[], known: Kept["series"]): Promise<Kept["series"]> {
    const { deviceId, files, deletions } = snapshot;
    const sources = await fileSourcesOf(snapshot);
    const series = new Map(known);
    for (const one of wanted) if (!series.has(one.id)) series.set(one.id, lastKnown(sources, one, deletions));
    let sizeBytes = DEVICE_BYTES;
    for (const one of series.values()) sizeBytes += POINT_BYTES + textBytes(one?.point);
    this.#cache.put(deviceId, { files, deletions, series }, sizeBytes);
    return series;
  }
}

function hasAll(known: Kept["series"], wanted: readonly Wanted[]): boolean {
  for (const { id } of wanted) if (!known.has(id)) return false;
  return true;
}

function textBytes(point: Point | undefined): number {
  return typeof point?.value === "string" ? 2 * point.value.length : 0;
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
 * Finds the last point by statistics alone. Undefined when they are not enough, for example because of a deletion.
 * Begins with the newest version, so an older one counts only if it has a later time.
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
  if (statistics === undefined) {
    const batch = await loadWanted(source, [series], deletions);
    statistics = computeStatistics(batch.columns[0] as Column, batch.times);
  }
  const { count, last, lastTime } = statistics;
  return count === 0 || last === undefined ? undefined : { time: source.base + BigInt(lastTime), value: last };
}
