/* The functions of InfluxQL other than math: their arguments, their types, and which of them may be combined. */

import type { Call, Expression, Name, Select } from "../ast.ts";
import { isLiteral } from "./constants.ts";
import { invalid, nodeTypeOf, shownExpression, unsupported } from "./errors.ts";
import { INDICATORS, indicatorParameters } from "./indicators.ts";
import { checkCount, MATH, type ValueType } from "./values.ts";

type Argument = "duration" | "number" | "integer";

interface Signature {
  /** A selector returns one of the points. A transformation turns a sequence of points or windows into another. */
  readonly kind: "aggregate" | "selector" | "transformation";
  readonly takes: readonly ValueType[];
  /** Default: the type of the field. */
  readonly result?: ValueType;
  /** The argument after the field. Only a duration is optional. */
  readonly last?: Argument;
}

const NUMBERS = ["float", "integer"] as const;
const ANY = [...NUMBERS, "string", "boolean", "blob"] as const;

const FUNCTIONS: ReadonlyMap<string, Signature> = new Map<string, Signature>([
  ["count", { kind: "aggregate", takes: ANY, result: "integer" }],
  ["distinct", { kind: "aggregate", takes: ANY }],
  ["integral", { kind: "aggregate", takes: NUMBERS, result: "float", last: "duration" }],
  ["mean", { kind: "aggregate", takes: NUMBERS, result: "float" }],
  ["median", { kind: "aggregate", takes: NUMBERS, result: "float" }],
  ["mode", { kind: "aggregate", takes: ANY }],
  ["spread", { kind: "aggregate", takes: NUMBERS }],
  ["stddev", { kind: "aggregate", takes: NUMBERS, result: "float" }],
  ["sum", { kind: "aggregate", takes: NUMBERS }],
  ["bottom", { kind: "selector", takes: NUMBERS, last: "integer" }],
  ["first", { kind: "selector", takes: ANY }],
  ["last", { kind: "selector", takes: ANY }],
  ["max", { kind: "selector", takes: [...NUMBERS, "boolean"] }],
  ["min", { kind: "selector", takes: [...NUMBERS, "boolean"] }],
  ["percentile", { kind: "selector", takes: NUMBERS, last: "number" }],
  ["sample", { kind: "selector", takes: ANY, last: "integer" }],
  ["top", { kind: "selector", takes: NUMBERS, last: "integer" }],
  ["cumulative_sum", { kind: "transformation", takes: NUMBERS }],
  ["derivative", { kind: "transformation", takes: NUMBERS, result: "float", last: "duration" }],
  ["difference", { kind: "transformation", takes: NUMBERS }],
  ["elapsed", { kind: "transformation", takes: ANY, result: "integer", last: "duration" }],
  ["moving_average", { kind: "transformation", takes: NUMBERS, result: "float", last: "integer" }],
  ["non_negative_derivative", { kind: "transformation", takes: NUMBERS, result: "float", last: "duration" }],
  ["non_negative_difference", { kind: "transformation", takes: NUMBERS }],
  ...INDICATORS.map((name) => [name, { kind: "transformation", takes: NUMBERS, result: "float" }] as const),
]);

/** The limit of SQL's `moving_average`. */
const MAX_AVERAGED = 100_000n;

export function signatureOf(call: Call): Signature {
  const { name } = call;
  if (name === "holt_winters" || name === "holt_winters_with_fit")
    unsupported(call, `${name}() is not supported: compute the forecast in the client`);
  return FUNCTIONS.get(name) ?? invalid(call, `undefined function ${name}()`);
}

/** Unlike `signatureOf`, it accepts any name. */
export function isTransformation({ name }: Call): boolean {
  return FUNCTIONS.get(name)?.kind === "transformation";
}

export function isTopOrBottom({ name }: Call): boolean {
  return name === "top" || name === "bottom";
}

