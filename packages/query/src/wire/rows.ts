import { ByteReader, ByteWriter } from "@ringtide/common";
import { AGGREGATES } from "@ringtide/sql";
import {
  blockBatch,
  blockOf,
  type ColumnBatch,
  columnCountOf,
  type EncoderVersion,
  isBlock,
  MAX_BLOCK_COLUMNS,
  reverseBatch,
  sliceBatch,
  timesAscend,
} from "@ringtide/tsfile";
import { batchBytes, seriesTypeFrom } from "../columns.ts";
import { type AggregateColumn, type RowsMessage, WHOLE } from "../model.ts";
import { readBatch, writeBatch } from "./batch.ts";
import { choiceFrom, readList, writeChoice, writeList } from "./lists.ts";

/** The first byte of every message from a replica. The second is its kind. */
export const MESSAGE_VERSION = 1;
const ROWS = 2;
const BLOCK = 3;
/** Like ROWS and BLOCK, but preceded by the column names. */
const NAMED_ROWS = 4;
const NAMED_BLOCK = 5;
/** Smaller batches are not worth a block's header and statistics. */
const MIN_BLOCK_ROWS = 64;
/** Larger batches are split in half repeatedly, down to single rows. */
export const MAX_BATCH_BYTES = 2 << 20;

/**
 * Encodes a batch as one or more messages; only the first carries `columns`. `compact` is the newest encoder version
 * allowed for blocks. If it is undefined, rows are sent unencoded.
 */
export function* encodeRows(
  device: number,
  batch: ColumnBatch,
  compact?: EncoderVersion,
  columns?: readonly AggregateColumn[],
): Generator<Uint8Array> {
  if (batchBytes(batch) > MAX_BATCH_BYTES && batch.rows > 1) {
    const middle = batch.rows >>> 1;
    yield* encodeRows(device, sliceBatch(batch, 0, middle), compact, columns);
    yield* encodeRows(device, sliceBatch(batch, middle, batch.rows), compact);
    return;
  }
  yield rowsMessage(device, batch, compact, columns);
}

/** Encodes a batch as one message, whatever its size. */
export function rowsMessage(
  device: number,
  batch: ColumnBatch,
  compact: EncoderVersion | undefined,
  columns: readonly AggregateColumn[] | undefined,
): Uint8Array {
  const isWorthIt = compact !== undefined && batch.rows >= MIN_BLOCK_ROWS && columnCountOf(batch) <= MAX_BLOCK_COLUMNS;
  if (isBlock(batch) || isWorthIt) return blockMessage(device, batch, compact, columns);
  const out = new ByteWriter(batchBytes(batch) + 16);
  if (columns === undefined) out.u8(MESSAGE_VERSION).u8(ROWS);
  else writeNames(out.u8(MESSAGE_VERSION).u8(NAMED_ROWS), columns);
  out.u32(device);
  writeBatch(out, batch);
  return out.view();
}

function writeNames(out: ByteWriter, columns: readonly AggregateColumn[]): void {
  writeList(out, columns, ({ name, item, series, type }) => {
    writeChoice(out, AGGREGATES, name);
    out
      .u32(item - WHOLE)
      .u32(series)
      .u8(type);
  });
}

function readNames(input: ByteReader): AggregateColumn[] {
  return readList(input, 10, () => ({
    name: choiceFrom(input, AGGREGATES),
    item: input.u32() + WHOLE,
    series: input.u32(),
    type: seriesTypeFrom(input.u8()),
  }));
}

/** Blocks must ascend in time, so a descending batch is reversed for transport. */
function blockMessage(
  device: number,
  batch: ColumnBatch,
  encoder: EncoderVersion | undefined,
  columns: readonly AggregateColumn[] | undefined,
): Uint8Array {
  const descends = !timesAscend(batch);
  const block = blockOf(descends ? reverseBatch(batch) : batch, encoder);
  const out = new ByteWriter(block.length + 16);
  if (columns === undefined) out.u8(MESSAGE_VERSION).u8(BLOCK);
  else writeNames(out.u8(MESSAGE_VERSION).u8(NAMED_BLOCK), columns);
  out
    .u32(device)
    .u8(descends ? 1 : 0)
    .bytes(block);
  return out.view();
}

function readRows(input: ByteReader, columns?: readonly AggregateColumn[]): RowsMessage {
  return { kind: "rows", device: input.u32(), columns, batch: readBatch(input) };
}

function readBlock(input: ByteReader, columns?: readonly AggregateColumn[]): RowsMessage {
  const device = input.u32();
  const descends = input.u8() === 1;
  const batch = blockBatch(input.bytes());
  return { kind: "rows", device, columns, batch: descends ? reverseBatch(batch) : batch };
}

/** The readers of the messages with rows, by kind. */
export const ROW_READERS: Readonly<Record<number, (input: ByteReader) => RowsMessage>> = {
  [ROWS]: (input) => readRows(input),
  [BLOCK]: (input) => readBlock(input),
  [NAMED_ROWS]: (input) => readRows(input, readNames(input)),
  [NAMED_BLOCK]: (input) => readBlock(input, readNames(input)),
};

/** Reads what `rowsMessage` wrote. */
export function readRowsMessage(bytes: Uint8Array): RowsMessage {
  const input: ByteReader = new ByteReader(bytes, "rows of devices");
  const read = input.u8() === MESSAGE_VERSION ? ROW_READERS[input.u8()] : undefined;
  if (read === undefined) input.fail("unknown version or kind");
  const message = read(input);
  input.end();
  return message;
}
