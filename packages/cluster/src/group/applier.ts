import { asRingtideError, type Clock, RingtideError } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import type { Entry } from "@ringtide/raft";

/** The state that a group replicates. `apply` is synchronous and deterministic. If it throws, the replica stops. */
export interface StateMachine {
  apply(entry: Entry): ApplyOutcome;
  /** Memory is exhausted, and a running flush will free some. Until then a follower applies nothing. */
  readonly isFull: boolean;
  /** Like `isFull`, but a leader's headroom above the limit is used up too. Until then a leader keeps applying. */
  readonly isFullForLeader: boolean;
  /** The state is being split. Nothing is applied until that finishes. */
  readonly isSplitting: boolean;
}

export interface ApplierOptions {
  readonly name: string;
  readonly machine: Pick<StateMachine, "apply">;
  readonly clock: Clock;
  /** Checked before each entry. Returning true pauses the applier until a call to `proceed` finds it false. */
  readonly mustWait: () => boolean;
  readonly onOutcome: (entry: Entry, outcome: ApplyOutcome) => void;
  /** Called after each slice with the index of its last entry. */
  readonly onApplied: (index: number) => void;
  readonly onFailure: (error: RingtideError) => void;
}

/** Applies committed entries in order, in slices short enough not to block the event loop. */
export class Applier {
  readonly #options: ApplierOptions;
  #queue: Entry[] = [];
  #isRunning = false;
  #applied: number;
  /** Invalidates the slices that were scheduled before a reset. */
  #generation = 0;
  readonly #waiters = new AppliedWaiters();

  constructor(options: ApplierOptions, applied: number) {
    this.#options = options;
    this.#applied = applied;
  }

  get applied(): number {
    return this.#applied;
  }

  enqueue(entries: readonly Entry[]): void {
    for (const entry of entries) this.#queue.push(entry);
    this.proceed();
  }

  /** Like `enqueue`, but first lets pending microtasks run, such as the start of a log write. */
  enqueueBehind(entries: readonly Entry[]): void {
    for (const entry of entries) this.#queue.push(entry);
    void Promise.resolve().then(() => this.proceed());
  }

  /** Applies queued entries, unless `mustWait` forbids it. */
  proceed(): void {
    if (!this.#isRunning && this.#queue.length > 0) this.#slice(this.#generation);
  }

  /** Drops the queued entries. `applied` is the new position when the state machine was replaced. */
  reset(applied = this.#applied): void {
    this.#queue = [];
    this.#isRunning = false;
    this.#generation++;
    this.#reached(applied);
  }

  /** Resolves once the index is applied. Rejects if the signal aborts or `stop` is called first. */
  whenApplied(index: number, signal: AbortSignal): Promise<void> {
    return this.#applied >= index ? Promise.resolve() : this.#waiters.wait(index, signal);
  }

  /** Stops applying and rejects all waiting callers. */
  stop(reason: RingtideError): void {
    this.reset();
    this.#waiters.failAll(reason);
  }

  #slice(generation: number): void {
    if (generation !== this.#generation) return;
    const { clock, machine, mustWait, onOutcome, onFailure, name } = this.#options;
    const startedMs = clock.monotonicMs();
    let done = 0;
    try {
      for (const entry of this.#queue) {
        if (mustWait()) break;
        onOutcome(entry, machine.apply(entry));
        done++;
        if (clock.shouldYield(startedMs)) break;
      }
    } catch (error) {
      const cause = asRingtideError(error);
      const message = `${name} cannot apply entry ${this.#queue[done]?.index}: ${cause.message}`;
      this.reset();
      onFailure(new RingtideError("GROUP_STOPPED", message, { cause }));
      return;
    }
    const last = this.#queue[done - 1];
    this.#queue.splice(0, done);
    if (last !== undefined) this.#reached(last.index);
    this.#isRunning = this.#queue.length > 0 && !mustWait();
    if (this.#isRunning) clock.nextTurn(() => this.#slice(generation));
  }

  #reached(index: number): void {
    if (index === this.#applied) return;
    this.#applied = index;
    this.#options.onApplied(index);
    this.#waiters.appliedTo(index);
  }
}

interface Waiter {
  readonly index: number;
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

/** Callers that wait until this replica has applied an index. */
class AppliedWaiters {
  readonly #waiters = new Set<Waiter>();

  /** Rejects with the signal's reason if the signal aborts first. */
  wait(index: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal.aborted) {
        reject(signal.reason);
        return;
      }
      const leave = () => {
        this.#waiters.delete(waiter);
        signal.removeEventListener("abort", onAbort);
      };
      const onAbort = () => {
        leave();
        reject(signal.reason);
      };
      const waiter = {
        index,
        resolve: () => {
          leave();
          resolve();
        },
        reject: (reason: unknown) => {
          leave();
          reject(reason);
        },
      };
      this.#waiters.add(waiter);
      signal.addEventListener("abort", onAbort, { once: true });
    });
  }

  appliedTo(index: number): void {
    for (const waiter of this.#waiters) if (waiter.index <= index) waiter.resolve();
  }

  failAll(error: Error): void {
    for (const waiter of this.#waiters) waiter.reject(error);
  }
}
