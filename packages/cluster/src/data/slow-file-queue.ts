import type { Clock } from "@ringtide/common";
import type { SlowFiles } from "@ringtide/engine";
import { sizeOf } from "./files-to-compact.ts";

const DAY_MS = 86_400_000;

/**
 * Decides when to compact files that late rows or deletions have made slow to read. A backfill or a series of deletions
 * should end first, so two consecutive searches must find the same cause. These compactions take at most the group's
 * size per day, because they free no space and backups upload every new file. A new leader starts a new count.
 */
export class SlowFileQueue {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #lastFound: readonly SlowFiles[] = [];
  #due: readonly SlowFiles[] = [];
  /** The compactions of the last day. */
  #started: readonly { readonly atMs: number; readonly sizeBytes: number }[] = [];
  #groupBytes = 0;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Call it with the result of each search, and the size of the group's files at that time. */
  found(slow: readonly SlowFiles[], groupBytes: number): void {
    const before = new Set(this.#lastFound.map(({ causedAt }) => causedAt));
    this.#due = slow.filter(({ causedAt }) => before.has(causedAt));
    this.#lastFound = slow;
    this.#groupBytes = groupBytes;
  }

  /** Returns the next compaction that fits into the budget, and whose inputs are all among `files`. */
  next(files: readonly { readonly index: number; readonly sizeBytes: number }[]): SlowFiles | undefined {
    const sinceMs = this.#clock.monotonicMs() - DAY_MS;
    this.#started = this.#started.filter(({ atMs }) => atMs > sinceMs);
    const leftBytes = this.#groupBytes - sizeOf(this.#started);
    return this.#due.find(({ inputs }) => {
      const existing = files.filter(({ index }) => inputs.includes(index));
      return existing.length === inputs.length && sizeOf(existing) <= leftBytes;
    });
  }

  /** Call it when a compaction that `next` returned is in the log. */
  started(inputs: readonly number[], sizeBytes: number): void {
    this.#due = this.#due.filter((slow) => slow.inputs !== inputs);
    this.#started = [...this.#started, { atMs: this.#clock.monotonicMs(), sizeBytes }];
  }
}
