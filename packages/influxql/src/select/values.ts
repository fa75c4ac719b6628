/* Names and arithmetic. The types are InfluxQL's; the expressions are those of Ringtide's SQL. */

import { callOf, type FunctionName, type Literal, NOWHERE, type Expression as Sql, type TypeName } from "@ringtide/sql";
import type { Binary, Call, Expression, Name } from "../ast.ts";
import type { Measurement } from "../context.ts";
import { tagKeyOf } from "../names/index.ts";
import { invalid, shownExpression } from "./errors.ts";

/** In order of precedence, for a name that has different types in the sources. */
const TYPES = ["float", "integer", "string", "boolean", "blob", "tag", "unknown"] as const;
export type ValueType = (typeof TYPES)[number];

export function commonType(types: readonly ValueType[]): ValueType {
  return TYPES.find((type) => types.includes(type)) ?? "unknown";
}

export function isNumeric(type: ValueType): boolean {
  return type === "float" || type === "integer";
}

const OF_SERIES: Readonly<Record<TypeName, ValueType>> = {
  ...{ DOUBLE: "float", FLOAT: "float", INT64: "integer", INT32: "integer", TIMESTAMP: "integer" },
  ...{ BOOLEAN: "boolean", TEXT: "string", STRING: "string", DATE: "string", BLOB: "blob" },
};

/** Returns the types that a field has in the devices of a measurement. */
export function typesIn({ fields }: Measurement, name: string): readonly ValueType[] | undefined {
  return fields.get(name)?.types.map((type) => OF_SERIES[type]);
}

export function typeIn(measurement: Measurement, name: string): ValueType {
  return commonType(typesIn(measurement, name) ?? (measurement.tags.has(name) ? ["tag"] : []));
}

export interface Typed {
  readonly sql: Sql;
  readonly type: ValueType;
  /** For a field in a condition, all types that it has in the devices. */
  readonly types?: readonly ValueType[] | undefined;
}

export const NULL: Sql = constant({ kind: "null" });

export function constant(value: Literal): Sql {
  return { kind: "constant", value };
}

export function decimal(value: number): Sql {
  return constant({ kind: "decimal", value });
}

export function text(value: string): Sql {
  return constant({ kind: "text", value });
}

/** A measurement of the devices, or a column of a subquery. */
export function column(name: string): Sql {
  return { kind: "series", path: { text: name, place: NOWHERE } };
}

export function tag(name: string): Sql {
  return { kind: "series", path: { text: tagKeyOf(name), place: NOWHERE, isTag: true } };
}

export function sqlCall(name: FunctionName, input: Sql, parameters: Readonly<Record<string, string>>): Sql {
  return { ...callOf(name, [input]), parameters: new Map(Object.entries(parameters)) };
}

const SQL_TYPES = { float: "DOUBLE", integer: "INT64", boolean: "BOOLEAN" } as const;

/** A cast to `integer` cuts off the fraction. */
export function cast(sql: Sql, type: ValueType): Sql {
  return sqlCall("cast", sql, { type: type in SQL_TYPES ? SQL_TYPES[type as keyof typeof SQL_TYPES] : "TEXT" });
}

/** Converts a value to the type that a name has in the statement. Only numbers can change their type. */
export function asType({ sql, type }: Typed, wanted: ValueType): Sql {
  if (type === wanted || (type === "tag" && wanted === "string")) return sql;
  return cast(isNumeric(type) && isNumeric(wanted) ? sql : NULL, wanted);
}

/** Reads a field of a measurement, or its tag, as the type that the name has in the statement. */
export function seriesOf(measurement: Measurement, written: Name, type: ValueType): Sql {
  const { name } = written;
  const field = measurement.fields.get(name);
  if (type === "tag") return tag(name);
  if (field === undefined) return cast(NULL, type);
  const alike = field.types.filter((one) => areAlike(OF_SERIES[one], type));
  const isMixed = alike.length > 0 && alike.length < field.types.length;
  const isCast = written.cast === type && written.isExpanded !== true;
  // Without a cast, the query chooses among the types of the selected devices.
  const types = isMixed && isCast ? alike : field.types;
  const own = commonType(types.map((one) => OF_SERIES[one]));
  const read: Sql = { kind: "series", path: { text: field.node, place: NOWHERE, ...(isMixed && { types }) } };
  const isForeign = types.some((one) => one === "TIMESTAMP" || one === "DATE");
  return asType({ sql: isForeign ? cast(read, own) : read, type: own }, type);
}

