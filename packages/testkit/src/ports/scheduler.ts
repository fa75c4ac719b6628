import { EventHeap } from "./event-heap.ts";
import { Owner, SimEvent } from "./owner.ts";
import { TraceHash } from "./trace-hash.ts";

/** Number of events that run in one iteration of the real event loop. */
const BATCH = 256;

/** More events than this at one moment mean a loop in which no time passes. */
const MAX_EVENTS_AT_ONCE = 1_000_000;

/** An event that has run, as hooks see it. */
export interface Step {
  readonly atMs: number;
  readonly owner: Owner;
  readonly label: string;
}

interface Goal {
  readonly untilMs: number;
  readonly holds: (() => boolean) | undefined;
  /** If true, an empty queue waits for outside events instead of ending the run. */
  readonly waits: boolean;
  readonly resolve: (reached: boolean) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Keeps virtual time and the single queue of all events.
 *
 * One event runs, then all promise reactions that follow from it, then the next event. To get this order, each event
 * runs in its own `setImmediate` callback; Node.js runs the reactions between two of them.
 */
export class Scheduler {
  readonly trace = new TraceHash();
  /** Called after each event and the reactions that followed from it. An exception ends the run. */
  readonly onStep: ((step: Step) => void)[] = [];
  /**
   * Called with an exception from an event. Returns true if the exception is dealt with, for example because it killed
   * a node; otherwise the run ends.
   */
  onUncaught: ((error: unknown, owner: Owner) => boolean) | undefined;
  readonly #heap = new EventHeap();
  readonly #step = () => this.#turn();
  #nowMs = 0;
  #owners = 0;
  #events = 0;
  #momentBegan = 0;
  #scheduled = 0;
  #queued = 0;
  #goal: Goal | undefined;
  #last: SimEvent | undefined;

  /** Virtual time since the start of the world. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** Number of events that have run. */
  get eventCount(): number {
    return this.#events;
  }

  owner(name: string): Owner {
    return new Owner(this, name, this.#owners++);
  }

  schedule(atMs: number, owner: Owner, label: string, run: () => void): SimEvent {
    const event = new SimEvent(atMs, this.#scheduled++, owner, label, run);
    if (owner.isAlive) this.#heap.push(event);
    else event.cancel();
    return event;
  }

  /** Puts back an event that was taken out but did not run. It is due now. */
  postpone(event: SimEvent): void {
    event.atMs = this.#nowMs;
    event.number = this.#scheduled++;
    this.#heap.push(event);
  }

  /** Runs all events up to `untilMs`. Rejects with an exception from an event or from `onStep`. */
  async run(untilMs: number): Promise<void> {
    await this.#start(untilMs, undefined, false);
  }

  /**
   * Runs until `holds` returns true after an event. Resolves with false when `limitMs` is reached or no event is left.
   */
  runUntil(holds: () => boolean, limitMs: number): Promise<boolean> {
    return this.#start(limitMs, holds, false);
  }

  /**
   * Runs until `work` has settled, and returns its result. Fails when `limitMs` is reached or no event is left before
   * that.
   */
  async runFor<T>(work: Promise<T>, limitMs: number): Promise<T> {
    let settled = false;
    const settle = () => {
      settled = true;
    };
    work.then(settle, settle);
    if (!(await this.runUntil(() => settled, limitMs)))
      throw new Error(`not done at ${this.#nowMs.toFixed(3)} ms: ${this.#heap.size} events are left`);
    return await work;
  }

  /** Keeps running while a test waits in real time. Returns a function that stops this. */
  pump(onError: (error: unknown) => void): () => void {
    this.#start(Number.POSITIVE_INFINITY, undefined, true).catch(onError);
    return () => this.#finish(true);
  }

  #start(untilMs: number, holds: (() => boolean) | undefined, waits: boolean): Promise<boolean> {
    if (this.#goal !== undefined) throw new Error("the scheduler is already running");
    return new Promise((resolve, reject) => {
      this.#goal = { untilMs, holds, waits, resolve, reject };
      this.#queueTurns();
    });
  }

  #queueTurns(): void {
    const count = this.#goal?.waits ? 1 + Math.min(this.#heap.size, BATCH) : BATCH;
    for (; this.#queued < count; this.#queued++) setImmediate(this.#step);
  }

  #finish(reached: boolean): void {
    const goal = this.#goal;
    this.#goal = undefined;
    goal?.resolve(reached);
  }

  /** Runs the next event. Callbacks left over from a finished run do nothing. */
  #turn(): void {
    this.#queued--;
    const goal = this.#goal;
    if (goal === undefined) return;
    try {
      this.#reportLast();
      if (goal.holds?.()) this.#finish(true);
      else this.#runNext(goal);
    } catch (error) {
      this.#goal = undefined;
      goal.reject(error);
    }
    if (this.#queued === 0 && this.#goal !== undefined) this.#queueTurns();
  }

  #reportLast(): void {
    const last = this.#last;
    this.#last = undefined;
    if (last !== undefined) for (const hook of this.onStep) hook(last);
  }

  #runNext(goal: Goal): void {
    const heap = this.#heap;
    for (let event = heap.peek(); event !== undefined; event = heap.peek()) {
      if (event.atMs > goal.untilMs) break;
      heap.pop();
      const { run, owner } = event;
      if (run === undefined || !owner.isAlive) continue;
      this.#moveTo(event.atMs);
      if (owner.isPaused) {
        owner.hold(event);
        continue;
      }
      event.run = undefined;
      this.#runOne(event, run);
      return;
    }
    if (goal.waits) return;
    if (goal.untilMs < Number.POSITIVE_INFINITY && (heap.size > 0 || goal.holds === undefined))
      this.#nowMs = Math.max(this.#nowMs, goal.untilMs);
    this.#finish(goal.holds === undefined);
  }

  #moveTo(atMs: number): void {
    if (atMs > this.#nowMs) {
      this.#nowMs = atMs;
      this.#momentBegan = this.#events;
    } else if (this.#events - this.#momentBegan > MAX_EVENTS_AT_ONCE) {
      throw new Error(`time stands still at ${atMs} ms: ${MAX_EVENTS_AT_ONCE} events`);
    }
  }

  #runOne(event: SimEvent, run: () => void): void {
    this.#events++;
    this.trace.number(event.atMs);
    this.trace.integer(event.owner.id);
    this.#last = event;
    try {
      run();
    } catch (error) {
      if (this.onUncaught?.(error, event.owner)) return;
      const when = `${event.label} of ${event.owner.name} at ${event.atMs.toFixed(3)} ms`;
      throw new Error(`${when} threw: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
    }
  }
}