/** Returns the names between the field and the count of `top` or `bottom`. */
export function namesOfTop(expression: Expression): readonly Name[] {
  return expression.kind === "call" && isTopOrBottom(expression) ? (expression.inputs.slice(1, -1) as Name[]) : [];
}

/** Returns the type of a call whose innermost argument has this type. Throws if the function does not take it. */
export function typeOfCall(call: Call, ofField: ValueType): ValueType {
  const [input] = call.inputs;
  const type = input?.kind === "call" ? typeOfCall(input, ofField) : ofField;
  const { takes, result = type } = signatureOf(call);
  if (type !== "unknown" && type !== "tag" && !takes.includes(type)) {
    const iterator = call.name.replace("non_negative_", "").replaceAll("_", " ");
    invalid(
      call,
      `unsupported ${iterator} iterator type: *query.${type}InterruptIterator: ${call.name}() does not support fields of type ${type}`,
    );
  }
  return result;
}

/** Returns the call inside all others, whose first argument is a field. */
export function innermost(call: Call): Call {
  const [input] = call.inputs;
  return input?.kind === "call" ? innermost(input) : call;
}

/** The names, and the calls other than math, that an expression is computed from. */
export function operandsOf(expression: Expression): readonly Expression[] {
  if (expression.kind === "binary") return [...operandsOf(expression.left), ...operandsOf(expression.right)];
  if (expression.kind === "call" && MATH.has(expression.name)) return expression.inputs.flatMap(operandsOf);
  return isLiteral(expression) ? [] : [expression];
}

/** Whether a statement has windows, and whether it has them from an outer statement. */
export type Windowing = "none" | "own" | "inherited";

/** Throws unless the selected expressions are valid, each by itself and together. It needs no names. */
export function checkFields(select: Select, expressions: readonly Expression[], windowing: Windowing): void {
  if (expressions.length === 0) invalid(select, "at least 1 non-time field must be queried");
  const operands = expressions.flatMap((expression) => {
    checkMath(expression, false);
    const found = operandsOf(expression);
    if (found.length === 0) invalid(expression, "field must contain at least one variable");
    return found;
  });
  const calls = operands.filter((operand) => operand.kind === "call");
  for (const call of calls) checkCall(call, select, windowing);
  const [field] = operands.filter(({ kind }) => kind !== "call");
  const [first, second] = calls;
  if (first === undefined) {
    if (select.fill === "none" || select.fill === "linear")
      invalid(select, `fill(${select.fill}) must be used with a function`);
    if (windowing === "own") invalid(select, "GROUP BY requires at least one aggregate function");
    return;
  }
  const top = calls.find(isTopOrBottom);
  if (top !== undefined && second !== undefined)
    invalid(top, `selector function ${top.name}() cannot be combined with other functions`);
  const distinct = calls.find(({ name }) => name === "distinct");
  if (distinct !== undefined && operands.length > 1)
    invalid(distinct, "aggregate function distinct() cannot be combined with other functions or fields");
  if (field === undefined) return;
  if (calls.some((call) => signatureOf(call).kind !== "selector" || call.inputs[0]?.kind !== "name"))
    invalid(field, "mixing aggregate and non-aggregate queries is not supported");
  if (second !== undefined) invalid(field, "mixing multiple selector functions with tags or fields is not supported");
}

function checkMath(expression: Expression, isInArithmetic: boolean, caller?: Call): void {
  if (expression.kind === "binary") for (const side of [expression.left, expression.right]) checkMath(side, true);
  else if (expression.kind === "call") {
    const count = MATH.get(expression.name);
    if (count !== undefined) checkCount(expression, count);
    for (const input of expression.inputs) checkMath(input, isInArithmetic, expression);
  } else if (isInArithmetic && (expression.kind === "wildcard" || expression.kind === "pattern")) {
    const what = expression.kind === "wildcard" ? "wildcard" : "regex field";
    const problem =
      caller === undefined
        ? `unable to use ${what} in a binary expression`
        : `unsupported expression with ${what}: ${caller.name}()`;
    invalid(expression, `${problem}: name the field`);
  }
}

