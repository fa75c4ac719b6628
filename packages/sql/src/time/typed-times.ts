/* Refuses text that was typed as a time, but would be read as another one. See `ParseOptions.checksTimes`. */

import { datesMeantBy, mistakeInNumber } from "@ringtide/common";
import type { ParseOptions, Place } from "../ast/ast.ts";
import { Fault, shorten } from "../grammar/tokens.ts";
import { OWN_SYNTAX } from "../syntax.ts";
import { adviceOnDate, withAdviceOnTicks } from "./times.ts";

/** Checks a number in the place of a time. No program counts its rows in quotes, so a quoted '2026' is a year. */
export function checkNumericTime(text: string, place: Place, options: ParseOptions, isQuoted = false): void {
  if (options.checksTimes !== true || !(options.syntax ?? OWN_SYNTAX).checksNumericTimes) return;
  const mistake = mistakeInNumber(text, options.precision);
  if (mistake === undefined) return;
  const message = withAdviceOnTicks(mistake.message, text);
  if (mistake.isCertain || isQuoted) throw new Fault(mistake.code, place, message);
  options.onDoubtfulTime?.(message, place);
}

/** Advice for `2026.12` or `1780028800.5`. */
export function adviceOnDecimal(text: string, { precision }: ParseOptions): string | undefined {
  return adviceOnDate(text) ?? mistakeInNumber(text.replace(/\..*/, ""), precision)?.message;
}

export const YEAR_FIRST = "write the date with the year first, as in 2026-12-28T10:00";

/** Matches numbers without spaces between them that may be a mistyped or incomplete date: `28-13-2026`, `28/12`. */
const LIKE_DATE = /^\d{1,5}(?:[-/.]\d{1,5}){1,2}(?:[-+/*]|$)/;
const LEADING_DATE = /^\d+(?:[-/.]\d+){1,2}/;

/**
 * Examines arithmetic on numbers that is compared with a time. `compact` is its text without spaces. Returns why it is
 * refused, or undefined if it looks like no date.
 */
export function mistakeInArithmetic(compact: string, hasSpaces: boolean): string | undefined {
  if (!LIKE_DATE.test(compact)) return undefined;
  const leading = LEADING_DATE.exec(compact)?.[0] ?? "";
  const isDate = datesMeantBy(leading).length > 0;
  // `1000 - 1` and `1.5*1000` are calculations.
  if (!isDate && (hasSpaces || !/[-/]/.test(leading))) return undefined;
  return `${shorten(compact)} would be calculated as a number: ${adviceOnDate(leading) ?? YEAR_FIRST}`;
}

const PART = String.raw`(?:\d{1,4}(?:st|nd|rd|th)?|(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6})`;
const SEPARATOR = String.raw`(?:[-/._\u2010-\u2015\u2212]|[.,]? | - )`;
const WRITTEN_DATE = new RegExp(
  String.raw`(?<=[\s(\[,=<>])${PART}(?:${SEPARATOR}${PART}){1,2}(?:[T ]\d\d?:\d\d(?::\d\d)?)?(?![\w.])`,
  "gi",
);
/** How far from a fault a date may begin or end. */
const REACH = 40;

/** Adds advice to a fault inside a date whose spelling is not accepted. */
export function withAdviceOnDate(sql: string, fault: Fault): Fault {
  if (fault.message.includes("write ")) return fault;
  const { offset } = fault.place;
  const from = Math.max(0, offset - REACH);
  for (const { 0: text, index } of sql.slice(from, offset + REACH).matchAll(WRITTEN_DATE)) {
    const isAround = from + index <= offset && offset < from + index + text.length;
    const advice = isAround && !/^\d{4}([-/.])\d+\1\d/.test(text) ? adviceOnDate(text) : undefined;
    if (advice !== undefined)
      return new Fault(fault.code, fault.place, `${fault.message}; ${advice}`, fault.expected, fault.broken);
  }
  return fault;
}
