import {
  type AggregateName,
  type Call,
  type Expression,
  entryOf,
  fixTime,
  isAggregate,
  isChoice,
  type Literal,
  type PathText,
  type TimeExpression,
} from "@ringtide/sql";
import { propagatesNull, TAKES_NULL } from "./nulls.ts";

/** An input that is read before an expression is evaluated: a series or an aggregate. */
export type Operand = { readonly kind: "series"; readonly path: PathText } | AggregateCall;

interface AggregateCall extends Call {
  readonly function: AggregateName;
}

export function isOperand(expression: Expression): expression is Operand {
  return expression.kind === "series" || (expression.kind === "call" && isAggregate(expression.function));
}

/** Returns the operands of an expression in order of appearance. */
export function operandsIn(expression: Expression): readonly Operand[] {
  if (isOperand(expression)) return [expression];
  return expression.kind === "call" ? expression.inputs.flatMap(operandsIn) : [];
}

/** Resolves the time expressions, such as `now()`, to integer constants. */
export function withFixedTimes(expression: Expression, now: bigint): Expression {
  if (expression.kind === "call")
    return { ...expression, inputs: expression.inputs.map((input) => withFixedTimes(input, now)) };
  if (expression.kind !== "constant" || !isTime(expression.value)) return expression;
  return { kind: "constant", value: { kind: "integer", value: fixTime(expression.value, now) } };
}

export function isTime(value: Literal | TimeExpression): value is TimeExpression {
  return value.kind === "ticks" || value.kind === "now";
}

/** True if `test` holds for any call outside aggregates, whose arguments are computed by an earlier step. */
function hasCall(expression: Expression, test: (call: Call) => boolean): boolean {
  if (expression.kind !== "call" || isAggregate(expression.function)) return false;
  return test(expression) || expression.inputs.some((input) => hasCall(input, test));
}

function looksAtGaps({ parameters }: Call): boolean {
  return parameters?.get("ignoreNull")?.toLowerCase() === "false";
}

/** The preceding-row functions that need more than one preceding point. */
const RUNNING: readonly string[] = ["moving_average", "cumulative_sum", "lag", "indicator"];

/** True if a function in the expression needs rows in ascending time order. */
export function looksAround(expression: Expression): boolean {
  return hasCall(
    expression,
    (call) => entryOf(call.function).kind === "choice" || looksAtGaps(call) || RUNNING.includes(call.function),
  );
}

/** True if a function in the expression depends on more than one row. */
export function joinsRows(expression: Expression): boolean {
  return hasCall(expression, (call) => isChoice(call.function));
}

/** True if the result depends on where a multi-row function is null, as in `difference(s) IS NULL`. */
export function usesGaps(expression: Expression): boolean {
  return hasCall(
    expression,
    (call) => (TAKES_NULL.includes(call.function) || looksAtGaps(call)) && call.inputs.some(joinsRows),
  );
}

/** True if a row in which all series are null may have a result, or change that of another row. */
export function seesEmptyRows(expression: Expression): boolean {
  const countsEmptyRows = (call: Call): boolean =>
    isChoice(call.function) && (looksAtGaps(call) || !call.inputs.every(propagatesNull));
  return !propagatesNull(expression) || hasCall(expression, countsEmptyRows);
}
