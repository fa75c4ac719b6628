/* The values that a parameter of a statement can have, and their form in JSON, in which /sql and the client port take them. */

import { asRingtideError, RingtideError } from "./errors.ts";
import { isJsonObject, JsonNumber } from "./exact-json.ts";
import { isNode, MAX_PATH_LENGTH, quotedNode } from "./names.ts";
import { plainNode } from "./path-tags.ts";
import { hasSeparator } from "./sql-names.ts";

/** In UTF-16 code units. */
export const MAX_STATEMENT_LENGTH = 1_048_576;
/** The most values in one request, as in PostgreSQL. Each item of a list counts. */
export const MAX_PARAMETER_VALUES = 65_535;

export type SqlValueKind =
  | "null"
  | "boolean"
  | "integer"
  | "float"
  | "string"
  | "blob"
  | "time"
  | "duration"
  | "identifier"
  | "path";

/** A value, or a list of values. */
export type ParameterValue = SqlValue | readonly SqlValue[];

/** An array for the placeholders `?`, or a map for `$name`. */
export type ParameterValues = readonly ParameterValue[] | ReadonlyMap<string, ParameterValue>;

/** The kinds that are written as they are given, and what they must look like. */
const FORMS: Readonly<Partial<Record<SqlValueKind, readonly [pattern: RegExp, expected: string]>>> = {
  null: [/^NULL$/, "NULL"],
  boolean: [/^(?:true|false)$/, "true or false"],
  integer: [/^[+-]?\d+$/, "a whole number"],
  float: [/^(?:NaN|-?\d+(?:\.\d+)?(?:[Ee][+-]?\d+)?)$/, "a number or NaN"],
  blob: [/^[\dA-Fa-f]*$/, "two hexadecimal digits per byte"],
  time: [
    /^\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?(?:Z|[+-]\d\d(?::?\d\d)?)?)?$/,
    "ISO 8601, such as 2026-01-31T08:00:00Z",
  ],
  duration: [/^-?(?:\d{1,19}(?:mo|ms|us|ns|[ywdhms])){1,10}$/, "whole numbers with units, such as 90s or 1h30m"],
};

/** One validated value or name. */
export class SqlValue {
  readonly kind: SqlValueKind;
  /** The value as it was given, without quotes or escapes. */
  readonly value: string;
  /** How a statement spells it. A name may need backquotes too, if it begins a path. */
  readonly text: string;

  /** Throws if `value` is not of that kind. The message has no part of a value, which may be a password. */
  constructor(kind: SqlValueKind, value: string) {
    requireLength(String(value).length);
    const [pattern, expected] = FORMS[kind] ?? [];
    if (pattern?.test(value) === false || (kind === "blob" && value.length % 2 !== 0))
      throw new RingtideError("TYPE_MISMATCH", `invalid ${kind}: use ${expected}`);
    this.kind = kind;
    this.value = value;
    this.text = spellingOf(kind, value);
  }

  get isName(): boolean {
    return this.kind === "identifier" || this.kind === "path";
  }

  toJSON(): unknown {
    if (this.kind === "null") return null;
    if (this.kind === "boolean") return this.value === "true";
    return this.kind === "string" ? this.value : { [this.kind]: this.value };
  }
}

/** The name that line protocol gives a field, a measurement or a database. It escapes `%` and `:`. */
export function fieldValue(name: string): SqlValue {
  requireName(name);
  return new SqlValue("identifier", plainNode(name));
}

function spellingOf(kind: SqlValueKind, value: string): string {
  switch (kind) {
    case "string":
      return `'${value.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;
    case "integer":
      if (value.length <= 20 && BigInt.asIntN(64, BigInt(value)) === BigInt(value)) return value;
      throw new RingtideError("VALUE_OUT_OF_RANGE", "the integer is out of range for INT64");
    case "float":
      return floatText(Number(value));
    case "blob":
      return `X'${value}'`;
    case "time":
      return value.replace(" ", "T");
    case "identifier":
      return nodeOf(value);
    case "path":
      return nodesOf(value).map(nodeOf).join(".");
    default:
      return value;
  }
}

/** Always has a fraction or an exponent, because an integer literal has another type, and could have another value. */
function floatText(value: number): string {
  if (Math.abs(value) === Number.POSITIVE_INFINITY)
    throw new RingtideError("VALUE_OUT_OF_RANGE", "the number does not fit in a DOUBLE");
  if (Object.is(value, -0)) return "-0.0";
  if (Number.isSafeInteger(value)) return `${value}.0`;
  return Number.isInteger(value) ? value.toExponential() : String(value);
}

/** Returns the name as a path node, quoted if necessary. */
function nodeOf(name: string): string {
  requireName(name);
  if (!isNode(name)) return quotedNode(name);
  // Backquotes are not part of the name. Without them, it could be read as a calculation, or a node of 0.6.0 could end it early.
  const isPlain = name.startsWith('"') || !(hasSeparator(name) || /[-+/%]/.test(name));
  return isPlain ? name : `\`${name}\``;
}

function nodesOf(path: string): readonly string[] {
  requireName(path);
  const nodes = path.match(/"(?:[^"]|"")*"|[^."]+|\./g) ?? [];
  const names = nodes.filter((_, i) => i % 2 === 0);
  const isPath =
    nodes.join("") === path && nodes.length % 2 === 1 && nodes.every((node, i) => (node === ".") === (i % 2 === 1));
  if (!isPath || !names.every(isNode)) throw noPath(path, "expected names joined by dots, without wildcards");
  return names;
}

