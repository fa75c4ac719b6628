import type { Clock } from "@ringtide/common";

/**
 * Work of a node's groups for the end of this turn of the main loop. Doing it together lets the messages of all groups
 * to one peer leave as one.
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
