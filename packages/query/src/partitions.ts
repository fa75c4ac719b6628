import { assert } from "@ringtide/common";
import { type ColumnBatch, sliceBatch, type TimeVector } from "@ringtide/tsfile";
import { keepRows } from "./columns.ts";
import type { PartSeries } from "./model.ts";

/**
 * The rows of consecutive partitions, so that a fleet does not need a batch for each device. A partition is the rows
 * that operators treat together: those of a device, of a tag set, or of the whole result. Its rows are in time order,
 * and in a tag set a time may repeat. The last partition may continue in the next batch.
 */
export interface PartitionedBatch extends ColumnBatch {
  /** Rows without a time, such as aggregates over the whole range, have time 0. */
  readonly times: TimeVector;
  /** The key of each partition: a device path, a `TagSet`, or the empty text for the whole result. */
  readonly partitions: readonly string[];
  /** For each partition, the row after its last one. */
  readonly ends: readonly number[];
  /**
   * The selected series of each partition. They are set only before an aggregate that also returns rows for partitions
   * without points. Such a partition stays in the batch when it has no rows, and so the batch may have none.
   */
  readonly series?: readonly (readonly PartSeries[])[] | undefined;
}

const WHOLE_RESULT = [""];

export function isPartitioned(batch: ColumnBatch): batch is PartitionedBatch {
  return "partitions" in batch;
}

/**
 * Treats a batch that lists no partitions as rows of a single one. Rows that are aligned by time get this list only
 * when an operator needs it, because reading the columns decodes a block that could reach the client as it is stored.
 */
export function partitioned(batch: ColumnBatch): PartitionedBatch {
  if (isPartitioned(batch)) return batch;
  return {
    rows: batch.rows,
    times: timesOrZeros(batch),
    columns: batch.columns,
    partitions: WHOLE_RESULT,
    ends: [batch.rows],
  };
}

function timesOrZeros({ rows, times }: ColumnBatch): TimeVector {
  return times ?? { base: 0n, offsets: new Float64Array(rows) };
}

/** Collects the partitions of a batch that is being built. */
export class PartitionList {
  readonly partitions: string[] = [];
  readonly ends: number[] = [];
  #series: (readonly PartSeries[])[] | undefined;
  #rows = 0;

  get rows(): number {
    return this.#rows;
  }

  /** Assigns the rows up to `end` to a partition. A partition without rows is listed only if it has `series`. */
  add(partition: string, end: number, series?: readonly PartSeries[]): void {
    if (end === this.#rows && series === undefined) return;
    this.#rows = end;
    if (this.partitions.at(-1) === partition) {
      this.ends[this.ends.length - 1] = end;
      return;
    }
    this.partitions.push(partition);
    this.ends.push(end);
    if (series === undefined) return;
    this.#series ??= [];
    this.#series.push(series);
  }

  of(batch: ColumnBatch): PartitionedBatch {
    const { rows, columns } = batch;
    assert(rows === this.#rows, "each row has a partition");
    return {
      rows,
      times: timesOrZeros(batch),
      columns,
      partitions: this.partitions,
      ends: this.ends,
      series: this.#series,
    };
  }
}

/** Returns the first row of the batch's partition number `at`. */
export function startOf({ ends }: Pick<PartitionedBatch, "ends">, at: number): number {
  return at === 0 ? 0 : (ends[at - 1] as number);
}

/** Returns the rows whose mask byte is 1. */
export function filterPartitions(batch: PartitionedBatch, mask: Uint8Array): PartitionedBatch {
  if (!mask.includes(0)) return batch;
  const list = new PartitionList();
  for (let at = 0, row = 0, kept = 0; at < batch.partitions.length; at++) {
    for (const end = batch.ends[at] as number; row < end; row++) kept += mask[row] as number;
    list.add(batch.partitions[at] as string, kept, batch.series?.[at]);
  }
  return list.of(keepRows(batch, mask, list.rows));
}

/** Returns the rows [from, to). A partition without rows belongs to the slice that has the row before it. */
export function slicePartitions(batch: PartitionedBatch, from: number, to: number): PartitionedBatch {
  if (from === 0 && to === batch.rows) return batch;
  const { partitions, ends, series } = batch;
  const list = new PartitionList();
  for (let at = 0; at < partitions.length; at++) {
    const end = ends[at] as number;
    if (end <= from && from > 0) continue;
    if (end > to && startOf(batch, at) >= to) break;
    list.add(partitions[at] as string, Math.min(end, to) - from, series?.[at]);
  }
  return list.of(sliceBatch(batch, from, to));
}

/** Splits a batch into slices of at most `maxRows`. */
export function* splitBatch(batch: PartitionedBatch, maxRows: number): Generator<PartitionedBatch> {
  if (batch.rows <= maxRows) return yield batch;
  for (let from = 0; from < batch.rows; from += maxRows)
    yield slicePartitions(batch, from, Math.min(batch.rows, from + maxRows));
}
