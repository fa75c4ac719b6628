/* InfluxDB reads `time > 2026-12-28` and `time > 1780028800` as nanoseconds in 1970, and deletes everything. */

import { mistakeInNumber } from "@ringtide/common";
import { mistakeInArithmetic } from "@ringtide/sql";
import type { Expression } from "../ast.ts";
import { type Clock, folded } from "../select/constants.ts";
import { invalid } from "../select/errors.ts";
import { isTime } from "../select/time-range.ts";
import { expressionText } from "../syntax/print.ts";

const ADVICE = "A date needs single quotes. If the number is right, add its unit, as in 1580464800s or 2026ns";

/** Throws if the condition compares the time with a number that was probably meant as a date, or in another unit. */
export function checkTimes(condition: Expression | undefined, clock: Clock): void {
  if (condition?.kind !== "binary") return;
  const { operator, left, right } = condition;
  if (operator === "and" || operator === "or") {
    checkTimes(left, clock);
    checkTimes(right, clock);
  } else if (isTime(left) || isTime(right)) {
    const bound = isTime(left) ? right : left;
    const mistake = mistakeIn(bound, clock);
    if (mistake !== undefined) invalid(bound, `${mistake}. ${ADVICE}`);
  }
}

function mistakeIn(bound: Expression, clock: Clock): string | undefined {
  const asDate = mistakeInArithmetic(expressionText(bound).replaceAll(" ", ""), false);
  if (asDate !== undefined) return asDate;
  const value = folded(bound, clock);
  const isNumber = value.kind === "integer" || (value.kind === "number" && Number.isFinite(value.value));
  const digits = isNumber ? String(value.kind === "number" ? BigInt(Math.trunc(value.value)) : value.value) : "";
  const asNumber = mistakeInNumber(digits, "ns")?.message;
  // In `1780028800 + 1h`, the first number is the time.
  const isSum = bound.kind === "binary" && (bound.operator === "+" || bound.operator === "-");
  return asNumber ?? (isSum ? mistakeIn(bound.left, clock) : undefined);
}
