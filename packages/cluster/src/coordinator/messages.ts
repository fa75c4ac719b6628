/* Wrappers for the messages of a read. As generators, they would add several promises to each message. */

import type { ReadMessage } from "@ringtide/common";

/** The messages of a read. `return` ends the read, even if no message was ever taken. */
export interface Messages extends AsyncIterableIterator<ReadMessage> {
  return(value: undefined): Promise<IteratorResult<ReadMessage>>;
}

/** Returns the prefetched messages, and then the rest. */
export class Prefetched implements Messages {
  readonly #first: Promise<IteratorResult<ReadMessage>>[];
  readonly #rest: Messages;

  constructor(first: Promise<IteratorResult<ReadMessage>>[], rest: Messages) {
    this.#first = first;
    this.#rest = rest;
  }

  next(): Promise<IteratorResult<ReadMessage>> {
    return this.#first.shift() ?? this.#rest.next();
  }

  return(): Promise<IteratorResult<ReadMessage>> {
    this.#first.length = 0;
    return this.#rest.return(undefined);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/** Opens its source when the first message is requested, and calls `onEnd` when that has ended, failed or was closed. */
export class LazyMessages implements Messages {
  readonly #open: () => AsyncIterable<ReadMessage>;
  readonly #onEnd: () => void;
  #source: AsyncIterator<ReadMessage> | undefined;

  constructor(open: () => AsyncIterable<ReadMessage>, onEnd: () => void) {
    this.#open = open;
    this.#onEnd = onEnd;
  }

  next(): Promise<IteratorResult<ReadMessage>> {
    try {
      this.#source ??= this.#open()[Symbol.asyncIterator]();
    } catch (error) {
      this.#source = { next: () => Promise.reject(error) };
    }
    const next = this.#source.next();
    next.then(({ done }) => done === true && this.#onEnd(), this.#onEnd);
    return next;
  }

  async return(): Promise<IteratorResult<ReadMessage>> {
    try {
      await this.#source?.return?.();
    } finally {
      this.#onEnd();
    }
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
