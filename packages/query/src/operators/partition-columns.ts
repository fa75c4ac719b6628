import { utf8Bytes } from "@ringtide/common";
import { type Column, type ColumnBatch, columnAt, DataType, eraOf, sliceBatch, valueAt } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { rowsToRepeat } from "../columns.ts";
import { type PartitionKey, type RowColumn, type Rows, WHOLE } from "../model.ts";
import { type PartitionedBatch, PartitionList, partitioned, splitBatch } from "../partitions.ts";
import { valuesOfSet } from "../set-batch.ts";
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
  const longest = batch.partitions.reduce((max, { length }) => Math.max(max, length), 0);
  for (const part of splitBatch(batch, Math.min(rowsPerBatch(count), rowsToRepeat(longest)))) {
    if (keys === "device") yield [part, [repeatTexts(part.partitions, part)]];
    else {
      const sets = part.partitions.map(valuesOfSet);
      const valuesOfKey = (key: number) => sets.map((values) => values[key] ?? "");
      yield [part, keys.map((key) => repeatTexts(valuesOfKey(key), part))];
    }
  }
}

/** Returns a column that has each partition's text in all its rows. The empty text is null. */
function repeatTexts(texts: readonly string[], { rows, ends }: PartitionedBatch): Column {
  const joined = texts.join("");
  const encoded = utf8Bytes(joined);
  const isAscii = encoded.length === joined.length;
  const offsets = new Uint32Array(rows + 1);
  const present = texts.includes("") ? new Uint8Array((rows + 7) >>> 3) : undefined;
  for (let at = 0, row = 0; at < texts.length; at++) {
    const text = texts[at] as string;
    const length = isAscii ? text.length : utf8Bytes(text).length;
    for (const end = ends[at] as number; row < end; row++) {
      offsets[row + 1] = (offsets[row] as number) + length;
      if (present !== undefined && length > 0) present[row >>> 3] = (present[row >>> 3] as number) | (1 << (row & 7));
    }
  }
  if (rows === texts.length) return { type: DataType.TEXT, values: { offsets, bytes: encoded }, present };
  const bytes = new Uint8Array(offsets[rows] as number);
  for (let at = 0, row = 0, from = 0; at < texts.length; at++) {
    const text = encoded.subarray(from, from + (offsets[row + 1] as number) - (offsets[row] as number));
    for (const end = ends[at] as number; row < end; row++) bytes.set(text, offsets[row]);
    from += text.length;
  }
  return { type: DataType.TEXT, values: { offsets, bytes }, present };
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
