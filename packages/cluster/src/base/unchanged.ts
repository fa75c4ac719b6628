import type { Clock } from "@ringtide/common";

/** Measures how long a number has been unchanged. */
export class Unchanged {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #value = 0;
  #sinceMs = 0;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Records the current value, and returns for how long it has been the same. */
  forMs(value: number): number {
    const nowMs = this.#clock.monotonicMs();
    if (value !== this.#value) {
      this.#value = value;
      this.#sinceMs = nowMs;
    }
    return nowMs - this.#sinceMs;
  }
}
