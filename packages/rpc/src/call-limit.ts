import { deferred, msText, RingtideError } from "@ringtide/common";
import { MAX_TIMER_MS } from "./settings.ts";

export interface CallOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

/** The time limit of a call. */
export class CallLimit {
  /** Rejects with NET_TIMEOUT when the limit expires, and with the signal's reason when the signal aborts. */
  readonly reached: Promise<never>;
  readonly #signal: AbortSignal | undefined;
  readonly #timer: NodeJS.Timeout;
  readonly #onAbort: () => void;

  constructor(peer: string, { timeoutMs, signal }: CallOptions) {
    signal?.throwIfAborted();
    const { promise, reject } = deferred<never>();
    promise.catch(() => undefined); // not unhandled: the caller races it
    this.reached = promise;
    this.#timer = setTimeout(
      () => reject(new RingtideError("NET_TIMEOUT", `${peer} did not answer within ${msText(timeoutMs)}`)),
      Math.min(timeoutMs, MAX_TIMER_MS),
    );
    this.#signal = signal;
    this.#onAbort = () => reject(signal?.reason);
    signal?.addEventListener("abort", this.#onAbort, { once: true });
  }

  /** Releases the timer and the abort listener. */
  end(): void {
    clearTimeout(this.#timer);
    this.#signal?.removeEventListener("abort", this.#onAbort);
  }
}
