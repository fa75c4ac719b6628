import { type Compression, crc32c, RingtideError } from "@ringtide/common";
import { decodeItems, type ImportItem } from "@ringtide/engine";
import type { SyncChunk } from "@ringtide/proto";

/** The items of a chunk. FRAME_MALFORMED when it is not as it was sent, or has more than `maxBytes` inside. */
export async function readChunk(
  { items, decompressedBytes, checksum }: SyncChunk,
  compression: Compression,
  maxBytes: number,
): Promise<readonly ImportItem[]> {
  if (decompressedBytes > maxBytes)
    throw new RingtideError(
      "FRAME_MALFORMED",
      `a chunk has ${decompressedBytes} bytes inside, at most ${maxBytes} are taken (raft_log_buffer_size)`,
    );
  if (crc32c(items) !== checksum)
    throw new RingtideError("FRAME_MALFORMED", `the checksum of a chunk of ${items.length} bytes fails`);
  return decodeItems(decompressedBytes === 0 ? items : await compression.decompress(items, decompressedBytes));
}

/** The memory that the chunk takes until all groups have it. One with more than `maxBytes` inside is not decompressed. */
export function memoryOf({ items, decompressedBytes }: SyncChunk, maxBytes: number): number {
  return items.length + (decompressedBytes > maxBytes ? 0 : decompressedBytes);
}
