import type {
  BlockCounts,
  DevicesRequest,
  DeviceVisitor,
  EngineReader,
  PieceRequest,
  ScanRequest,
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

  override scan(request: ScanRequest): AsyncGenerator<ColumnBatch> {
    return super.scan({ ...request, blocks: this.#blocks });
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
