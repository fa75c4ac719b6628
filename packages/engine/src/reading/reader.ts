import { type Clock, Pacer, RingtideError } from "@ringtide/common";
import { type ColumnBatch, DataType, type Point } from "@ringtide/tsfile";
import type { DeviceScanRequest, PieceRequest, SeriesPiece, SeriesStatistics, StatisticsRequest } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { ReadableReplica } from "../scanning/device-queue.ts";
import { captureDevice } from "../scanning/device-queue.ts";
import { lastOfDevices } from "../scanning/last-of-devices.ts";
import { scanDevices } from "../scanning/scan-devices.ts";
import type {
  DevicesRequest,
  DeviceVisitor,
  LastVisitor,
  ScanCosts,
  ScanOutput,
  ScanPart,
  ScanPlanner,
  ScanRequest,
  SkippingLastVisitor,
} from "../scans.ts";
import type { Device } from "../schema/schema.ts";
import type { Wanted } from "../sources/source.ts";
import { scanDevice, statisticsOf } from "./device-scan.ts";
import type { DeviceSnapshot, ReadLimits } from "./eras.ts";
import type { LastValues } from "./last.ts";
import { seriesPieces } from "./pieces.ts";
import { scan } from "./scan.ts";
import { scanPlanner } from "./tasks/planner.ts";
import { ScanSplitter } from "./tasks/split.ts";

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

  scan(request: ScanRequest): AsyncGenerator<ScanOutput> {
    return scan(this.#options, request, this.#options.limits, new Pacer(this.#options.clock));
  }

  split(request: ScanRequest, costs: ScanCosts): Promise<AsyncIterable<ScanPart> | undefined> {
    return new ScanSplitter(this.#options, request, costs).split();
  }

  async last(request: DevicesRequest, visitor: LastVisitor): Promise<void> {
    const skipped: number[] = [];
    await this.lastOfDevices(request, { point: visitor.point.bind(visitor), skipped: (at) => void skipped.push(at) });
    for (const at of skipped) {
      const { id, wanted, inMemory, deletions, from } = captureDevice(this.#options, request, at);
      const points = await this.#options.lastValues.of(
        { deviceId: id, files: this.#options.files(), inMemory, deletions },
        wanted,
      );
      for (const [series, point] of points.entries())
        if (point !== undefined && point.time >= from) visitor.point(at, series, point.time, point.value);
    }
  }

  scanDevice(request: DeviceScanRequest): AsyncGenerator<ColumnBatch> {
    const { device: path, measurements, range, descending, signal, skipsDamaged = false } = request;
    const { limits, clock } = this.#options;
    const device = this.#device(path);
    const wanted = measurements.map((measurement, i) => seriesOf(device, measurement, i));
    refuseIncomplete(request, wanted);
    const snapshot = this.#snapshot(device, true);
    const files = skipsDamaged ? snapshot.files.filter((file) => !file.isDamaged) : snapshot.files;
    const read = { wanted, range, descending, signal, needsBlock: request.needsBlock, blocks: request.blocks };
    return scanDevice({ ...snapshot, files }, read, limits, new Pacer(clock));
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

  async lastOfDevice(path: string, measurements: readonly string[]): Promise<readonly (Point | undefined)[]> {
    const device = this.#device(path);
    const wanted = measurements.map((measurement, i) => seriesOf(device, measurement, i));
    return this.#options.lastValues.of(this.#snapshot(device), wanted);
  }

  scanDevices(request: DevicesRequest, visitor: DeviceVisitor): Promise<void> {
    return scanDevices(this.#options, request, visitor, new Pacer(this.#options.clock));
  }

  lastOfDevices(request: DevicesRequest, visitor: SkippingLastVisitor): Promise<void> {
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
function refuseIncomplete({ device, measurements }: DeviceScanRequest, wanted: readonly Wanted[]): void {
  if (!wanted.includes(NO_SERIES) || wanted.every((one) => one === NO_SERIES)) return;
  const path = `${device}.${measurements[wanted.indexOf(NO_SERIES)]}`;
  throw new RingtideError("PATH_NOT_FOUND", `series ${path} does not exist`, { details: { path } });
}
