/* Finds the times at which the intervals of held values must be divided, because an expression depends on the time. */

import { type Expression, fixTime, timeIn } from "@ringtide/sql";
import { MAX_TIME } from "@ringtide/tsfile";
import type { TimelineRules } from "../held-model.ts";
import { isTest } from "./range.ts";
import { semantic } from "./select.ts";

/** `tested` has the expressions that must be constant within each interval. Throws SQL_SEMANTIC if one cannot be. */
export function timelineRules(tested: readonly Expression[], hasIntervals: boolean, now: bigint): TimelineRules {
  const cuts = new Set(hasIntervals ? tested.flatMap((expression) => cutsOf(expression, now)) : []);
  return { now, hasIntervals, cuts: Array.from(cuts).sort((a, b) => Number(a - b)) };
}

export function isTimeTest(expression: Expression): boolean {
  return expression.kind === "call" && expression.inputs[0]?.kind === "time" && isTest(expression);
}

/** Returns the times at which an expression may change although no series does. */
function cutsOf(expression: Expression, now: bigint): bigint[] {
  if (expression.kind === "time")
    throw semantic("with an aggregate of held values, time can only be compared with timestamps");
  if (expression.kind !== "call") return [];
  if (!isTimeTest(expression)) return expression.inputs.flatMap((input) => cutsOf(input, now));
  const times = expression.inputs.slice(1).map((constant) => fixTime(timeIn(constant), now));
  return times.flatMap((time) => (time === MAX_TIME ? [time] : [time, time + 1n]));
}