function requireName(name: string): void {
  if (typeof name !== "string" || name === "") throw noPath(name, "expected a non-empty string");
  if (name.length > MAX_PATH_LENGTH) throw noPath(name, `it has more than ${MAX_PATH_LENGTH} characters`);
}

function noPath(given: unknown, why: string): RingtideError {
  return new RingtideError(
    "PATH_INVALID",
    `${JSON.stringify(String(given).slice(0, 80))} is not a valid name in a statement: ${why}`,
  );
}

export function requireLength(length: number): void {
  if (length <= MAX_STATEMENT_LENGTH) return;
  throw new RingtideError(
    "SQL_SYNTAX",
    `a statement with its parameters cannot have more than ${MAX_STATEMENT_LENGTH} characters: send several statements, or write with a tablet, a writer or line protocol`,
  );
}

/** Names a parameter in a message, by its index or its name. */
export function parameterName(key: number | string): string {
  return typeof key === "number" ? `parameter ${key + 1}` : `parameter $${key.slice(0, 40)}`;
}

/** Converts each parameter or item of a list. An error of `convert` gets the name of the parameter. */
export function mapParameters<Given>(
  given: readonly (Given | readonly Given[])[] | Readonly<Record<string, Given | readonly Given[]>>,
  convert: (value: Given) => SqlValue,
): ParameterValues {
  const converted = (value: unknown, key: number | string): ParameterValue => {
    try {
      return Array.isArray(value) ? Array.from(value as Given[], (item) => convert(item)) : convert(value as Given);
    } catch (error) {
      const { code, message } = asRingtideError(error);
      throw new RingtideError(code, `${parameterName(key)} of the statement: ${message}`);
    }
  };
  if (Array.isArray(given)) return Array.from(given, converted);
  return new Map(Object.entries(given).map(([name, value]) => [name, converted(value, name)]));
}

export function countValues(given: object): number {
  let count = 0;
  for (const value of Object.values(given)) count += Array.isArray(value) ? value.length : 1;
  return count;
}

export function jsonOfParameters(parameters: ParameterValues): string {
  return JSON.stringify(parameters instanceof Map ? Object.fromEntries(parameters) : parameters);
}

/** The reverse of `jsonOfParameters`. `json` comes from `parseExactJson`. */
export function parametersOfJson(json: unknown): ParameterValues {
  if (!Array.isArray(json) && !isJsonObject(json))
    throw new RingtideError("REQUEST_INVALID", "params must be a JSON object for $name, or an array for ?");
  if (countValues(json) <= MAX_PARAMETER_VALUES) return mapParameters<unknown>(json, valueOfJson);
  throw new RingtideError(
    "REQUEST_INVALID",
    `params has more than ${MAX_PARAMETER_VALUES} values: send several statements`,
  );
}

/** The keys of a value such as `{"time": "2026-01-31"}`. Those that InfluxQL has mean the same there. */
const TYPED_KINDS: readonly (SqlValueKind | "field")[] = [
  "time",
  "duration",
  "identifier",
  "field",
  "path",
  "blob",
  "integer",
  "float",
  "string",
];

function valueOfJson(json: unknown): SqlValue {
  if (json === null) return new SqlValue("null", "NULL");
  if (typeof json === "boolean") return new SqlValue("boolean", String(json));
  if (typeof json === "string") return new SqlValue("string", json.toWellFormed());
  if (json instanceof JsonNumber) return new SqlValue(json.isInteger ? "integer" : "float", json.text);
  if (!isJsonObject(json)) throw new RingtideError("TYPE_MISMATCH", "a list cannot contain a list");
  const [key, other] = Object.keys(json);
  const kind = TYPED_KINDS.find((one) => one === key);
  if (kind === undefined || other !== undefined)
    throw new RingtideError("TYPE_MISMATCH", `an object must have exactly one of the keys ${TYPED_KINDS.join(", ")}`);
  const inner = json[kind];
  if (typeof inner === "string")
    return kind === "field" ? fieldValue(inner.toWellFormed()) : new SqlValue(kind, inner.toWellFormed());
  if (inner instanceof JsonNumber && (kind === "integer" || kind === "float")) return new SqlValue(kind, inner.text);
  const advice = kind === "time" ? ". For a time in the cluster's precision, send a plain integer" : "";
  throw new RingtideError("TYPE_MISMATCH", `the value of "${kind}" must be a string${advice}`);
}
