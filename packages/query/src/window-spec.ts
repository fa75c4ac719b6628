import type { TimeRange } from "@ringtide/engine";

/** The time windows of GROUP BY. Both ends are inclusive. A window's label is the timestamp of its result row. */
export type WindowSpec =
  | {
      /** Window i starts at `first + i × step` and spans `interval` ticks. No window extends beyond `last`. */
      readonly kind: "regular";
      readonly first: bigint;
      readonly last: bigint;
      readonly interval: bigint;
      readonly step: bigint;
      readonly count: number;
      readonly label: "first" | "last";
    }
  /** Calendar windows, with explicit boundaries. */
  | {
      readonly kind: "listed";
      readonly firsts: readonly bigint[];
      readonly lasts: readonly bigint[];
      readonly labels: readonly bigint[];
    };

/**
 * Computes the boundaries of GROUP BY windows. Window 0 starts at the start of the range, and the sequence continues
 * both before it (−1, −2, …) and after the range.
 */
export interface WindowSteps {
  /** The time range within which windows can be computed. */
  readonly reach: TimeRange;
  first(window: bigint): bigint;
  /** The end of the window, not clipped to the end of the range. */
  last(window: bigint): bigint;
  /** Returns the last window that starts at or before the time. */
  at(time: bigint): bigint;
}

/** The windows of a query, and how they continue outside its range. */
export interface PlannedWindows {
  readonly spec: WindowSpec;
  readonly steps: WindowSteps;
  readonly label: "first" | "last";
}
