import type { Clock } from "@ringtide/common";
import type { DiskWatch } from "../health/disk-watch.ts";

interface CleaningParts {
  readonly metaState: {
    /** True while any group has a planned split. */
    readonly isSplitting: boolean;
  };
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly diskWatch: Pick<DiskWatch, "level">;
}

/** Cleaning starts this long after the last split, because clients are waiting for the new parts to start. */
const PAUSE_AFTER_SPLIT_MS = 2000;
/** A group that cannot split delays the cleaning of the others by at most this long. */
const LONGEST_WAIT_FOR_SPLITS_MS = 60_000;
const FILES_AT_ONCE = 64;

/**
 * Schedules the cleaning of a group's files after a split: each file is compacted on its own, which drops the devices
 * of the other parts.
 */
export class Cleaning {
  readonly #parts: CleaningParts;
  /** When files to clean were first seen. */
  #sinceMs: number | undefined;
  #fromMs = 0;

  constructor(parts: CleaningParts) {
    this.#parts = parts;
  }

  /** Returns the files to clean now. A nearly full disk needs the space immediately. */
  due(unclean: readonly number[]): readonly number[] {
    const { metaState, clock, diskWatch } = this.#parts;
    if (unclean.length === 0) {
      this.#sinceMs = undefined;
      return [];
    }
    const nowMs = clock.monotonicMs();
    const isNew = this.#sinceMs === undefined;
    this.#sinceMs ??= nowMs;
    const waits = metaState.isSplitting && nowMs < this.#sinceMs + LONGEST_WAIT_FOR_SPLITS_MS;
    if (isNew || waits) this.#fromMs = nowMs + PAUSE_AFTER_SPLIT_MS;
    return nowMs >= this.#fromMs || diskWatch.level > 0 ? unclean.slice(0, FILES_AT_ONCE) : [];
  }
}
