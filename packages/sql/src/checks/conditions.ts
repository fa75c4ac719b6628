import { assert } from "@ringtide/common";
import { type IToken, tokenMatcher } from "chevrotain";
import type { Call, Expression, Literal, ParseOptions, Place, TimeExpression } from "../ast/ast.ts";
import { callOf } from "../ast/expressions.ts";
import { sortOf } from "../catalogue/data-types.ts";
import { type Comparison, FLIPPED, type FunctionName } from "../catalogue/functions.ts";
import {
  fitnessAsSeries,
  isBackquoted,
  literalOf,
  type Operand,
  placeOver,
  seriesOf,
  timeAt,
  timeLiteralOf,
  timeOf,
  unquote,
} from "../grammar/operand.ts";
import { Fault, lengthOf, Plus, Prefix } from "../grammar/tokens.ts";
import { movedTime } from "../time/moved-time.ts";
import { ticksOf } from "../time/times.ts";
import { callWith, type Input, inputOf, operandOf } from "./calls.ts";
import { checkAfterDate, checkCompared, checkSingle, checkSpan } from "./compared-times.ts";
import { tagValueOf } from "./tag-conditions.ts";

const SIGNS: Readonly<Record<string, Comparison>> = {
  "<": "<",
  "<=": "<=",
  ">": ">",
  ">=": ">=",
  "=": "=",
  "==": "=",
  "!=": "!=",
  "<>": "!=",
};

const INT64_MIN = -(2 ** 63);

const EXCESS_DIGITS: Readonly<Record<ParseOptions["precision"], RegExp>> = {
  ms: /(?<=:\d\d\.\d{3})\d+/,
  us: /(?<=:\d\d\.\d{6})\d+/,
  ns: /(?<=:\d\d\.\d{9})\d+/,
};

/**
 * Builds a comparison. In a simple one (`s1 > 5`, `5 < s1`, `time >= now() - 1d`), the time or a series is compared
 * with a constant. Anything else, such as `s1 > s2 + 1`, becomes a general call.
 */
export function comparisonOf(left: Operand, sign: IToken, right: Operand, options: ParseOptions): Operand {
  const comparison = SIGNS[sign.image] ?? "=";
  const place = placeOver(left, right);
  checkCompared(left, [right], options);
  checkCompared(right, [left], options);
  if (meetsName(left, right) || (right.kind === "series" && !isSpan(right) && meetsName(right, left)))
    return callWith(comparison, [inputOf(left, options, true), inputOf(right, options, true)], place);
  const areSeries = left.kind === "series" && right.kind === "series" && !isSpan(right);
  if (isComputed(left) || isComputed(right) || areSeries || meetsNow(left, right) || meetsNow(right, left)) {
    const isNumber = isKnownNumber(left) || isKnownNumber(right);
    return callWith(comparison, [inputOf(left, options, isNumber), inputOf(right, options, isNumber)], place);
  }
  const fitness = fitnessAsSeries(left);
  const isFlipped = fitness === 0 || fitnessAsSeries(right) > fitness;
  const test = isFlipped
    ? simpleTest(FLIPPED[comparison], right, [left], options)
    : simpleTest(comparison, left, [right], options);
  // Record the operator as typed, so that the column name keeps the original order of the operands.
  return conditionOf(isFlipped ? { ...test, typed: comparison } : test, place);
}

function isComputed(operand: Operand): boolean {
  return operand.kind === "call";
}

/** True if a series is compared with a name in backquotes. Beside the time or a tag, such a name stays a constant. */
function meetsName(subject: Operand, other: Operand): boolean {
  if (subject.kind === "series" && (subject.isTime || subject.path.isTag)) return false;
  return (
    isBackquoted(other) && (subject.kind === "series" || (subject.kind === "string" && fitnessAsSeries(subject) > 0))
  );
}

/** IN takes only constants, so a name in backquotes is a text there. */
function asConstant(member: Operand): Operand {
  return member.kind === "string" ? { ...member, token: { ...member.token, payload: undefined } } : member;
}

/** True for `due > now() - 1d`, whose constant is known only at execution time. */
function meetsNow(subject: Operand, other: Operand): boolean {
  const isSeries = subject.kind === "series" ? !subject.isTime : isBackquoted(subject);
  return isSeries && other.kind === "time" && other.time.kind === "now";
}

function isKnownNumber(operand: Operand): boolean {
  return operand.kind === "call" && operand.type !== undefined && sortOf(operand.type) === "DOUBLE";
}

