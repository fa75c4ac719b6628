import { assert, DrivenStream, flatMapped, itemsOf } from "@ringtide/common";
import { type Column, type ColumnBatch, sliceBatch, type TimeVector } from "@ringtide/tsfile";
import { keepRows } from "./columns.ts";
import type { PartitionTags } from "./messages.ts";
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
  /** The partitions as numbers of a local selection, whose texts are rendered once. It must change with `partitions`. */
  readonly tags?: PartitionTags | undefined;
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

/** Returns the partitions [first, end) of a batch. */
export function takePartitions(batch: PartitionedBatch, first: number, end: number): PartitionedBatch {
  if (first === 0 && end === batch.partitions.length) return batch;
  const from = startOf(batch, first);
  const list = new PartitionList();
  for (let at = first; at < end; at++)
    list.add(batch.partitions[at] as string, (batch.ends[at] as number) - from, batch.series?.[at]);
  return list.of(sliceBatch(batch, from, from + list.rows));
}

/** Replaces the columns of a batch, and keeps its times and partitions. */
export function withColumns(batch: ColumnBatch, columns: readonly Column[]): ColumnBatch {
  return isPartitioned(batch) ? { ...batch, columns } : { rows: batch.rows, times: batch.times, columns };
}

/** Consecutive partitions of a batch. */
interface Segment {
  readonly rows: PartitionedBatch;
  /** If true, the partitions have no rows in other batches. Otherwise there is only one partition. */
  readonly isComplete: boolean;
}

/**
 * Divides a batch for an operator that buffers rows. It can process complete partitions together and without state.
 * The others are `open`, with which the previous batch ended, the last one, and those for which `isSeparate` holds.
 */
export function* segmentsOf(
  batch: PartitionedBatch,
  open: string | undefined,
  isSeparate?: (at: number) => boolean,
): Generator<Segment> {
  const { partitions } = batch;
  for (let at = 0, first = 0; at < partitions.length; at++) {
    const continues = at === 0 && partitions[at] === open;
    if (!continues && at < partitions.length - 1 && isSeparate?.(at) !== true) continue;
    if (first < at) yield { rows: takePartitions(batch, first, at), isComplete: true };
    yield { rows: takePartitions(batch, at, at + 1), isComplete: false };
    first = at + 1;
  }
}

function flatMapBatches(
  batches: AsyncIterable<ColumnBatch>,
  map: (batch: ColumnBatch) => Iterable<ColumnBatch>,
): AsyncGenerator<ColumnBatch> {
  return new DrivenStream(flatMapped(batches[Symbol.asyncIterator](), map));
}

/** Applies a function to each batch, and omits results without rows. */
export function mapBatches(
  batches: AsyncIterable<ColumnBatch>,
  map: (batch: ColumnBatch) => ColumnBatch,
): AsyncGenerator<ColumnBatch> {
  return flatMapBatches(batches, (batch) => {
    const result = map(batch);
    return result.rows > 0 ? [result] : [];
  });
}

/** Like `mapBatches`, but passes on batches without rows. An aggregate needs them, because they name the empty devices. */
export function mapKeepingEmpty(
  batches: AsyncIterable<ColumnBatch>,
  map: (batch: ColumnBatch) => ColumnBatch,
): AsyncGenerator<ColumnBatch> {
  return flatMapBatches(batches, (batch) => [batch.rows === 0 ? batch : map(batch)]);
}

/** Returns all batches of a stream whose first step was taken already. */
export function withFirst(
  first: IteratorResult<ColumnBatch>,
  rest: AsyncIterator<ColumnBatch>,
): AsyncGenerator<ColumnBatch> {
  return new DrivenStream(itemsOf(rest, first));
}

/**
 * Runs an operator that is written for one stream of rows once for each partition. This costs several promises for each
 * partition, so it is meant for rare steps.
 */
export async function* mapPartitions(
  batches: AsyncGenerator<ColumnBatch>,
  operator: (rows: AsyncGenerator<ColumnBatch>) => AsyncIterable<ColumnBatch>,
): AsyncGenerator<PartitionedBatch> {
  const read = async (): Promise<PartitionedBatch | undefined> => {
    const next = await batches.next();
    return next.done === true ? undefined : partitioned(next.value);
  };
  let batch = await read();
  let at = 0;
  async function* rowsOfPartition(partition: string): AsyncGenerator<ColumnBatch> {
    while (batch?.partitions[at] === partition) {
      const { rows, times, columns } = takePartitions(batch, at, at + 1);
      if (rows > 0) yield { rows, times, columns };
      if (++at < batch.partitions.length) continue;
      batch = await read();
      at = 0;
    }
  }
  try {
    while (batch !== undefined) {
      const partition = batch.partitions[at] as string;
      const series = batch.series?.[at];
      const assigned = (rows: ColumnBatch): PartitionedBatch => {
        const list = new PartitionList();
        list.add(partition, rows.rows, series);
        return list.of(rows);
      };
      if (series !== undefined) yield assigned({ rows: 0, times: undefined, columns: [] });
      for await (const rows of operator(rowsOfPartition(partition))) if (rows.rows > 0) yield assigned(rows);
      for await (const _ of rowsOfPartition(partition)); // skips the rows that the operator did not read
    }
  } finally {
    await batches.return(undefined);
  }
}
