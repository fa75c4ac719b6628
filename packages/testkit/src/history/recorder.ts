import { assert, RingtideError } from "@ringtide/common";
import type { Operation, OperationKind } from "./operation.ts";

/** An operation takes about 100 bytes. */
const DEFAULT_MAX_OPERATIONS = 2_000_000;

/** Returns strictly ascending times, so that consecutive events never look concurrent. */
class EventClock {
  readonly #nowNs: () => number;
  #lastNs = -1;

  constructor(nowNs: () => number) {
    this.#nowNs = nowNs;
  }

  /** The time of the last event. */
  get lastNs(): number {
    return this.#lastNs;
  }

  next(): number {
    this.#lastNs = Math.max(Math.floor(this.#nowNs()), this.#lastNs + 1);
    return this.#lastNs;
  }
}

/**
 * An operation that was sent. It can be ended once. When it never ends, the outcome of a write or delete is unknown,
 * and a read had no effect.
 */
export class PendingOperation {
  readonly #clock: EventClock;
  readonly #begun: Operation;
  #ended: Operation | undefined;
  #settled = false;

  constructor(clock: EventClock, begun: Operation) {
    this.#clock = clock;
    this.#begun = begun;
  }

  /** The operation with its outcome so far. */
  get operation(): Operation {
    if (this.#ended !== undefined || this.#begun.op !== "read") return this.#ended ?? this.#begun;
    return { ...this.#begun, return: this.#clock.lastNs, ok: false };
  }

  /** Records the response. `value` is what a read found, or null for nothing. Writes and deletes ignore it. */
  done(value: number | null = null): void {
    this.#settle();
    const found = this.#begun.op === "read" ? { value } : {};
    this.#ended = { ...this.#begun, ...found, return: this.#clock.next() };
  }

  /**
   * The operation may have taken effect, may do so later, or never. Not for reads: a read without an answer has failed.
   */
  unknown(): void {
    assert(this.#begun.op !== "read", "a read cannot have an unknown outcome");
    this.#settle();
  }

  /** The operation had no effect and will have none: a refused write or delete, or a read without an answer. */
  failed(): void {
    this.#settle();
    this.#ended = { ...this.#begun, return: this.#clock.next(), ok: false };
  }

  #settle(): void {
    assert(!this.#settled, `an operation on ${this.#begun.key} ends once`);
    this.#settled = true;
  }
}

/** Records what clients do, in the order of their calls. `begin` refuses operations once the history is full. */
export class HistoryRecorder {
  readonly #clock: EventClock;
  readonly #maxOperations: number;
  readonly #pending: PendingOperation[] = [];

  /** `nowNs` gives monotonic time since the run began. */
  constructor(nowNs: () => number, maxOperations = DEFAULT_MAX_OPERATIONS) {
    this.#clock = new EventClock(nowNs);
    this.#maxOperations = maxOperations;
  }

  get size(): number {
    return this.#pending.length;
  }

  /** Call this just before the request is sent. `value` is the value of a write, and null otherwise. */
  begin(client: number, op: OperationKind, key: string, value: number | null): PendingOperation {
    assert((op === "write") === (value !== null), `a ${op} of ${key} with value ${value}`);
    if (this.#pending.length >= this.#maxOperations)
      throw new RingtideError("OVERLOADED", `the history is full: it holds ${this.#maxOperations} operations`);
    const pending = new PendingOperation(this.#clock, {
      client,
      op,
      key,
      value,
      call: this.#clock.next(),
      return: null,
    });
    this.#pending.push(pending);
    return pending;
  }

  /** Returns all operations so far. Pending writes and deletes have an unknown outcome; pending reads have failed. */
  operations(): Operation[] {
    return this.#pending.map((pending) => pending.operation);
  }
}
