import type { IncomingHttpHeaders, Settings } from "node:http2";
import { promisify } from "node:util";
import { gunzip, gunzipSync, gzip, gzipSync } from "node:zlib";
import { asRingtideError, RingtideError } from "@ringtide/common";
import { PortSetting } from "./settings.ts";

/*
 * gzip for single messages (gRPC over HTTP/2, "Message-Encoding"). A port announces in its HTTP/2 settings that it
 * accepts gzip, so a caller knows that before its first call.
 */

export function acceptsGzip({ customSettings }: Settings): boolean {
  return customSettings?.[PortSetting.acceptsGzip] === 1;
}

/** The request headers of a call that uses gzip in both directions. */
export const GZIP_HEADERS = { "grpc-encoding": "gzip", "grpc-accept-encoding": "identity,gzip" } as const;

/** True if the messages that follow these headers may be compressed with gzip. */
export function sendsGzip(headers: IncomingHttpHeaders): boolean {
  return headers["grpc-encoding"] === "gzip";
}

/** Most gRPC libraries always accept gzip, so responses are compressed only for a caller that also sends it. */
export function wantsGzip(headers: IncomingHttpHeaders): boolean {
  return sendsGzip(headers) && /(^|,)\s*gzip\s*(,|$)/.test(String(headers["grpc-accept-encoding"]));
}

/** Shorter messages, such as heartbeats and acknowledgments, would save too little. */
export const MIN_COMPRESSED_BYTES = 512;

/** Up to this size, zlib runs on the event loop, where it takes less time than the round trip to a thread. */
export const INLINE_BYTES = 32 * 1024;

/** A message is sent uncompressed unless gzip saves a tenth of it, which spares the receiver's time. */
const WORTH_SHARE = 0.9;

/** Higher levels save a few percent more of encoded blocks, in several times the CPU time. */
const LEVEL = 1;

/** zlib returns to the event loop after each chunk of output. */
const CHUNK_BYTES = 256 * 1024;
const MIN_CHUNK_BYTES = 64;

/** The header and trailer of a gzip member (RFC 1952). */
const GZIP_FRAME_BYTES = 18;

/** The threads also run `fdatasync`, so the callers of one port may occupy only this many. */
const THREADS = 2;

function ifWorth(message: Uint8Array, compressed: Buffer): Buffer | undefined {
  return compressed.length <= message.length * WORTH_SHARE ? compressed : undefined;
}

/** Compresses on the event loop. Returns undefined if the message should be sent as it is. */
export function compressNow(message: Uint8Array): Buffer | undefined {
  return message.length < MIN_COMPRESSED_BYTES ? undefined : ifWorth(message, gzipSync(message, { level: LEVEL }));
}

/** The size that a message claims. It is modulo 2^32 and covers only the last member, so the real one may be larger. */
export function claimedBytes(compressed: Buffer): number {
  if (compressed.length < GZIP_FRAME_BYTES) throw malformed("it is too short");
  return compressed.readUInt32LE(compressed.length - 4);
}

/** Decompresses on the event loop. Returns undefined if the message is larger than it claims. */
export function decompressNow(compressed: Buffer, sizeBytes: number): Buffer | undefined {
  try {
    const chunkSize = Math.max(MIN_CHUNK_BYTES, sizeBytes + 1);
    return gunzipSync(compressed, { maxOutputLength: Math.max(1, sizeBytes), chunkSize });
  } catch (error) {
    if (isAboveLimit(error)) return undefined;
    throw malformed(asRingtideError(error).message);
  }
}

function isAboveLimit(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE";
}

function malformed(problem: string): RingtideError {
  return new RingtideError("FRAME_MALFORMED", `a compressed message is not valid gzip: ${problem}`);
}

export function tooLargeDecompressed(maxBytes: number): RingtideError {
  return new RingtideError(
    "TABLET_TOO_LARGE",
    `a compressed message exceeds the limit of ${maxBytes} bytes when it is decompressed: send less at a time`,
  );
}

/** Runs zlib in Node's thread pool, for a few messages at a time. Each stream waits here with one message at most. */
export class GzipThreads {
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  /** Resolves to undefined if the message should be sent as it is. */
  async compress(message: Uint8Array): Promise<Buffer | undefined> {
    return ifWorth(message, await this.#run(() => promisify(gzip)(message, { level: LEVEL, chunkSize: CHUNK_BYTES })));
  }

  /**
   * Stops as soon as the output exceeds `maxBytes`. Rejects with TABLET_TOO_LARGE or FRAME_MALFORMED. The work is
   * skipped if `isWanted` returns false when a thread becomes free.
   */
  decompress(compressed: Buffer, maxBytes: number, isWanted: () => boolean): Promise<Buffer> {
    return this.#run(async () => {
      if (!isWanted()) throw new RingtideError("NET_CLOSED", "the call ended before its message was decompressed");
      try {
        return await promisify(gunzip)(compressed, { maxOutputLength: maxBytes, chunkSize: CHUNK_BYTES });
      } catch (error) {
        throw isAboveLimit(error) ? tooLargeDecompressed(maxBytes) : malformed(asRingtideError(error).message);
      }
    });
  }

  async #run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#running < THREADS) this.#running++;
    else await new Promise<void>((start) => this.#waiting.push(start));
    try {
      return await work();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }
}
