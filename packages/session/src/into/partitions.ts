/* Divides a result into the rows of each device, tag set or combination of keys. */

import {
  type PartitionedBatch,
  partitioned,
  type QueryOptions,
  type QueryResult,
  tagSetOf,
  valuesOfSet,
} from "@ringtide/query";
import { hasKeyedTargets, hasPlainSets, keyItemsOf, type SelectStatement } from "@ringtide/sql";
import {
  blobText,
  bytesAt,
  type Column,
  type ColumnBatch,
  isPresent,
  SeriesType,
  seriesTypeOf,
  sliceBatch,
  type TextVector,
  takeRows,
  valueAt,
  valueText,
} from "@ringtide/tsfile";

/** The rows [from, to) of a batch without key columns. Later batches may have more rows with the same key. */
export interface Partition {
  /** A device or, if the statement has keyed targets, the input of `valuesOfKey`. Undefined if the result has no keys. */
  readonly key: string | undefined;
  readonly batch: ColumnBatch;
  readonly from: number;
  readonly to: number;
}

/** A tag set has the empty text for null, so an empty key needs another spelling. No stored text has a lone surrogate. */
const EMPTY_TEXT = "\ud800";

export function valuesOfKey(key: string): readonly (string | null)[] {
  return valuesOfSet(key).map((value) => (value === EMPTY_TEXT ? "" : value || null));
}

export function rowsOfPartition({ batch, from, to }: Partition): ColumnBatch {
  return to - from === batch.rows ? batch : sliceBatch(batch, from, to);
}

/** Asks the query for partitions instead of key columns where it has them, which saves a text in every row. */
export function partitionOptions(
  select: SelectStatement,
): Pick<QueryOptions, "takesSets" | "takesDevices" | "mixesDevices"> {
  const takesDevices = select.alignByDevice && !hasKeyedTargets(select);
  return { takesSets: hasPlainSets(select), takesDevices, mixesDevices: true };
}

/** Yields the partitions of each batch of a result that was opened with `partitionOptions`. */
export async function* partitionsOf(result: QueryResult, select: SelectStatement): AsyncGenerator<Iterable<Partition>> {
  const { takesSets, takesDevices } = partitionOptions(select);
  const keyCount = result.columns.length - (result.sources?.().columns.length ?? 0) + keyItemsOf(select).length;
  const keyTypes = result.columns.slice(0, keyCount).map(seriesTypeOf);
  const keyOf = takesDevices ? ([device = ""]: readonly string[]) => device : tagSetOf;
  for await (const batch of result.batches) {
    if (batch.rows === 0) continue;
    if (keyCount > 0) yield byKeyColumns(batch, keyTypes, keyOf);
    else if (takesSets || takesDevices) yield listedPartitions(partitioned(batch));
    else yield [{ key: undefined, batch, from: 0, to: batch.rows }];
  }
}

function* listedPartitions(batch: PartitionedBatch): Generator<Partition> {
  for (const [at, key] of batch.partitions.entries()) {
    const from = batch.ends[at - 1] ?? 0;
    const to = batch.ends[at] ?? 0;
    if (from < to) yield { key, batch, from, to };
  }
}

/** Makes the rows of each key adjacent, and keeps their order. */
function* byKeyColumns(
  { rows, times, columns }: ColumnBatch,
  types: readonly SeriesType[],
  keyOf: (texts: readonly string[]) => string,
): Generator<Partition> {
  const keys = columns.slice(0, types.length);
  let current = "";
  const byKey = Map.groupBy(new Uint32Array(rows).keys(), (row) => {
    if (row === 0 || !keys.every((column) => repeatsValue(column, row)))
      current = keyOf(keys.map((column, at) => keyText(column, types[at] as SeriesType, row)));
    return current;
  });
  const values = { rows, times, columns: columns.slice(types.length) };
  const batch = byKey.size === 1 ? values : takeRows(values, Uint32Array.from(Array.from(byKey.values()).flat()));
  let from = 0;
  for (const [key, { length }] of byKey) {
    yield { key, batch, from, to: from + length };
    from += length;
  }
}

/** True if the row has the same value as the row before it. */
function repeatsValue(column: Column, row: number): boolean {
  if (isPresent(column, row) !== isPresent(column, row - 1)) return false;
  if (!("offsets" in column.values)) return column.values[row] === column.values[row - 1];
  const { offsets, bytes } = column.values;
  const start = offsets[row] as number;
  const length = (offsets[row + 1] as number) - start;
  if (start - (offsets[row - 1] as number) !== length) return false;
  for (let at = start; at < start + length; at++) if (bytes[at] !== bytes[at - length]) return false;
  return true;
}

function keyText(column: Column, type: SeriesType, row: number): string {
  if (!isPresent(column, row)) return "";
  if (type === SeriesType.BLOB) return blobText(bytesAt(column.values as TextVector, row));
  const value = valueAt(column, row) ?? "";
  if (typeof value === "string") return value || EMPTY_TEXT;
  // A number keeps its target when its series is widened to DOUBLE.
  return valueText(type, value).replace(/\.0$/, "");
}
