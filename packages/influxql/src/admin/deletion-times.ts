/* InfluxDB reads `time > 2026-12-28` and `time > 1780028800` as nanoseconds in 1970, and deletes everything. */

import {
  type DoubtfulBound,
  doubtOnBound,
  endOf1970,
  mistakeInNumber,
  mistakeInSpan,
  TICKS_PER_MS,
} from "@ringtide/common";
import type { TimeRange } from "@ringtide/query";
import { mistakeInArithmetic } from "@ringtide/sql";
import type { Binary, Expression } from "../ast.ts";
import { type Clock, folded, timeOf } from "../select/constants.ts";
import { invalid } from "../select/errors.ts";
import { isTime, type Range } from "../select/time-range.ts";
import { expressionText } from "../syntax/print.ts";

const ADVICE = "A date needs single quotes. If the number is right, add its unit, as in 1580464800s or 2026ns";

const MINUTE_NANOS = 60_000_000_000n;

/**
 * Throws if the condition compares the time with a number that was probably meant as a date, or in another unit.
 * `range` is that of the whole deletion.
 */
export function checkTimes(condition: Expression | undefined, range: Range, clock: Clock): void {
  if (condition?.kind !== "binary") return;
  const { operator, left, right } = condition;
  if (operator === "and" || operator === "or") {
    checkTimes(left, range, clock);
    checkTimes(right, range, clock);
  } else if (isTime(left) || isTime(right)) {
    const bound = isTime(left) ? right : left;
    const mistake = mistakeIn(bound, clock);
    if (mistake !== undefined) invalid(bound, `${mistake}. ${ADVICE}`);
    if (bound.kind === "duration" && isMistakenStart(bound.value, range))
      invalid(
        bound,
        "a duration alone counts from 1970, so this would delete every point: write now() - 7d, or a date in single quotes",
      );
    checkSpans(bound, clock);
  }
}

/**
 * Finds a mistyped start such as 46384, or an end such as '2206-05-15', also as the first term of a sum.
 * `deleted` is the range of the whole deletion, in the cluster's precision.
 */
export function doubtsOnBounds(
  condition: Expression | undefined,
  deleted: TimeRange,
  clock: Clock,
): readonly DoubtfulBound[] {
  if (condition?.kind !== "binary") return [];
  const { operator, left, right } = condition;
  if (operator === "and" || operator === "or")
    return [left, right].flatMap((side) => doubtsOnBounds(side, deleted, clock));
  const [time, bound] = isTime(left) ? [left, right] : [right, left];
  if (!isTime(time) || operator === "=") return [];
  const side = operator.startsWith(time === left ? ">" : "<") ? "start" : "end";
  const doubt = doubtOnFirstTerm(bound, clock);
  if (doubt?.side !== side) return [];
  const ordinaryFrom = (doubt.ordinaryFrom / TICKS_PER_MS.ns) * TICKS_PER_MS[clock.precision];
  return [{ ...doubt, ticks: side === "start" ? deleted.from : deleted.to, ordinaryFrom }];
}

function doubtOnFirstTerm(bound: Expression, clock: Clock): DoubtfulBound | undefined {
  if (isSum(bound)) return doubtOnFirstTerm(bound.left, clock);
  if (bound.kind === "integer")
    return doubtOnBound(`${bound.value}`, bound.value, "ns", "it as a date in single quotes");
  // InfluxDB's times end in 2262, so programs that need a late one may add a century to the present.
  if (bound.kind !== "string" || bound.value < "2200") return undefined;
  const nanos = timeOf(bound, clock);
  return nanos === undefined ? undefined : doubtOnBound(bound.value, nanos, "ns", `the date as ${nanos}`);
}

/** True for `time > -7d`, `time > 7d` and `time > 1780028800ms`, but not for `time > 5s` or a range within 1970. */
function isMistakenStart(nanos: bigint, { to }: Range): boolean {
  const end = endOf1970("ns");
  return (to === undefined || to >= end) && nanos < end && (nanos < 0n || nanos >= MINUTE_NANOS);
}

/** Checks the numbers that are added to now(), and returns whether the expression is such a sum. */
function checkSpans(bound: Expression, clock: Clock): boolean {
  if (!isSum(bound)) return bound.kind === "call" && bound.name === "now";
  if (!checkSpans(bound.left, clock)) return false;
  const span = folded(bound.right, clock);
  const mistake =
    span.kind === "integer" || span.kind === "number" ? mistakeInSpan(Number(span.value), "ns") : undefined;
  if (mistake !== undefined) invalid(bound.right, mistake);
  return true;
}

function isSum(expression: Expression): expression is Binary & { readonly operator: "+" | "-" } {
  return expression.kind === "binary" && (expression.operator === "+" || expression.operator === "-");
}

function mistakeIn(bound: Expression, clock: Clock): string | undefined {
  const asDate = mistakeInArithmetic(expressionText(bound).replaceAll(/[ ()]/g, ""), false);
  if (asDate !== undefined) return asDate;
  const value = folded(bound, clock);
  const isNumber = value.kind === "integer" || (value.kind === "number" && Number.isFinite(value.value));
  const digits = isNumber ? String(value.kind === "number" ? BigInt(Math.trunc(value.value)) : value.value) : "";
  const asNumber = mistakeInNumber(digits, "ns")?.message;
  if (asNumber !== undefined) return asNumber;
  if (bound.kind === "number" && bound.value < 32 && !Number.isInteger(bound.value))
    return `${bound.value} looks like a date, but a number counts nanoseconds: write the date with the year first`;
  // In `1780028800 + 1h`, the first number is the time.
  return isSum(bound) ? mistakeIn(bound.left, clock) : undefined;
}
