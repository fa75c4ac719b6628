/* What CREATE ALERT says about conditions that are easy to misread. */
import { type Precision, ticksOf } from "@ringtide/common";
import { type Note, plainNote, warningNote } from "@ringtide/query";
import { type Call, callsIn, type Expression, formatTimestamp, isFixedOffset, timeUnitOf } from "@ringtide/sql";
import { type Condition, holdsAt, type Rule } from "./definition.ts";

const HOUR_MS = 3_600_000;
/** Two weeks, because a change to daylight saving time removes an hour from one. */
const SAMPLED_HOURS = 2 * 7 * 24;

export function conditionNotes(rule: Rule, now: bigint, precision: Precision): readonly Note[] {
  return [...singleReadingWarnings(rule), ...zoneNotes(rule, now, precision), ...hourWarnings(rule, now, precision)];
}

function singleReadingWarnings({ statement, isOnlySilence }: Rule): readonly Note[] {
  const { when, overTicks, forTicks = 0n } = statement;
  if (isOnlySilence || forTicks >= overTicks) return [];
  if (forTicks > 0n)
    return [
      warningNote(
        "FOR is shorter than OVER, so a single reading can fire the alert by staying in the window: make FOR at least as long as OVER",
      ),
    ];
  const calls = callsIn(when);
  if (!calls.some(testsAllPoints) || calls.some((call) => call.function === "count")) return [];
  return [
    warningNote(
      "the alert fires at once if the window has only a single reading: add FOR to require that the condition lasts",
    ),
  ];
}

/** True for `min_value(x) > 90` and `max_value(x) < 1`, which look as if they covered the whole window. */
function testsAllPoints({ function: name, inputs: [left, right] }: Call): boolean {
  if (name === ">" || name === ">=") return isOfPoints(left, "min_value") || isOfPoints(right, "max_value");
  if (name === "<" || name === "<=") return isOfPoints(left, "max_value") || isOfPoints(right, "min_value");
  return false;
}

function isOfPoints(expression: Expression | undefined, aggregate: Call["function"]): boolean {
  return expression?.kind === "call" && expression.function === aggregate && expression.inputs[0]?.kind === "series";
}

function zoneNotes({ statement: { when, until } }: Rule, now: bigint, precision: Precision): readonly Note[] {
  const calls = [when, until ?? when].flatMap(callsIn).filter((call) => timeUnitOf(call) !== undefined);
  const zones = new Set(calls.flatMap(({ parameters }) => parameters?.get("zone") ?? []));
  return Array.from(zones, (zone) => {
    const note = `the alert reads hours and days in the time zone ${zone}, where it is ${formatTimestamp(now, precision, zone)}`;
    if (!isFixedOffset(zone)) return plainNote(note);
    return plainNote(
      `${note}; this zone has no daylight saving time: to name another, write hour(now(), 'zone'='Europe/Berlin')`,
    );
  });
}

function hourWarnings({ when }: Rule, now: bigint, precision: Precision): readonly Note[] {
  if (canHoldByTimeAlone(when))
    return [
      warningNote("the time alone can fire every instance, because AND binds more tightly than OR: add parentheses"),
    ];
  for (let hour = 0; hour < SAMPLED_HOURS; hour++)
    if (canHoldAt(when, now + ticksOf(hour * HOUR_MS, precision))) return [];
  return [
    warningNote(
      "WHEN holds at no hour of the week: hour is 0 to 23, day_of_week is 1 (Monday) to 7, and a night is (hour(now()) >= 22 OR hour(now()) < 6)",
    ),
  ];
}

function canHoldByTimeAlone(condition: Condition): boolean {
  if (condition.kind === "and") return condition.operands.every(canHoldByTimeAlone);
  if (condition.kind === "or") return condition.operands.some(canHoldByTimeAlone);
  return condition.kind === "time";
}

function canHoldAt(condition: Condition, now: bigint): boolean {
  switch (condition.kind) {
    case "comparison":
      return true;
    case "time":
      return !repeatsWeekly(condition.expression) || holdsAt(condition, now);
    case "and":
      return condition.operands.every((operand) => canHoldAt(operand, now));
    case "or":
      return condition.operands.some((operand) => canHoldAt(operand, now));
  }
}

/** True if the expression reads only the hour and the weekday from the clock. */
function repeatsWeekly(expression: Expression): boolean {
  if (expression.kind !== "call") return expression.kind === "constant" && expression.value.kind !== "now";
  return ["hour", "day_of_week"].includes(expression.function) || expression.inputs.every(repeatsWeekly);
}
