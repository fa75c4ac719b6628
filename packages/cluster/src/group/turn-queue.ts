import type { Clock } from "@ringtide/common";

/**
 * Defers the work of a node's groups to the end of the current event loop iteration, so that all their messages to one
 * peer are sent as one.
 */
export class TurnQueue {
  readonly #clock: Clock;
  #due: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `run` must not throw. */
  add(run: () => void): void {
    this.#due.push(run);
    if (this.#due.length > 1) return;
    this.#clock.endOfTurn(() => {
      const due = this.#due;
      this.#due = [];
      for (const each of due) each();
    });
  }
}
