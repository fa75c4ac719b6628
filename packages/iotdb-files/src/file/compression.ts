import { gunzipSync, zstdDecompressSync } from "node:zlib";
import { asRingtideError, concatBytes, RingtideError } from "@ringtide/common";
import { decodeSnappy } from "@ringtide/common/node";
import { MAX_INPUT_BYTES, malformed } from "../encodings/input.ts";
import { decompressLz4 } from "../encodings/lz4.ts";
import { decompressLzo } from "../encodings/lzo.ts";

type Decompress = (bytes: Uint8Array, sizeBytes: number) => Uint8Array | Promise<Uint8Array>;

/** Keyed by IoTDB's compression code. */
const COMPRESSIONS: Readonly<Record<number, readonly [name: string, decompress: Decompress]>> = {
  0: ["UNCOMPRESSED", (bytes) => bytes],
  1: ["SNAPPY", decodeSnappy],
  2: ["GZIP", (bytes, maxOutputLength) => gunzipSync(bytes, { maxOutputLength })],
  3: ["LZO", decompressLzo],
  7: ["LZ4", decompressLz4],
  8: ["ZSTD", (bytes, maxOutputLength) => zstdDecompressSync(bytes, { maxOutputLength })],
  9: ["LZMA2", decompressXz],
};

/** Decompresses a page. Rejects with FRAME_MALFORMED unless the result has `sizeBytes` bytes. */
export async function decompress(compression: number, bytes: Uint8Array, sizeBytes: number): Promise<Uint8Array> {
  const [name, run] = COMPRESSIONS[compression] ?? [];
  if (run === undefined) throw new RingtideError("FORMAT_UNKNOWN", `unknown compression ${compression}`);
  if (sizeBytes > MAX_INPUT_BYTES) throw malformed(`the page size of ${sizeBytes} bytes exceeds the limit`);
  let page: Uint8Array;
  try {
    page = await run(bytes, sizeBytes);
  } catch (error) {
    throw malformed(`a page is not valid ${name}: ${asRingtideError(error).message}`);
  }
  if (page.length !== sizeBytes) throw malformed(`a page has ${page.length} bytes instead of ${sizeBytes}`);
  return page;
}

async function decompressXz(bytes: Uint8Array, sizeBytes: number): Promise<Uint8Array> {
  const { XzReadableStream } = (await import("xz-decompress")).default; // loaded lazily: few files use it
  const parts: Uint8Array[] = [];
  let length = 0;
  for await (const part of new XzReadableStream(ReadableStream.from([bytes]))) {
    parts.push(part);
    length += part.length;
    if (length > sizeBytes) break;
  }
  return concatBytes(parts);
}
