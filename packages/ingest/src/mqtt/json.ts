/** Parses JSON as firmware writes it, and finds keys in it. */
import { RingtideError } from "@ringtide/common";
import { JsonShape, whyNotJson } from "@ringtide/http";
import { parseInt64 } from "@ringtide/sql";
import type { Reading } from "./gathering.ts";
import { guessedValue, INTEGER, type JsonObject, NO_VALUE } from "./values.ts";

/** Shorter JSON is parsed quickly however it is nested. */
const SHORT_JSON_BYTES = 1024;
const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"?/gs;
const WORDS = /[^\s"{}[\],:][^"{}[\],:]*/;
const BEFORE_MISSING_VALUE = /:(?=\s*[,}])|[[,](?=\s*,)/;
const TRAILING_COMMA = /,\s*(?=[\]}])/;
const BEFORE_NEXT_OBJECT = /\}(?=\s*\{)/;
/** Matches what may need a repair. The only group is a trailing comma. */
const TOKEN = new RegExp(
  `${STRING.source}|${WORDS.source}|${BEFORE_MISSING_VALUE.source}|(${TRAILING_COMMA.source})|${BEFORE_NEXT_OBJECT.source}`,
  "gs",
);
const ESCAPE = /\\(?:["\\/bfnrt]|u[\dA-Fa-f]{4})/g;
const QUOTE = 0x22;
const SPACE = 0x20;

/** Parses JSON, and keeps all digits of 64-bit integers. An invalid value, such as `nan`, becomes null. */
export function parsePayload(text: string, reading: Reading): unknown {
  const { payload, into, topic } = reading;
  if (payload.length > SHORT_JSON_BYTES) new JsonShape().check(payload);
  let valid = text;
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    valid = repaired(text);
    json = parseRepaired(valid, reading, error);
  }
  const found: Survey = { keys: 0, hasLongInteger: false };
  survey(json, found);
  // The first count is cheaper, but includes some colons within strings.
  if (countKeyEnds(text) > found.keys) {
    const repeated = countKeyEnds(text.replaceAll(STRING, '""')) - found.keys;
    into.adjusted("valueSkipped", repeated, `topic ${topic}: an object has a key twice, and only the last is stored`);
  }
  return found.hasLongInteger ? parseExactly(valid, reading) : json;
}

function parseExactly(text: string, { into, topic }: Reading): unknown {
  return JSON.parse(text, (key: string, value: unknown, context?: { readonly source?: string }): unknown => {
    const source = context?.source ?? "";
    if (typeof value !== "number" || Number.isSafeInteger(value) || !INTEGER.test(source)) return value;
    const exact = parseInt64(source);
    if (exact === undefined)
      into.adjusted(
        "valueConverted",
        1,
        `topic ${topic}: "${key}" is too large for INT64, and was rounded to ${value}`,
      );
    return exact ?? value;
  });
}

function repaired(text: string): string {
  let hasSeveral = false;
  const tokens = text.replaceAll(TOKEN, (token, trailingComma: string | undefined) => {
    hasSeveral ||= token === "}";
    return trailingComma === undefined ? repairedToken(token.trimEnd()) : "";
  });
  return hasSeveral && text.startsWith("{") ? `[${tokens}]` : tokens;
}

function parseRepaired(text: string, reading: Reading, error: unknown): unknown {
  try {
    const json: unknown = JSON.parse(text);
    reading.into.adjusted("formatGuessed", 1, `topic ${reading.topic}: repaired invalid JSON: ${whyNotJson(error)}`);
    return json;
  } catch {
    // The first error has the position in the sender's own text.
    throw new RingtideError("REQUEST_INVALID", `the payload is not valid JSON: ${whyNotJson(error)}`);
  }
}

function repairedToken(token: string): string {
  if (token.startsWith('"')) return repairedString(token);
  if (token === ":" || token === "[" || token === ",") return `${token}null`;
  if (token === "}") return "},";
  if (NO_VALUE.test(token)) return "null";
  const value = guessedValue(token);
  if (typeof value !== "string") return String(value);
  return INTEGER.test(token) ? token.replace(/^\+?0*(?=\d)/, "") : "null";
}

function repairedString(token: string): string {
  // One invalid escape shows that the sender escapes nothing, as in C:\data\new.
  const isVerbatim = token.replaceAll(ESCAPE, "").includes("\\");
  return token.replaceAll(isVerbatim ? /\p{Cc}|\\(?!")/gu : /\p{Cc}/gu, (one) => JSON.stringify(one).slice(1, -1));
}

function countKeyEnds(text: string): number {
  let count = 0;
  for (let at = text.indexOf(":"); at >= 0; at = text.indexOf(":", at + 1)) {
    const before = text.charCodeAt(at - 1);
    if (before === QUOTE || before <= SPACE) count++;
  }
  return count;
}

interface Survey {
  keys: number;
  /** True if a number may be an integer that a double cannot hold. */
  hasLongInteger: boolean;
}

function survey(json: unknown, found: Survey): void {
  if (typeof json === "number") found.hasLongInteger ||= Math.abs(json) > Number.MAX_SAFE_INTEGER;
  if (typeof json !== "object" || json === null) return;
  const members: readonly unknown[] = Array.isArray(json) ? json : Object.values(json);
  if (members !== json) found.keys += members.length;
  for (const member of members) survey(member, found);
}

/** Counts the scalars and nulls at all depths. */
export function countValues(json: unknown): number {
  if (typeof json !== "object" || json === null) return json === undefined ? 0 : 1;
  return Object.values(json).reduce((sum: number, member) => sum + countValues(member), 0);
}

/** A member of an object or array. */
export interface Member {
  readonly owner: JsonObject;
  readonly key: string;
  readonly value: unknown;
}

/** Finds a key such as `params.ts` or `sensors.0.id`. A dot may also be a part of a key. */
export function findMember(json: unknown, key: string): Member | undefined {
  if (typeof json !== "object" || json === null) return undefined;
  const owner = json as JsonObject;
  if (hasMember(owner, key)) return { owner, key, value: owner[key] };
  for (let dot = key.indexOf("."); dot >= 0; dot = key.indexOf(".", dot + 1)) {
    const first = key.slice(0, dot);
    const member = hasMember(owner, first) ? findMember(owner[first], key.slice(dot + 1)) : undefined;
    if (member !== undefined) return member;
  }
  return undefined;
}

/** Inherited properties and the length of an array are not members. */
function hasMember(owner: JsonObject, key: string): boolean {
  return Object.prototype.propertyIsEnumerable.call(owner, key) && owner[key] !== undefined;
}

/** Keeps a member from being stored as a value, and returns it. `delete` would make the object slow to read. */
export function take({ owner, key, value }: Member): unknown {
  owner[key] = undefined;
  return value;
}
