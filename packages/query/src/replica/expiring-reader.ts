import { nearestTtlPath } from "@ringtide/common";
import type {
  DeviceScanRequest,
  DevicesRequest,
  DeviceVisitor,
  EngineReader,
  Expired,
  PieceRequest,
  SeriesPiece,
  SkippingLastVisitor,
  StatisticsRequest,
  TimeRange,
} from "@ringtide/engine";
import type { ColumnBatch, Point } from "@ringtide/tsfile";
import { isEmptyRange } from "../ranges.ts";
import { PassingReader } from "./passing-reader.ts";

/** Hides a replica's expired points, even while they are still on disk. */
export class ExpiringReader extends PassingReader {
  readonly #floors: ReadonlyMap<string, bigint>;

  constructor(reader: EngineReader, expired: readonly Expired[]) {
    super(reader);
    this.#floors = new Map(expired.map(({ path, from }) => [path, from]));
  }

  /** The time before which a device's points have expired. */
  floorOf(device: string): bigint | undefined {
    const path = nearestTtlPath(this.#floors, device);
    return path === undefined ? undefined : this.#floors.get(path);
  }

  #alive(device: string, range: TimeRange): TimeRange {
    const floor = this.floorOf(device);
    return floor === undefined || floor <= range.from ? range : { from: floor, to: range.to };
  }

  protected override extend<T extends DevicesRequest>(request: T): T {
    return { ...request, floorOf: (device: string) => this.floorOf(device) };
  }

  override scanDevice(request: DeviceScanRequest): AsyncGenerator<ColumnBatch> {
    const range = this.#alive(request.device, request.range);
    return isEmptyRange(range) ? nothing() : super.scanDevice({ ...request, range });
  }

  override pieces(request: PieceRequest): AsyncGenerator<SeriesPiece> {
    const range = this.#alive(request.device, request.range);
    return isEmptyRange(range) ? nothing() : super.pieces({ ...request, range });
  }

  override async statistics(request: StatisticsRequest): ReturnType<EngineReader["statistics"]> {
    const range = this.#alive(request.device, request.range);
    return isEmptyRange(range) ? request.measurements.map(() => []) : super.statistics({ ...request, range });
  }

  override scanDevices(request: DevicesRequest, visitor: DeviceVisitor): Promise<void> {
    return super.scanDevices({ ...request, floorOf: (device) => this.floorOf(device) }, visitor);
  }

  override lastOfDevices(request: DevicesRequest, visitor: SkippingLastVisitor): Promise<void> {
    return super.lastOfDevices({ ...request, floorOf: (device) => this.floorOf(device) }, visitor);
  }

  override async lastOfDevice(
    device: string,
    measurements: readonly string[],
  ): Promise<readonly (Point | undefined)[]> {
    const points = await super.lastOfDevice(device, measurements);
    const floor = this.floorOf(device);
    return floor === undefined
      ? points
      : points.map((point) => (point !== undefined && point.time < floor ? undefined : point));
  }
}

async function* nothing(): AsyncGenerator<never> {
  // All points have expired.
}
