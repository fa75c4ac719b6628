import type { Http2Stream } from "node:http2";
import type { MessageStream } from "@ringtide/common";
import { assert } from "@ringtide/common";
import type { GzipThreads } from "./gzip.ts";
import { Incoming } from "./incoming.ts";
import type { MessageWriter } from "./message-writer.ts";
import { HIGH_WATER_BYTES } from "./settings.ts";

/** One side of a duplex call that has begun. */
export interface CallSide {
  readonly call: Http2Stream;
  readonly writer: MessageWriter;
  /** Set if the peer's messages may be compressed. */
  readonly gzip: GzipThreads | undefined;
  /** Ends the call after everything that was written. */
  finish(): void;
  abort(error: Error): void;
}

/**
 * A MessageStream over one side of a duplex call. Its owner calls `begin` once the HTTP/2 stream exists, which may
 * require connecting first, and `ended` when the call is over. Messages written before `begin` are buffered, as are
 * incoming messages and the end of the stream until they have a handler.
 */
export class CallStream implements MessageStream {
  readonly #maxMessageBytes: number;
  #side: CallSide | undefined;
  #onMessage: ((message: Uint8Array) => void) | undefined;
  #incoming: Incoming | undefined;
  #early: Uint8Array[] = [];
  #queuedBytes = 0;
  #paused = false;
  #finished = false;
  #aborted = false;
  #ended = false;
  #endError: Error | undefined;
  #onClose: ((error?: Error) => void) | undefined;
  #waiters: (() => void)[] = [];

  constructor(maxMessageBytes: number) {
    this.#maxMessageBytes = maxMessageBytes;
  }

  begin(side: CallSide): void {
    this.#side = side;
    this.#read();
    const early = this.#early;
    this.#early = [];
    for (const message of early) this.#send(side, message);
    if (this.#finished) side.finish();
  }

  get isEnded(): boolean {
    return this.#ended;
  }

  /** True when the data read so far ends in the middle of a message. */
  get isInsideMessage(): boolean {
    return this.#incoming?.isInsideMessage ?? false;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  write(message: Uint8Array): boolean {
    // A write after the end is lost, as one just before it may be. `onClose` reports the end.
    if (this.#finished || this.#ended) return true;
    this.#queuedBytes += message.length;
    if (this.#side === undefined) this.#early.push(message);
    else this.#send(this.#side, message);
    return this.#queuedBytes < HIGH_WATER_BYTES;
  }

  #send({ writer }: CallSide, message: Uint8Array): void {
    writer.write(message, () => this.#sent(message.length));
  }

  #sent(sizeBytes: number): void {
    this.#queuedBytes -= sizeBytes;
    if (this.#queuedBytes <= HIGH_WATER_BYTES / 2) this.#wake();
  }

  #wake(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const wake of waiters) wake();
  }

  drained(): Promise<void> {
    if (this.#ended || this.#queuedBytes < HIGH_WATER_BYTES) return Promise.resolve();
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  onMessage(handler: (message: Uint8Array) => void): void {
    assert(this.#onMessage === undefined, "a stream has one message handler");
    this.#onMessage = handler;
    this.#read();
  }

  #read(): void {
    const handler = this.#onMessage;
    if (this.#side === undefined || handler === undefined) return;
    this.#incoming = new Incoming(this.#side.call, {
      maxMessageBytes: this.#maxMessageBytes,
      gzip: this.#side.gzip,
      message: (message) => {
        // After the stream was closed for an error, messages that had arrived before are dropped.
        if (!this.#aborted) handler(message);
      },
      failed: (error) => this.close(error),
    });
    if (this.#paused) this.#incoming.pause(true);
  }

  onClose(handler: (error?: Error) => void): void {
    assert(this.#onClose === undefined, "a stream has one close handler");
    this.#onClose = handler;
    if (this.#ended) queueMicrotask(() => handler(this.#endError));
  }

  close(error?: Error): void {
    if (this.#finished || this.#ended) return;
    this.#finished = true;
    if (error === undefined) {
      this.#side?.finish();
      return;
    }
    this.#aborted = true;
    if (this.#side === undefined) this.ended(error);
    else this.#side.abort(error);
  }

  pause(paused: boolean): void {
    this.#paused = paused;
    if (this.#incoming !== undefined) this.#incoming.pause(paused);
    else if (paused) this.#side?.call.pause();
    else this.#side?.call.resume();
  }

  /** The call is over. Only the first report counts. */
  ended(error?: Error): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#endError = error;
    this.#wake();
    this.#onClose?.(error);
  }
}
