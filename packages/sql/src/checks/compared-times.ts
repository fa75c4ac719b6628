/* A mistyped date in a comparison is often a valid expression. These checks refuse it; see `ParseOptions.checksTimes`. */

import { datesMeantBy, endOf1970, mistakeInSpan } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { Call, Expression, ParseOptions, Place } from "../ast/ast.ts";
import { type Operand, placeOver, timeOf, unquote } from "../grammar/operand.ts";
import { Fault, quote, refuse, SingleQuoted, shorten } from "../grammar/tokens.ts";
import { OWN_SYNTAX } from "../syntax.ts";
import { adviceOnDate, withAdviceOnTicks } from "../time/times.ts";
import { checkNumericTime, mistakeInArithmetic, YEAR_FIRST } from "../time/typed-times.ts";

/** Checks the operands that `subject` is compared with. */
export function checkCompared(subject: Operand, others: readonly Operand[], options: ParseOptions): void {
  if (options.checksTimes !== true) return;
  const isTime = isTimeValued(subject);
  for (const other of others) {
    if (isAge(subject)) checkSpan(other, options);
    if (other.kind === "call") checkCalculation(other.call, other.place, isTime, options);
    else if (isTime) checkSingle(other, options);
  }
}

function isTimeValued(operand: Operand): boolean {
  if (operand.kind === "series") return operand.isTime;
  if (operand.kind !== "call") return false;
  return operand.type === "TIMESTAMP" || operand.call.function === "min_time" || operand.call.function === "max_time";
}

/** True for a difference such as `now() - time`. */
function isAge(operand: Operand): boolean {
  return operand.kind === "call" && operand.call.function === "-" && operand.call.inputs[1]?.kind === "time";
}

/** In a deletion, checks a number that stands for a duration. */
export function checkSpan(span: Operand, { needsUniqueTimes, precision, syntax = OWN_SYNTAX }: ParseOptions): void {
  if (needsUniqueTimes !== true || !syntax.checksNumericTimes) return;
  const isLiteral = span.kind === "integer" || span.kind === "decimal";
  const ticks = isLiteral ? Number(span.text) : span.kind === "call" ? calculated(span.call) : Number.NaN;
  const mistake = Number.isFinite(ticks) ? mistakeInSpan(ticks, precision) : undefined;
  if (mistake !== undefined) refuse(span.place, mistake);
}

export function checkSingle(operand: Operand, options: ParseOptions): void {
  const { place } = operand;
  if (operand.kind === "integer") checkNumericTime(operand.text, place, options);
  else if (operand.kind === "string" && operand.token.tokenType === SingleQuoted)
    checkText(unquote(operand.token).trim(), place, options);
  else if (operand.kind === "decimal" && datesMeantBy(operand.text).length > 0) timeOf(operand, options);
  else if (operand.kind === "series" && !operand.isTime) {
    // `28.12.2026` and `28-Dec-2026` are valid paths.
    const { text } = operand.path;
    const advice = adviceOnDate(text);
    if (advice !== undefined) refuse(place, `${quote(text)} would be read as a series: ${advice}`);
  }
}

function checkText(text: string, place: Place, options: ParseOptions): void {
  checkNumericTime(text, place, options, true);
  if (/^\d+\.\d+$/.test(text)) refuse(place, `${quote(text)} is not a valid time: ${adviceOnDate(text) ?? YEAR_FIRST}`);
  const advice = /^\d+$|^\d{4}([-/.])\d+\1\d/.test(text) ? undefined : adviceOnDate(text);
  if (advice !== undefined) throw new Fault("SQL_SYNTAX", place, `${quote(text)} is not a valid time: ${advice}`);
}

function checkCalculation(expression: Expression, place: Place, isTime: boolean, options: ParseOptions): void {
  if (isConversion(expression)) {
    for (const input of expression.inputs)
      checkCalculation(input, (input.kind === "call" && input.place) || place, isTime, options);
    return;
  }
  if (isTime && expression.kind === "constant" && expression.value.kind === "text")
    checkText(expression.value.value.trim(), place, options);
  const terms = termsOf(expression);
  if (terms === undefined) return;
  const compact = terms.join("");
  const hasSpaces = compact.length < place.length;
  // A series may hold dates too, but only a whole date is unlikely to be a calculation there.
  if (!isTime && (hasSpaces || terms.length !== 5 || datesMeantBy(compact).length === 0)) return;
  const mistake = mistakeInArithmetic(compact, hasSpaces);
  if (mistake !== undefined) refuse(place, mistake);
  const [first = ""] = terms;
  // In `20261228-1030` and `1780028800 - 3600`, the first number has the unit of the result.
  if (!terms.includes("*") && !terms.includes("/")) checkNumericTime(first, place, options);
  const value = calculated(expression);
  if (first.startsWith("+") || !Number.isFinite(value)) return;
  const ticks = BigInt(Math.trunc(value));
  checkNumericTime(String(ticks), place, options);
  const { precision, syntax = OWN_SYNTAX } = options;
  if (!/^-?\d+$/.test(compact) && ticks < endOf1970(precision) && syntax.checksNumericTimes) {
    const message = `${shorten(compact)} would be calculated as ${ticks}, a time before 1971: ${YEAR_FIRST}`;
    options.onDoubtfulTime?.(withAdviceOnTicks(message, shorten(compact)), place);
  }
}

function isConversion(expression: Expression): expression is Call & { readonly function: "cast" | "to_timestamp" } {
  return expression.kind === "call" && (expression.function === "cast" || expression.function === "to_timestamp");
}

const OPERATORS: Readonly<Record<string, (a: number, b: number) => number>> = {
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
  "*": (a, b) => a * b,
  "/": (a, b) => a / b,
};

/** Lists the numbers and operators of arithmetic on literals, as typed. Returns undefined for any other expression. */
function termsOf(expression: Expression, terms: string[] = []): string[] | undefined {
  if (expression.kind === "constant") {
    const { value } = expression;
    if (value.kind !== "integer" && value.kind !== "decimal") return undefined;
    terms.push(value.text ?? String(value.value));
    return terms;
  }
  if (expression.kind !== "call" || !Object.hasOwn(OPERATORS, expression.function)) return undefined;
  const [left, right] = expression.inputs;
  if (left === undefined || right === undefined || termsOf(left, terms) === undefined) return undefined;
  terms.push(expression.function);
  return termsOf(right, terms);
}

function calculated(expression: Expression): number {
  if (expression.kind === "constant") {
    const { value } = expression;
    return value.kind === "integer" || value.kind === "decimal" ? Number(value.value) : Number.NaN;
  }
  if (expression.kind !== "call") return Number.NaN;
  const [a = Number.NaN, b = Number.NaN] = expression.inputs.map(calculated);
  return OPERATORS[expression.function]?.(a, b) ?? Number.NaN;
}

/** In `2026-12-28-10` and `2026-12-28+01`, the last number is an hour or an offset, not a count of ticks. */
export function checkAfterDate(date: Operand, sign: IToken, number: Operand, { checksTimes }: ParseOptions): void {
  const isAttached = sign.startOffset + 1 === number.place.offset;
  if (checksTimes !== true || !isAttached || (number.kind !== "integer" && number.kind !== "decimal")) return;
  refuse(
    placeOver(date, number),
    `${quote(sign.image + number.text)} would be calculated as a number: ${YEAR_FIRST}+01:00, or add a unit, as in 1h`,
  );
}
