import type { TimeRange } from "@ringtide/engine";
import type { Expression } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { Predicate } from "../model.ts";
import { hullOf, isEmptyRange } from "../ranges.ts";
import { predicateOf, splitByTime } from "./range.ts";

/** Ascending, and not adjacent. */
type Ranges = readonly TimeRange[];

/** Returns the times at which a condition holds, or undefined unless it only compares the time with constants. */
export function timeRangesOf(condition: Expression, now: bigint): Ranges | undefined {
  return rangesOf(predicateOf(condition, { now, expand: (name) => [name] }), undefined);
}

/** Returns the times at which each alternative of a condition may hold, whatever the values are. They can overlap. */
export function possibleTimeRanges(condition: Expression, now: bigint): readonly TimeRange[] {
  const ofAlternatives = (predicate: Predicate): readonly TimeRange[] =>
    predicate.kind === "or" ? predicate.operands.flatMap(ofAlternatives) : (rangesOf(predicate, complement([])) ?? []);
  return ofAlternatives(predicateOf(condition, { now, expand: (name) => [name] }));
}

function rangesOf(predicate: Predicate, ofValues: Ranges | undefined): Ranges | undefined {
  switch (predicate.kind) {
    case "time":
      if (predicate.comparison === "!=") return complement([{ from: predicate.time, to: predicate.time }]);
      return union([splitByTime(predicate).range]);
    case "timeIn": {
      const ranges = union(predicate.times.map((time) => ({ from: time, to: time })));
      return predicate.negated ? complement(ranges) : ranges;
    }
    case "and":
    case "or": {
      const operands = predicate.operands.map((operand) => rangesOf(operand, ofValues));
      if (!operands.every((ranges) => ranges !== undefined)) return undefined;
      return predicate.kind === "or" ? union(operands.flat()) : complement(union(operands.flatMap(complement)));
    }
    default:
      return ofValues;
  }
}

function union(ranges: readonly TimeRange[]): Ranges {
  const merged: TimeRange[] = [];
  for (const range of ranges.filter((one) => !isEmptyRange(one)).sort((a, b) => Number(a.from - b.from))) {
    const last = merged.at(-1);
    if (last === undefined || range.from > last.to + 1n) merged.push(range);
    else merged[merged.length - 1] = hullOf(last, range);
  }
  return merged;
}

function complement(ranges: Ranges): Ranges {
  const gaps: TimeRange[] = [];
  let next = MIN_TIME;
  for (const { from, to } of ranges) {
    if (from > next) gaps.push({ from: next, to: from - 1n });
    next = to + 1n;
  }
  return next > MAX_TIME ? gaps : [...gaps, { from: next, to: MAX_TIME }];
}
