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

/** The column with values of the wider type. Unchanged without one. */
export function widen(column: Column, want: DataType | undefined): Column {
  return want === undefined ? column : (castColumn(column, typeName(want)) ?? column);
}

/** One block, or several if the rows take more memory now than a block may. */
export function encodeWidened(batch: ColumnBatch, encoder: EncoderVersion): readonly Uint8Array[] {
  if (batch.rows === 1 || decodedBytesOf(batch) <= MAX_INSERT_DECODED_BYTES) return [encodeBlock(batch, encoder)];
  const middle = batch.rows >>> 1;
  return [sliceBatch(batch, 0, middle), sliceBatch(batch, middle, batch.rows)].flatMap((half) =>
    encodeWidened(half, encoder),
  );
}
