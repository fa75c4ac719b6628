import { bytesText, deferred, RingtideError } from "@ringtide/common";

/** Streamed bodies wait above this share of the limit, so that a write load leaves room for statements. */
const STREAM_SHARE = 1 / 2;
/**
 * This many streamed bodies may exceed that share. Otherwise bodies that are partly read could all wait for each other.
 * With two, one is parsed while the other is written.
 */
const MAX_EXEMPT = 2;

/** Limits the bytes of request bodies that a node holds at once, over all its HTTP ports. */
export class BodyBudget {
  readonly #limitBytes: number;
  readonly #exempt = new Set<object>();
  #usedBytes = 0;
  #released = deferred<void>();

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Resolves when the next request returns its bytes. */
  get released(): Promise<void> {
    return this.#released.promise;
  }

  /** Throws OVERLOADED above the limit. A request that is alone may exceed it, or it could never succeed. */
  take(bytes: number, heldBytes: number): void {
    if (this.#usedBytes + bytes > this.#limitBytes && this.#usedBytes > heldBytes) throw this.overloaded();
    this.#usedBytes += bytes;
  }

  /** Takes bytes for a streamed body. Returns false if the request must wait for `released` and try again. */
  takeStreamed(request: object, bytes: number): boolean {
    if (this.#usedBytes + bytes > this.#limitBytes * STREAM_SHARE && !this.#exempt.has(request)) {
      if (this.#exempt.size >= MAX_EXEMPT) return false;
      this.#exempt.add(request);
    }
    this.#usedBytes += bytes;
    return true;
  }

  give(request: object, bytes: number): void {
    if (bytes === 0) return;
    this.#usedBytes -= bytes;
    this.#exempt.delete(request);
    this.#released.resolve();
    this.#released = deferred();
  }

  overloaded(): RingtideError {
    return new RingtideError(
      "OVERLOADED",
      `the HTTP requests in progress on this node have reached their limit of ${bytesText(this.#limitBytes)}, which follows from memory_budget_bytes: retry later`,
    );
  }
}
