import type { Clock, NodeId, RingtideError, Timer } from "@ringtide/common";
import type { IncomingSnapshot } from "../base/status.ts";

/** Tracks the progress of a snapshot pull. */
export class PullProgress {
  readonly #clock: Clock;
  readonly #from: NodeId;
  readonly #sinceMs: number;
  #lastMs: number;
  #sizeBytes = 0;
  #missingBytes = 0;
  #receivedBytes = 0;

  constructor(clock: Clock, from: NodeId) {
    this.#clock = clock;
    this.#from = from;
    this.#sinceMs = clock.monotonicMs();
    this.#lastMs = this.#sinceMs;
  }

  begin(sizeBytes: number, missingBytes: number): void {
    this.#sizeBytes = sizeBytes;
    this.#missingBytes = missingBytes;
  }

  /** Records progress: bytes were received, or a local file was read. */
  went(receivedBytes = 0): void {
    this.#lastMs = this.#clock.monotonicMs();
    this.#receivedBytes += receivedBytes;
  }

  get now(): IncomingSnapshot {
    const nowMs = this.#clock.monotonicMs();
    return {
      from: this.#from,
      sizeBytes: this.#sizeBytes,
      missingBytes: Math.max(0, this.#missingBytes - this.#receivedBytes),
      receivedBytes: this.#receivedBytes,
      ms: Math.round(nowMs - this.#sinceMs),
      idleMs: Math.round(nowMs - this.#lastMs),
    };
  }
}

/** Aborts work that makes no progress. Work that makes progress may take as long as it needs. */
export class StallLimit {
  /** Aborts after `timeoutMs` without progress, or when the caller's signal does. */
  readonly signal: AbortSignal;
  readonly #start: () => Timer;
  #timer: Timer;

  constructor(clock: Clock, timeoutMs: number, caller: AbortSignal, late: () => RingtideError) {
    const stalled = new AbortController();
    this.signal = AbortSignal.any([caller, stalled.signal]);
    this.#start = () => clock.setTimer(timeoutMs, () => stalled.abort(late()));
    this.#timer = this.#start();
  }

  progressed(): void {
    this.#timer.cancel();
    this.#timer = this.#start();
  }

  end(): void {
    this.#timer.cancel();
  }
}
