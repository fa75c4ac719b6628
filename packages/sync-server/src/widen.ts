import {
  type ColumnBatch,
  decodedBytesOf,
  type EncoderVersion,
  encodeBlock,
  MAX_INSERT_DECODED_BYTES,
  sliceBatch,
} from "@ringtide/tsfile";

/** Encodes the rows as one block, or as several if widening made them too large for one. */
export function encodeWidened(batch: ColumnBatch, encoder: EncoderVersion): readonly Uint8Array[] {
  if (batch.rows === 1 || decodedBytesOf(batch) <= MAX_INSERT_DECODED_BYTES) return [encodeBlock(batch, encoder)];
  const middle = batch.rows >>> 1;
  return [sliceBatch(batch, 0, middle), sliceBatch(batch, middle, batch.rows)].flatMap((half) =>
    encodeWidened(half, encoder),
  );
}
