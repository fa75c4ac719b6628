import { ByteCache, type Precision, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import type { Reading } from "./gathering.ts";

const MAX_BYTES = 32 * 1024 * 1024;
/** How far the times given to a burst of messages may run ahead of the clock. */
const MAX_AHEAD_MS = 10_000n;

/** When the latest message without a time arrived, and the time that it was given. */
interface Latest {
  arrived: bigint;
  given: bigint;
}

/**
 * Gives times to messages without one. Messages for one path get distinct times, because a burst, such as the backlog
 * of a bridge, would otherwise overwrite itself.
 */
export class Arrivals {
  readonly #latest = new ByteCache<Latest>(MAX_BYTES);
  readonly #precision: Precision;
  readonly #now: () => bigint;

  /** `now` returns the cluster's time. */
  constructor(precision: Precision, now: () => bigint) {
    this.#precision = precision;
    this.#now = now;
  }

  /** Returns undefined for a retained message, which is skipped. Throws if the path is too far ahead of the clock. */
  next(path: string, { into, isRetained }: Reading): bigint | undefined {
    if (isRetained) {
      into.adjusted("retainedSkipped", 1, path);
      return undefined;
    }
    const arrived = this.#now();
    const latest = this.#latest.get(path);
    if (latest === undefined) {
      this.#latest.put(path, { arrived, given: arrived }, 128);
      return arrived;
    }
    const isTaken = arrived <= latest.given && arrived >= latest.arrived;
    if (isTaken && latest.given - arrived >= MAX_AHEAD_MS * TICKS_PER_MS[this.#precision])
      throw new RingtideError(
        "TIME_OUT_OF_RANGE",
        `${path} gets more than one message per ${this.#precision}: put a time into each message`,
      );
    if (isTaken) into.adjusted("timeShifted", 1, path);
    latest.arrived = arrived;
    latest.given = isTaken ? latest.given + 1n : arrived;
    return latest.given;
  }
}
