import type { Http2Stream } from "node:http2";
import { asRingtideError } from "@ringtide/common";
import { claimedBytes, decompressNow, type GzipThreads, INLINE_BYTES, tooLargeDecompressed } from "./gzip.ts";
import { type MessageHandlers, MessageReader } from "./messages.ts";

/** A few received bytes can hold many compressed messages. This much is decompressed on the event loop in one go. */
const INLINE_BYTES_PER_PIECE = 8 * INLINE_BYTES;

export interface IncomingOptions extends Omit<MessageHandlers, "compressed"> {
  /** The limit for a message, before and after decompression. */
  readonly maxMessageBytes: number;
  /** Undefined if the peer has not declared gzip. */
  readonly gzip: GzipThreads | undefined;
  /** Receives the error that ends the reading: a bad message, or what a handler threw. */
  readonly failed: (error: Error) => void;
}

/**
 * Reads the messages of a stream and delivers them in order.
 *
 * While a thread decompresses a message, the stream is paused and the message's last byte is put back into it. The
 * message is delivered when that byte is read again. So neither later messages nor the stream's end can overtake it,
 * and flow control slows down the sender.
 */
export class Incoming {
  readonly #call: Http2Stream;
  readonly #options: IncomingOptions;
  readonly #reader: MessageReader;
  /** The message whose last byte was put back. */
  #held: "decompressing" | Buffer | Error | undefined;
  #inlineBytes = 0;
  #isPaused = false;
  #hasFailed = false;

  constructor(call: Http2Stream, options: IncomingOptions) {
    this.#call = call;
    this.#options = options;
    const { gzip, maxMessageBytes, message, trailers } = options;
    const compressed = gzip && ((bytes: Buffer) => this.#decompress(bytes, gzip));
    this.#reader = new MessageReader(maxMessageBytes, { message, trailers, compressed });
    call.on("data", (piece: Uint8Array) => this.#receive(piece));
  }

  /** True when the data so far ends in the middle of a message. */
  get isInsideMessage(): boolean {
    return this.#reader.isInsideMessage;
  }

  /** Stops reading (true) or resumes it (false). */
  pause(paused: boolean): void {
    this.#isPaused = paused;
    if (paused) this.#call.pause();
    else if (this.#held !== "decompressing") this.#call.resume();
  }

  #receive(piece: Uint8Array): void {
    if (this.#hasFailed) return;
    const held = this.#held;
    if (held === "decompressing") {
      // The stream was resumed directly, to drain a call that has ended. That continues after the decompression.
      this.#isPaused = false;
      this.#putBack(piece);
      return;
    }
    this.#held = undefined;
    this.#inlineBytes = 0;
    try {
      if (held instanceof Error) throw held;
      if (held !== undefined) this.#options.message?.(held);
      const unread = held === undefined ? piece : piece.subarray(1);
      const stoppedAt = this.#reader.push(unread);
      if (stoppedAt !== undefined) this.#putBack(unread.subarray(stoppedAt - 1));
    } catch (error) {
      this.#hasFailed = true;
      this.#options.failed(asRingtideError(error));
    }
  }

  #putBack(bytes: Uint8Array): void {
    this.#call.pause();
    this.#call.unshift(bytes);
  }

  /** Delivers a small message at once. For a large one, starts the decompression and returns false. */
  #decompress(compressed: Buffer, gzip: GzipThreads): boolean {
    const { maxMessageBytes, message } = this.#options;
    const sizeBytes = claimedBytes(compressed);
    if (sizeBytes > maxMessageBytes) throw tooLargeDecompressed(maxMessageBytes);
    this.#inlineBytes += sizeBytes;
    const isSmall = Math.max(sizeBytes, compressed.length) <= INLINE_BYTES;
    const small = isSmall && this.#inlineBytes <= INLINE_BYTES_PER_PIECE && decompressNow(compressed, sizeBytes);
    if (small) {
      message?.(small);
      return true;
    }
    this.#held = "decompressing";
    const done = (result: Buffer | Error): void => {
      this.#held = result;
      if (!this.#isPaused) this.#call.resume();
    };
    gzip.decompress(compressed, maxMessageBytes, () => !this.#call.destroyed).then(done, done);
    return false;
  }
}
