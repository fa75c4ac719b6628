import {
  type Column,
  type ColumnBatch,
  castColumn,
  type DataType,
  decodedBytesOf,
  type EncoderVersion,
  encodeBlock,
  MAX_INSERT_DECODED_BYTES,
  sliceBatch,
  typeName,
} from "@ringtide/tsfile";

/** Casts the column to the wider type `want`, if one is given. */
export function widen(column: Column, want: DataType | undefined): Column {
  return want === undefined ? column : (castColumn(column, typeName(want)) ?? column);
}

/** Encodes the rows as one block, or as several if widening made them too large for one. */
export function encodeWidened(batch: ColumnBatch, encoder: EncoderVersion): readonly Uint8Array[] {
  if (batch.rows === 1 || decodedBytesOf(batch) <= MAX_INSERT_DECODED_BYTES) return [encodeBlock(batch, encoder)];
  const middle = batch.rows >>> 1;
  return [sliceBatch(batch, 0, middle), sliceBatch(batch, middle, batch.rows)].flatMap((half) =>
    encodeWidened(half, encoder),
  );
}
