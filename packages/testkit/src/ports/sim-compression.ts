import { zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { type Compression, RingtideError } from "@ringtide/common";

/** Compresses synchronously, so that no thread's timing affects the run. */
export const simCompression: Compression = {
  compress: async (bytes) => zstdCompressSync(bytes),
  decompress: async (bytes, sizeBytes) => {
    const result = zstdDecompressSync(bytes, { maxOutputLength: Math.max(sizeBytes, 1) });
    if (result.length === sizeBytes) return result;
    throw new RingtideError("FRAME_MALFORMED", `${result.length} decompressed bytes instead of ${sizeBytes}`);
  },
};
