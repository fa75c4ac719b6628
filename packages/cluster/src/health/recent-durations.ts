import type { Clock } from "@ringtide/common";

const MAX_SAMPLES = 15;
/** Shorter than the time after which a node counts as slow, so that a single slow call never makes it so. */
const MAX_AGE_MS = 5000;

/** The last few durations of an operation. */
export class RecentDurations {
  readonly #clock: Clock;
  readonly #durationsMs = new Float64Array(MAX_SAMPLES);
  readonly #endsMs = new Float64Array(MAX_SAMPLES).fill(Number.NEGATIVE_INFINITY);
  #next = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records an operation that began at this monotonic time and has just ended. */
  addSince(startMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#durationsMs[this.#next] = Math.max(0, nowMs - startMs);
    this.#endsMs[this.#next] = nowMs;
    this.#next = (this.#next + 1) % MAX_SAMPLES;
  }

  /** Undefined if no operation has ended recently, like `shortestMs`. */
  medianMs(): number | undefined {
    const sorted = this.#sorted();
    return sorted[(sorted.length - 1) >> 1];
  }

  shortestMs(): number | undefined {
    return this.#sorted()[0];
  }

  #sorted(): Float64Array {
    const oldestMs = this.#clock.monotonicMs() - MAX_AGE_MS;
    return this.#durationsMs.filter((_, at) => (this.#endsMs[at] as number) >= oldestMs).sort();
  }
}
