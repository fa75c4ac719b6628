/* Which results of a query a changed row can affect. */

import { usesHeldValues } from "@ringtide/query";
import {
  aggregatesLocf,
  type Call,
  type Expression,
  entryOf,
  expressionsOf,
  hasValueGroups,
  levelsOf,
  nodesOfTarget,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import { callsIn, type Dependence } from "./dependences.ts";

/** How far a change reaches beyond the windows that it overlaps. */
export interface Reach {
  /** `margin` ends where no rule of a meter looks further. It also passes the NaNs that a counter skips. */
  readonly forward: "none" | "next point" | "margin" | "newest";
  /** True if a change also reaches back, through the margin of a meter. */
  readonly isMeter: boolean;
  /** The measurements whose margins count. */
  readonly counters: readonly string[];
  /** True if a window needs the last point before it. */
  readonly holdsValues: boolean;
  /** True if results depend on the time or the range of their run, so that a repair must repeat those runs. */
  readonly repeatsRuns: boolean;
}

export const OWN_WINDOWS: Reach = {
  forward: "none",
  isMeter: false,
  counters: [],
  holdsValues: false,
  repeatsRuns: false,
};

export function reachOf(select: SelectStatement, dependences: readonly Dependence[]): Reach {
  const levels = levelsOf(select);
  const expressions = levels.flatMap(expressionsOf);
  const calls = expressions.flatMap(callsIn);
  const steps = expressionsOf(levels.at(-1) as SelectStatement)
    .flatMap(callsIn)
    .filter(readsSteps);
  const holdsValues = levels.some(usesHeldValues);
  const names = steps.flatMap(seriesIn).map(({ text }) => nodesOfTarget(text).at(-1) as string);
  return {
    forward: dependences.length > 0 ? "newest" : holdsValues ? reachOfHeldValues(select) : "none",
    isMeter: steps.some((call) => call.function === "consumption" || call.function === "meter_defect"),
    counters: [...new Set(names.map((name) => (name === "**" ? "*" : name)))],
    holdsValues,
    // `integral` ends at the last point of a run's range.
    repeatsRuns:
      expressions.some(hasNow) || calls.some((call) => call.function === "integral" && !aggregatesLocf(call)),
  };
}

function reachOfHeldValues(select: SelectStatement): Reach["forward"] {
  if (select.subquery !== undefined) return "newest";
  const expressions = expressionsOf(select);
  const calls = expressions.flatMap(callsIn);
  if (!calls.some(readsSteps)) return "next point";
  // The next point of a series may form no step, or another series may hold its value for longer.
  const isPlain =
    select.where === undefined &&
    !hasValueGroups(select) &&
    expressions.flatMap(seriesIn).every(({ isReference }) => isReference !== true) &&
    calls.every((call) => (readsSteps(call) ? call.inputs[0]?.kind === "series" : !readsIntervals(call)));
  return isPlain ? "margin" : "newest";
}

function readsSteps(call: Call): boolean {
  return entryOf(call.function).reads === "steps" || call.function === "meter_defect";
}

function readsIntervals(call: Call): boolean {
  return entryOf(call.function).reads === "intervals" || call.function === "locf";
}

function hasNow(expression: Expression): boolean {
  if (expression.kind === "call") return expression.inputs.some(hasNow);
  return expression.kind === "constant" && expression.value.kind === "now";
}
