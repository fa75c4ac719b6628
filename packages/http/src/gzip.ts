import { createGunzip, type Gunzip } from "node:zlib";
import { bytesText, RingtideError } from "@ringtide/common";
import { GZIP_FREE_BYTES, MAX_GZIP_RATIO } from "./limits.ts";

const CHUNK_BYTES = 64 * 1024;

/** Returns the next chunk of a body, or undefined at its end. */
export type NextChunk = () => Promise<Uint8Array | undefined>;

/** Decompresses a body on the thread pool, no faster than the caller takes it. */
export async function* gunzipped(next: NextChunk): AsyncGenerator<Uint8Array> {
  const first = await next();
  if (first === undefined) return;
  const gunzip = createGunzip({ chunkSize: CHUNK_BYTES });
  const fed = feed(gunzip, first, next);
  fed.catch((error: Error) => gunzip.destroy(error));
  let expandedBytes = 0;
  try {
    for await (const chunk of gunzip as AsyncIterable<Uint8Array>) {
      expandedBytes += chunk.length;
      if (expandedBytes > GZIP_FREE_BYTES + MAX_GZIP_RATIO * gunzip.bytesWritten) throw expandsTooMuch();
      yield chunk;
    }
  } catch (error) {
    throw error instanceof RingtideError ? error : notGzip(error instanceof Error ? error.message : String(error));
  }
  // zlib ignores everything after a zero byte that follows the compressed data.
  if ((await fed) > gunzip.bytesWritten) throw notGzip("other bytes follow its end");
}

/** Returns the number of bytes that it has read. */
async function feed(gunzip: Gunzip, first: Uint8Array, next: NextChunk): Promise<number> {
  let bytes = 0;
  for (let chunk: Uint8Array | undefined = first; chunk !== undefined; chunk = await next()) {
    bytes += chunk.length;
    if (gunzip.destroyed) return bytes;
    await new Promise((resolve) => gunzip.write(chunk, resolve));
  }
  gunzip.end();
  return bytes;
}

function notGzip(why: string): RingtideError {
  return new RingtideError("REQUEST_INVALID", `Content-Encoding is gzip, but the body is not valid gzip: ${why}`);
}

function expandsTooMuch(): RingtideError {
  return new RingtideError(
    "TABLET_TOO_LARGE",
    `the gzip body expands more than ${MAX_GZIP_RATIO} times: send it uncompressed, or in parts of at most ${bytesText(GZIP_FREE_BYTES)}`,
  );
}
