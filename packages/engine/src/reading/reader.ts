import { type Clock, Pacer, RingtideError } from "@ringtide/common";
import { type ColumnBatch, DataType, EMPTY_STATISTICS, type Point, reverseBatch, sliceBatch } from "@ringtide/tsfile";
import type { PieceRequest, ScanRequest, SeriesPiece, SeriesStatistics, StatisticsRequest, TimeRange } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { ReadableReplica } from "../scanning/device-queue.ts";
import { lastOfDevices } from "../scanning/last-of-devices.ts";
import { scanDevices } from "../scanning/scan-devices.ts";
import type { DevicesRequest, DeviceVisitor, LastVisitor, ScanPlanner } from "../scans.ts";
import type { Device } from "../schema/schema.ts";
import { clustersOf, mergeSources, rowsOfWidth } from "../sources/merge.ts";
import { columnOfSeries, isDeletedFrom, type Source, type Wanted, withoutEmptyRows } from "../sources/source.ts";
import {
  blocksIn,
  countInRange,
  type DeviceSnapshot,
  type EraSources,
  erasOf,
  indexesOf,
  type ReadLimits,
  sourcesOf,
} from "./eras.ts";
import type { LastValues } from "./last.ts";
import { seriesPieces } from "./pieces.ts";
import { scanPlanner } from "./tasks/planner.ts";

interface Scan {
  readonly wanted: readonly Wanted[];
  readonly range: TimeRange;
  readonly descending: boolean;
  readonly signal: AbortSignal;
  readonly needsBlock: ScanRequest["needsBlock"];
  readonly blocks: ScanRequest["blocks"];
}

/**
 * Yields the rows in the range in which a wanted series has a value, in bounded batches. Throws the signal's reason
 * when it is aborted.
 */
export async function* scanDevice(
  snapshot: DeviceSnapshot,
  scan: Scan,
  limits: ReadLimits,
  pacer: Pacer,
): AsyncGenerator<ColumnBatch> {
  const { wanted, range, descending, signal, needsBlock, blocks } = scan;
  const { deletions } = snapshot;
  const targetRows = rowsOfWidth(limits.targetRows, wanted.length);
  signal.throwIfAborted();
  const all = await sourcesOf(snapshot, range);
  countInRange(blocks, all, wanted, range);
  for (const era of erasOf(all, wanted, range, descending)) {
    const sources = needsBlock === undefined ? era.sources : neededOf(era.sources, wanted, needsBlock);
    const merged = mergeSources({ ...era, sources, wanted, deletions, descending, targetRows, pacer, blocks });
    for await (const rows of merged) {
      signal.throwIfAborted();
      await pacer.pace();
      yield* cut(descending ? reverseBatch(withoutEmptyRows(rows)) : withoutEmptyRows(rows), limits.maxBatchRows);
    }
  }
}

/** Filters out the sources that are not needed. Overlapping sources are all kept: each may hide values of another. */
function neededOf(
  sources: readonly Source[],
  wanted: readonly Wanted[],
  needsBlock: NonNullable<ScanRequest["needsBlock"]>,
): readonly Source[] {
  const isNeeded = (source: Source) =>
    needsBlock((i) => {
      const column = columnOfSeries(source, (wanted[i] as Wanted).id, i);
      return column < 0 ? EMPTY_STATISTICS : source.statistics(column);
    });
  const needed = new Set(clustersOf(sources).flatMap((all) => (all.length > 1 || all.every(isNeeded) ? all : [])));
  return sources.filter((source) => needed.has(source));
}

function* cut(batch: ColumnBatch, maxRows: number): Generator<ColumnBatch> {
  for (let from = 0; from < batch.rows; from += maxRows)
    yield sliceBatch(batch, from, Math.min(batch.rows, from + maxRows));
}

type AskedColumns = Pick<StatisticsRequest, "range" | "useStatistics" | "blocks">;

/**
 * For each series, returns the statistics of its blocks (or whole files) in the range, in time order. Returns undefined
 * if any of them overlaps another, a range boundary or a deletion: the points must then be read.
 */
export async function statisticsOf(
  snapshot: DeviceSnapshot,
  wanted: readonly Wanted[],
  asked: AskedColumns,
): Promise<readonly (readonly SeriesStatistics[] | undefined)[]> {
  const inFiles = await indexesOf(snapshot, asked.range);
  const { inMemory } = snapshot;
  const find = (sources: readonly Source[]) => {
    const eras = erasOf(sources, wanted, asked.range, false).map((era) => ({
      ...era,
      sources: era.sources.toSorted((a, b) => a.first - b.first),
    }));
    return wanted.map((series, guess) => {
      const found: SeriesStatistics[] = [];
      return eras.every((era) => addEra(found, era, series, guess, snapshot, asked)) ? found : undefined;
    });
  };
  // If the whole range is one window, statistics of whole files may be enough. Several windows need smaller units.
  const isOneWindow = asked.useStatistics === undefined;
  const coarse = isOneWindow ? inFiles.flatMap((one) => one.summaries(asked.range)) : blocksIn(inFiles, asked.range);
  let found = find([...coarse, ...inMemory]);
  // A summary has no place. Its blocks may avoid the overlap or deletion that makes it useless.
  if (found.includes(undefined) && coarse.some(({ place }) => place === undefined))
    found = find([...blocksIn(inFiles, asked.range), ...inMemory]);
  if (asked.blocks !== undefined) {
    const blocks = blocksIn(inFiles, asked.range);
    for (const [i, series] of wanted.entries())
      if (found[i] !== undefined) countInRange(asked.blocks, blocks, [series], asked.range);
  }
  return found;
}

