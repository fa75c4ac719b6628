import type { Clock, Timer } from "@ringtide/common";
import type { Owner } from "./owner.ts";
import type { Scheduler } from "./scheduler.ts";

/** Timers fire late by this much. Otherwise rounding could make a timer fire early. */
const LATE_MS = 1e-3;
/** Duration of one iteration of a node's event loop without slow work. */
const TURN_MS = 0.01;

/** Wall-clock time at which the world begins: 2026-01-01T00:00Z. */
export const EPOCH_MS = 1_767_225_600_000;

export interface SimClockOptions {
  /** The monotonic time at the start. */
  readonly offsetMs?: number;
  /** Milliseconds that this clock counts in a millisecond of virtual time. */
  readonly rate?: number;
  /** Error of the wall clock at the start. */
  readonly wallOffsetMs?: number;
  /** On a slow machine, the duration of each piece of work. Each piece then takes an event loop iteration. */
  readonly slowWorkMs?: number | undefined;
}

/** The clocks of one process: a monotonic clock with its own rate, and a wall clock that may jump. */
export class SimClock implements Clock {
  readonly #scheduler: Scheduler;
  readonly #owner: Owner;
  #rate: number;
  #baseMs: number;
  #baseAtMs: number;
  #wallOffsetMs: number;
  readonly #slowWorkMs: number | undefined;
  #hasWorked = false;

  constructor(scheduler: Scheduler, owner: Owner, options: SimClockOptions = {}) {
    this.#scheduler = scheduler;
    this.#owner = owner;
    this.#rate = options.rate ?? 1;
    this.#baseMs = options.offsetMs ?? 0;
    this.#baseAtMs = scheduler.nowMs;
    this.#wallOffsetMs = EPOCH_MS + scheduler.nowMs + (options.wallOffsetMs ?? 0) - this.#baseMs;
    this.#slowWorkMs = options.slowWorkMs;
  }

  monotonicMs(): number {
    return this.#baseMs + (this.#scheduler.nowMs - this.#baseAtMs) * this.#rate;
  }

  wallMs(): number {
    return Math.floor(this.monotonicMs() + this.#wallOffsetMs);
  }

  /** Changes the rate of the monotonic clock. */
  setRate(rate: number): void {
    this.#baseMs = this.monotonicMs();
    this.#baseAtMs = this.#scheduler.nowMs;
    this.#rate = rate;
  }

  /** Moves the wall clock. The monotonic clock does not change. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return new ClockTimer(this, this.#owner, this.monotonicMs() + Math.max(0, delayMs) + LATE_MS, callback);
  }

  endOfTurn(callback: () => void): void {
    this.nextTurn(callback);
  }

  nextTurn(callback: () => void): void {
    const workMs = this.#hasWorked ? this.#slowWorkMs : undefined;
    this.#hasWorked = false;
    this.#owner.after(workMs ?? TURN_MS, "turn", callback);
  }

  /** Virtual time stands still while a node works, so slow work delays the node's next event loop iteration. */
  shouldYield(): boolean {
    this.#hasWorked = this.#slowWorkMs !== undefined;
    return this.#hasWorked;
  }

  /** Virtual time until the monotonic clock shows `dueMs`. */
  virtualDelayMs(dueMs: number): number {
    return (dueMs - this.monotonicMs()) / this.#rate;
  }
}

/** A timer that arms itself again if the clock has slowed down in the meantime. */
class ClockTimer implements Timer {
  readonly #clock: SimClock;
  readonly #owner: Owner;
  readonly #dueMs: number;
  #callback: (() => void) | undefined;
  #event: Timer;

  constructor(clock: SimClock, owner: Owner, dueMs: number, callback: () => void) {
    this.#clock = clock;
    this.#owner = owner;
    this.#dueMs = dueMs;
    this.#callback = callback;
    this.#event = this.#arm();
  }

  #arm(): Timer {
    return this.#owner.after(this.#clock.virtualDelayMs(this.#dueMs), "timer", () => this.#fire());
  }

  #fire(): void {
    if (this.#clock.monotonicMs() < this.#dueMs - LATE_MS / 2) {
      this.#event = this.#arm();
      return;
    }
    const callback = this.#callback;
    this.#callback = undefined;
    callback?.();
  }

  cancel(): void {
    this.#callback = undefined;
    this.#event.cancel();
  }
}
