import type { Clock } from "@ringtide/common";

/** Shares one result among all callers for a while, so that its cost does not grow with the number of viewers. */
export class Shared<T> {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #maxAgeMs: number;
  readonly #load: () => Promise<T>;
  #result: Promise<T> | undefined;
  #expiresMs = Number.NEGATIVE_INFINITY;

  /** The age counts from the start of `load`. A failure is shared too, so that viewers do not multiply it. */
  constructor(clock: Pick<Clock, "monotonicMs">, maxAgeMs: number, load: () => Promise<T>) {
    this.#clock = clock;
    this.#maxAgeMs = maxAgeMs;
    this.#load = load;
  }

  get(): Promise<T> {
    const nowMs = this.#clock.monotonicMs();
    if (this.#result === undefined || nowMs >= this.#expiresMs) {
      this.#expiresMs = Number.POSITIVE_INFINITY;
      this.#result = this.#load().finally(() => {
        this.#expiresMs = nowMs + this.#maxAgeMs;
      });
    }
    return this.#result;
  }
}
