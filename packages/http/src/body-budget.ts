import { bytesText, deferred, RingtideError, UserShares } from "@ringtide/common";

/** Streamed bodies wait above this share of the limit, so that a write load leaves room for statements. */
const STREAM_SHARE = 1 / 2;
/** No large body starts above this share, so that those which are partly read have room to finish. */
const START_SHARE = 3 / 8;
/** Bodies of up to a 256th of the limit may use this share, so that large imports do not block sensors. */
const SMALL_STREAM_SHARE = 3 / 4;
const SMALL_BODY_SHARE = 1 / 256;
/**
 * This many streamed bodies may exceed that share. Otherwise bodies that are partly read could all wait for each other.
 * With two, one is parsed while the other is written. One more may do so for a user who has none of them.
 */
const MAX_EXEMPT = 2;

/** A request. Its user must not change while it holds bytes. */
interface BodyHolder {
  readonly user: string;
}

/**
 * Limits the bytes of request bodies that a node holds at once, over all its HTTP ports. At each limit, the user who holds
 * most waits or is refused first.
 */
export class BodyBudget {
  readonly #limitBytes: number;
  /** The bytes that each exempt request took above the share. They do not count against other requests. */
  readonly #exempt = new Map<BodyHolder, number>();
  /** All other bytes. */
  readonly #counted = new UserShares();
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
  take({ user }: BodyHolder, bytes: number, bufferedBytes: number): void {
    const counted = this.#counted;
    if (counted.exceeds(user, bytes, this.#limitBytes) && counted.total > bufferedBytes) throw this.overloaded();
    counted.add(user, bytes);
    this.#usedBytes += bytes;
  }

  /** Takes bytes for a streamed body. Returns false if the request must wait for `released` and try again. */
  takeStreamed(request: BodyHolder, bytes: number, bufferedBytes: number, declaredBytes = 0): boolean {
    const { user } = request;
    const counted = this.#counted;
    const isSmall = Math.max(declaredBytes, bufferedBytes + bytes) <= this.#limitBytes * SMALL_BODY_SHARE;
    const waitsToStart = !isSmall && bufferedBytes === 0 && counted.exceeds(user, 0, this.#limitBytes * START_SHARE);
    if (
      waitsToStart ||
      counted.exceeds(user, bytes, this.#limitBytes * (isSmall ? SMALL_STREAM_SHARE : STREAM_SHARE))
    ) {
      if (!this.#mayBeExempt(request)) return false;
      this.#exempt.set(request, (this.#exempt.get(request) ?? 0) + bytes);
    } else counted.add(user, bytes);
    this.#usedBytes += bytes;
    return true;
  }

  #mayBeExempt(request: BodyHolder): boolean {
    const exempt = this.#exempt;
    if (exempt.size < MAX_EXEMPT || exempt.has(request)) return true;
    return exempt.size === MAX_EXEMPT && !exempt.keys().some(({ user }) => user === request.user);
  }

  give(request: BodyHolder, bytes: number): void {
    if (bytes === 0) return;
    this.#usedBytes -= bytes;
    const exemptBytes = (this.#exempt.get(request) ?? 0) - bytes;
    if (exemptBytes > 0) this.#exempt.set(request, exemptBytes);
    else {
      this.#exempt.delete(request);
      this.#counted.add(request.user, exemptBytes);
    }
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
