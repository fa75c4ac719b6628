import { bytesText, RingtideError } from "@ringtide/common";

/** Limits the bytes of request bodies that a node holds at once, over all its HTTP ports. */
export class BodyBudget {
  readonly #limitBytes: number;
  #usedBytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Throws OVERLOADED above the limit. A request that is alone may exceed it, or it could never succeed. */
  take(bytes: number, heldBytes: number): void {
    if (this.#usedBytes + bytes > this.#limitBytes && this.#usedBytes > heldBytes)
      throw new RingtideError(
        "OVERLOADED",
        `the HTTP requests in progress on this node have reached their limit of ${bytesText(this.#limitBytes)}, which follows from memory_budget_bytes: retry later`,
      );
    this.#usedBytes += bytes;
  }

  give(bytes: number): void {
    this.#usedBytes -= bytes;
  }
}
