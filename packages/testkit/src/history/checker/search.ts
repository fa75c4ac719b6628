import { Bitset } from "./bitset.ts";
import { EventList } from "./event-list.ts";
import { NOTHING, type RegisterHistory, type RegisterOperation } from "./register-history.ts";

export type Verdict = "linearizable" | "violated" | "undecided";

/** A move: an operation (≥ 0), the next optional delete, or none. */
const OPTIONAL_DELETE = -1;
const NONE = -2;
/** Stands for every value that no remaining read has seen: all of them are equivalent. */
const UNREAD = -1;

/** One linearized operation, with what is needed to undo it. */
interface Step {
  readonly move: number;
  readonly valueBefore: number;
  /** True when no other move had to be tried here. */
  readonly forced: boolean;
}

/**
 * Searches for an order in which a register gives the answers that the clients saw.
 *
 * This is Wing and Gong's search over the operations that may come next. It uses Lowe's list of events, and his memory
 * of configurations (the set of linearized operations, and the value) that led nowhere. Every value is written only
 * once, which removes most choices:
 * - A read of the current value may always come next, because it changes nothing.
 * - When nobody will read the current value any more, a write whose value nobody will read may always come next.
 * - A value with remaining reads must not be overwritten.
 * - Optional deletes are interchangeable after their calls. They are taken in the order of their calls, and only where
 *   a read of nothing needs one. A configuration reached with fewer optional deletes covers the same one reached with
 *   more.
 */
export class RegisterSearch {
  readonly #operations: readonly RegisterOperation[];
  readonly #optionalDeletes: readonly number[];
  readonly #events: EventList;
  readonly #linearized: Bitset;
  /** Number of remaining reads of each value. */
  readonly #readsLeft: Int32Array;
  /** For each configuration, the smallest number of optional deletes with which it was reached. */
  readonly #visited = new Map<string, number>();
  readonly #steps: Step[] = [];
  #value = NOTHING;
  #linearizedCount = 0;
  #optionalUsed = 0;

  constructor({ operations, optionalDeletes, valueCount }: RegisterHistory) {
    this.#operations = operations;
    this.#optionalDeletes = optionalDeletes;
    this.#events = new EventList(operations);
    this.#linearized = new Bitset(operations.length);
    this.#readsLeft = new Int32Array(valueCount);
    for (const { isRead, value } of operations) if (isRead) this.#readsLeft[value] = this.#left(value) + 1;
  }

  /** Returns "undecided" after `maxSteps`. */
  run(maxSteps: number): Verdict {
    let next = this.#first();
    for (let steps = 0; this.#linearizedCount < this.#operations.length; steps++) {
      if (steps === maxSteps) return "undecided";
      if (next.move !== NONE) {
        this.#linearize(next);
        next = this.#isNew() ? this.#first() : this.#takeBack();
      } else if (this.#steps.length > 0) {
        next = this.#takeBack();
      } else {
        return "violated";
      }
    }
    return "linearizable";
  }

  #left(value: number): number {
    return this.#readsLeft[value] as number;
  }

  /** The first move to try in the current configuration. */
  #first(): Step {
    const isUnread = this.#left(this.#value) === 0;
    for (let event = this.#events.after(0); ; event = this.#events.after(event)) {
      const move = this.#events.callee(event);
      if (move === undefined) break;
      const { isRead, value } = this.#operations[move] as RegisterOperation;
      const forced = isRead ? value === this.#value : isUnread && this.#left(value) === 0;
      if (forced) return this.#step(move, true);
    }
    if (!isUnread && this.#value !== NOTHING) return this.#step(NONE, true);
    return this.#choice(0);
  }

  /** The first write or delete called after `event`, or else an optional delete. */
  #choice(after: number): Step {
    for (let event = this.#events.after(after); ; event = this.#events.after(event)) {
      const move = this.#events.callee(event);
      if (move === undefined) return this.#step(this.#helpsToDelete(event) ? OPTIONAL_DELETE : NONE, false);
      if (!(this.#operations[move] as RegisterOperation).isRead) return this.#step(move, false);
    }
  }

  #step(move: number, forced: boolean): Step {
    return { move, valueBefore: this.#value, forced };
  }

  /** True if an optional delete was called before the first return, and an empty read needs it. */
  #helpsToDelete(firstReturn: number): boolean {
    const call = this.#optionalDeletes[this.#optionalUsed];
    if (call === undefined || this.#value === NOTHING || call > this.#events.timeOfReturn(firstReturn)) return false;
    for (let event = this.#events.after(0); event !== firstReturn; event = this.#events.after(event)) {
      const { isRead, value } = this.#operations[this.#events.callee(event) as number] as RegisterOperation;
      if (isRead && value === NOTHING) return true;
    }
    return false;
  }

  #linearize(step: Step): void {
    const { move } = step;
    this.#steps.push(step);
    if (move === OPTIONAL_DELETE) {
      this.#optionalUsed++;
      this.#value = NOTHING;
      return;
    }
    const { isRead, value } = this.#operations[move] as RegisterOperation;
    if (isRead) this.#readsLeft[value] = this.#left(value) - 1;
    this.#value = value;
    this.#linearized.add(move);
    this.#linearizedCount++;
    this.#events.lift(move);
  }

  /** Undoes the last step. Returns the next move to try instead. */
  #takeBack(): Step {
    const { move, valueBefore, forced } = this.#steps.pop() as Step;
    this.#value = valueBefore;
    if (move === OPTIONAL_DELETE) {
      this.#optionalUsed--;
      return this.#step(NONE, false);
    }
    this.#events.restore(move);
    this.#linearizedCount--;
    this.#linearized.delete(move);
    const { isRead, value } = this.#operations[move] as RegisterOperation;
    if (isRead) this.#readsLeft[value] = this.#left(value) + 1;
    return forced ? this.#step(NONE, false) : this.#choice(this.#events.callOf(move));
  }

  /**
   * True unless the configuration was reached before with as few optional deletes. All operations before the first
   * remaining one are linearized, so the key leaves them out.
   */
  #isNew(): boolean {
    const front = this.#events.callee(this.#events.after(0)) ?? this.#operations.length;
    const value = this.#left(this.#value) === 0 ? UNREAD : this.#value;
    const configuration = `${value}/${front}/${this.#linearized.keyFrom(front, this.#linearizedCount - front)}`;
    const used = this.#visited.get(configuration);
    if (used !== undefined && used <= this.#optionalUsed) return false;
    this.#visited.set(configuration, this.#optionalUsed);
    return true;
  }
}
