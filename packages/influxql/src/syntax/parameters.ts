/* Reads `params`, the JSON object with the values of bound parameters. A value becomes one token, whatever it contains. */

import { isJsonObject, JsonNumber, parseExactJson, RingtideError, utf8Bytes } from "@ringtide/common";
import { JsonShape, whyNotJson } from "@ringtide/http";
import { shown } from "./errors.ts";
import type { Parameters } from "./tokens.ts";

/** `JSON.parse` cannot be interrupted, and is slow with a reviver. */
const MAX_LENGTH = 131_072;

/** InfluxDB 1.8 added values such as `{"identifier": "cpu"}`. These are the tokens for those that hold a string. */
const KINDS: ReadonlyMap<string, string> = new Map([
  ["ident", "identifier"],
  ...["identifier", "regex", "string", "duration"].map((kind) => [kind, kind] as const),
]);

export function parseParameters(json: string): Parameters {
  if (json === "") return new Map();
  if (json.length > MAX_LENGTH) throw invalid(`params has more than ${MAX_LENGTH} characters`);
  new JsonShape().check(utf8Bytes(json));
  let values: unknown;
  try {
    values = parseExactJson(json);
  } catch (error) {
    throw invalid(whyNotJson(error));
  }
  if (values === null) return new Map();
  if (!isJsonObject(values)) throw invalid("params must be a JSON object");
  const given = Object.entries(values).filter(([, value]) => value !== null);
  return new Map(given.map(([name, value]) => [name, tokenOf(name, value)]));
}

function tokenOf(name: string, value: unknown): { readonly kind: string; readonly text: string } {
  if (typeof value === "string") return { kind: "string", text: value.toWellFormed() };
  if (typeof value === "boolean") return { kind: value ? "TRUE" : "FALSE", text: "" };
  if (value instanceof JsonNumber) return { kind: value.isInteger ? "integer" : "number", text: value.text };
  const [[type, inner] = ["", undefined], ...others] = isJsonObject(value) ? Object.entries(value) : [];
  const kind = KINDS.get(type);
  if (others.length === 0 && kind !== undefined && typeof inner === "string")
    return { kind, text: inner.toWellFormed() };
  if (others.length === 0 && inner instanceof JsonNumber) {
    if (type === "float" || type === "number") return { kind: "number", text: inner.text };
    if (type === "int" || type === "integer") return tokenOf(name, inner);
    if (type === "duration") return { kind: type, text: `${inner.text}ns` };
  }
  throw invalid(`unable to bind parameter ${shown(name)}: use a string, a number or a boolean`);
}

function invalid(problem: string): RingtideError {
  return new RingtideError("REQUEST_INVALID", `error parsing query parameters: ${problem}`);
}
