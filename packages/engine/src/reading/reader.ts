import { type Clock, Pacer, RingtideError } from "@ringtide/common";
import { type ColumnBatch, DataType, type Point } from "@ringtide/tsfile";
import type { DeviceScanRequest, PieceRequest, SeriesPiece, SeriesStatistics, StatisticsRequest } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { ReadableReplica } from "../scanning/device-queue.ts";
import { type CapturedDevice, captureDevice, NO_ID } from "../scanning/device-queue.ts";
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

/** The last points of up to this many devices are cached by device. Those of more would evict the indexes. */
export const CACHED_LAST_DEVICES = 256;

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
    const options = this.#options;
    const { lastValues } = options;
    const { devices, signal } = request;
    const pacer = new Pacer(options.clock);
    const left =
      devices.length <= CACHED_LAST_DEVICES ? devices.keys() : await lastOfDevices(options, request, visitor, pacer);
    for (const listings of Map.groupBy(left, (at) => devices[at]).values()) {
      if (pacer.isDue) await pacer.pace();
      signal.throwIfAborted();
      const captured = listings.map((at) => captureDevice(options, request, at));
      const first = captured[0] as CapturedDevice;
      const snapshot = {
        deviceId: first.id,
        files: options.files(),
        inMemory: first.inMemory,
        deletions: first.deletions,
      };
      const wanted = captured.length === 1 ? first.wanted : captured.flatMap((device) => device.wanted);
      const points =
        first.id === NO_ID ? [] : (lastValues.cached(snapshot, wanted) ?? (await lastValues.of(snapshot, wanted)));
      let next = 0;
      for (const { at, series, from } of captured)
        for (let i = 0; i < series.length; i++) {
          const point = points[next++];
          if (point !== undefined && point.time >= from) visitor.point(at, i, point.time, point.value);
        }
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
    return this.last(request, visitor);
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
