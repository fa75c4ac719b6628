/* Converts the values of parameters to text that DuckDB reads as PostgreSQL would. */
import { SqlError, SqlState } from "../base/errors.ts";
import type { Format, Parameter } from "../base/executor.ts";
import { type ScalarType, TYPES, type ValueType } from "./types.ts";

export type ParameterValue = string | null | readonly (string | null)[];

const NESTED_ARRAY = "a parameter cannot be an array of several dimensions";
const ARRAY_ELEMENT = /\s*(?:"((?:[^"\\]|\\.)*)"\s*|((?!\s)(?:[^"\\{},]|\\.)+))(?:,(?!$)|$)/gsy;

export function decodeParameter({ format, bytes }: Parameter, type: ValueType, number: number): ParameterValue {
  if (bytes === null) return null;
  const { scalar } = type;
  const buffer = Buffer.from(bytes);
  try {
    if (!type.isArray) return normalize(decodeScalar(buffer, scalar, format), scalar);
    const elements = format === "text" ? parseArray(TYPES.text.decode(buffer)) : decodeArray(buffer, scalar);
    return elements.map((text) => (text === null ? null : normalize(text, scalar)));
  } catch (error) {
    if (error instanceof SqlError) throw error;
    const name = Object.entries(TYPES).find(([, known]) => known === scalar)?.[0] + (type.isArray ? "[]" : "");
    throw new SqlError(format === "text" ? "22P02" : "22P03", `parameter $${number} is not a valid ${name}`);
  }
}

function check(isValid: boolean): void {
  if (!isValid) throw new RangeError("invalid parameter");
}

function decodeScalar(bytes: Buffer, type: ScalarType, format: Format): string {
  if (format === "text") return TYPES.text.decode(bytes);
  check(type.size < 0 || bytes.length === type.size);
  return type.decode(bytes);
}

function normalize(text: string, type: ScalarType): string {
  if (type.sql === "VARCHAR" || type.sql === "JSON") return text;
  const value = text.trim().replace(/^(\d+-\d+-\d+)(?!\d)(.*) BC$/, "$1 (BC)$2");
  // DuckDB would round a fraction.
  if (type === TYPES.int2 || type === TYPES.int4 || type === TYPES.int8) check(/^[-+]?\d+$/.test(value));
  if (type === TYPES.bool) return value.replace(/^on$/i, "true").replace(/^off$/i, "false");
  if (type === TYPES.interval) return value.replaceAll("+", "");
  // JDBC appends an offset to all of these, which PostgreSQL ignores.
  const isLocal = type === TYPES.date || type === TYPES.time || type === TYPES.timestamp;
  return isLocal ? value.replace(/(?:(:[\d.]+) ?| )[-+][\d:]+$/, "$1") : value;
}

function parseArray(text: string): (string | null)[] {
  const literal = text.trim();
  check(literal.startsWith("{") && literal.endsWith("}"));
  const content = literal.slice(1, -1).trim();
  if (content.startsWith("{")) throw new SqlError(SqlState.featureNotSupported, NESTED_ARRAY);
  const matches = Array.from(content.matchAll(ARRAY_ELEMENT));
  check(matches.reduce((length, match) => length + match[0].length, 0) === content.length);
  return matches.map(([, quoted, bare = ""]) =>
    /^null\s*$/i.test(bare) ? null : (quoted ?? bare.trimEnd()).replace(/\\(.|$)/gs, (_, escaped) => escaped || " "),
  );
}

function decodeArray(bytes: Buffer, type: ScalarType): (string | null)[] {
  const dimensions = bytes.readUInt32BE(0);
  if (dimensions > 1) throw new SqlError(SqlState.featureNotSupported, NESTED_ARRAY);
  const count = dimensions === 0 ? 0 : bytes.readUInt32BE(12);
  const elements: (string | null)[] = [];
  let at = 12 + 8 * dimensions;
  while (elements.length < count) {
    const length = bytes.readInt32BE(at);
    at += 4 + Math.max(length, 0);
    elements.push(length < 0 ? null : decodeScalar(bytes.subarray(at - length, at), type, "binary"));
  }
  check(at === bytes.length && bytes.readUInt32BE(8) === type.oid);
  return elements;
}
