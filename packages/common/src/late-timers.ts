import type { Clock, Timer } from "./ports/index.ts";

/** How long a timer waits before it gets a timer of the clock. */
const START_WITHIN_MS = 50;

class LateTimer implements Timer {
  readonly #dueMs: number;
  #callback: (() => void) | undefined;
  #started: Timer | undefined;

  constructor(dueMs: number, callback: () => void) {
    this.#dueMs = dueMs;
    this.#callback = callback;
  }

  start(clock: Clock): void {
    if (this.#callback === undefined) return;
    this.#started = clock.setTimer(Math.max(0, this.#dueMs - clock.monotonicMs()), this.#callback);
  }

  cancel(): void {
    this.#callback = undefined;
    this.#started?.cancel();
  }
}

/**
 * Returns a clock for work that usually ends long before its time limits. Its timers fire when those of `clock` would, but
 * the ones that are canceled early share a single timer of `clock`.
 */
export function withLateTimers(clock: Clock): Clock {
  const waiting: LateTimer[] = [];
  const startWaiting = (): void => {
    for (const timer of waiting.splice(0)) timer.start(clock);
  };
  return {
    monotonicMs: clock.monotonicMs.bind(clock),
    wallMs: clock.wallMs.bind(clock),
    nextTurn: clock.nextTurn.bind(clock),
    endOfTurn: clock.endOfTurn.bind(clock),
    shouldYield: clock.shouldYield.bind(clock),
    setTimer(delayMs, callback) {
      if (delayMs <= START_WITHIN_MS) return clock.setTimer(delayMs, callback);
      const timer = new LateTimer(clock.monotonicMs() + delayMs, callback);
      if (waiting.push(timer) === 1) clock.setTimer(START_WITHIN_MS, startWaiting);
      return timer;
    },
  };
}
