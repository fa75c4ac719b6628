/* Arithmetic on constant times. What depends on now() and the calendar is recorded as steps, which `fixTime` applies. */

import { RingtideError, TICKS_PER_MS } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { CalendarStep, ParseOptions, PathText, Place, TimeExpression, TimeUnit } from "../ast/ast.ts";
import { Fault, locate, Minus, refuse } from "../grammar/tokens.ts";
import { OWN_SYNTAX } from "../syntax.ts";
import { type CalendarOptions, monthAdder, splitTicks } from "./calendar.ts";
import { LocalClock } from "./local-clock.ts";
import { isInt64, parseDuration, shiftTime } from "./times.ts";

const MAX_STEPS = 16;
const DAY_MS = 86_400_000n;

/** Resolves a time to ticks. Throws TIME_OUT_OF_RANGE if the result exceeds signed 64 bits. */
export function fixTime(time: TimeExpression, now: bigint): bigint {
  if (time.kind === "ticks") return time.value;
  const ticks = (time.steps?.reduce(applyStep, now) ?? now) + time.offset;
  if (!isInt64(ticks))
    throw new RingtideError("TIME_OUT_OF_RANGE", `now() with that offset is ${ticks}, beyond signed 64 bits`);
  return ticks;
}

/** Adds a duration to a time or subtracts it: `now() - 1d`. */
export function movedTime(
  time: TimeExpression,
  sign: IToken,
  { text, place }: PathText,
  options: ParseOptions,
): TimeExpression {
  const { months, days = 0, ticks } = locate(place, () => parseDuration(text, options));
  const { yearsHaveDays, hasLocalTime } = options.syntax ?? OWN_SYNTAX;
  if (months > 0 && !yearsHaveDays && !hasLocalTime)
    refuse(place, "calendar months cannot be added to a time: write them as days");
  const direction = sign.tokenType === Minus ? -1 : 1;
  let start = time;
  let elapsed = ticks;
  // IoTDB counts a month from now() as 30 days.
  if (months > 0 && time.kind === "now" && !hasLocalTime) elapsed = parseDuration(`${30 * months}d`, options).ticks;
  else if (months > 0 || (days > 0 && time.calendarZone !== undefined)) {
    const calendar = { zone: time.calendarZone ?? options.zone, precision: options.precision };
    start = withStep(time, { months: direction * months, days: direction * days }, place, calendar);
    elapsed -= BigInt(days) * DAY_MS * TICKS_PER_MS[options.precision];
  }
  const moved = shiftTime(start, BigInt(direction) * elapsed);
  if (moved !== undefined) return moved;
  const length = place.offset + place.length - sign.startOffset;
  throw new Fault("TIME_OUT_OF_RANGE", { offset: sign.startOffset, length }, "the time does not fit in signed 64 bits");
}

/** `date_trunc` of a constant. */
export function truncatedTime(
  time: TimeExpression,
  unit: TimeUnit,
  place: Place,
  options: CalendarOptions,
): TimeExpression {
  return { ...withStep(time, unit, place, options), calendarZone: options.zone };
}

function withStep(
  time: TimeExpression,
  change: CalendarStep["change"],
  place: Place,
  { zone, precision }: CalendarOptions,
): TimeExpression {
  if (time.kind === "ticks")
    return { ...time, value: locate(place, () => applyStep(time.value, { offset: 0n, change, zone, precision })) };
  const steps = [...(time.steps ?? []), { offset: time.offset, change, zone, precision }];
  if (steps.length > MAX_STEPS) refuse(place, `a time can have at most ${MAX_STEPS} calendar operations`);
  return { ...time, steps, offset: 0n };
}

function applyStep(time: bigint, step: CalendarStep): bigint {
  const { offset, change, zone, precision } = step;
  const perMs = TICKS_PER_MS[precision];
  const result =
    typeof change === "string"
      ? BigInt(LocalClock.of(zone).truncate(splitTicks(time + offset, perMs).ms, change)) * perMs
      : monthAdder(step)(time + offset, change.months, change.days);
  if (isInt64(result)) return result;
  throw new RingtideError("TIME_OUT_OF_RANGE", "the time does not fit in signed 64 bits");
}
