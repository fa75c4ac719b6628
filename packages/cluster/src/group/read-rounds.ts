import { asRingtideError, type Clock, msText, RingtideError, type Timer } from "@ringtide/common";

/** The maximum number of waiting reads per group. Further reads are rejected. */
const MAX_WAITING = 16_384;

interface Waiting {
  readonly resolve: (index: number) => void;
  readonly reject: (error: Error) => void;
  readonly timer: Timer;
}

export interface ReadRoundsOptions {
  readonly groupName: string;
  readonly clock: Clock;
  /** Asks the core to confirm its leadership. Throws NOT_LEADER or NO_LEADER. */
  readonly confirm: (context: number) => void;
}

/**
 * Batches the reads that wait for a leadership confirmation. One confirmation is in flight at a time, and the reads
 * that arrive meanwhile share the next one, so many reads cost no more messages than one.
 */
export class ReadRounds {
  readonly #options: ReadRoundsOptions;
  #next = new Set<Waiting>();
  /** The reads that wait for the confirmation in flight. */
  #asked = new Set<Waiting>();
  #context = 0;
  #underWay = false;

  constructor(options: ReadRoundsOptions) {
    this.#options = options;
  }

  /** Returns the index that a read must see. Rejects with OVERLOADED, or CONSISTENCY_UNAVAILABLE after `timeoutMs`. */
  request(timeoutMs: number): Promise<number> {
    const { clock, groupName } = this.#options;
    if (this.#next.size + this.#asked.size >= MAX_WAITING)
      return Promise.reject(
        new RingtideError("OVERLOADED", `${groupName}: ${MAX_WAITING} reads are already waiting for the leader`),
      );
    return new Promise((resolve, reject) => {
      const late = `${groupName}: no majority confirmed the leader within ${msText(timeoutMs)}`;
      const timer = clock.setTimer(timeoutMs, () => {
        this.#next.delete(waiting);
        this.#asked.delete(waiting);
        reject(new RingtideError("CONSISTENCY_UNAVAILABLE", late));
      });
      const waiting = { resolve, reject, timer };
      this.#next.add(waiting);
    });
  }

  /** Requests a confirmation if reads are waiting and none is in flight. */
  start(): void {
    if (this.#underWay || this.#next.size === 0) return;
    this.#asked = this.#next;
    this.#next = new Set();
    this.#underWay = true;
    try {
      this.#options.confirm(++this.#context);
    } catch (error) {
      this.#fail(asRingtideError(error));
    }
  }

  confirmed(context: number, index: number): void {
    if (!this.#underWay || context !== this.#context) return;
    const served = this.#asked;
    this.#asked = new Set();
    this.#underWay = false;
    for (const { timer, resolve } of served) {
      timer.cancel();
      resolve(index);
    }
    this.start();
  }

  /** Rejects the reads that wait for the confirmation in flight. */
  #fail(error: RingtideError): void {
    const failed = this.#asked;
    this.#asked = new Set();
    this.#underWay = false;
    for (const { timer, reject } of failed) {
      timer.cancel();
      reject(error);
    }
  }

  failAll(error: RingtideError): void {
    for (const waiting of this.#next) this.#asked.add(waiting);
    this.#next = new Set();
    this.#fail(error);
  }
}
