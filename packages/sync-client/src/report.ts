import type { Clock } from "@ringtide/common";
import type { CopyRefusal } from "@ringtide/proto";

export interface Progress {
  /** How many of this node's groups have been processed. */
  readonly doneGroups: number;
  readonly totalGroups: number;
  /** Bytes read from the data files of the current range. */
  readonly doneBytes: number;
  readonly totalBytes: number;
  /** The network rate, which is lower than the read rate. 0 if unknown. */
  readonly bytesPerSecond: number;
  /** The estimated time until the range is complete, if known. */
  readonly leftMs: number | undefined;
}

/** Returns a function that estimates a range's remaining time from the average rate since its first call. */
export function timeLeft(clock: Clock): (doneBytes: number, totalBytes: number) => number | undefined {
  let first: { readonly bytes: number; readonly ms: number } | undefined;
  return (doneBytes, totalBytes) => {
    const ms = clock.monotonicMs();
    first ??= { bytes: doneBytes, ms };
    const passed = doneBytes - first.bytes;
    return passed <= 0 ? undefined : ((ms - first.ms) / passed) * Math.max(totalBytes - doneBytes, 0);
  };
}

export interface RoundReport {
  /** Rows that were new on the target. */
  readonly rows: number;
  /** How many of `rows` were already past the target's TTL. Absent if 0. */
  readonly expired?: number;
  /** Includes retries. */
  readonly sentBytes: number;
  readonly ranges: number;
  /** The ranges that were sent ahead of a backlog. */
  readonly rangesAhead: number;
  /** Groups that other nodes' clients are sending. */
  readonly elsewhere: number;
  /** Series that were rejected in whole or in part. */
  readonly refused: number;
  /** Series with a property conflict. Absent if 0. */
  readonly conflicts?: number;
  /** Series in which a deletion left rows on the target. Absent if 0. */
  readonly heldBack?: number;
  /** True if nothing was sent because the sync target is paused. */
  readonly isPaused: boolean;
  readonly tookMs: number;
}

export type NoticeKind = "conflicts" | "heldBack";

/** Accumulates the counters of a round. */
export class Tally {
  readonly #clock: Clock;
  readonly #sinceMs: number;
  readonly #refused = new Set<string>();
  rows = 0;
  expired = 0;
  ranges = 0;
  rangesAhead = 0;
  chunks = 0;
  elsewhere = 0;
  conflicts = 0;
  heldBack = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#sinceMs = clock.monotonicMs();
  }

  /** Returns true for the first rejection of this series in the round. */
  refuse({ path }: CopyRefusal): boolean {
    const isNew = !this.#refused.has(path);
    if (this.#refused.size < MAX_REFUSED) this.#refused.add(path);
    return isNew;
  }

  hasRefused(path: string): boolean {
    return this.#refused.has(path);
  }

  report(sentBytes: number, isPaused = false): RoundReport {
    const { rows, ranges, rangesAhead, elsewhere } = this;
    const tookMs = this.#clock.monotonicMs() - this.#sinceMs;
    const expired = this.expired > 0 && { expired: this.expired };
    return {
      rows,
      ...expired,
      ...(this.conflicts > 0 && { conflicts: this.conflicts }),
      ...(this.heldBack > 0 && { heldBack: this.heldBack }),
      ranges,
      rangesAhead,
      elsewhere,
      refused: this.#refused.size,
      isPaused,
      sentBytes,
      tookMs,
    };
  }
}

const MAX_REFUSED = 100_000;
