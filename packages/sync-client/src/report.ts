import type { Clock } from "@ringtide/common";
import type { CopyRefusal } from "@ringtide/proto";

/** How far a round has come. */
export interface Progress {
  /** Groups that were looked at, of those of this node. */
  readonly doneGroups: number;
  readonly totalGroups: number;
  /** Of the data files of the range that is being sent. */
  readonly doneBytes: number;
  readonly totalBytes: number;
  /** What goes over the link, which is less than what is read. 0: unknown. */
  readonly bytesPerSecond: number;
  /** Until the range has arrived. Undefined: unknown. */
  readonly leftMs: number | undefined;
}

/** How long the rest of a range takes, if it goes on as since the first call. */
export function timeLeft(clock: Clock): (doneBytes: number, totalBytes: number) => number | undefined {
  let first: { readonly bytes: number; readonly ms: number } | undefined;
  return (doneBytes, totalBytes) => {
    const ms = clock.monotonicMs();
    first ??= { bytes: doneBytes, ms };
    const passed = doneBytes - first.bytes;
    return passed <= 0 ? undefined : ((ms - first.ms) / passed) * Math.max(totalBytes - doneBytes, 0);
  };
}

/** What a round has done. */
export interface RoundReport {
  /** Rows that were new at the centre. */
  readonly rows: number;
  /** Of these, the rows that were already older than their TTL at the centre. Absent when none was. */
  readonly expired?: number;
  /** All that went over the link. */
  readonly sentBytes: number;
  readonly ranges: number;
  /** Of these, how many had the newest rows, and passed a long range. */
  readonly rangesAhead: number;
  /** Groups that senders beside other nodes send. */
  readonly elsewhere: number;
  /** Series of which something was left out. */
  readonly refused: number;
  /** Series with a property that both clusters have set differently. Absent when there was none. */
  readonly conflicts?: number;
  /** Series in which a deletion has left rows at the centre. Absent when there was none. */
  readonly heldBack?: number;
  /** Nothing was sent, because somebody has paused the copy. */
  readonly isPaused: boolean;
  readonly tookMs: number;
}

export type NoticeKind = "conflicts" | "heldBack";

/** Collects what a round does. */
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

  /** Returns whether it is the first refusal of this series in the round. */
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
