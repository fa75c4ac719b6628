import type { Clock } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";

/** A clock whose timers fire immediately. Each advances the clock by its delay. `waits` lists the requested delays. */
export class HastyClock implements Clock {
  readonly waits: number[] = [];
  /** Called with the number of waits so far, before each timer fires. */
  onWait: (count: number) => void = () => undefined;
  readonly #isStill: boolean;
  readonly #lookMs: number;
  #skippedMs = 0;

  /**
   * With `isStill`, only timers advance the clock, so the machine's speed does not matter. With `lookMs`, each reading
   * advances it by that much, as if all work took time.
   */
  constructor({ isStill = false, lookMs = 0 } = {}) {
    this.#isStill = isStill;
    this.#lookMs = lookMs;
  }

  monotonicMs(): number {
    this.#skippedMs += this.#lookMs;
    return (this.#isStill ? 0 : systemClock.monotonicMs()) + this.#skippedMs;
  }

  wallMs(): number {
    return systemClock.wallMs();
  }

  setTimer(delayMs: number, callback: () => void) {
    this.waits.push(delayMs);
    const count = this.waits.length;
    return systemClock.setTimer(0, () => {
      this.#skippedMs += delayMs;
      this.onWait(count);
      callback();
    });
  }

  endOfTurn(callback: () => void): void {
    systemClock.endOfTurn(callback);
  }

  nextTurn(callback: () => void): void {
    systemClock.nextTurn(callback);
  }

  shouldYield(): boolean {
    return false;
  }
}
