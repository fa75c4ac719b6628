import { concatBytes } from "@ringtide/common";
import { type ColumnBatch, columnAt, DataType, isPresent } from "@ringtide/tsfile";
import { RowBits, timeBytes, valueBytes } from "./big-endian.ts";
import type { Rows } from "./generated/messages.ts";

/** Encodes rows for clients before IoTDB 1.0. `columns` are column indexes in the batches. */
export function rowsOf(batches: readonly ColumnBatch[], columns: readonly number[]): Rows {
  const rows = batches.reduce((sum, batch) => sum + batch.rows, 0);
  return {
    times: concatBytes(batches.map((batch) => timeBytes(batch.times, batch.rows))),
    values: columns.map((c) => concatBytes(batches.map((batch) => valueBytes(columnAt(batch, c), batch.rows)))),
    present: columns.map((c) => {
      const bits = new RowBits(rows);
      for (const batch of batches) {
        const column = columnAt(batch, c);
        for (let row = 0; row < batch.rows; row++) bits.add(isPresent(column, row));
      }
      return bits.bytes;
    }),
  };
}

/** The value layouts in IoTDB's result blocks. */
const Layout = { BYTES: 0, WORDS: 1, DOUBLE_WORDS: 2, TEXTS: 3 } as const;
const LAYOUTS: Readonly<Record<DataType, number>> = {
  [DataType.BOOLEAN]: Layout.BYTES,
  [DataType.INT32]: Layout.WORDS,
  [DataType.FLOAT]: Layout.WORDS,
  [DataType.INT64]: Layout.DOUBLE_WORDS,
  [DataType.DOUBLE]: Layout.DOUBLE_WORDS,
  [DataType.TEXT]: Layout.TEXTS,
  [DataType.BLOB]: Layout.TEXTS,
};

/** Encodes rows for clients from IoTDB 1.0 on, as one block per batch. */
export function blocksOf(batches: readonly ColumnBatch[], columns: readonly number[]): readonly Uint8Array[] {
  return batches.map((batch) => blockOf(batch, columns));
}

function blockOf(batch: ColumnBatch, columns: readonly number[]): Uint8Array {
  const { rows, times } = batch;
  const picked = columns.map((c) => columnAt(batch, c));
  const head = new Uint8Array(4 + picked.length + 4 + 1 + picked.length);
  const view = new DataView(head.buffer);
  view.setInt32(0, picked.length);
  head.set(
    // Only the layout matters here. The result's header has the real types.
    picked.map(({ type }) => (type === DataType.BLOB ? DataType.TEXT : type)),
    4,
  );
  view.setInt32(4 + picked.length, rows);
  head.set([Layout.DOUBLE_WORDS, ...picked.map(({ type }) => LAYOUTS[type])], 8 + picked.length);
  const parts = [head, NO_NULLS, timeBytes(times, rows)];
  for (const column of picked) {
    if (column.present === undefined) parts.push(NO_NULLS);
    else {
      const nulls = new RowBits(rows);
      for (let row = 0; row < rows; row++) nulls.add(!isPresent(column, row));
      parts.push(HAS_NULLS, nulls.bytes);
    }
    if (column.type !== DataType.BOOLEAN) parts.push(valueBytes(column, rows));
    else {
      // For BOOLEAN, null rows have a bit too.
      const bits = new RowBits(rows);
      for (let row = 0; row < rows; row++) bits.add(column.values[row] === 1);
      parts.push(bits.bytes);
    }
  }
  return concatBytes(parts);
}

const NO_NULLS = Uint8Array.of(0);
const HAS_NULLS = Uint8Array.of(1);
