import type { Clock } from "@ringtide/common";
import type { SavedContact, SourceContact } from "../base/status.ts";

/** What a sync client says about itself. */
export interface SourceProgress {
  readonly periodMs?: number | undefined;
  /** The time since this cluster last had all rows of the source. */
  readonly lagMs?: number | undefined;
}

interface Heard {
  lastMs: number;
  /** The start of the current window. `bytes` counts that window, and `bytesBefore` the previous one. */
  beganMs: number;
  bytes: number;
  bytesBefore: number;
  periodMs?: number | undefined;
  completeMs?: number | undefined;
}

const WINDOW_MS = 30_000;
/** The maximum number of source clusters to track. The meta state has the same limit. */
const MAX_SOURCES = 10_000;

/** Tracks when each source cluster of a sync last called this node, and how many bytes per second it sends. */
export class SourceContacts {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** Ordered by last contact, oldest first. */
  readonly #heard = new Map<number, Heard>();
  #unsaved = new Set<number>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Records a call from the source cluster with this feed. */
  heard(feed: number, bytes: number, { periodMs, lagMs }: SourceProgress = {}): void {
    const lastMs = this.#clock.monotonicMs();
    const known: Heard = this.#heard.get(feed) ?? { lastMs, beganMs: lastMs, bytes: 0, bytesBefore: 0 };
    this.#heard.delete(feed);
    turn(known, lastMs);
    known.lastMs = lastMs;
    known.bytes += bytes;
    known.periodMs = periodMs ?? known.periodMs;
    if (lagMs !== undefined) known.completeMs = lastMs - lagMs;
    this.#heard.set(feed, known);
    this.#unsaved.add(feed);
    const [oldest] = this.#heard.keys();
    if (this.#heard.size <= MAX_SOURCES || oldest === undefined) return;
    this.#heard.delete(oldest);
    this.#unsaved.delete(oldest);
  }

  get hasUnsaved(): boolean {
    return this.#unsaved.size > 0;
  }

  /** Passes the contacts since the last success to `write`, with times relative to the cluster's `nowMs`. */
  async save(nowMs: number, write: (contacts: readonly SavedContact[]) => Promise<unknown>): Promise<void> {
    const offsetMs = nowMs - this.#clock.monotonicMs();
    const timeOf = (monotonicMs: number): number => Math.max(0, Math.round(monotonicMs + offsetMs));
    const feeds = this.#unsaved;
    this.#unsaved = new Set();
    const saved = Array.from(this.#heard)
      .filter(([feed]) => feeds.has(feed))
      .map(([feed, heard]) => ({ feed, heard, ...heard }));
    try {
      await write(
        saved.map(({ feed, lastMs, completeMs, periodMs }) => ({
          feed,
          atMs: timeOf(lastMs),
          ...(completeMs !== undefined && { completeMs: timeOf(completeMs) }),
          ...(periodMs !== undefined && { periodMs }),
        })),
      );
    } catch (error) {
      for (const feed of feeds) if (this.#heard.has(feed)) this.#unsaved.add(feed);
      throw error;
    }
    // The source may report a newer lag to another node, which a repetition of this one would replace.
    for (const { heard, completeMs } of saved) if (heard.completeMs === completeMs) heard.completeMs = undefined;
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

/** Returns the age of a time in a `SavedContact`. Another node's clock may have been slightly ahead. */
export function secondsSince(timeMs: number, nowMs: number): number {
  return Math.max(0, Math.round(nowMs - timeMs)) / 1000;
}

/** Starts a new window if the current one is over. */
function turn(heard: Heard, nowMs: number): void {
  const passedMs = nowMs - heard.beganMs;
  if (passedMs < WINDOW_MS) return;
  heard.bytesBefore = passedMs < 2 * WINDOW_MS ? heard.bytes : 0;
  heard.bytes = 0;
  heard.beganMs = nowMs - (passedMs % WINDOW_MS);
}
