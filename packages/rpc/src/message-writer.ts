import { once } from "node:events";
import type { Http2Stream } from "node:http2";
import { asRingtideError } from "@ringtide/common";
import { compressNow, type GzipThreads, INLINE_BYTES } from "./gzip.ts";
import { GZIP_FLAG, writeMessage } from "./messages.ts";

/** Writes the messages of one stream in order, although large ones are compressed in other threads. */
export class MessageWriter {
  readonly #call: Http2Stream;
  readonly #gzip: GzipThreads | undefined;
  /** Resolves when all queued steps are done. Undefined if there are none. */
  #queue: Promise<void> | undefined;

  /** Without `gzip`, messages are written uncompressed and at once. */
  constructor(call: Http2Stream, gzip: GzipThreads | undefined) {
    this.#call = call;
    this.#gzip = gzip;
  }

  /** Writes one message, and calls `sent` once it is flushed. Returns false if the caller should wait for `drained`. */
  write(message: Uint8Array, sent?: () => void): boolean {
    const gzip = this.#gzip;
    if (gzip === undefined) return writeMessage(this.#call, message, sent);
    const isSmall = message.length <= INLINE_BYTES;
    if (isSmall && this.#queue === undefined) return this.#send(message, compressNow(message), sent);
    this.#enqueue(async () => {
      if (this.#call.writable) this.#send(message, isSmall ? compressNow(message) : await gzip.compress(message), sent);
      else sent?.();
    });
    return false;
  }

  #send(message: Uint8Array, compressed: Buffer | undefined, sent: (() => void) | undefined): boolean {
    // The call may have been canceled during the compression.
    if (this.#call.writable) return writeMessage(this.#call, compressed ?? message, sent, compressed && GZIP_FLAG);
    sent?.();
    return true;
  }

  /** Runs `action` once all earlier messages have been passed to the stream. Use it to end the call. */
  afterMessages(action: () => void): void {
    if (this.#queue === undefined) action();
    else this.#enqueue(action);
  }

  /** Resolves when the stream has room for another message. */
  async drained(signal: AbortSignal): Promise<void> {
    if (this.#queue !== undefined) await this.#queue;
    if (this.#call.writableNeedDrain) await once(this.#call, "drain", { signal });
  }

  #enqueue(step: () => void | Promise<void>): void {
    const queue: Promise<void> = (this.#queue ?? Promise.resolve())
      .then(step)
      // Later messages must not overtake a lost one, so the call fails.
      .catch((error: unknown) => void this.#call.destroy(asRingtideError(error)))
      .then(() => {
        if (this.#queue === queue) this.#queue = undefined;
      });
    this.#queue = queue;
  }
}
