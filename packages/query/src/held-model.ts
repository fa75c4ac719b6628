/* The parts of a plan that concern held values. The README explains how they are computed. */

import type { TimeRange } from "@ringtide/engine";
import type { Expression, Holding } from "@ringtide/sql";
import type { WindowSpec } from "./window-spec.ts";

/** What the timeline of a query depends on, besides its range and windows. */
export interface TimelineRules {
  /** No value holds beyond this time. */
  readonly now: bigint;
  /** True if the rows must cover the whole range, each with the length of its interval. */
  readonly hasIntervals: boolean;
  /** The times at which a condition on the time may change its result, in ascending order. */
  readonly cuts: readonly bigint[];
  /** The clocks that functions such as `hour(time)` read. Their boundaries are too many to list in `cuts`. */
  readonly clocks: readonly ClockSpec[];
}

/** A local clock, and how finely a function reads it. */
export interface ClockSpec {
  readonly zone: string;
  readonly resolutionMs: number;
  readonly ticksPerMs: number;
}

export interface TimelineSpec extends TimelineRules {
  readonly range: TimeRange;
  readonly windows: WindowSpec | undefined;
}

/** Tells a replica to aggregate held values. */
export interface HeldAggregation extends TimelineRules {
  /** Replaces the predicate. Its series are measurements, and it filters each device separately. */
  readonly where: Expression | undefined;
  /** The argument of each item that aggregates held values. Its series are measurements, or OWN_SERIES. */
  readonly inputs: ReadonlyMap<number, Expression>;
}

/** Asks a replica for the raw rows around a range that its meters depend on. */
export interface RawMeters {
  readonly range: TimeRange;
  readonly now: bigint;
  /** The positions of the patterns that match meters. */
  readonly patterns: readonly number[];
}

/** True if a series also depends on readings after the range. */
export function isMeter(holding: Holding | undefined): boolean {
  return holding?.kind === "meter" || holding?.kind === "defect";
}

/** In an argument, stands for each series that the item's pattern matches. */
export const OWN_SERIES = "";

/** The item of the column that has the length of each row's interval, in ticks. */
export const LENGTH_ITEM = -2;
/** The item of the column that is true for the rows with a point, and false for those that only begin an interval. */
export const POINT_ITEM = -3;
/** The item of the columns that `RowColumn.pointsAt` refers to. */
export const POINTS_OF_HELD_ITEM = -4;
/** With several matches, the item of the column that is true for the rows that begin an interval, even the last instant. */
export const INTERVAL_ITEM = -5;

/**
 * The parameter that the planner adds to `integral` of held values. With `intervals`, a second input has the length of
 * each row's interval. With `steps`, a value holds until the next row.
 */
export const INTEGRAL_RULE = "rule";

export function integratesIntervals(parameters: ReadonlyMap<string, string> | undefined): boolean {
  return parameters?.get(INTEGRAL_RULE) === "intervals";
}
