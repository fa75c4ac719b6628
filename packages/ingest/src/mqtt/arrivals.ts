import { ByteCache, durationText, type Precision, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import type { Reading } from "./gathering.ts";

const MAX_PATH_BYTES = 32 * 1024 * 1024;
const MAX_TOPIC_BYTES = 8 * 1024 * 1024;
/**
 * A topic's next message waits while its times are further ahead of the clock than this. A bridge takes longer to
 * reconnect, so the node that takes over its backlog does not assign the same times again.
 */
const PACED_AHEAD_MS = 1000;
/** Waiting cannot slow a sender that uses a new topic for each message to one device. Beyond this, it is rejected. */
const MAX_AHEAD_MS = 600_000;
/** The cluster's time steps back slightly whenever the nodes compare their clocks. A larger step is a corrected clock. */
const MAX_STEP_BACK_MS = 10_000;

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
  readonly #latest = new ByteCache<Latest>(MAX_PATH_BYTES);
  /** For each topic that may have to wait, the path that its messages have pushed ahead of the clock. */
  readonly #ahead = new ByteCache<Latest>(MAX_TOPIC_BYTES);
  readonly #precision: Precision;
  readonly #now: () => bigint;
  #topic = "";
  #times: bigint[] = [];
  #usedTimes = 0;

  /** `now` returns the cluster's time. */
  constructor(precision: Precision, now: () => bigint) {
    this.#precision = precision;
    this.#now = now;
  }

  /** How long the next message on this topic must wait for the clock. */
  delayMs(topic: string): number {
    const latest = this.#ahead.get(topic);
    if (latest === undefined) return 0;
    const now = this.#now();
    const delayMs = this.#isTaken(now, latest) ? this.#toMs(latest.given - now) - PACED_AHEAD_MS : 0;
    if (delayMs > 0) return delayMs;
    this.#ahead.delete(topic);
    return 0;
  }

  /** Starts a message. `next` returns the entries of `times` first, and appends the times that it assigns. */
  begin(topic: string, times: bigint[]): void {
    this.#topic = topic;
    this.#times = times;
    this.#usedTimes = 0;
  }

  /** Returns undefined for a bridge's replay, which is skipped. Throws if the path is too far ahead of the clock. */
  next(path: string, { into, isRetained }: Reading): bigint | undefined {
    if (this.#usedTimes < this.#times.length) return this.#times[this.#usedTimes++];
    if (isRetained) {
      into.adjusted("retainedSkipped", 1, `topic ${this.#topic}`);
      return undefined;
    }
    const arrived = this.#now();
    const time = this.#assign(path, arrived);
    if (time !== arrived) into.adjusted("timeShifted", 1, path);
    this.#usedTimes = this.#times.push(time);
    return time;
  }

  #assign(path: string, arrived: bigint): bigint {
    const latest = this.#latest.get(path);
    if (latest === undefined) {
      this.#latest.put(path, { arrived, given: arrived }, 128);
      return arrived;
    }
    const time = this.#isTaken(arrived, latest) ? latest.given + 1n : arrived;
    const aheadMs = this.#toMs(time - arrived);
    if (aheadMs > MAX_AHEAD_MS)
      throw new RingtideError(
        "TIME_OUT_OF_RANGE",
        `${path} gets more than one message per ${this.#precision}, and its times are ${durationText(MAX_AHEAD_MS)} ahead of the clock: put a time into each message`,
      );
    if (aheadMs > PACED_AHEAD_MS) this.#ahead.put(this.#topic, latest, 128);
    latest.arrived = arrived;
    latest.given = time;
    return time;
  }

  #isTaken(time: bigint, { arrived, given }: Latest): boolean {
    return time <= given && this.#toMs(arrived - time) <= MAX_STEP_BACK_MS;
  }

  #toMs(ticks: bigint): number {
    return Number(ticks / TICKS_PER_MS[this.#precision]);
  }
}
