import type {
  DeviceScanRequest,
  DevicesRequest,
  DeviceVisitor,
  EngineReader,
  LastVisitor,
  PieceRequest,
  ScanCosts,
  ScanOutput,
  ScanPart,
  ScanRequest,
  SchemaView,
  SeriesPiece,
  SkippingLastVisitor,
  StatisticsRequest,
} from "@ringtide/engine";
import type { ColumnBatch, Point } from "@ringtide/tsfile";

/** Delegates to another reader, so that a subclass overrides only what it changes. */
export abstract class PassingReader implements EngineReader {
  protected readonly reader: EngineReader;

  constructor(reader: EngineReader) {
    this.reader = reader;
  }

  get group(): number {
    return this.reader.group;
  }

  get appliedIndex(): number {
    return this.reader.appliedIndex;
  }

  get schema(): SchemaView {
    return this.reader.schema;
  }

  hold(): () => void {
    return this.reader.hold();
  }

  /** Adds what the subclass applies to every read. */
  protected extend<T extends DevicesRequest>(request: T): T {
    return request;
  }

  scan(request: ScanRequest): AsyncGenerator<ScanOutput> {
    return this.reader.scan(this.extend(request));
  }

  last(request: DevicesRequest, visitor: LastVisitor): Promise<void> {
    return this.reader.last(this.extend(request), visitor);
  }

  async split(request: ScanRequest, costs: ScanCosts): Promise<AsyncIterable<ScanPart> | undefined> {
    return this.reader.split?.(this.extend(request), costs);
  }

  scanDevice(request: DeviceScanRequest): AsyncGenerator<ColumnBatch> {
    return this.reader.scanDevice(request);
  }

  pieces(request: PieceRequest): AsyncGenerator<SeriesPiece> {
    return this.reader.pieces(request);
  }

  statistics(request: StatisticsRequest): ReturnType<EngineReader["statistics"]> {
    return this.reader.statistics(request);
  }

  scanDevices(request: DevicesRequest, visitor: DeviceVisitor): Promise<void> {
    return this.reader.scanDevices(request, visitor);
  }

  lastOfDevices(request: DevicesRequest, visitor: SkippingLastVisitor): Promise<void> {
    return this.reader.lastOfDevices(request, visitor);
  }

  lastOfDevice(device: string, measurements: readonly string[]): Promise<readonly (Point | undefined)[]> {
    return this.reader.lastOfDevice(device, measurements);
  }
}
