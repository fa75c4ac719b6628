import { type Deferred, deferred } from "@ringtide/common";

/** A memory budget shared by all sync clients. Requests that do not fit wait in FIFO order. */
export class SharedMemory {
  readonly #limitBytes: number;
  #waiting: readonly { readonly bytes: number; readonly turn: Deferred<void> }[] = [];
  #usedBytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /**
   * Reserves memory, which the caller must return with `give`. A request may exceed the limit if nothing else is
   * reserved. Rejects if the signal aborts while it waits.
   */
  async take(bytes: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.#waiting.length === 0 && this.#fits(bytes)) {
      this.#usedBytes += bytes;
      return;
    }
    const turn = deferred<void>();
    const place = { bytes, turn };
    this.#waiting = [...this.#waiting, place];
    const leave = () => {
      this.#waiting = this.#waiting.filter((other) => other !== place);
      turn.reject(signal.reason);
      this.#letIn(); // this request may have been blocking the queue
    };
    signal.addEventListener("abort", leave);
    try {
      await turn.promise;
    } finally {
      signal.removeEventListener("abort", leave);
    }
  }

  give(bytes: number): void {
    this.#usedBytes -= bytes;
    this.#letIn();
  }

  #letIn(): void {
    for (let next = this.#waiting[0]; next !== undefined && this.#fits(next.bytes); next = this.#waiting[0]) {
      this.#waiting = this.#waiting.slice(1);
      this.#usedBytes += next.bytes;
      next.turn.resolve();
    }
  }

  #fits(bytes: number): boolean {
    return this.#usedBytes === 0 || this.#usedBytes + bytes <= this.#limitBytes;
  }
}
