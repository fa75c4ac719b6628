/* Constant expressions. A time is a duration since 1970, in nanoseconds. */

import { asRingtideError, floorDivide, TICKS_PER_MS } from "@ringtide/common";
import { parseTimestamp } from "@ringtide/sql";
import type { Binary, Expression, Literal, Operator } from "../ast.ts";
import type { Context } from "../context.ts";
import { shown } from "../syntax/errors.ts";
import { invalid } from "./errors.ts";

export interface Clock extends Pick<Context, "now" | "precision"> {
  /** The zone of times that are written without one. */
  readonly zone?: string | undefined;
}

export function nanosPerTick({ precision }: Pick<Context, "precision">): bigint {
  return 1_000_000n / TICKS_PER_MS[precision];
}

/** Returns the last tick at or before a time. */
export function tickAt(nanos: bigint, clock: Pick<Context, "precision">): bigint {
  return floorDivide(nanos, nanosPerTick(clock));
}

export function isLiteral(expression: Expression): expression is Literal {
  return "value" in expression;
}

/** Replaces `now()` and operators on constants with their values. */
export function folded(expression: Expression, clock: Clock): Expression {
  const { place } = expression;
  if (expression.kind === "call")
    return expression.name === "now" && expression.inputs.length === 0
      ? { kind: "duration", value: clock.now * nanosPerTick(clock), place }
      : { ...expression, inputs: expression.inputs.map((input) => folded(input, clock)) };
  if (expression.kind !== "binary") return expression;
  const left = folded(expression.left, clock);
  const right = folded(expression.right, clock);
  const value = isLiteral(left) && isLiteral(right) ? resultOf(expression, left, right, clock) : undefined;
  return value ?? { ...expression, left, right };
}

const DATE = /^\d{4}-\d\d-\d\d(?:[T ]\d\d?:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)?)?$/;

/** Returns the time that a constant stands for, or undefined if it is none. */
export function timeOf(literal: Expression, { zone = "UTC" }: Clock): bigint | undefined {
  if (literal.kind === "duration" || literal.kind === "integer") return literal.value;
  if (literal.kind === "number") return Number.isFinite(literal.value) ? BigInt(Math.trunc(literal.value)) : undefined;
  if (literal.kind !== "string" || !DATE.test(literal.value)) return undefined;
  try {
    return parseTimestamp(literal.value.replace(/(?<=\.\d{9})\d+/, ""), { precision: "ns", zone });
  } catch (error) {
    const { message } = asRingtideError(error);
    const text = shown(literal.value);
    if (message.includes("does not fit"))
      invalid(
        literal,
        `time ${text} ${text < "1970" ? "underflows" : "overflows"} time literal: use the years 1678 to 2261`,
      );
    return invalid(literal, `invalid timestamp string: invalid time '${text}': ${message}`);
  }
}

type Value = Literal["value"];

const COMPARED: Readonly<Partial<Record<Operator, (a: Value, b: Value) => boolean>>> = {
  "=": (a, b) => a <= b && a >= b,
  "!=": (a, b) => !(a <= b && a >= b),
  "<": (a, b) => a < b,
  "<=": (a, b) => a <= b,
  ">": (a, b) => a > b,
  ">=": (a, b) => a >= b,
};

export function isComparison(operator: Operator): operator is "=" | "!=" | "<" | "<=" | ">" | ">=" {
  return operator in COMPARED;
}

function resultOf({ operator, place }: Binary, left: Literal, right: Literal, clock: Clock): Literal | undefined {
  const compare = COMPARED[operator];
  const [a, b] = [left.value, right.value];
  const hasDate = left.kind === "string" ? right.kind !== "string" || operator === "-" : right.kind === "string";
  if (left.kind === "duration" || right.kind === "duration" || hasDate) {
    const [from, to] = [timeOf(left, clock), timeOf(right, clock)];
    if (from === undefined || to === undefined) return undefined;
    if (compare !== undefined) return { kind: "boolean", value: compare(from, to), place };
    const value = ofIntegers(operator, from, to);
    return value === undefined ? undefined : { kind: "duration", value, place };
  }
  if ((typeof a === "boolean") !== (typeof b === "boolean")) return undefined;
  if (compare !== undefined) return { kind: "boolean", value: compare(a, b), place };
  if (typeof a === "boolean") return undefined;
  if (typeof a === "string") return operator === "+" ? { kind: "string", value: `${a}${b}`, place } : undefined;
  if (typeof a === "bigint" && typeof b === "bigint" && operator !== "/") {
    const value = ofIntegers(operator, a, b);
    return value === undefined ? undefined : { kind: "integer", value, place };
  }
  const value = ofNumbers(operator, Number(a), Number(b));
  return value === undefined ? undefined : { kind: "number", value, place };
}

/** Integers wrap around at 64 bits, and a division by zero gives 0. */
function ofIntegers(operator: Operator, a: bigint, b: bigint): bigint | undefined {
  if (operator === "/" || operator === "%") return b === 0n ? 0n : operator === "/" ? a / b : a % b;
  if (operator === "&" || operator === "|" || operator === "^")
    return operator === "&" ? a & b : operator === "|" ? a | b : a ^ b;
  const exact = operator === "+" ? a + b : operator === "-" ? a - b : operator === "*" ? a * b : undefined;
  return exact === undefined ? undefined : BigInt.asIntN(64, exact);
}

function ofNumbers(operator: Operator, a: number, b: number): number | undefined {
  if (operator === "/") return b === 0 ? 0 : a / b;
  if (operator === "%") return a % b;
  return operator === "+" ? a + b : operator === "-" ? a - b : operator === "*" ? a * b : undefined;
}
