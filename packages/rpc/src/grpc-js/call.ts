import { type experimental, type Metadata, status } from "@grpc/grpc-js";
import { asRingtideError, assert, type MessageStream } from "@ringtide/common";
import { MIN_COMPRESSED_BYTES } from "../gzip.ts";
import { asBuffer } from "../messages.ts";
import { HIGH_WATER_BYTES, WINDOW_BYTES } from "../settings.ts";
import type { SingleUseChannel } from "./channel.ts";

/** `WriteFlags.NoCompress` of grpc-js, which it does not export. */
const NO_COMPRESS = 2;
/** A stopping node has about one flow-control window of responses outstanding, which may be compressed. */
const MAX_DRAINED_BYTES = 16 * WINDOW_BYTES;

/** A MessageStream over a call of grpc-js, which takes and gives one message at a time. */
export class GrpcJsCall implements MessageStream {
  #call: experimental.CallStream | undefined;
  #channel: SingleUseChannel | undefined;
  #mayCompress = false;
  /** The first message is being sent. */
  readonly #outgoing: Uint8Array[] = [];
  #queuedBytes = 0;
  #waiters: (() => void)[] = [];
  #onMessage: ((message: Uint8Array) => void) | undefined;
  #onClose: ((error?: Error) => void) | undefined;
  #isReading = false;
  #isPaused = false;
  /** How much more is read in spite of a pause. */
  #drainBytes = 0;
  #isFinished = false;
  #end: { readonly error: Error | undefined } | undefined;

  /** Starts the call. Call it before any other method, unless the stream is only to be closed with an error. */
  begin(channel: SingleUseChannel, path: string, metadata: Metadata): void {
    this.#mayCompress = channel.knowsEncodings;
    const call = channel.createCall(path);
    this.#call = call;
    this.#channel = channel;
    channel.calls.add(this);
    call.start(metadata, {
      onReceiveMetadata: () => {
        // grpc-js has just read `grpc-accept-encoding`, and compresses from now on only if that lists gzip.
        channel.knowsEncodings = true;
        this.#mayCompress = true;
      },
      onReceiveMessage: (message: Buffer) => this.#receive(message),
      onReceiveStatus: (final) => {
        // The status of a call that was canceled here says nothing about the channel.
        if (this.#end === undefined) this.#ended(channel.errorOf(final));
      },
    });
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  write(message: Uint8Array): boolean {
    // A write after the end is lost, as one just before it may be. `onClose` reports the end.
    if (this.#isFinished || this.#end !== undefined) return true;
    this.#queuedBytes += message.length;
    if (this.#outgoing.push(message) === 1) this.#send(message);
    return this.#queuedBytes < HIGH_WATER_BYTES;
  }

  #send(message: Uint8Array): void {
    const flags = this.#mayCompress && message.length >= MIN_COMPRESSED_BYTES ? 0 : NO_COMPRESS;
    this.#call?.sendMessageWithContext({ flags, callback: () => this.#sent() }, asBuffer(message));
  }

  #sent(): void {
    if (this.#end !== undefined) return;
    this.#queuedBytes -= this.#outgoing.shift()?.length ?? 0;
    const [next] = this.#outgoing;
    if (next !== undefined) this.#send(next);
    else if (this.#isFinished) this.#call?.halfClose();
    if (this.#queuedBytes <= HIGH_WATER_BYTES / 2) this.#wake();
  }

  #wake(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }

  drained(): Promise<void> {
    if (this.#queuedBytes < HIGH_WATER_BYTES) return Promise.resolve();
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  onMessage(handler: (message: Uint8Array) => void): void {
    assert(this.#onMessage === undefined, "a stream has one message handler");
    this.#onMessage = handler;
    this.#read();
  }

  /**
   * Delivers the remaining responses even to a paused reader. After GOAWAY, the next ping of grpc-js fails, and it then
   * drops the responses that are unread.
   */
  drain(): void {
    this.#drainBytes = MAX_DRAINED_BYTES;
    this.#read();
  }

  #read(): void {
    if (this.#isPaused && this.#drainBytes <= 0) return;
    if (this.#isReading || this.#onMessage === undefined || this.#end !== undefined) return;
    this.#isReading = true;
    this.#call?.startRead();
  }

  #receive(message: Uint8Array): void {
    this.#isReading = false;
    if (this.#end !== undefined) return;
    if (this.#drainBytes > 0) {
      this.#drainBytes -= message.length;
      this.#channel?.postponeDestroy();
    }
    try {
      this.#onMessage?.(message);
    } catch (error) {
      this.cancel(asRingtideError(error));
    }
    this.#read();
  }

  pause(paused: boolean): void {
    this.#isPaused = paused;
    this.#read();
  }

  onClose(handler: (error?: Error) => void): void {
    assert(this.#onClose === undefined, "a stream has one close handler");
    this.#onClose = handler;
    const end = this.#end;
    if (end !== undefined) queueMicrotask(() => handler(end.error));
  }

  close(error?: Error): void {
    if (this.#isFinished || this.#end !== undefined) return;
    this.#isFinished = true;
    if (error !== undefined) this.cancel(error);
    else if (this.#outgoing.length === 0) this.#call?.halfClose();
  }

  /** Ends a call that is still running, even after `close`. */
  cancel(error?: Error): void {
    if (this.#end !== undefined) return;
    this.#call?.cancelWithStatus(status.CANCELLED, "canceled by the caller");
    this.#ended(error);
  }

  #ended(error: Error | undefined): void {
    this.#end = { error };
    this.#channel?.calls.delete(this);
    this.#outgoing.length = 0;
    this.#queuedBytes = 0;
    this.#wake();
    this.#onClose?.(error);
  }
}