function areAlike(a: ValueType, b: ValueType): boolean {
  return a === b || (isNumeric(a) && isNumeric(b));
}

/** Where an expression stands. */
export interface Scope {
  /** Translates a name, or a call that is not a math function. */
  readonly operand: (operand: Name | Call) => Typed;
  /** In conditions, a division of integers cuts off the fraction. */
  readonly dividesIntegers: boolean;
}

const SAME_NAME = ["sin", "cos", "tan", "asin", "acos", "atan", "exp", "ln", "log2", "log10", "sqrt"] as const;

/** The math functions, with the number of their arguments. */
export const MATH: ReadonlyMap<string, number> = new Map([
  ...[...SAME_NAME, "abs", "floor", "ceil", "round"].map((name) => [name, 1] as const),
  ...["atan2", "pow", "log"].map((name) => [name, 2] as const),
]);

/** Some translations repeat their operands, so nesting could multiply the size of an expression. */
const MAX_NODES = 10_000;
/** Translations also add levels, and SQL evaluates no deeper tree than this. */
const MAX_DEPTH = 1_000;

export function typedOf(expression: Expression, scope: Scope): Typed {
  const typed = translated(expression, scope);
  const { nodes, depth } = sizeOf(typed.sql);
  if (nodes > MAX_NODES || depth > MAX_DEPTH)
    invalid(expression, "the expression has too many nested operators and functions: simplify it");
  return typed;
}

interface Size {
  readonly nodes: number;
  readonly depth: number;
}

const SIZES = new WeakMap<Sql, Size>();

function sizeOf(sql: Sql): Size {
  if (sql.kind !== "call") return { nodes: 1, depth: 0 };
  const known = SIZES.get(sql);
  if (known !== undefined) return known;
  const size = { nodes: 1, depth: 1 };
  for (const input of sql.inputs) {
    const { nodes, depth } = sizeOf(input);
    size.nodes += nodes;
    size.depth = Math.max(size.depth, depth + 1);
  }
  SIZES.set(sql, size);
  return size;
}

function translated(expression: Expression, scope: Scope): Typed {
  switch (expression.kind) {
    case "integer":
    case "boolean":
      return { sql: constant({ kind: expression.kind, value: expression.value } as Literal), type: expression.kind };
    case "number":
      return { sql: decimal(expression.value), type: "float" };
    case "string":
      return { sql: text(expression.value), type: "string" };
    case "name":
      return scope.operand(expression);
    case "call":
      return MATH.has(expression.name) ? mathOf(expression, scope) : scope.operand(expression);
    case "binary":
      return arithmeticOf(expression, scope);
    case "duration":
    case "pattern":
    case "wildcard":
      return invalid(expression, `a ${expression.kind} cannot be used in an expression`);
  }
}

function arithmeticOf(binary: Binary, scope: Scope): Typed {
  const { operator } = binary;
  if (operator === "&" || operator === "|" || operator === "^") return bitsOf(binary, operator, scope);
  if (operator !== "+" && operator !== "-" && operator !== "*" && operator !== "/" && operator !== "%")
    return invalid(binary, `invalid operator ${operator.toUpperCase()} in an expression`);
  const [left, right] = [translated(binary.left, scope), translated(binary.right, scope)];
  if (left.type === "unknown" || right.type === "unknown") {
    const type = commonType([left.type, right.type]);
    return { sql: cast(NULL, type), type };
  }
  if (!isNumeric(left.type) || !isNumeric(right.type)) {
    if (scope.dividesIntegers) return { sql: NULL, type: "unknown" };
    incompatible(binary, [left.type, right.type]);
  }
  const type = commonType([left.type, right.type]);
  if (operator === "/") {
    const quotient = callOf("/", [left.sql, unlessZero(right.sql, Number.POSITIVE_INFINITY)]);
    // Adding 0 turns the −0 of a negative number over infinity into 0.
    const sql = callOf("+", [quotient, decimal(0)]);
    return scope.dividesIntegers && type === "integer" ? { sql: cast(sql, type), type } : { sql, type: "float" };
  }
  const divisor = operator === "%" && type === "integer" ? unlessZero(right.sql, 1) : right.sql;
  // Replicas compute conditions with doubles.
  if (type !== "integer" || scope.dividesIntegers) return { sql: callOf(operator, [left.sql, divisor]), type };
  if (operator !== "*") return { sql: exactly(operator, left.sql, right.sql), type };
  const isNegation = binary.left.kind === "integer" && binary.left.value === -1n;
  const zero = constant({ kind: "integer", value: 0n });
  return { sql: isNegation ? exactly("-", zero, right.sql) : callOf(operator, [left.sql, right.sql]), type };
}