function conditionOf(call: Call, place: Place, inputs: readonly { readonly depth: number }[] = []): Operand {
  return operandOf(call, place, "BOOLEAN", inputs);
}

/** Builds a condition that compares the time, or one series, with constants. */
function simpleTest(name: FunctionName, subject: Operand, objects: readonly Operand[], options: ParseOptions): Call {
  const isTime = subject.kind === "series" && subject.isTime;
  const inputs: Expression[] = [isTime ? { kind: "time" } : { kind: "series", path: seriesOf(subject) }];
  const isTag = subject.kind === "series" && subject.path.isTag === true;
  const constantOf = isTime ? storedTimeOf : isTag ? tagValueOf : comparableOf;
  for (const object of objects) {
    const value = constantOf(object, options);
    if (isTime || isTag) options.onLiteral?.(isTime ? "compared time" : "tag value", object.place, value);
    if (isTime && value.kind === "ticks" && options.onTimeBound !== undefined) {
      const literal = timeLiteralOf(object, value);
      if (literal !== undefined) options.onTimeBound(value.value, literal);
    }
    inputs.push({ kind: "constant", value });
  }
  return callOf(name, inputs);
}

/** Checks and reads a literal as a comparison with the time does. */
export function timeComparedBy(literal: Operand, options: ParseOptions): TimeExpression {
  if (options.checksTimes === true) checkSingle(literal, options);
  return storedTimeOf(literal, options);
}

/** Truncates a date to the precision, as line protocol, MQTT and CSV imports do, so that it finds the point written with it. */
function storedTimeOf(operand: Operand, options: ParseOptions): TimeExpression {
  if (operand.kind !== "date" && operand.kind !== "string") return timeOf(operand, options);
  const { token } = operand;
  const image = token.image.replace(EXCESS_DIGITS[options.precision], (digits) => "0".repeat(digits.length));
  return timeOf({ ...operand, token: { ...token, image } }, options);
}

/** Builds an arithmetic call such as `a + b`, or shifts a time by a duration: `now() - 1d`. */
export function arithmeticOf(left: Operand, sign: IToken, right: Operand, options: ParseOptions): Operand {
  const isTime = left.kind === "time" || left.kind === "date";
  if (isTime && right.kind === "series" && isSpan(right) && tokenMatcher(sign, Prefix)) {
    const start = left.kind === "time" ? left.time : storedTimeOf(left, options);
    const time = movedTime(start, sign, right.path, options);
    return { kind: "time", time, literal: timeLiteralOf(left, start), place: placeOver(left, right) };
  }
  if (left.kind === "date") checkAfterDate(left, sign, right, options);
  if (isTime && tokenMatcher(sign, Prefix)) checkSpan(right, options);
  const name = sign.image as "+" | "-" | "*" | "/" | "%";
  return callWith(name, [inputOf(left, options, true), inputOf(right, options, true)], placeOver(left, right));
}

/** Applies a unary sign. It becomes part of a numeric literal, and a plus has no effect. */
export function signed(sign: IToken, value: Operand, options: ParseOptions): Operand {
  const place = { offset: sign.startOffset, length: value.place.offset + value.place.length - sign.startOffset };
  if ((value.kind === "integer" || value.kind === "decimal") && !/^[+-]/.test(value.text))
    return { ...value, text: sign.image + value.text, place };
  const input = inputOf(value, options, true);
  return sign.tokenType === Plus && value.kind !== "string" ? value : callWith("negate", [input], place);
}

export function joined(name: "and" | "or", operands: readonly Operand[], options: ParseOptions): Operand {
  return wordOf(name, operands, options);
}

/** Applies NOT to a condition. */
export function negated(operand: Operand, options: ParseOptions): Operand {
  return wordOf("not", [operand], options);
}

function wordOf(name: "and" | "or" | "not", operands: readonly Operand[], options: ParseOptions): Operand {
  const inputs = operands.map((operand) => inputOf(operand, options, true));
  const [first] = operands;
  const last = operands.at(-1);
  assert(first !== undefined && last !== undefined, `${name} has a condition`);
  const place = placeOver(first, last);
  const expressions = inputs.map(conditionExpression);
  return conditionOf(callOf(name, expressions), place, inputs);
}

