import type { Clock } from "@ringtide/common";

/** The maximum lines about misbehaving peers that a port logs per `WINDOW_MS`. Metrics count every case. */
const MAX_LINES = 20;
const WINDOW_MS = 10_000;

/** Rate-limits log lines that peers can trigger, so that they cannot flood the log. */
export class LogLimit {
  readonly #clock: Clock;
  #windowStart = Number.NEGATIVE_INFINITY;
  #lines = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns true if one more line may be logged now. */
  take(): boolean {
    const now = this.#clock.monotonicMs();
    if (now - this.#windowStart > WINDOW_MS) {
      this.#windowStart = now;
      this.#lines = 0;
    }
    return ++this.#lines <= MAX_LINES;
  }
}
