/* Wrappers for the messages of a read. As generators, they would add several promises to each message. */

/** The messages of a read. `return` ends the read, even if no message was ever taken. */
export interface Messages extends AsyncIterableIterator<Uint8Array> {
  return(value: undefined): Promise<IteratorResult<Uint8Array>>;
}

/** Returns the prefetched messages, and then the rest. */
export class Prefetched implements Messages {
  readonly #first: Promise<IteratorResult<Uint8Array>>[];
  readonly #rest: Messages;

  constructor(first: Promise<IteratorResult<Uint8Array>>[], rest: Messages) {
    this.#first = first;
    this.#rest = rest;
  }

  next(): Promise<IteratorResult<Uint8Array>> {
    return this.#first.shift() ?? this.#rest.next();
  }

  return(): Promise<IteratorResult<Uint8Array>> {
    this.#first.length = 0;
    return this.#rest.return(undefined);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/** Opens its source when the first message is requested, and calls `onEnd` when that has ended, failed or was closed. */
export class LazyMessages implements Messages {
  readonly #open: () => AsyncIterable<Uint8Array>;
  readonly #onEnd: () => void;
  #source: AsyncIterator<Uint8Array> | undefined;

  constructor(open: () => AsyncIterable<Uint8Array>, onEnd: () => void) {
    this.#open = open;
    this.#onEnd = onEnd;
  }

  next(): Promise<IteratorResult<Uint8Array>> {
    try {
      this.#source ??= this.#open()[Symbol.asyncIterator]();
    } catch (error) {
      this.#source = { next: () => Promise.reject(error) };
    }
    const next = this.#source.next();
    next.then(({ done }) => done === true && this.#onEnd(), this.#onEnd);
    return next;
  }

  async return(): Promise<IteratorResult<Uint8Array>> {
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