function conditionExpression({ expression, type, place }: Input): Expression {
  if (expression.kind === "series") return expression;
  if (expression.kind !== "constant" && (type === undefined || type === "BOOLEAN")) return expression;
  throw new Fault("SQL_SEMANTIC", place, "a condition was expected, such as s1 > 5");
}

/** `s1 IN (1, 2)`, `time NOT IN (…)`. */
export function membershipOf(
  subject: Operand,
  members: readonly Operand[],
  isNegated: boolean,
  options: ParseOptions,
): Operand {
  const name = isNegated ? "not in" : "in";
  const last = members.at(-1) ?? subject;
  checkCompared(subject, members, options);
  if (!isComputed(subject)) return conditionOf(simpleTest(name, subject, members, options), placeOver(subject, last));
  const constants = members.map((member) => inputOf(asConstant(member), options));
  return callWith(name, [inputOf(subject, options), ...constants], placeOver(subject, last));
}

/**
 * Builds `s1 BETWEEN 1 AND 5`, which includes both ends. With `isFilter`, the time or a series between constants
 * becomes two comparisons, which can be pushed down to the scan.
 */
export function rangeOf(
  [subject, low, high]: readonly [Operand, Operand, Operand],
  isFilter: boolean,
  options: ParseOptions,
): Operand {
  const place = placeOver(subject, high);
  checkCompared(subject, [low, high], options);
  checkCompared(low, [subject], options);
  checkCompared(high, [subject], options);
  if (
    !isFilter ||
    isComputed(subject) ||
    [low, high].some(
      (end) =>
        isComputed(end) || meetsNow(subject, end) || meetsName(subject, end) || (end.kind === "series" && !isSpan(end)),
    )
  ) {
    const hasName = isBackquoted(low) || isBackquoted(high);
    const inputs = [inputOf(subject, options, hasName), inputOf(low, options), inputOf(high, options)];
    return callWith("between", inputs, place);
  }
  const ends = [simpleTest(">=", subject, [low], options), simpleTest("<=", subject, [high], options)];
  return conditionOf(callOf("and", ends), place);
}

/** Builds LIKE, REGEXP or IS NULL. */
export function testOf(
  name: "like" | "regexp" | "is null",
  subject: Operand,
  end: IToken,
  options: ParseOptions,
): Operand {
  const place = { offset: subject.place.offset, length: end.startOffset + lengthOf(end) - subject.place.offset };
  const parameters = name === "is null" ? {} : { parameters: new Map([["pattern", unquote(end, name === "regexp")]]) };
  return callWith(name, [inputOf(subject, options, true)], place, parameters);
}

/** Builds the condition of WHERE. A bare series is compared with true: `WHERE isOpen`. */
export function conditionIn(operand: Operand, options: ParseOptions): Expression {
  return withComparisons(conditionExpression(inputOf(operand, options, true)));
}

function withComparisons(expression: Expression): Expression {
  if (expression.kind === "series")
    return callOf("=", [expression, { kind: "constant", value: { kind: "boolean", value: true } }]);
  if (expression.kind !== "call" || !["and", "or", "not"].includes(expression.function)) return expression;
  const inputs = expression.inputs.map(withComparisons);
  return inputs.every((input, at) => input === expression.inputs[at]) ? expression : { ...expression, inputs };
}

/**
 * True for a name that is also a duration, such as `5m`. It was probably meant as a value, so an error about the value
 * is more helpful.
 */
export function isSpan(operand: Operand): boolean {
  return operand.kind === "series" && /^(?:\d+(?:m[os]|[un]s|[ywdhms]))+$/i.test(operand.path.text);
}

function comparableOf(operand: Operand, options: ParseOptions): Literal {
  // Whether it is a date or a timestamp depends on the type of the series.
  if (operand.kind === "date")
    return { kind: "text", value: operand.token.image, ticks: ticksOf(timeAt(operand.token, options)) };
  const literal = literalOf(operand, options);
  if (literal.kind === "null") {
    throw new Fault("SQL_SEMANTIC", operand.place, "NULL cannot be compared: rows without a value never match");
  }
  if (operand.kind === "integer" && literal.kind === "decimal" && literal.value === INT64_MIN) {
    // The number is below the INT64 range, but rounded to a DOUBLE it would equal the INT64 minimum.
    throw new Fault(
      "VALUE_OUT_OF_RANGE",
      operand.place,
      `${operand.text} cannot be compared exactly: the nearest DOUBLE is -9223372036854775808`,
    );
  }
  return literal;
}
