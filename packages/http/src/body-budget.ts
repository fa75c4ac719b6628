import { bytesText, deferred, RingtideError } from "@ringtide/common";

/** Streamed bodies wait above this share of the limit, so that a write load leaves room for statements. */
const STREAM_SHARE = 1 / 2;
/** No large body starts above this share, so that those which are partly read have room to finish. */
const START_SHARE = 3 / 8;
/** Bodies of up to a 256th of the limit may use this share, so that large imports do not block sensors. */
const SMALL_STREAM_SHARE = 3 / 4;
const SMALL_BODY_SHARE = 1 / 256;
/**
 * This many streamed bodies may exceed that share. Otherwise bodies that are partly read could all wait for each other.
 * With two, one is parsed while the other is written.
 */
const MAX_EXEMPT = 2;

/** Limits the bytes of request bodies that a node holds at once, over all its HTTP ports. */
export class BodyBudget {
  readonly #limitBytes: number;
  /** The bytes that each exempt request took above the share. They do not count against other requests. */
  readonly #exempt = new Map<object, number>();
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
    const countedBytes = this.#countedBytes();
    if (countedBytes + bytes > this.#limitBytes && countedBytes > heldBytes) throw this.overloaded();
    this.#usedBytes += bytes;
  }

  /** Takes bytes for a streamed body. Returns false if the request must wait for `released` and try again. */
  takeStreamed(request: object, bytes: number, heldBytes: number, declaredBytes = 0): boolean {
    const countedBytes = this.#countedBytes();
    const isSmall = Math.max(declaredBytes, heldBytes + bytes) <= this.#limitBytes * SMALL_BODY_SHARE;
    const waitsToStart = !isSmall && heldBytes === 0 && countedBytes > this.#limitBytes * START_SHARE;
    if (waitsToStart || countedBytes + bytes > this.#limitBytes * (isSmall ? SMALL_STREAM_SHARE : STREAM_SHARE)) {
      if (this.#exempt.size >= MAX_EXEMPT && !this.#exempt.has(request)) return false;
      this.#exempt.set(request, (this.#exempt.get(request) ?? 0) + bytes);
    }
    this.#usedBytes += bytes;
    return true;
  }

  #countedBytes(): number {
    return this.#exempt.values().reduce((bytes, exemptBytes) => bytes - exemptBytes, this.#usedBytes);
  }

  give(request: object, bytes: number): void {
    if (bytes === 0) return;
    this.#usedBytes -= bytes;
    const exemptBytes = (this.#exempt.get(request) ?? 0) - bytes;
    if (exemptBytes > 0) this.#exempt.set(request, exemptBytes);
    else this.#exempt.delete(request);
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
