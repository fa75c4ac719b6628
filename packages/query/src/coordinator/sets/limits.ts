import { filterPartitions, type PartitionedBatch, startOf } from "../../partitions.ts";
import type { TagSet } from "../../set-batch.ts";

export interface Limit {
  readonly offset: number;
  readonly limit: number | undefined;
}

/** Applies LIMIT and OFFSET to the rows of each set. If there is only one set, it stops reading at the limit. */
export async function* limitEachSet(
  batches: AsyncIterable<PartitionedBatch>,
  { offset, limit = Number.POSITIVE_INFINITY }: Limit,
  isOneSet: boolean,
): AsyncGenerator<PartitionedBatch> {
  let set: TagSet | undefined;
  let seen = 0;
  for await (const batch of batches) {
    const mask = new Uint8Array(batch.rows);
    for (let at = 0; at < batch.partitions.length; at++) {
      if (batch.partitions[at] !== set) [set, seen] = [batch.partitions[at], 0];
      const [start, end] = [startOf(batch, at), batch.ends[at] as number];
      const rowOf = (number: number) => Math.min(end, start + Math.max(0, number - seen));
      mask.fill(1, rowOf(offset), rowOf(offset + limit));
      seen += end - start;
    }
    const kept = filterPartitions(batch, mask);
    if (kept.rows > 0) yield kept;
    if (isOneSet && seen >= offset + limit) return;
  }
}

/** Applies SLIMIT and SOFFSET. */
export async function* limitSets(
  batches: AsyncIterable<PartitionedBatch>,
  { offset, limit = Number.POSITIVE_INFINITY }: Limit,
): AsyncGenerator<PartitionedBatch> {
  let set: TagSet | undefined;
  let number = -1;
  for await (const batch of batches) {
    const mask = new Uint8Array(batch.rows);
    for (let at = 0; at < batch.partitions.length; at++) {
      if (batch.partitions[at] !== set) [set, number] = [batch.partitions[at], number + 1];
      if (number >= offset && number < offset + limit) mask.fill(1, startOf(batch, at), batch.ends[at]);
    }
    const kept = filterPartitions(batch, mask);
    if (kept.rows > 0) yield kept;
    if (number >= offset + limit) return;
  }
}
