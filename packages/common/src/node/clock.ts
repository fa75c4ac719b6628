import type { Clock, Timer } from "../ports/index.ts";

/** The maximum delay of Node's timers. Longer timers fire immediately. */
const LONGEST_DELAY_MS = 2 ** 31 - 1;
/** How long interruptible work may block the event loop. */
const LONGEST_WORK_MS = 5;

/**
 * A timer that rearms itself if it fires early. That happens for delays above Node's limit, and because Node may fire a
 * timer up to 1 ms early.
 */
class SystemTimer implements Timer {
  readonly #dueMs: number;
  readonly #holdsProcess: boolean;
  #callback: (() => void) | undefined;
  #handle: NodeJS.Timeout | undefined;

  constructor(delayMs: number, callback: () => void, holdsProcess: boolean) {
    this.#dueMs = performance.now() + Math.max(0, delayMs);
    this.#holdsProcess = holdsProcess;
    this.#callback = callback;
    this.#arm();
  }

  #arm(): void {
    const leftMs = Math.min(Math.ceil(this.#dueMs - performance.now()), LONGEST_DELAY_MS);
    const handle = setTimeout(() => this.#fire(), Math.max(0, leftMs));
    this.#handle = this.#holdsProcess ? handle : handle.unref();
  }

  #fire(): void {
    if (performance.now() < this.#dueMs) {
      this.#arm();
      return;
    }
    const callback = this.#callback;
    this.cancel();
    callback?.();
  }

  cancel(): void {
    clearTimeout(this.#handle);
    this.#handle = undefined;
    this.#callback = undefined;
  }
}

function clockOf(holdsProcess: boolean): Clock {
  return {
    monotonicMs: () => performance.now(),
    wallMs: () => Date.now(),
    setTimer: (delayMs, callback) => new SystemTimer(delayMs, callback, holdsProcess),
    // Two immediates are needed. The first may run right after the sockets being read now, before timers and before
    // sockets that have become readable since. The second runs a full event loop iteration later.
    nextTurn(callback) {
      setImmediate(() => setImmediate(callback));
    },
    endOfTurn(callback) {
      setImmediate(callback);
    },
    shouldYield: (sinceMs) => performance.now() - sinceMs > LONGEST_WORK_MS,
  };
}

/** The machine's clocks and timers. A pending timer does not keep the process running. */
export const systemClock: Clock = clockOf(false);

/**
 * Like `systemClock`, but a pending timer keeps the process running. Use it when a caller awaits the timer's result.
 */
export const holdingClock: Clock = clockOf(true);
