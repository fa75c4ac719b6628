import { type Compression, crc32c, RingtideError } from "@ringtide/common";
import { decodeItems, type ImportItem } from "@ringtide/engine";
import type { SyncChunk } from "@ringtide/proto";

/** Decodes a chunk. Throws FRAME_MALFORMED if it is corrupted or would decompress to more than `maxBytes`. */
export async function readChunk(
  { items, decompressedBytes, checksum }: SyncChunk,
  compression: Compression,
  maxBytes: number,
): Promise<readonly ImportItem[]> {
  if (decompressedBytes > maxBytes)
    throw new RingtideError(
      "FRAME_MALFORMED",
      `a chunk decompresses to ${decompressedBytes} bytes, but the limit is ${maxBytes} (raft_log_buffer_size)`,
    );
  if (crc32c(items) !== checksum)
    throw new RingtideError("FRAME_MALFORMED", `checksum mismatch in a chunk of ${items.length} bytes`);
  return decodeItems(decompressedBytes === 0 ? items : await compression.decompress(items, decompressedBytes));
}

/** Returns the memory that a chunk needs until it is written. An oversized chunk is never decompressed. */
export function memoryOf({ items, decompressedBytes }: SyncChunk, maxBytes: number): number {
  return items.length + (decompressedBytes > maxBytes ? 0 : decompressedBytes);
}
