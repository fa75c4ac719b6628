/* Reads the statement and the parameters of a request to /sql, /live or a subscription. */

import type { Consistency } from "@ringtide/cluster";
import { type BoundSql, isJsonObject, JsonNumber, RingtideError } from "@ringtide/common";
import type { HttpRequest } from "@ringtide/http";
import { BATCH_LIMITS, type JsonObject } from "@ringtide/proto";
import { WATCH_LIMITS } from "@ringtide/tsfile";
import { boundSqlOf, readJson } from "./params.ts";

/** Holds the longest statement that the parser accepts, in any script. */
export const MAX_BODY_BYTES = 4 * 1024 * 1024;
/** The longest delay of a timer. */
export const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/** The parameters that have a fixed set of values. */
export const CHOICES = {
  format: ["csv", "json", "xlsx", "arrow"],
  time_format: ["iso", "s", "ms", "us", "ns"],
  consistency: ["strong", "mid", "weak"],
  for_spreadsheets: ["false", "true"],
} as const;

const PARAMETERS = [
  "q",
  "params",
  "format",
  "time_format",
  "zone",
  "consistency",
  "timeout_ms",
  "for_spreadsheets",
] as const;
export type Parameter = (typeof PARAMETERS)[number];
export const LIVE_PARAMETERS = ["q", "params", "every_ms", "time_format", "zone", "consistency", "timeout_ms"] as const;
export const NEXT_PATH = "/subscriptions/{name}/next";
const PARAMETERS_BY_PATH = {
  "/sql": PARAMETERS,
  "/live": LIVE_PARAMETERS,
  [NEXT_PATH]: ["ack", "wait_ms", "max_bytes"],
} as const;
/** The login has already used these. */
const CREDENTIALS = ["u", "p"];

