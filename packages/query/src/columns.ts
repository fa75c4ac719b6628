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
  type SeriesType,
  type TextVector,
  takeRows,
} from "@ringtide/tsfile";

/** A type code from the wire; FRAME_MALFORMED when this version does not know it. */
export function dataTypeOf(code: number): DataType {
  if (!isDataType(code)) throw new RingtideError("FRAME_MALFORMED", `unknown data type code ${code}`);
  return code;
}

/** The same for the type of a series, which may have a meaning. */
export function seriesTypeFrom(code: number): SeriesType {
  return isSeriesType(code) ? code : dataTypeOf(code);
}

export function textColumn(texts: readonly (string | undefined)[]): Column {
  return columnFromValues(DataType.TEXT, texts);
}

/** The same text in every row. */
export function constantText(text: string, rows: number): Column {
  return { type: DataType.TEXT, values: repeated(utf8Bytes(text), rows), present: undefined };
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

/** Bytes that a batch holds in memory. */
export function batchBytes(batch: ColumnBatch): number {
  const ofBlock = decodedBytesOfBlock(batch);
  if (ofBlock !== undefined) return ofBlock;
  let bytes = 64 + (batch.times?.offsets.byteLength ?? 0);
  for (const column of batch.columns) {
    bytes += 48 + (column.present?.byteLength ?? 0);
    if (!hasBytes(column)) bytes += column.values.byteLength;
    else bytes += column.values.offsets.byteLength + textBytes(column.values.offsets);
  }
  return bytes;
}

/** Bytes of the texts that the offsets enclose. */
export function textBytes(offsets: Uint32Array): number {
  return (offsets.at(-1) ?? 0) - (offsets[0] ?? 0);
}

/** The rows whose mask byte is 1. `kept` is their number. */
export function keepRows(batch: ColumnBatch, mask: Uint8Array, kept: number): ColumnBatch {
  if (kept === batch.rows) return batch;
  const rows = new Uint32Array(kept);
  for (let row = 0, at = 0; row < batch.rows; row++) if (mask[row] === 1) rows[at++] = row;
  return takeRows(batch, rows);
}

/** The batch with only these columns, in this order. */
export function projectColumns(batch: ColumnBatch, columns: readonly number[]): ColumnBatch {
  return areAllColumns(columns, columnCountOf(batch))
    ? batch
    : { rows: batch.rows, times: batch.times, columns: columns.map((at) => columnAt(batch, at)) };
}

/** A column of `rows` rows. Row i of `column` goes to row `targets[i]`; other rows have no value. `targets` ascends. */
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
 * The values as 32-bit words. Each copying loop then works on one kind of array, INT64 moves without BigInt, and every
 * NaN keeps its bits.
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

/** The text bytes stay as they are: a row without text has length 0. */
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
