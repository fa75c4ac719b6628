import type { Clock } from "@ringtide/common";
import type { SourceContact } from "../base/status.ts";

interface Heard {
  lastMs: number;
  /** The start of the current window. `bytes` counts that window, and `bytesBefore` the previous one. */
  beganMs: number;
  bytes: number;
  bytesBefore: number;
}

const WINDOW_MS = 30_000;
/** The maximum number of source clusters to track. The meta state has the same limit. */
const MAX_SOURCES = 10_000;

/** Tracks when each source cluster of a sync last called this node, and how many bytes per second it sends. */
export class SourceContacts {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** Ordered by last contact, oldest first. */
  readonly #heard = new Map<number, Heard>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Records a call from the source cluster with this feed. */
  heard(feed: number, bytes: number): void {
    const lastMs = this.#clock.monotonicMs();
    const known = this.#heard.get(feed) ?? { lastMs, beganMs: lastMs, bytes: 0, bytesBefore: 0 };
    this.#heard.delete(feed);
    turn(known, lastMs);
    known.lastMs = lastMs;
    known.bytes += bytes;
    this.#heard.set(feed, known);
    const [oldest] = this.#heard.keys();
    if (this.#heard.size > MAX_SOURCES && oldest !== undefined) this.#heard.delete(oldest);
  }

  get list(): readonly SourceContact[] {
    const nowMs = this.#clock.monotonicMs();
    return Array.from(this.#heard, ([feed, heard]) => {
      turn(heard, nowMs);
      const seconds = (nowMs - heard.beganMs + WINDOW_MS) / 1000;
      return {
        feed,
        silentMs: nowMs - heard.lastMs,
        bytesPerSecond: Math.round((heard.bytes + heard.bytesBefore) / seconds),
      };
    });
  }
}

/** Starts a new window if the current one is over. */
function turn(heard: Heard, nowMs: number): void {
  const passedMs = nowMs - heard.beganMs;
  if (passedMs < WINDOW_MS) return;
  heard.bytesBefore = passedMs < 2 * WINDOW_MS ? heard.bytes : 0;
  heard.bytes = 0;
  heard.beganMs = nowMs - (passedMs % WINDOW_MS);
}