/** `curl -d` labels every body as a form, so the text must tell. No statement begins like this. */
const FORM = /^\w+=/;
const JSON_OBJECT = /^\s*\{/;

export type TimeFormat = (typeof CHOICES.time_format)[number];

export interface SqlRequest extends BoundSql {
  readonly format: (typeof CHOICES.format)[number];
  readonly timeFormat: TimeFormat;
  /** Empty selects the node's time zone. */
  readonly zone: string;
  readonly consistency: Consistency | undefined;
  /** 0 selects the node's default. */
  readonly timeoutMs: number;
  readonly forSpreadsheets: boolean;
  /** The value of `now()`. Only a download of the console sets it. */
  readonly now?: bigint;
}

/** Throws REQUEST_INVALID, naming the parameter, for anything that it would otherwise have to ignore. */
export async function readRequest(request: HttpRequest): Promise<SqlRequest> {
  const given = new Map<string, string>();
  add(given, withoutCredentials(request));
  const type = request.header("content-type")?.toLowerCase() ?? "";
  if (type.startsWith("multipart/"))
    throw invalid("/sql takes no multipart forms: send the statement as the body, as curl --data-binary does");
  const body = await request.text(MAX_BODY_BYTES);
  if (JSON_OBJECT.test(body)) return requestOfJson(given, readJson(body, "the body"));
  if (type.startsWith("application/x-www-form-urlencoded") && FORM.test(body)) add(given, formOf(body));
  else if (body.trim() !== "") {
    if (given.has("q")) throw invalid("there is a statement in the body and another in the parameter q: send only one");
    given.set("q", body);
  }
  return requestOf(given);
}

/** A JSON body always has `params`, so that a forgotten one is an error, and `$name` is not read as a name. */
function requestOfJson(given: Map<string, string>, json: unknown): SqlRequest {
  const { params, ...fields } = isJsonObject(json) ? json : {};
  if (params !== undefined && given.has("params")) throw invalid("the parameter params is given twice");
  addFields(given, fields);
  return requestOf(given, params ?? {});
}

/** The same for the fields of a call of the console. */
export function requestOfFields(fields: JsonObject): SqlRequest {
  const given = new Map<string, string>();
  addFields(given, fields);
  return requestOf(given);
}

function addFields(given: Map<string, string>, fields: Readonly<Record<string, unknown>>): void {
  if (typeof fields["q"] !== "string" && ("q" in fields || !given.has("q")))
    throw invalid("the statement is missing: send it as the string q");
  const textOf = (value: unknown): string => {
    if (value instanceof JsonNumber) return value.text;
    return typeof value === "string" ? value.toWellFormed() : JSON.stringify(value);
  };
  const parameters = Object.entries(fields).map(([name, value]): [string, string] => [name, textOf(value)]);
  add(given, parameters, "/sql", false);
}

export interface LiveRequest extends SqlRequest {
  readonly everyMs: number;
}

export function readLiveRequest(request: HttpRequest): LiveRequest {
  const given = new Map<string, string>();
  add(given, withoutCredentials(request), "/live");
  if (!given.has("q")) throw invalid("the statement is missing: send a SELECT LAST in the parameter q");
  const { minEveryMs, maxEveryMs, defaultEveryMs } = WATCH_LIMITS;
  return { ...requestOf(given), everyMs: wholeNumber(given, "every_ms", minEveryMs, maxEveryMs) ?? defaultEveryMs };
}

export interface NextRequest {
  readonly name: string;
  readonly token: string | undefined;
  readonly waitMs: number;
  readonly maxBytes: number | undefined;
}

/** The parameters may also be a form, because the token of a large cluster is too long for a URL. */
export async function readNextRequest(request: HttpRequest): Promise<NextRequest> {
  const given = new Map<string, string>();
  add(given, withoutCredentials(request), NEXT_PATH);
  const body = (await request.text(MAX_BODY_BYTES)).trim();
  if (body !== "" && !FORM.test(body))
    throw invalid("the body must be empty, or a form such as ack=TOKEN&wait_ms=30000");
  add(given, formOf(body), NEXT_PATH);
  const [, , name = ""] = request.path.split("/");
  return {
    name,
    token: given.get("ack") || undefined,
    waitMs: wholeNumber(given, "wait_ms", 0, BATCH_LIMITS.maxWaitMs) ?? 0,
    maxBytes: wholeNumber(given, "max_bytes", BATCH_LIMITS.minBytes, BATCH_LIMITS.maxBytes),
  };
}

function withoutCredentials({ query }: HttpRequest): Iterable<[string, string]> {
  return [...query].filter(([name]) => !CREDENTIALS.includes(name));
}

function requestOf(given: ReadonlyMap<string, string>, params?: unknown): SqlRequest {
  const sql = given.get("q");
  if (sql === undefined)
    throw invalid("the statement is missing: send it as the body of a POST, or in the parameter q");
  const format = choice(given, "format") ?? "csv";
  const forSpreadsheets = choice(given, "for_spreadsheets") === "true";
  if (forSpreadsheets && format !== "csv") throw invalid("the parameter for_spreadsheets needs format=csv");
  if ((format === "xlsx" || format === "arrow") && given.has("time_format"))
    throw invalid("the parameter time_format needs format=csv or format=json");
  const json = given.get("params");
  return {
    ...boundSqlOf(sql, json === undefined ? params : readJson(json, "params")),
    format,
    timeFormat: choice(given, "time_format") ?? "iso",
    // In a URL, the plus sign of an offset such as +08:00 means a space.
    zone: (given.get("zone") ?? "").replace(/^ (?=\d)/, "+"),
    consistency: choice(given, "consistency"),
    timeoutMs: wholeNumber(given, "timeout_ms", 0, MAX_TIMEOUT_MS) ?? 0,
    forSpreadsheets,
  };
}

function add(
  given: Map<string, string>,
  parameters: Iterable<[string, string]>,
  path: keyof typeof PARAMETERS_BY_PATH = "/sql",
  isEncoded = true,
): void {
  const known: readonly string[] = PARAMETERS_BY_PATH[path];
  for (const [name, value] of parameters) {
    if (!known.includes(name)) throw invalid(`${quoted(name)} is not a parameter of ${path}: use ${known.join(", ")}`);
    if (given.has(name)) throw invalid(`the parameter ${name} is given twice`);
    // Decoding replaces invalid bytes, which must not be stored in place of the user's text.
    if (isEncoded && (name === "q" || name === "params") && value.includes("\ufffd"))
      throw invalid(
        `the parameter ${name} is not UTF-8, or contains U+FFFD: send the statement ${path === "/sql" ? "as the body, " : ""}in UTF-8`,
      );
    given.set(name, value);
  }
}

/** Splits off at most one field more than a valid form has, so that a body of only separators costs nothing. */
function formOf(body: string): URLSearchParams {
  const fields = body.split("&", PARAMETERS.length + 1);
  if (fields.length > PARAMETERS.length) throw invalid(`the form has more than ${PARAMETERS.length} fields`);
  return new URLSearchParams(body);
}

function choice<Name extends keyof typeof CHOICES>(
  given: ReadonlyMap<string, string>,
  name: Name,
): (typeof CHOICES)[Name][number] | undefined {
  const text = given.get(name);
  if (text === undefined) return undefined;
  const values: readonly (typeof CHOICES)[Name][number][] = CHOICES[name];
  const value = values.find((each) => each === text.toLowerCase());
  if (value === undefined) throw invalid(`the parameter ${name} is ${quoted(text)}: use ${values.join(", ")}`);
  return value;
}

function wholeNumber(given: ReadonlyMap<string, string>, name: string, min: number, max: number): number | undefined {
  const text = given.get(name);
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw invalid(`the parameter ${name} is ${quoted(text)}: use a whole number from ${min} to ${max}`);
}

function quoted(text: string): string {
  return `'${text.length > 40 ? `${text.slice(0, 37)}...` : text}'`;
}

function invalid(message: string): RingtideError {
  return new RingtideError("REQUEST_INVALID", message);
}
