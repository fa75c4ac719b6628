import { type FunctionName, type Literal, resultTypeIfKnown, resultTypeOf, type TypeName } from "@ringtide/sql";
import { seriesTypeNamed, typeName } from "@ringtide/tsfile";
import type { BoundExpression } from "./bound.ts";
import { TAKES_NULL } from "./nulls.ts";

type Call = Extract<BoundExpression, { kind: "call" }>;

interface Typed {
  readonly expression: BoundExpression;
  readonly type: TypeName;
}

/** A missing series gets the first of these types that passes the type check. */
const TYPES = ["DOUBLE", "TEXT", "BOOLEAN", "INT64", "DATE", "BLOB", "TIMESTAMP"] as const;
const TYPES_OF_CONSTANTS: Readonly<Record<Literal["kind"], TypeName>> = {
  boolean: "BOOLEAN",
  integer: "INT64",
  decimal: "DOUBLE",
  text: "TEXT",
  blob: "BLOB",
  null: "TEXT",
};

/** Assigns each missing series a type that is compatible with how it is used. */
export function withFittingTypes(expression: BoundExpression): BoundExpression {
  return fitted(expression).expression;
}

function fitted(expression: BoundExpression): Typed {
  switch (expression.kind) {
    case "constant":
      return { expression, type: TYPES_OF_CONSTANTS[expression.value.kind] };
    case "time":
      return { expression, type: "INT64" };
    case "column":
    case "missing":
      return { expression, type: typeName(expression.type) };
    case "call":
      return fittedCall(expression);
  }
}

function fittedCall(call: Call): Typed {
  if (call.function === "case of") return fittedCall(withConditions(call));
  const all = call.inputs.map(fitted);
  // A missing series must not change the type of the other arguments.
  const known = call.function === "coalesce" && !all.every(isMissing) ? all.filter((input) => !isMissing(input)) : all;
  const [first] = known;
  // The argument of an aggregate must stay a number or a date, whatever constant it is compared with.
  if (call.function === "nullif" && first !== undefined && isMissing(first) && first.type !== "TEXT") return first;
  let refusal: unknown;
  for (const wanted of known.some(isMissing) ? TYPES : TYPES.slice(0, 1)) {
    const inputs = known.map((input, at) => (isMissing(input) ? missingInput(call, at, wanted) : input));
    try {
      const named = inputs.map((input) => ({
        type: input.type,
        name: "a series",
        isConstant: input.expression.kind === "constant",
      }));
      const result = resultTypeOf(call.function, named, call.parameters);
      // The enclosing call may change this type again.
      if (hasNoValue(call.function, known))
        return { expression: { kind: "missing", type: seriesTypeNamed(result) }, type: result };
      return { expression: { ...call, inputs: inputs.map((input) => input.expression) }, type: result };
    } catch (error) {
      refusal ??= error;
    }
  }
  throw refusal;
}

/** True if missing series make the call null in every row. */
function hasNoValue(name: FunctionName, inputs: readonly Typed[]): boolean {
  if (name === "case") return inputs.every((input, at) => isMissing(input) || (at % 2 === 0 && at < inputs.length - 1));
  if (name === "coalesce") return inputs.every(isMissing);
  return !TAKES_NULL.includes(name) && inputs.some(isMissing);
}

/** Rewrites `CASE x WHEN a` to `CASE WHEN x = a`, because the compared values and the results differ in type. */
function withConditions({ inputs, parameters }: Call): Call {
  const [subject, ...others] = inputs as readonly [BoundExpression, ...BoundExpression[]];
  const pairs = others.length - (others.length % 2);
  const cases = others.map((other, at): BoundExpression => {
    if (at % 2 === 1 || at >= pairs) return other;
    return { kind: "call", function: "=", inputs: [subject, other], parameters: new Map() };
  });
  return { kind: "call", function: "case", inputs: cases, parameters };
}

/** Returns a missing input of the wanted type, or of another type if the function never accepts that one there. */
function missingInput({ function: name, inputs }: Call, at: number, wanted: TypeName): Typed {
  const isTaken = (type: TypeName) => {
    try {
      resultTypeIfKnown(
        name,
        inputs.map((_, other) => ({ type: other === at ? type : undefined, name: "a series" })),
      );
      return true;
    } catch {
      return false;
    }
  };
  const type = isTaken(wanted) ? wanted : (TYPES.find(isTaken) ?? wanted);
  return { expression: { kind: "missing", type: seriesTypeNamed(type) }, type };
}

function isMissing({ expression }: Typed): boolean {
  return expression.kind === "missing";
}
