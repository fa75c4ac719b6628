/* Merges the points of a reference series into the rows of each device. The step `hold` then treats it like any series. */

import {
  type Column,
  type ColumnBatch,
  emptyColumn,
  hasBytes,
  lowerBound,
  type SeriesType,
  sliceBatch,
  type TimeVector,
  takeColumn,
} from "@ringtide/tsfile";
import type { QueryPacer } from "../../budget.ts";
import { spreadColumn } from "../../columns.ts";
import { type PartitionedBatch, PartitionList, partitioned, startOf } from "../../partitions.ts";
import { rowsPerBatch } from "../merge.ts";
import type { Partition } from "../time-windows.ts";

/** The points of one era, in ascending order. */
export interface ReferencePoints {
  readonly times: TimeVector;
  readonly values: Column;
}

interface JoinOptions {
  readonly eras: readonly ReferencePoints[];
  /** The types of the output columns. */
  readonly types: readonly SeriesType[];
  /** The positions of the columns that the reference series replaces. */
  readonly places: readonly number[];
  /** If true, only the last point up to each row of a device is needed. */
  readonly isSampled: boolean;
}

/** A long text is repeated for each device. */
const MAX_TEXT_BYTES = 2 ** 20;
const AFTER_ALL_ERAS = 2n ** 64n;

export async function* joinReference(
  batches: AsyncIterable<ColumnBatch>,
  options: JoinOptions,
  pacer: QueryPacer,
): AsyncGenerator<PartitionedBatch> {
  const join = new ReferenceJoin(options);
  for await (const batch of batches) {
    yield* join.add(partitioned(batch));
    if (pacer.isDue) await pacer.pace();
  }
  yield* join.end();
}

class ReferenceJoin {
  readonly #options: JoinOptions;
  #output: JoinedRows;
  #partition: Partition | undefined;
  /** The next point that the current partition has not got. */
  #era = 0;
  #point = 0;

  constructor(options: JoinOptions) {
    this.#options = options;
    this.#output = new JoinedRows(options, 0n);
  }

  *add(batch: PartitionedBatch): Generator<PartitionedBatch> {
    for (const [at, key] of batch.partitions.entries()) {
      if (key !== this.#partition?.key) {
        yield* this.#finishPartition();
        this.#partition = { key, series: batch.series?.[at] };
        this.#era = 0;
        this.#point = 0;
      }
      const end = batch.ends[at] as number;
      for (let row = startOf(batch, at); row < end; row = this.#mergeRows(batch, row, end)) {
        yield* this.#addErasBefore(batch.times.base);
        yield* this.#makeRoom(batch.times.base);
      }
    }
    yield* this.#flush();
  }

  *end(): Generator<PartitionedBatch> {
    yield* this.#finishPartition();
    yield* this.#flush();
  }

  *#finishPartition(): Generator<PartitionedBatch> {
    if (this.#partition === undefined) return;
    if (!this.#options.isSampled) yield* this.#addErasBefore(AFTER_ALL_ERAS);
    this.#output.assignTo(this.#partition);
  }

  *#addErasBefore(base: bigint): Generator<PartitionedBatch> {
    const { eras, isSampled } = this.#options;
    for (let era = eras[this.#era]; era !== undefined && era.times.base < base; era = eras[++this.#era]) {
      const { length } = era.times.offsets;
      if (isSampled) this.#point = Math.max(this.#point, length - 1);
      while (this.#point < length) {
        yield* this.#makeRoom(era.times.base);
        while (this.#point < length && !this.#output.isFull) {
          this.#output.setPoint(era, this.#point);
          this.#output.endRow(era.times.offsets[this.#point++] as number);
        }
      }
      this.#point = 0;
    }
  }

  /** Merges rows with the points of their era. Returns the first row that did not fit. */
  #mergeRows(batch: PartitionedBatch, from: number, to: number): number {
    const { eras, isSampled } = this.#options;
    const output = this.#output;
    const era = eras[this.#era]?.times.base === batch.times.base ? eras[this.#era] : undefined;
    let row = from;
    while (row < to && !output.isFull) {
      const rowTime = batch.times.offsets[row] as number;
      let time = rowTime;
      if (era !== undefined && (era.times.offsets[this.#point] ?? Number.POSITIVE_INFINITY) <= rowTime) {
        if (isSampled) this.#point = lowerBound(era.times.offsets, rowTime + 1, this.#point) - 1;
        time = era.times.offsets[this.#point] as number;
        output.setPoint(era, this.#point++);
      }
      if (time === rowTime) output.setRow(batch, row++);
      output.endRow(time);
    }
    return row;
  }

  *#makeRoom(base: bigint): Generator<PartitionedBatch> {
    if (this.#output.isFull || this.#output.base !== base) yield* this.#flush(base);
  }

  *#flush(nextBase = this.#output.base): Generator<PartitionedBatch> {
    if (this.#partition !== undefined) this.#output.assignTo(this.#partition);
    const batch = this.#output.finish();
    this.#output = new JoinedRows(this.#options, nextBase);
    if (batch.partitions.length > 0) yield batch;
  }
}

/** Builds a batch from consecutive rows of one input batch, and points of one era. */
class JoinedRows {
  readonly base: bigint;
  readonly #options: JoinOptions;
  readonly #maxRows: number;
  readonly #partitions = new PartitionList();
  readonly #offsets: number[] = [];
  /** The output row of each input row, and of each of `#points`. */
  readonly #rowTargets: number[] = [];
  readonly #pointTargets: number[] = [];
  readonly #points: number[] = [];
  #input: { readonly batch: ColumnBatch; readonly first: number } | undefined;
  #values: Column | undefined;
  #textBytes = 0;

  constructor(options: JoinOptions, base: bigint) {
    this.base = base;
    this.#options = options;
    this.#maxRows = rowsPerBatch(options.types.length);
  }

  get isFull(): boolean {
    return this.#offsets.length >= this.#maxRows || this.#textBytes >= MAX_TEXT_BYTES;
  }

  setRow(batch: ColumnBatch, row: number): void {
    this.#input ??= { batch, first: row };
    this.#rowTargets.push(this.#offsets.length);
  }

  setPoint({ values: column }: ReferencePoints, point: number): void {
    this.#values = column;
    this.#points.push(point);
    this.#pointTargets.push(this.#offsets.length);
    if (hasBytes(column))
      this.#textBytes += (column.values.offsets[point + 1] as number) - (column.values.offsets[point] as number);
  }

  endRow(offset: number): void {
    this.#offsets.push(offset);
  }

  /** Assigns the rows since the last call to a partition. */
  assignTo({ key, series }: Partition): void {
    this.#partitions.add(key, this.#offsets.length, series);
  }

  finish(): PartitionedBatch {
    const { types, places } = this.#options;
    const rows = this.#offsets.length;
    const input = this.#input;
    const own = input && sliceBatch(input.batch, input.first, input.first + this.#rowTargets.length);
    const points = this.#values && takeColumn(this.#values, new Uint32Array(this.#points));
    const rowTargets = new Int32Array(this.#rowTargets);
    const pointTargets = new Int32Array(this.#pointTargets);
    const columns = types.map((type, at) => {
      const isReference = places.includes(at);
      const column = isReference ? points : own?.columns[at];
      return column === undefined
        ? emptyColumn(type, rows)
        : spreadColumn(column, isReference ? pointTargets : rowTargets, rows);
    });
    return this.#partitions.of({ rows, times: { base: this.base, offsets: new Float64Array(this.#offsets) }, columns });
  }
}
