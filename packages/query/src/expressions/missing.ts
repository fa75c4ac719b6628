import { type FunctionName, type Literal, resultTypeIfKnown, resultTypeOf, type TypeName } from "@ringtide/sql";
import { seriesTypeNamed, typeName } from "@ringtide/tsfile";
import type { BoundExpression } from "./bound.ts";
import { TAKES_NULL } from "./nulls.ts";

type Call = Extract<BoundExpression, { kind: "call" }>;

interface Typed {
  readonly expression: BoundExpression;
  readonly type: TypeName;
}

/** A series that is not there has the first of these types that fits. */
const TYPES = ["DOUBLE", "TEXT", "BOOLEAN", "INT64", "DATE", "BLOB", "TIMESTAMP"] as const;
const TYPES_OF_CONSTANTS: Readonly<Record<Literal["kind"], TypeName>> = {
  boolean: "BOOLEAN",
  integer: "INT64",
  decimal: "DOUBLE",
  text: "TEXT",
  blob: "BLOB",
  null: "TEXT",
};

/** Gives series that are not there types that fit what is done with them. */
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
  const known = call.inputs.map(fitted);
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
      // It gets another type if the call around it needs that.
      if (hasNoValue(call.function, known))
        return { expression: { kind: "missing", type: seriesTypeNamed(result) }, type: result };
      return { expression: { ...call, inputs: inputs.map((input) => input.expression) }, type: result };
    } catch (error) {
      refusal ??= error;
    }
  }
  throw refusal;
}

/** True when no row has a value of the call, because of the series that are not there. */
function hasNoValue(name: FunctionName, inputs: readonly Typed[]): boolean {
  if (name === "case") return inputs.every((input, at) => isMissing(input) || (at % 2 === 0 && at < inputs.length - 1));
  return !TAKES_NULL.includes(name) && inputs.some(isMissing);
}

/** `CASE x WHEN a` as `CASE WHEN x = a`: what is compared has other types than the values. */
function withConditions({ inputs, parameters }: Call): Call {
  const [subject, ...others] = inputs as readonly [BoundExpression, ...BoundExpression[]];
  const pairs = others.length - (others.length % 2);
  const cases = others.map((other, at): BoundExpression => {
    if (at % 2 === 1 || at >= pairs) return other;
    return { kind: "call", function: "=", inputs: [subject, other], parameters: new Map() };
  });
  return { kind: "call", function: "case", inputs: cases, parameters };
}

/** An input of the wanted type, or of another one if the function never takes that there. */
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
