import { assert, type Clock } from "@ringtide/common";

/**
 * Defers the work of a node's groups to the end of the current event loop iteration, so that all their messages to one
 * peer are sent as one.
 */
export class TurnQueue {
  readonly #clock: Clock;
  #proposer: (() => void) | undefined;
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
  setProposer(run: () => void): void {
    assert(this.#proposer === undefined, "one proposer waits at a time");
    this.#proposer = run;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.endOfTurn(() => this.#run());
  }

  #run(): void {
    while (this.#proposer !== undefined) {
      const propose = this.#proposer;
      this.#proposer = undefined;
      propose();
    }
    const due = this.#due;
    this.#due = [];
    this.#isScheduled = false;
    for (const each of due) each();
  }
}
