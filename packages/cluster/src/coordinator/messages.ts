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
