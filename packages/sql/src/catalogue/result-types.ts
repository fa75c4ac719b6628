import { assert, RingtideError } from "@ringtide/common";
import { sortOf, type TypeName, type TypeSet } from "./data-types.ts";
import type { FunctionEntry } from "./entry.ts";
import { type AggregateName, entryOf, type FunctionName, isComparison } from "./functions.ts";

/** An input of a call. `name` is used in error messages. */
export interface TypedInput<Type = TypeName> {
  readonly type: Type;
  readonly name: string;
  readonly isConstant?: boolean;
}

/**
 * Returns the result type of a call. Throws SQL_SEMANTIC for an input type that the function does not accept, and
 * TYPE_MISMATCH for inputs that cannot be compared.
 */
export function resultTypeOf(
  name: FunctionName,
  inputs: readonly TypedInput[],
  parameters?: ReadonlyMap<string, string>,
): TypeName {
  const type = resultTypeIfKnown(name, inputs, parameters);
  assert(type !== undefined, "the types of all inputs are known");
  return type;
}

/** Like `resultTypeOf`, but allows unknown input types. Returns undefined if the result depends on them. */
export function resultTypeIfKnown(
  name: FunctionName,
  inputs: readonly TypedInput<TypeName | undefined>[],
  parameters?: ReadonlyMap<string, string>,
): TypeName | undefined {
  // OVER, and the CASE that stands for the argument of `count_if`, accept what their aggregate accepts.
  const aggregate = name === "over" || name === "case" ? parameters?.get("aggregate") : undefined;
  if (aggregate !== undefined) {
    const type = resultTypeIfKnown(aggregate as AggregateName, inputs.slice(0, 1), parameters);
    if (name === "over") return type;
  }
  const entry = entryOf(name);
  const known: TypedInput[] = [];
  for (const [at, { type, name: input, isConstant = false }] of inputs.entries()) {
    if (type === undefined) continue;
    const set = typesOfInput(entry, at, inputs.length);
    if (set !== undefined && !set.types.includes(type))
      throw new RingtideError("SQL_SEMANTIC", `${writtenName(name)} needs ${set.words}: ${input} is ${type}`);
    known.push({ type, name: input, isConstant });
  }
  if (entry.compares === true) checkComparable(name, known);
  const { result } = entry;
  if (result === "input") return inputs[0]?.type;
  if (typeof result === "string") return result;
  if (known.length < inputs.length) return undefined;
  const types = known.map(({ type }) => type);
  return result(types, completeParameters(name, parameters));
}

/** Returns the function's name as written in SQL. Operators are symbols or upper-case keywords. */
function writtenName(name: FunctionName): string {
  if (name === "negate") return "-";
  if (name === "case of") return "CASE";
  return entryOf(name).example === undefined ? name.toUpperCase() : name;
}

/** Returns the accepted types of input `at` of `count`, or undefined if the function takes fewer inputs. */
function typesOfInput({ takes, more }: FunctionEntry, at: number, count: number): TypeSet | undefined {
  if (at < takes.length) return takes[at];
  if (more === undefined) return undefined;
  const isFirstOfPair = more === "pairs" && (at - takes.length) % 2 === 0 && at < count - 1;
  return takes.at(isFirstOfPair ? -2 : -1);
}

function checkComparable(name: FunctionName, all: readonly TypedInput[]): void {
  // A string or integer constant may represent a date. That is checked when the comparison is evaluated.
  const hasDates = all.some(({ type }) => type === "DATE" || type === "TIMESTAMP");
  const inputs = all.filter(
    ({ type, isConstant }) => !(hasDates && isConstant && (type === "TEXT" || type === "INT64")),
  );
  const [first] = inputs;
  if (first === undefined) return;
  const other = inputs.find(({ type }) => sortOf(type) !== sortOf(first.type));
  if (other !== undefined) {
    throw new RingtideError(
      "TYPE_MISMATCH",
      `${first.name} is ${first.type} and ${other.name} is ${other.type}: they cannot be compared`,
    );
  }
  const hasOrder = first.type !== "BOOLEAN" && first.type !== "BLOB";
  if (!hasOrder && isComparison(name) && name !== "=" && name !== "!=")
    throw new RingtideError("TYPE_MISMATCH", `${first.name} is ${first.type}: it supports only = and !=, not ${name}`);
}

/** Returns the result type of an aggregate. Throws SQL_SEMANTIC if it does not accept the series type. */
export function aggregateResultType(name: AggregateName, type: TypeName): TypeName {
  // The series may be only one operand of the argument, whose type is checked when it is compiled.
  if (entryOf(name).reads !== undefined) return "DOUBLE";
  return resultTypeOf(name, [{ type, name: "the series" }]);
}

/**
 * Returns the parameters of a call with defaults filled in, and enumeration values in lower case. Repeated parameters
 * (`target1`, `target2`) come last, in source order.
 */
export function completeParameters(
  name: FunctionName,
  written: ReadonlyMap<string, string> = new Map(),
): ReadonlyMap<string, string> {
  const { parameters = {} } = entryOf(name);
  const known = Object.entries(parameters).map(([key, entry]): [string, string] => {
    const value = written.get(key) ?? entry.default ?? "";
    return [key, entry.oneOf === undefined ? value : value.toLowerCase()];
  });
  return new Map([...known, ...[...written].filter(([key]) => !Object.hasOwn(parameters, key))]);
}
