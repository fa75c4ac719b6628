import { type BatchRows, type ColumnBatch, columnAt, sliceBatch, type TimeVector } from "@ringtide/tsfile";
import type { Source } from "./source.ts";

const VALUE_BYTES = 8;

/** Rows that are decoded already: those that a task has received, or a part of a divided source. */
export class DecodedSource implements Source {
  readonly index: number;
  readonly seriesIds: readonly number[];
  readonly rows: number;
  readonly base: bigint;
  readonly first: number;
  readonly last: number;
  readonly decoded: BatchRows;

  constructor(index: number, seriesIds: readonly number[], decoded: BatchRows) {
    const { base, offsets } = decoded.batch.times as TimeVector;
    this.index = index;
    this.seriesIds = seriesIds;
    this.rows = decoded.to - decoded.from;
    this.base = base;
    this.first = offsets[decoded.from] as number;
    this.last = offsets[decoded.to - 1] as number;
    this.decoded = decoded;
  }

  statistics(): undefined {
    return undefined;
  }

  decodedBytes(): number {
    return this.rows * VALUE_BYTES;
  }

  load(columns: readonly number[]): Promise<ColumnBatch> {
    return Promise.resolve(this.decode(columns));
  }

  decode(columns: readonly number[]): ColumnBatch {
    const { batch, from, to } = this.decoded;
    const { rows, times } = batch;
    return sliceBatch({ rows, times, columns: columns.map((at) => columnAt(batch, at)) }, from, to);
  }
}
