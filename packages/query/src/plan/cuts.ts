/* Finds the times at which the intervals of held values must be divided, because an expression depends on the time. */

import { type Call, callsIn, type Expression, fixTime, timeIn, timeUnitOf } from "@ringtide/sql";
import { MAX_TIME } from "@ringtide/tsfile";
import { clockSpecOf } from "../functions/rows/times.ts";
import type { ClockSpec, TimelineRules } from "../held-model.ts";
import { isTest } from "./range.ts";
import { semantic } from "./select.ts";

/** `tested` has the expressions that must be constant within each interval. Throws SQL_SEMANTIC if one cannot be. */
export function timelineRules(tested: readonly Expression[], hasIntervals: boolean, now: bigint): TimelineRules {
  const cuts = new Set(hasIntervals ? tested.flatMap((expression) => cutsOf(expression, now)) : []);
  return {
    now,
    hasIntervals,
    cuts: Array.from(cuts).sort((a, b) => Number(a - b)),
    clocks: hasIntervals ? clocksOf(tested) : [],
  };
}

/** Returns the finest clock of each time zone, whose boundaries include those of the coarser ones. */
function clocksOf(tested: readonly Expression[]): ClockSpec[] {
  const clocks = tested.flatMap(callsIn).flatMap((call) => clockOf(call) ?? []);
  clocks.sort((a, b) => b.resolutionMs - a.resolutionMs);
  return Array.from(new Map(clocks.map((clock) => [clock.zone, clock])).values());
}

/** Returns undefined unless the call reads the local clock at the row's time. */
function clockOf(call: Call): ClockSpec | undefined {
  const unit = call.inputs.at(-1)?.kind === "time" ? timeUnitOf(call) : undefined;
  return unit && clockSpecOf(unit, call.parameters);
}

export function isTimeTest(expression: Expression): boolean {
  return expression.kind === "call" && expression.inputs[0]?.kind === "time" && isTest(expression);
}

/** True if an expression may have another value at every tick, so that it is not constant in any interval. */
export function changesContinuously(expression: Expression): boolean {
  if (expression.kind !== "call") return expression.kind === "time";
  return clockOf(expression) === undefined && !isTimeTest(expression) && expression.inputs.some(changesContinuously);
}

/** Returns the times at which an expression may change although no series does. */
function cutsOf(expression: Expression, now: bigint): bigint[] {
  if (expression.kind === "time")
    throw semantic(
      "with an aggregate of held values, time can only be compared with timestamps, or passed to a function such as hour or date_trunc",
    );
  if (expression.kind !== "call" || clockOf(expression) !== undefined) return [];
  if (!isTimeTest(expression)) return expression.inputs.flatMap((input) => cutsOf(input, now));
  const times = expression.inputs.slice(1).map((constant) => fixTime(timeIn(constant), now));
  return times.flatMap((time) => (time === MAX_TIME ? [time] : [time, time + 1n]));
}
