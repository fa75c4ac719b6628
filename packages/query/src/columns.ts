import { RingtideError, utf8Bytes } from "@ringtide/common";
import {
  areAllColumns,
  type Column,
  type ColumnBatch,
  columnAt,
  columnCountOf,
  columnFromValues,
  DataType,
  decodedBytesOfBlock,
  emptyColumn,
  hasBytes,
  isDataType,
  isPresent,
  isSeriesType,
  rowNumbers,
  type SeriesType,
  TagColumn,
  type TextVector,
  takeColumn,
  takeRows,
} from "@ringtide/tsfile";
import { LastBatch } from "./last-points.ts";

/** Validates a received type code. Throws FRAME_MALFORMED if it is unknown. */
export function dataTypeOf(code: number): DataType {
  if (!isDataType(code)) throw new RingtideError("FRAME_MALFORMED", `unknown data type code ${code}`);
  return code;
}

/** Like `dataTypeOf`, but also accepts logical series types such as DATE. */
export function seriesTypeFrom(code: number): SeriesType {
  return isSeriesType(code) ? code : dataTypeOf(code);
}

export function textColumn(texts: readonly (string | undefined)[]): Column {
  return columnFromValues(DataType.TEXT, texts);
}

/** Returns a column with the same text in every row. */
export function constantText(text: string, rows: number): Column {
  return { type: DataType.TEXT, values: repeated(utf8Bytes(text), rows), present: undefined };
}

/** Returns how many rows may repeat a text of this length in one batch. A stored tag may take 64 KiB. */
export function rowsToRepeat(length: number): number {
  return Math.ceil(2 ** 20 / Math.max(1, length));
}

export function repeated(one: Uint8Array, rows: number): TextVector {
  const bytes = new Uint8Array(one.length * rows);
  const offsets = new Uint32Array(rows + 1);
  for (let row = 0; row < rows; row++) {
    bytes.set(one, row * one.length);
    offsets[row + 1] = (row + 1) * one.length;
  }
  return { offsets, bytes };
}

/** Estimates the memory size of a batch. It expands tag columns, as an operator that buffers them will. */
export function batchBytes(batch: ColumnBatch): number {
  return bytesOfBatch(batch, true);
}

/** Like `batchBytes`, for a batch that is only passed on. */
export function passingBytes(batch: ColumnBatch): number {
  return bytesOfBatch(batch, false);
}

function bytesOfBatch(batch: ColumnBatch, expandsTags: boolean): number {
  const ofBlock = decodedBytesOfBlock(batch);
  if (ofBlock !== undefined) return ofBlock;
  if (batch instanceof LastBatch) return batch.sizeBytes;
  let bytes = 64 + (batch.times?.offsets.byteLength ?? 0);
  for (const column of batch.columns) {
    if (!expandsTags && column instanceof TagColumn) {
      bytes += 48 + column.rows.deviceOfRow.byteLength;
      continue;
    }
    bytes += 48 + (column.present?.byteLength ?? 0);
    if (!hasBytes(column)) bytes += column.values.byteLength;
    else bytes += column.values.offsets.byteLength + textBytes(column.values.offsets);
  }
  return bytes;
}

/** Returns the total size of the texts that the offsets delimit. */
export function textBytes(offsets: Uint32Array): number {
  return (offsets.at(-1) ?? 0) - (offsets[0] ?? 0);
}

/** Returns the rows whose mask byte is 1. `kept` is their count. */
export function keepRows(batch: ColumnBatch, mask: Uint8Array, kept: number): ColumnBatch {
  if (kept === batch.rows) return batch;
  const rows = new Uint32Array(kept);
  for (let row = 0, at = 0; row < batch.rows; row++) if (mask[row] === 1) rows[at++] = row;
  return takeRows(batch, rows);
}

/** Returns the batch with only these columns, in this order. */
export function projectColumns(batch: ColumnBatch, columns: readonly number[]): ColumnBatch {
  return areAllColumns(columns, columnCountOf(batch))
    ? batch
    : { rows: batch.rows, times: batch.times, columns: columns.map((at) => columnAt(batch, at)) };
}

/** Sets the rows whose mask byte is 0 to null. */
export function withNulls(column: Column, mask: Uint8Array): Column {
  if (!mask.includes(0)) return column;
  const kept = rowNumbers(0, mask.length).filter((row) => mask[row] === 1);
  return spreadColumn(takeColumn(column, kept), new Int32Array(kept), mask.length);
}

/** Scatters row i of `column` to row `targets[i]` (ascending) of a new column. All other rows are null. */
export function spreadColumn(column: Column, targets: Int32Array, rows: number): Column {
  const out = emptyColumn(column.type, rows);
  const present = out.present ?? new Uint8Array(0);
  for (let i = 0; i < targets.length; i++) {
    if (!isPresent(column, i)) continue;
    const row = targets[i] as number;
    present[row >>> 3] = (present[row >>> 3] as number) | (1 << (row & 7));
  }
  if (hasBytes(column)) return { type: column.type, values: spreadText(column.values, targets, rows), present };
  if (hasBytes(out)) return out;
  if (column.type === DataType.BOOLEAN) spreadBytes(column.values, out.values as Uint8Array, targets);
  else if (column.values.BYTES_PER_ELEMENT === 4) spreadWords(wordsOf(column.values), wordsOf(out.values), targets);
  else spreadPairs(wordsOf(column.values), wordsOf(out.values), targets);
  return out;
}

/**
 * Views the values as 32-bit words, so that each copy loop sees one array type, INT64 is copied without BigInt, and NaN
 * keeps its bit pattern.
 */
function wordsOf(values: ArrayBufferView): Int32Array {
  return new Int32Array(values.buffer, values.byteOffset, values.byteLength >>> 2);
}

function spreadBytes(from: Uint8Array, to: Uint8Array, targets: Int32Array): void {
  for (let i = 0; i < targets.length; i++) to[targets[i] as number] = from[i] as number;
}

function spreadWords(from: Int32Array, to: Int32Array, targets: Int32Array): void {
  for (let i = 0; i < targets.length; i++) to[targets[i] as number] = from[i] as number;
}

function spreadPairs(from: Int32Array, to: Int32Array, targets: Int32Array): void {
  for (let i = 0; i < targets.length; i++) {
    const at = (targets[i] as number) * 2;
    to[at] = from[i * 2] as number;
    to[at + 1] = from[i * 2 + 1] as number;
  }
}

/** Only the offsets change: a null row has length 0, so the bytes can be shared. */
function spreadText(text: TextVector, targets: Int32Array, rows: number): TextVector {
  const offsets = new Uint32Array(rows + 1);
  let row = 0;
  for (let i = 0; i < targets.length; i++) {
    const target = targets[i] as number;
    const start = text.offsets[i] as number;
    while (row <= target) offsets[row++] = start;
  }
  const end = text.offsets[targets.length] as number;
  while (row <= rows) offsets[row++] = end;
  return { offsets, bytes: text.bytes };
}
