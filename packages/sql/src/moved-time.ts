import type { IToken } from "chevrotain";
import type { ParseOptions, PathText, TimeExpression } from "./ast.ts";
import { monthAdder } from "./calendar.ts";
import { OWN_SYNTAX } from "./syntax.ts";
import { parseDuration, shiftTime } from "./times.ts";
import { Fault, locate, Minus } from "./tokens.ts";

/** Adds a duration to a time or subtracts it: `now() - 1d`. */
export function movedTime(
  time: TimeExpression,
  sign: IToken,
  { text, place }: PathText,
  options: ParseOptions,
): TimeExpression {
  const { months, ticks: written } = locate(place, () => parseDuration(text, options));
  const { yearsHaveDays } = options.syntax ?? OWN_SYNTAX;
  if (months > 0 && !yearsHaveDays) {
    throw new Fault("SQL_SEMANTIC", place, "calendar months cannot be added to a time: write them as days");
  }
  const direction = sign.tokenType === Minus ? -1 : 1;
  if (months > 0 && time.kind === "ticks")
    return { ...time, value: locate(place, () => monthAdder(options)(time.value, direction * months)) };
  // The current month is unknown at parse time, so a month counts as 30 days.
  const ticks = months > 0 ? parseDuration(`${30 * months}d`, options).ticks : written;
  const moved = shiftTime(time, BigInt(direction) * ticks);
  if (moved !== undefined) return moved;
  const length = place.offset + place.length - sign.startOffset;
  throw new Fault("TIME_OUT_OF_RANGE", { offset: sign.startOffset, length }, "the time does not fit in signed 64 bits");
}
