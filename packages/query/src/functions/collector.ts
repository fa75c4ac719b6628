import type { Column, TimeVector, Value } from "@ringtide/tsfile";

/** The rows [from, to) of a batch. */
export interface RunOfRows {
  readonly times: TimeVector;
  readonly from: number;
  readonly to: number;
}

/** The first and the last time of a window, inclusive. */
export interface WindowSpan {
  readonly first: bigint;
  readonly last: bigint;
}

/** Accumulates one window's rows for an aggregate that needs more than the points of a single series. */
export interface Collector {
  /** `inputs` are whole columns. The rows of a window may arrive in either time order. */
  add(inputs: readonly Column[], run: RunOfRows): void;
  /** Merges a collector of the same kind for other series. If omitted, all series must be added together. */
  join?(other: Collector): void;
  /**
   * For consecutive time windows without gaps or overlaps, in ascending order. Call it before `add`, with the collector
   * of the last earlier window that has one. A collector's value is then final only when a later window has received a
   * non-null value, or all rows have been added.
   */
  link?(window: WindowSpan, previous: Collector | undefined): void;
  value(): Value | undefined;
}
