import { type ColumnBatch, sliceBatch } from "@ringtide/tsfile";
import type { LimitPartitionsStep } from "../model.ts";
import {
  filterPartitions,
  isPartitioned,
  mapBatches,
  partitioned,
  slicePartitions,
  takePartitions,
} from "../partitions.ts";
import { noBatches } from "./columns.ts";

/** Yields rows [offset, offset + limit) of a stream, and closes the source as soon as it has them. */
export async function* limitRows(
  batches: AsyncIterable<ColumnBatch>,
  offset: number,
  limit: number | undefined,
): AsyncGenerator<ColumnBatch> {
  let skip = offset;
  let left = limit ?? Number.POSITIVE_INFINITY;
  if (left === 0) return;
  for await (const batch of batches) {
    if (skip >= batch.rows) {
      skip -= batch.rows;
      continue;
    }
    const end = Math.min(batch.rows, skip + left);
    const part = isPartitioned(batch) ? slicePartitions(batch, skip, end) : sliceBatch(batch, skip, end);
    skip = 0;
    left -= part.rows;
    yield part;
    if (left === 0) return;
  }
}

/** Yields rows [offset, offset + limit) of each partition. */
export function limitEachPartition(
  batches: AsyncIterable<ColumnBatch>,
  offset: number,
  limit = Number.POSITIVE_INFINITY,
): AsyncGenerator<ColumnBatch> {
  let partition: string | undefined;
  let seen = 0;
  return mapBatches(batches, (input) => {
    const batch = partitioned(input);
    const { partitions, ends } = batch;
    const mask = new Uint8Array(batch.rows);
    for (let at = 0, row = 0; at < partitions.length; at++) {
      // Only the first partition can continue another, which spares comparing the keys of the others.
      if (at > 0 || partitions[0] !== partition) seen = 0;
      for (const end = ends[at] as number; row < end; row++, seen++)
        if (seen >= offset && seen < offset + limit) mask[row] = 1;
    }
    partition = partitions.at(-1) ?? partition;
    return filterPartitions(batch, mask);
  });
}

/** Yields the partitions [offset, offset + limit), and closes the source after them. */
export function limitPartitions(
  batches: AsyncIterable<ColumnBatch>,
  { offset, limit = Number.POSITIVE_INFINITY }: LimitPartitionsStep,
): AsyncGenerator<ColumnBatch> {
  let previous: string | undefined;
  let number = -1;
  return consecutivePartitions(batches, (partition) => {
    if (partition !== previous) number++;
    previous = partition;
    return number < offset ? -1 : number < offset + limit ? 0 : 1;
  });
}

/** Like `limitPartitions`, but counts the partitions of another stream, in which they ascend and need no rows. */
export async function limitCountedPartitions(
  batches: AsyncIterable<ColumnBatch>,
  counted: AsyncIterable<ColumnBatch>,
  { offset, limit = Number.POSITIVE_INFINITY, descending }: LimitPartitionsStep,
): Promise<AsyncGenerator<ColumnBatch>> {
  let lowest: string | undefined;
  let highest = "";
  let count = 0;
  for await (const batch of counted) {
    for (const partition of partitioned(batch).partitions) {
      if (count === offset + limit || (count > 0 && partition === highest)) continue;
      if (count++ === offset) lowest = partition;
      highest = partition;
    }
    if (count === offset + limit) break;
  }
  if (lowest === undefined) return noBatches();
  const sign = descending ? -1 : 1;
  return consecutivePartitions(batches, (partition) => (partition < lowest ? -sign : partition > highest ? sign : 0));
}

/** `locate` returns 0 for the partitions to keep, a negative number before them, and a positive one after them. */
async function* consecutivePartitions(
  batches: AsyncIterable<ColumnBatch>,
  locate: (partition: string) => number,
): AsyncGenerator<ColumnBatch> {
  for await (const input of batches) {
    const batch = partitioned(input);
    const places = batch.partitions.map(locate);
    if (places.includes(0)) yield takePartitions(batch, places.indexOf(0), places.lastIndexOf(0) + 1);
    if ((places.at(-1) ?? 0) > 0) return;
  }
}
