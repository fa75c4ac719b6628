import type { CallEvents } from "./request-stream.ts";
import { HIGH_WATER_BYTES } from "./settings.ts";

/** Buffers a call's messages until they are consumed, in order. Reading pauses while the buffer is full. */
export class Inbox implements CallEvents {
  readonly #pauseReading: (paused: boolean) => void;
  readonly #whenEnded: () => void;
  #messages: Uint8Array[] = [];
  #waitingBytes = 0;
  #isPaused = false;
  #end: { readonly error: Error | undefined } | undefined;
  #wake: (() => void) | undefined;

  constructor(pauseReading: (paused: boolean) => void, whenEnded: () => void) {
    this.#pauseReading = pauseReading;
    this.#whenEnded = whenEnded;
  }

  message(message: Uint8Array): void {
    this.#messages.push(message);
    this.#waitingBytes += message.length;
    if (this.#waitingBytes >= HIGH_WATER_BYTES) this.#pause(true);
    this.#wake?.();
  }

  #pause(paused: boolean): void {
    if (this.#isPaused === paused) return;
    this.#isPaused = paused;
    this.#pauseReading(paused);
  }

  /** No more messages will come. Only the first report counts. */
  ended(error?: Error): void {
    this.#end ??= { error };
    this.#wake?.();
    this.#whenEnded();
  }

  /** Yields all messages. Throws the error that the call ended with, if any. */
  async *messages(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const messages = this.#messages;
      this.#messages = [];
      for (const message of messages) {
        this.#waitingBytes -= message.length;
        yield message;
      }
      if (this.#waitingBytes < HIGH_WATER_BYTES) this.#pause(false);
      if (this.#messages.length > 0) continue;
      if (this.#end?.error !== undefined) throw this.#end.error;
      if (this.#end !== undefined) return;
      await new Promise<void>((wake) => {
        this.#wake = wake;
      });
    }
  }
}
