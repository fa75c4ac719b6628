import { promisify } from "node:util";
import { zstdCompress, zstdDecompress } from "node:zlib";
import { RingtideError } from "../errors.ts";
import type { Compression } from "../ports/index.ts";

const compress = promisify<Uint8Array, Uint8Array>(zstdCompress);
const decompress = promisify<Uint8Array, { readonly maxOutputLength: number }, Uint8Array>(zstdDecompress);

/** Compresses with zstd, on the thread pool that also serves file I/O. */
export const zstdCompression: Compression = {
  compress,
  decompress: async (bytes, sizeBytes) => {
    const result = await decompress(bytes, { maxOutputLength: Math.max(sizeBytes, 1) }).catch((error: Error) => {
      throw malformed(`${bytes.length} compressed bytes do not decompress to ${sizeBytes} bytes: ${error.message}`);
    });
    if (result.length !== sizeBytes) throw malformed(`${result.length} decompressed bytes instead of ${sizeBytes}`);
    return result;
  },
};

function malformed(problem: string): RingtideError {
  return new RingtideError("FRAME_MALFORMED", problem);
}
