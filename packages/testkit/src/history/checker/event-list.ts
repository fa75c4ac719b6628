/** The time span in which an operation takes effect. */
export interface Interval {
  readonly call: number;
  readonly return: number;
}

const HEAD = 0;

/**
 * The calls and returns of all operations that are not linearized yet, in the order of time, as a doubly linked list
 * (Lowe, section 3.1). The calls before the first return are the candidates for the next operation.
 *
 * The number of an event is its position in time. Events at the same moment count as concurrent, so calls come before
 * returns.
 */
export class EventList {
  readonly #operations: readonly Interval[];
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** For each event its operation i: the number i for its call, −1 − i for its return. */
  readonly #owner: Int32Array;
  readonly #callOf: Int32Array;
  readonly #returnOf: Int32Array;

  /** `operations` must be in the order of their calls. */
  constructor(operations: readonly Interval[]) {
    this.#operations = operations;
    const size = 2 * operations.length + 1;
    this.#next = Int32Array.from({ length: size }, (_, event) => (event + 1) % size);
    this.#previous = Int32Array.from({ length: size }, (_, event) => (event + size - 1) % size);
    this.#owner = new Int32Array(size);
    this.#callOf = new Int32Array(operations.length);
    this.#returnOf = new Int32Array(operations.length);
    const returns = operations.map((_, i) => i).sort((a, b) => returnAt(operations, a) - returnAt(operations, b));
    let event = HEAD;
    let returned = 0;
    const addReturns = (before: number): void => {
      for (let i = returns[returned]; i !== undefined && returnAt(operations, i) < before; i = returns[++returned]) {
        this.#owner[++event] = -1 - i;
        this.#returnOf[i] = event;
      }
    };
    operations.forEach(({ call }, i) => {
      addReturns(call);
      this.#owner[++event] = i;
      this.#callOf[i] = event;
    });
    addReturns(Number.POSITIVE_INFINITY);
  }

  /** The event after `event`. 0 stands for the head of the list. */
  after(event: number): number {
    return this.#next[event] as number;
  }

  callOf(operation: number): number {
    return this.#callOf[operation] as number;
  }

  /** Returns the operation whose call this event is. Undefined for a return. */
  callee(event: number): number | undefined {
    const owner = this.#owner[event] as number;
    return owner >= 0 && event !== HEAD ? owner : undefined;
  }

  timeOfReturn(event: number): number {
    return returnAt(this.#operations, -1 - (this.#owner[event] as number));
  }

  /** Removes the call and the return of an operation. */
  lift(operation: number): void {
    this.#unlink(this.#callOf[operation] as number);
    this.#unlink(this.#returnOf[operation] as number);
  }

  /** Puts back the operation that was removed last. */
  restore(operation: number): void {
    this.#relink(this.#returnOf[operation] as number);
    this.#relink(this.#callOf[operation] as number);
  }

  #unlink(event: number): void {
    const next = this.#next[event] as number;
    const previous = this.#previous[event] as number;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  #relink(event: number): void {
    this.#next[this.#previous[event] as number] = event;
    this.#previous[this.#next[event] as number] = event;
  }
}

function returnAt(operations: readonly Interval[], i: number): number {
  return operations[i]?.return ?? 0;
}
