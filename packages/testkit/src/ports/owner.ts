/** An event at a moment of virtual time. `cancel` may be called repeatedly, and after the event has run. */
export class SimEvent {
  atMs: number;
  /** Events at the same moment run in the order of their numbers. */
  number: number;
  readonly owner: Owner;
  /** The kind of event, for traces. */
  readonly label: string;
  run: (() => void) | undefined;

  constructor(atMs: number, number: number, owner: Owner, label: string, run: () => void) {
    this.atMs = atMs;
    this.number = number;
    this.owner = owner;
    this.label = label;
    this.run = run;
  }

  cancel(): void {
    this.run = undefined;
  }
}

/** The part of the scheduler that an owner uses. */
interface EventQueue {
  readonly nowMs: number;
  schedule(atMs: number, owner: Owner, label: string, run: () => void): SimEvent;
  postpone(event: SimEvent): void;
}

/**
 * The owner of events: one lifetime of a simulated process, or a part of the world such as the network. A restarted
 * process gets a new owner, and pending events of the old one never run.
 */
export class Owner {
  readonly name: string;
  /** Position in the order of creation. It is the same in each run of a seed. */
  readonly id: number;
  readonly #scheduler: EventQueue;
  #isAlive = true;
  #isPaused = false;
  #held: SimEvent[] = [];

  constructor(scheduler: EventQueue, name: string, id: number) {
    this.#scheduler = scheduler;
    this.name = name;
    this.id = id;
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Calls `run` after `delayMs` of virtual time, unless the owner has died by then. */
  after(delayMs: number, label: string, run: () => void): SimEvent {
    return this.#scheduler.schedule(this.#scheduler.nowMs + Math.max(0, delayMs), this, label, run);
  }

  at(atMs: number, label: string, run: () => void): SimEvent {
    return this.#scheduler.schedule(Math.max(atMs, this.#scheduler.nowMs), this, label, run);
  }

  /** Holds back the owner's events until `resume`, like SIGSTOP. */
  pause(): void {
    this.#isPaused = this.#isAlive;
  }

  /** Runs the held events now, in their order, before anything that is scheduled from now on. */
  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    const held = this.#held;
    this.#held = [];
    for (const event of held) this.#scheduler.postpone(event);
  }

  /** Keeps an event that is due while the owner is paused. Called by the scheduler. */
  hold(event: SimEvent): void {
    this.#held.push(event);
  }

  /** Ends this owner between two events. Its pending events never run. */
  end(): void {
    if (!this.#isAlive) return;
    this.#isAlive = false;
    this.#isPaused = false;
    this.#held = [];
  }
}
