import type { Clock } from "@ringtide/common";

/**
 * Defers the work of a node's groups to the end of the current event loop iteration, so that all their messages to one
 * peer are sent as one.
 */
export class TurnQueue {
  readonly #clock: Clock;
  readonly #proposers: (() => void)[] = [];
  #due: (() => void)[] = [];
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `run` must not throw. */
  add(run: () => void): void {
    this.#due.push(run);
    this.#schedule();
  }

  /** Like `add`, but runs before the groups' work, so that what it proposes needs no further iteration. */
  addProposer(run: () => void): void {
    this.#proposers.push(run);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.endOfTurn(() => this.#run());
  }

  #run(): void {
    for (let propose = this.#proposers.pop(); propose !== undefined; propose = this.#proposers.pop()) propose();
    const due = this.#due;
    this.#due = [];
    this.#isScheduled = false;
    for (const each of due) each();
  }
}
