import type { Call, Expression, ParseOptions, Place } from "../ast/ast.ts";
import type { TypeName } from "../catalogue/data-types.ts";
import { entryOf, type FunctionName } from "../catalogue/functions.ts";
import { resultTypeIfKnown } from "../catalogue/result-types.ts";
import { isBackquoted, type Operand, seriesOf, timeAt, timeLiteralOf, typedLiteralOf } from "../grammar/operand.ts";
import { DoubleQuoted, Fault, locate, shorten } from "../grammar/tokens.ts";

/** The maximum nesting of calls. Each level uses stack when the expression is evaluated. */
const MAX_DEPTH = 1_000;

export interface Input {
  readonly expression: Expression;
  /** The input's type, or undefined if it depends on the types of series. */
  readonly type: TypeName | undefined;
  readonly depth: number;
  readonly place: Place;
}

type CallOperand = Extract<Operand, { kind: "call" }>;

const CONSTANT_TYPES = {
  boolean: "BOOLEAN",
  integer: "INT64",
  decimal: "DOUBLE",
  text: "TEXT",
  blob: "BLOB",
  ticks: "INT64",
  now: "INT64",
} as const;

/** Converts an operand to an input of a call. With `isNumber`, a double-quoted string is a series name. */
export function inputOf(operand: Operand, options: ParseOptions, isNumber = false): Input {
  const { place } = operand;
  const leaf = { depth: 0, place };
  if (operand.kind === "call") return { ...operand, expression: operand.call };
  if (operand.kind === "series") {
    if (operand.isInterval)
      throw new Fault(
        "SQL_SEMANTIC",
        place,
        "an interval can be added only to a constant time, as in time > now() - interval '1 day'",
      );
    if (operand.isTime) return { ...leaf, expression: { kind: "time" }, type: "INT64" };
    return { ...leaf, expression: { kind: "series", path: operand.path }, type: operand.path.isTag && "TEXT" };
  }
  if (isBackquoted(operand) || (isNumber && operand.kind === "string" && operand.token.tokenType === DoubleQuoted))
    return { ...leaf, expression: { kind: "series", path: seriesOf(operand) }, type: undefined };
  const value = constantOf(operand, options);
  if (value.kind === "null")
    throw new Fault("SQL_SEMANTIC", place, "NULL cannot be an operand; use IS NULL to find rows without a value");
  const literal = value.kind === "ticks" && options.onTimeBound !== undefined && timeLiteralOf(operand, value);
  const expression = { kind: "constant", value, ...(literal && { literal }) } as const;
  return { ...leaf, expression, type: CONSTANT_TYPES[value.kind] };
}

function constantOf(operand: Exclude<Operand, { kind: "call" | "series" }>, options: ParseOptions) {
  if (operand.kind === "date") return timeAt(operand.token, options);
  return operand.kind === "time" ? operand.time : typedLiteralOf(operand, options);
}

/** Builds a call of an operator or function. Throws if an input is already known to have a wrong type. */
export function callWith(
  name: FunctionName,
  inputs: readonly Input[],
  place: Place,
  { typed = name, parameters, shownParameters }: Pick<Partial<Call>, "typed" | "parameters" | "shownParameters"> = {},
): CallOperand {
  const type = typeOf(name, inputs, place, parameters);
  const expressions = inputs.map(({ expression }) => expression);
  const call: Call = {
    ...({ kind: "call", function: name, typed, inputs: expressions, place } as const),
    ...(parameters !== undefined && { parameters }),
    ...(shownParameters !== undefined && { shownParameters }),
  };
  return operandOf(call, place, type, inputs);
}

function typeOf(
  name: FunctionName,
  inputs: readonly Input[],
  place: Place,
  parameters: ReadonlyMap<string, string> | undefined,
): TypeName | undefined {
  const { result } = entryOf(name);
  // There is nothing to check while no input type is known.
  if (inputs.every(({ type }) => type === undefined) && typeof result === "string")
    return result === "input" ? undefined : result;
  const named = inputs.map(({ type, expression }) => ({
    type,
    name: nameOf(expression),
    isConstant: expression.kind === "constant",
  }));
  return locate(place, () => resultTypeIfKnown(name, named, parameters));
}

/** Wraps a call as an operand, and enforces `MAX_DEPTH`. */
export function operandOf(
  call: Call,
  place: Place,
  type: TypeName | undefined,
  inputs: readonly { readonly depth: number }[],
): CallOperand {
  let depth = 1;
  for (const input of inputs) depth = Math.max(depth, input.depth + 1);
  if (depth <= MAX_DEPTH) return { kind: "call", call, place, type, depth };
  throw new Fault("SQL_SEMANTIC", place, `operators and functions are nested deeper than ${MAX_DEPTH} levels`);
}

/** Returns the name of an input for type errors. */
function nameOf(expression: Expression): string {
  switch (expression.kind) {
    case "series":
      return expression.path.text;
    case "time":
      return "time";
    case "call":
      return `the result of ${expression.typed}`;
    case "constant": {
      const { value } = expression;
      if (value.kind === "now") return "now()";
      return value.kind === "null" ? "NULL" : shorten(value.kind === "text" ? `'${value.value}'` : String(value.value));
    }
  }
}
