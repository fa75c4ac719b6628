import { columnAt, eraOf, sliceBatch, valueAt } from "@ringtide/tsfile";
import { type PartitionedBatch, PartitionList } from "../../partitions.ts";
import type { TagSet } from "../../set-batch.ts";

/** Gives each row a constant time, or the value of one of its columns as its time. The batches have one row per set. */
export async function* withRowTimes(
  batches: AsyncIterable<PartitionedBatch>,
  time: { readonly column: number } | bigint,
): AsyncGenerator<PartitionedBatch> {
  for await (const batch of batches) {
    const times = batch.partitions.map((_, row) =>
      typeof time === "bigint" ? time : BigInt(valueAt(columnAt(batch, time.column), row) ?? 0),
    );
    for (let from = 0; from < batch.rows; ) {
      const base = eraOf(times[from] as bigint);
      const list = new PartitionList();
      let to = from;
      for (; to < batch.rows && eraOf(times[to] as bigint) === base; to++)
        list.add(batch.partitions[to] as TagSet, to - from + 1);
      const offsets = Float64Array.from(times.slice(from, to), (one) => Number(one - base));
      yield list.of({ ...sliceBatch(batch, from, to), times: { base, offsets } });
      from = to;
    }
  }
}