function checkCall(call: Call, select: Select, windowing: Windowing): void {
  const { name, inputs } = call;
  const { kind, last } = signatureOf(call);
  if (name === "distinct" && inputs.length !== 1)
    invalid(call, `distinct function ${inputs.length === 0 ? "requires at least" : "can only have"} one argument`);
  const most = isTopOrBottom(call) ? Number.POSITIVE_INFINITY : last === undefined ? 1 : 2;
  if (indicatorParameters(call) === undefined)
    checkCount(call, last === undefined || last === "duration" ? 1 : 2, most);
  if (last !== undefined && inputs.length > 1) checkArgument(call, last, select);
  const [input] = inputs as [Expression];
  if (input.kind === "call" && (kind === "transformation" || (name === "count" && input.name === "distinct"))) {
    if (kind === "transformation" && windowing === "none")
      invalid(call, `${name} aggregate requires a GROUP BY interval`);
    if (MATH.has(input.name) || isTopOrBottom(input))
      unsupported(input, `${input.name}() cannot be used inside ${name}(): use a subquery`);
    checkCall(input, select, windowing);
    return;
  }
  if (kind === "transformation" && windowing === "own")
    invalid(call, `aggregate function required inside the call to ${name}`);
  checkNames(call);
}

function checkNames(call: Call): void {
  const { name } = call;
  const [field] = call.inputs as [Expression];
  for (const other of namesOfTop(call) as readonly Expression[])
    if (other.kind !== "name")
      invalid(other, `only fields or tags are allowed in ${name}(), found ${shownExpression(other)}`);
  if (field.kind === "name") return;
  if (isTopOrBottom(call))
    invalid(field, `expected first argument to be a field in ${name}(), found ${shownExpression(field)}`);
  if (name === "distinct" || (field.kind !== "wildcard" && field.kind !== "pattern"))
    invalid(field, `expected field argument in ${name}()`);
}

/** InfluxDB's message for a last argument of the wrong type. */
function wrongArgument(call: Call, last: Expression): string {
  const { name } = call;
  if (isTopOrBottom(call)) return `expected integer as last argument in ${name}(), found ${shownExpression(last)}`;
  if (name === "percentile") return "expected float argument in percentile()";
  if (name === "sample") return "expected integer argument in sample()";
  if (name === "integral") return "second argument must be a duration";
  if (name === "moving_average") return `second argument for ${name} must be an integer, got ${nodeTypeOf(last)}`;
  return `second argument to ${name} must be a duration, got ${nodeTypeOf(last)}`;
}

function checkArgument(call: Call, wanted: Argument, { limit }: Select): void {
  const { name } = call;
  const last = call.inputs.at(-1) as Expression;
  if (last.kind !== wanted && !(wanted === "number" && last.kind === "integer"))
    invalid(last, wrongArgument(call, last));
  if (wanted === "number" || (last.kind !== "integer" && last.kind !== "duration")) return;
  if (isTopOrBottom(call) && last.value < 1n)
    invalid(last, `limit (${last.value}) in ${name} function must be at least 1`);
  if (name === "moving_average" && last.value < 2n)
    invalid(last, `moving_average window must be greater than 1, got ${last.value}`);
  if (name === "sample" && last.value < 1n) invalid(last, `sample window must be greater than 1, got ${last.value}`);
  if (last.value <= 0n) invalid(last, `duration argument must be positive, got ${shownExpression(last)}`);
  if (name === "moving_average" && last.value > MAX_AVERAGED)
    invalid(last, `moving_average() takes 2 to ${MAX_AVERAGED} points, got ${last.value}`);
  if (isTopOrBottom(call) && limit > 0 && last.value > limit)
    invalid(
      last,
      `limit (${last.value}) in ${name} function can not be larger than the LIMIT (${limit}) in the select statement`,
    );
}