/** Adds the statistics of one era. False when they cannot replace the points. */
function addEra(
  found: SeriesStatistics[],
  { base, sources, from, to }: EraSources,
  series: Wanted,
  guess: number,
  { deletions }: DeviceSnapshot,
  { useStatistics }: AskedColumns,
): boolean {
  let end = -1;
  for (const source of sources) {
    const column = columnOfSeries(source, series.id, guess);
    if (column < 0) continue;
    const statistics = source.statistics(column);
    if (statistics === undefined) return false;
    const { count, firstTime, lastTime } = statistics;
    if (count === 0 || lastTime < from || firstTime > to) continue;
    if (firstTime <= end || firstTime < from || lastTime > to) return false;
    if (isDeletedFrom(source, series.id, deletions)) return false;
    if (useStatistics?.(base + BigInt(firstTime), base + BigInt(lastTime)) === false) return false;
    found.push({ base, statistics });
    end = lastTime;
  }
  return true;
}

export interface ReaderOptions extends ReadableReplica {
  readonly lastValues: LastValues;
  readonly limits: ReadLimits;
  readonly clock: Clock;
}

/** Serves the reads of a replica. `EngineReader` documents each call. */
export class Reader {
  readonly planner: ScanPlanner;
  readonly #options: ReaderOptions;

  constructor(options: ReaderOptions) {
    this.#options = options;
    this.planner = scanPlanner({ ...options, snapshotOf: (device) => this.#snapshot(device, true) });
  }

  scan(request: ScanRequest): AsyncGenerator<ColumnBatch> {
    const { device: path, measurements, range, descending, signal, skipsDamaged = false } = request;
    const { limits, clock } = this.#options;
    const device = this.#device(path);
    const wanted = measurements.map((measurement, i) => seriesOf(device, measurement, i));
    refuseIncomplete(request, wanted);
    const snapshot = this.#snapshot(device, true);
    const files = skipsDamaged ? snapshot.files.filter((file) => !file.isDamaged) : snapshot.files;
    const scan = { wanted, range, descending, signal, needsBlock: request.needsBlock, blocks: request.blocks };
    return scanDevice({ ...snapshot, files }, scan, limits, new Pacer(clock));
  }

  pieces(request: PieceRequest): AsyncGenerator<SeriesPiece> {
    const { limits, clock } = this.#options;
    const device = this.#device(request.device);
    const series = seriesOf(device, request.measurement);
    return seriesPieces(this.#snapshot(device, true), series, request, limits, new Pacer(clock));
  }

  async statistics(request: StatisticsRequest): Promise<readonly (readonly SeriesStatistics[] | undefined)[]> {
    const device = this.#device(request.device);
    const wanted = request.measurements.map((measurement, i) => seriesOf(device, measurement, i));
    return statisticsOf(this.#snapshot(device), wanted, request);
  }

  async last(path: string, measurements: readonly string[]): Promise<readonly (Point | undefined)[]> {
    const device = this.#device(path);
    const wanted = measurements.map((measurement, i) => seriesOf(device, measurement, i));
    return this.#options.lastValues.of(this.#snapshot(device), wanted);
  }

  scanDevices(request: DevicesRequest, visitor: DeviceVisitor): Promise<void> {
    return scanDevices(this.#options, request, visitor, new Pacer(this.#options.clock));
  }

  lastOfDevices(request: DevicesRequest, visitor: LastVisitor): Promise<void> {
    return lastOfDevices(this.#options, request, visitor, new Pacer(this.#options.clock));
  }

  #device(path: string): Device | undefined {
    return this.#options.state.schema.device(path);
  }

  /**
   * Captures the state that a read of the device sees. Memory has the newest versions, files have older ones. A read that
   * lasts as long as its client likes copies the buffered rows, which would otherwise keep those of all devices in memory.
   */
  #snapshot(device: Device | undefined, isLong = false): DeviceSnapshot<DataFile> {
    if (device === undefined) return NO_DEVICE;
    const { id } = device;
    const { state, files, flushing } = this.#options;
    return {
      deviceId: id,
      files: files(),
      inMemory: [...flushing(), state.memtable].flatMap((memtable) =>
        isLong ? memtable.copiedSourcesOf(id) : memtable.sourcesOf(id),
      ),
      deletions: state.deletions.of(id),
    };
  }
}

/** A device may expire while a query runs, so a read takes what does not exist as empty. Ids start at 1. */
const NO_DEVICE: DeviceSnapshot<DataFile> = { deviceId: 0, files: [], inMemory: [], deletions: [] };
const NO_SERIES: Wanted = { id: 0, type: DataType.DOUBLE };

function seriesOf(device: Device | undefined, measurement: string, guess = 0): Wanted {
  return device?.find(measurement, guess) ?? NO_SERIES;
}

/** A scan that returns rows needs the type of every column. */
function refuseIncomplete({ device, measurements }: ScanRequest, wanted: readonly Wanted[]): void {
  if (!wanted.includes(NO_SERIES) || wanted.every((one) => one === NO_SERIES)) return;
  const path = `${device}.${measurements[wanted.indexOf(NO_SERIES)]}`;
  throw new RingtideError("PATH_NOT_FOUND", `series ${path} does not exist`, { details: { path } });
}
