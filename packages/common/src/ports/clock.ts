/** A pending callback; `cancel` is idempotent and harmless after the callback ran. */
export interface Timer {
  cancel(): void;
}

/** The only source of time outside the adapters. */
export interface Clock {
  /** Monotonic time in fractional milliseconds, for timeouts, leases and measurements. */
  monotonicMs(): number;
  /** Wall-clock milliseconds since 1970-01-01T00:00Z. It can jump, so do not use it to measure durations. */
  wallMs(): number;
  /** Runs `callback` once, at least `delayMs` from now. A pending timer does not keep the process alive. */
  setTimer(delayMs: number, callback: () => void): Timer;
  /** Runs `callback` after the currently readable sockets have been read (one event loop iteration). */
  nextTurn(callback: () => void): void;
  /**
   * Runs `callback` after the I/O events of the current event loop iteration, which is useful for batching. It runs
   * sooner and is cheaper than `nextTurn`, but due timers may not have fired yet.
   */
  endOfTurn(callback: () => void): void;
  /** True if work that started at `sinceMs` (monotonic) has blocked the event loop long enough and should yield. */
  shouldYield(sinceMs: number): boolean;
}

/** Resolves after `delayMs`; rejects with the signal's reason when it aborts first. */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) {
      reject(signal.reason);
      return;
    }
    const onAbort = () => {
      timer.cancel();
      reject(signal?.reason);
    };
    const timer = clock.setTimer(delayMs, () => {
      signal?.removeEventListener("abort", onAbort);
      resolve();
    });
    signal?.addEventListener("abort", onAbort, { once: true });
  });
}

/** Yields to the event loop: sockets are read and timers fire before the promise resolves. */
export function yieldTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.nextTurn(resolve));
}
