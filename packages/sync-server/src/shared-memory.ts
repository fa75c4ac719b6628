import { type Deferred, deferred } from "@ringtide/common";

/** Memory for what all senders have under way. Who needs more than is left waits, and all take turns. */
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
   * More than the limit can be taken when nobody else has any. Give all of it back. Rejects when the signal is aborted
   * before the turn has come.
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
      this.#letIn(); // it may have been the one for whom there was no room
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
