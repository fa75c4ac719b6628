import {
  type Column,
  type ColumnBatch,
  columnAt,
  DataType,
  eraOf,
  rowNumbers,
  sliceBatch,
  TagColumn,
  type TaggedRows,
  valueAt,
} from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { rowsToRepeat } from "../columns.ts";
import type { PartitionTags } from "../messages.ts";
import { type PartitionKey, type RowColumn, type Rows, WHOLE } from "../model.ts";
import { type PartitionedBatch, PartitionList, partitioned, splitBatch } from "../partitions.ts";
import { valueOfSet } from "../set-batch.ts";
import { rowsPerBatch } from "./merge.ts";

/**
 * Prepends the Device column or the tag columns. They repeat a text in every row, so they are added as late as possible.
 * The output lists no partitions. With `separates`, each batch has the rows of only one.
 */
export function addKeyColumns(rows: Rows, key: PartitionKey, separates: boolean, pacer: QueryPacer): Rows {
  const names = key === "device" ? ["Device"] : key;
  if (names.length === 0) return rows;
  const keys = key === "device" ? key : [...key.keys()];
  async function* batches(): AsyncGenerator<ColumnBatch> {
    for await (const input of rows.batches) {
      for (const [part, added] of withKeyColumns(partitioned(input), keys)) {
        const batch = { rows: part.rows, times: part.times, columns: [...added, ...part.columns] };
        let from = 0;
        for (const end of separates ? part.ends : [part.rows]) {
          if (pacer.isDue) await pacer.pace();
          yield sliceBatch(batch, from, end);
          from = end;
        }
      }
    }
  }
  const columns = names.map(
    (name): RowColumn => ({
      name,
      key: name,
      type: DataType.TEXT,
      aggregate: undefined,
      item: WHOLE,
      isPartitionKey: true,
    }),
  );
  return { ...rows, columns: [...columns, ...rows.columns], batches: batches() };
}

/**
 * Yields slices of a batch with a column for the device, or for the tags at these positions of the tag set. A missing
 * tag is null. Longer keys give shorter slices, which bounds the size of the columns.
 */
export function* withKeyColumns(
  batch: PartitionedBatch,
  keys: "device" | readonly number[],
): Generator<readonly [PartitionedBatch, Column[]]> {
  const count = keys === "device" ? 1 : keys.length;
  if (count === 0) return yield [batch, []];
  for (const part of splitBatch(batch, Math.min(rowsPerBatch(count), rowsToRepeat(longestRepeatedKey(batch))))) {
    const { rows, keys: names } = part.tags ?? tagsOfPartitions(part.partitions, keys === "device");
    const repeated = { ...rows, deviceOfRow: repeatNumbers(rows.deviceOfRow, part) };
    yield [part, (keys === "device" ? [0] : keys).map((at) => new TagColumn(repeated, names[at] ?? String(at)))];
  }
}

/** The key of a single row takes no more memory in a column than in the batch, and reading it would miss the caches. */
function longestRepeatedKey({ partitions, ends }: PartitionedBatch): number {
  let longest = 0;
  for (let at = 0, start = 0; at < ends.length; start = ends[at++] as number)
    if ((ends[at] as number) - start > 1) longest = Math.max(longest, (partitions[at] as string).length);
  return longest;
}

/** For texts that serve one batch. */
const NO_CACHE: TaggedRows["cache"] = { get: () => undefined, put: () => undefined };

/** Numbers the partitions of one batch. A key's name is its position. */
function tagsOfPartitions(partitions: readonly string[], areDevices: boolean): PartitionTags {
  const value = (at: number, key: string): string | undefined => {
    const partition = partitions[at] as string;
    return (areDevices ? partition : valueOfSet(partition, Number(key))) || undefined;
  };
  const { length: count } = partitions;
  const rows = { tags: { id: 0, count, value }, deviceOfRow: rowNumbers(0, count), cache: NO_CACHE, cacheKey: "" };
  return { rows, keys: [] };
}

/** Returns each partition's number for each of its rows. */
function repeatNumbers(numbers: Uint32Array, { rows, ends }: PartitionedBatch): Uint32Array {
  const repeated = new Uint32Array(rows);
  for (let at = 0, row = 0; at < ends.length; at++)
    for (const end = ends[at] as number; row < end; row++) repeated[row] = numbers[at] as number;
  return repeated;
}

/** Gives each row a constant time, or the value of an item as its time. Each partition has one row. */
export async function* withRowTimes(
  { columns, batches }: Rows,
  time: bigint | { readonly item: number },
): AsyncGenerator<PartitionedBatch> {
  const place = typeof time === "bigint" ? -1 : columns.findIndex(({ item }) => item === time.item);
  for await (const input of batches) {
    const batch = partitioned(input);
    const times = batch.partitions.map((_, row) =>
      typeof time === "bigint" ? time : BigInt(valueAt(columnAt(batch, place), row) ?? 0),
    );
    for (let from = 0; from < batch.rows; ) {
      const base = eraOf(times[from] as bigint);
      const list = new PartitionList();
      let to = from;
      for (; to < batch.rows && eraOf(times[to] as bigint) === base; to++)
        list.add(batch.partitions[to] as string, to - from + 1);
      const offsets = Float64Array.from(times.slice(from, to), (one) => Number(one - base));
      yield list.of({ ...sliceBatch(batch, from, to), times: { base, offsets } });
      from = to;
    }
  }
}