function incompatible(binary: Binary, types: readonly ValueType[]): never {
  const sides = [binary.left, binary.right].map((side, at) =>
    side.kind === "name"
      ? `${shownExpression({ kind: "name", name: side.name, place: side.place })}::${types[at]}`
      : shownExpression(side),
  );
  return invalid(
    binary,
    `type error: ${sides.join(` ${binary.operator} `)}: incompatible types: ${types.join(" and ")}`,
  );
}

function exactly(operator: "+" | "-" | "%", left: Sql, right: Sql): Sql {
  return { ...callOf("integer_arithmetic", [left, right]), parameters: new Map([["operator", operator]]) };
}

/** The functions for integers and for Booleans. */
const BIT_OPERATORS = { "&": ["bitwise_and", "and"], "|": ["bitwise_or", "or"], "^": ["bitwise_xor", "!="] } as const;

function bitsOf(binary: Binary, operator: keyof typeof BIT_OPERATORS, scope: Scope): Typed {
  const sides = [translated(binary.left, scope), translated(binary.right, scope)];
  const types = sides.map((side) => side.type);
  const type = commonType(types);
  if (type === "unknown") return { sql: NULL, type };
  if ((type !== "integer" && type !== "boolean") || types.some((one) => one !== type && one !== "unknown"))
    return scope.dividesIntegers ? { sql: NULL, type: "unknown" } : incompatible(binary, types);
  const [ofIntegers, ofBooleans] = BIT_OPERATORS[operator];
  const inputs = sides.map(({ sql }) => cast(sql, type));
  if (type === "integer") return { sql: callOf(ofIntegers, inputs), type };
  // A missing Boolean counts as false, unless both are missing.
  const missing = inputs.map((input) => callOf("is null", [input]));
  const filled = inputs.map((input, at) =>
    callOf("case", [missing[at] as Sql, constant({ kind: "boolean", value: false }), input]),
  );
  return { sql: callOf("case", [callOf("not", [callOf("and", missing)]), callOf(ofBooleans, filled)]), type };
}

/** A division by zero gives 0, so a zero divisor is replaced with one that has this result. */
function unlessZero(divisor: Sql, instead: number): Sql {
  if (divisor.kind === "constant" && "value" in divisor.value && Number(divisor.value.value) !== 0) return divisor;
  return callOf("case", [callOf("=", [divisor, decimal(0)]), decimal(instead), divisor]);
}

function mathOf(call: Call, scope: Scope): Typed {
  const { name } = call;
  checkCount(call, MATH.get(name) as number);
  const typed = call.inputs.map((input) => translated(input, scope));
  const wrong = typed.find(({ type }) => !isNumeric(type) && type !== "unknown");
  if (wrong !== undefined) invalid(call, `invalid argument type in ${name}(): ${wrong.type}`);
  const [first] = typed as [Typed];
  const keepsType = name === "abs" || name === "floor" || name === "ceil" || name === "round";
  const type = keepsType ? first.type : "float";
  if (typed.some((one) => one.type === "unknown")) return { sql: cast(NULL, type), type };
  if (type === "integer" && name !== "abs") return first;
  const inputs = typed.map(({ sql }) => sql);
  if (name === "log") {
    const logarithms = inputs.map((input) => callOf("ln", [input]));
    return { sql: callOf("/", logarithms), type };
  }
  if (name !== "round") return { sql: callOf(name as FunctionName, inputs), type };
  // Halves round away from zero, where SQL rounds them to even.
  const rounded = callOf("floor", [callOf("+", [callOf("abs", inputs), decimal(0.5)])]);
  return { sql: callOf("*", [callOf("sign", inputs), rounded]), type };
}

export function checkCount(call: Call, least: number, most = least): void {
  const count = call.inputs.length;
  if (count >= least && count <= most) return;
  const range = most === Number.POSITIVE_INFINITY ? `at least ${least}` : `at least ${least} but no more than ${most}`;
  invalid(
    call,
    `invalid number of arguments for ${call.name}, expected ${least === most ? least : range}, got ${count}`,
  );
}

/** Returns the type of a name, given the type that its sources have for it. */
export function typeOfName({ cast: wanted }: Name, found: ValueType): ValueType {
  if (wanted === "field") return found === "tag" ? "unknown" : found;
  return wanted ?? found;
}
