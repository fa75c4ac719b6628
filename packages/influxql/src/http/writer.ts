import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import type { PartitionedBatch, TagSet } from "@ringtide/query";
import { formatTimestamp, offsetsOf } from "@ringtide/sql";
import { type Column, type ColumnBatch, DataType, dateText, type Value, valueAt, valueText } from "@ringtide/tsfile";
import { TimeWriter } from "@ringtide/tsfile/text";
import type { Table } from "../context.ts";

/** Writes the results of a request in one format. */
export interface Writer {
  /** True if a piece should be taken. */
  readonly isFull: boolean;
  /** False if the response has rows of the statement and no place for an error after them. */
  readonly canFail: boolean;
  /** The piece is valid until the writer is used again. */
  take(): Uint8Array;
  beginStatement(): void;
  beginTable(table: Table): void;
  /** Writes a batch of the current table. Yields whenever the buffer is full, and to let the caller pause. */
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
export function cellAt(column: Column, type: string | undefined, row: number): Value | null {
  const value = valueAt(column, row);
  if (typeof value !== "number") return value;
  if (type === "DATE") return dateText(value);
  if (!Number.isFinite(value)) return null;
  return column.type === DataType.FLOAT ? Number(valueText(column.type, value)) : value;
}

/** Writes times as numbers of `epochNs`, or else as JSON strings in RFC 3339. Without a zone, those are in UTC. */
export function timeWriterFor(precision: Precision, epochNs: number | undefined, zone?: string): TimeWriter {
  if (epochNs !== undefined) {
    const tickNs = 1_000_000n / TICKS_PER_MS[precision];
    // As in InfluxDB, a coarser unit truncates toward zero.
    const textOf = (time: bigint): string => String((time * tickNs) / BigInt(epochNs));
    return new TimeWriter(precision, { form: "number", unitNs: epochNs, keepsDecimals: false, textOf });
  }
  const textOf = (time: bigint): string => `"${formatTimestamp(time, precision, "Z")}"`;
  return new TimeWriter(precision, { form: "rfc3339", offsetAt: offsetsOf(zone ?? "Z"), isQuoted: true, textOf });
}
