import type {
  BlockCounts,
  DeviceScanRequest,
  DevicesRequest,
  DeviceVisitor,
  EngineReader,
  PieceRequest,
  SeriesPiece,
  StatisticsRequest,
} from "@ringtide/engine";
import type { ColumnBatch } from "@ringtide/tsfile";
import { PassingReader } from "./passing-reader.ts";

/** Counts the blocks that a query reads. */
export class CountingReader extends PassingReader {
  readonly #blocks: BlockCounts;

  constructor(reader: EngineReader, blocks: BlockCounts) {
    super(reader);
    this.#blocks = blocks;
  }

  protected override extend<T extends DevicesRequest>(request: T): T {
    return { ...request, blocks: this.#blocks };
  }

  override scanDevice(request: DeviceScanRequest): AsyncGenerator<ColumnBatch> {
    return super.scanDevice({ ...request, blocks: this.#blocks });
  }

  override pieces(request: PieceRequest): AsyncGenerator<SeriesPiece> {
    return super.pieces({ ...request, blocks: this.#blocks });
  }

  override scanDevices(request: DevicesRequest, visitor: DeviceVisitor): Promise<void> {
    return super.scanDevices({ ...request, blocks: this.#blocks }, visitor);
  }

  override statistics(request: StatisticsRequest): ReturnType<EngineReader["statistics"]> {
    return super.statistics({ ...request, blocks: this.#blocks });
  }
}
