import type {
  DevicesRequest,
  DeviceVisitor,
  EngineReader,
  LastVisitor,
  PieceRequest,
  ScanRequest,
  SchemaView,
  SeriesPiece,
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

  scan(request: ScanRequest): AsyncGenerator<ColumnBatch> {
    return this.reader.scan(request);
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

  lastOfDevices(request: DevicesRequest, visitor: LastVisitor): Promise<void> {
    return this.reader.lastOfDevices(request, visitor);
  }

  last(device: string, measurements: readonly string[]): Promise<readonly (Point | undefined)[]> {
    return this.reader.last(device, measurements);
  }
}
