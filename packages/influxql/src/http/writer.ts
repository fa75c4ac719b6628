import type { PartitionedBatch, TagSet } from "@ringtide/query";
import type { TypeName } from "@ringtide/sql";
import { type Column, type ColumnBatch, DataType, dateText, type Value, valueAt, valueText } from "@ringtide/tsfile";
import type { Table } from "../context.ts";

/** The status waits for the first piece of the body, so a short result never fails after it. */
export const FIRST_PIECE_BYTES = 64 * 1024;

/** Writes the results of a request in one format. */
export interface Writer {
  /** True if a piece should be taken. */
  readonly isFull: boolean;
  /** False if the response has rows of the statement and no place for an error after them. */
  readonly canFail: boolean;
  take(): Uint8Array;
  beginStatement(): void;
  beginTable(table: Table): void;
  /** Writes a batch of the current table. Yields whenever the buffer is full. */
  write(batch: ColumnBatch | PartitionedBatch): Generator<void>;
  endTable(table: Table): void;
  endStatement(warnings: readonly string[]): void;
  /** Ends the statement with an error in place of its rows, or after the chunks that were taken. Needs `canFail`. */
  failStatement(message: string): void;
  end(): void;
}

/** Yields the tag set and the rows of each series in a batch. */
export function* seriesIn(
  batch: ColumnBatch | PartitionedBatch,
  { keys = [] }: Table,
): Generator<readonly [set: TagSet, from: number, to: number]> {
  if (!("partitions" in batch) || keys.length === 0) return yield ["", 0, batch.rows];
  for (const [at, set] of batch.partitions.entries()) yield [set, batch.ends[at - 1] ?? 0, batch.ends[at] as number];
}

/** Returns a value as the JSON form shows it. */
export function cellAt(column: Column, type: TypeName | undefined, row: number): Value | null {
  const value = valueAt(column, row);
  if (typeof value !== "number") return value;
  if (type === "DATE") return dateText(value);
  if (!Number.isFinite(value)) return null;
  return column.type === DataType.FLOAT ? Number(valueText(column.type, value)) : value;
}
