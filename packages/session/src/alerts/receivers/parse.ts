/* The format of alert_receivers_file. Errors quote no value from it, because any of them may be a secret. */

import { RingtideError } from "@ringtide/common";
import { RECEIVER_NAME } from "@ringtide/sql";
import type { ReceiverKind } from "../../receivers.ts";

export interface Receiver {
  readonly kind: ReceiverKind;
  readonly urls: readonly URL[];
  readonly headers: Readonly<Record<string, string>>;
}

const EXAMPLE = '{"ops": {"webhook": "https://HOST/PATH"}}';
const MAX_RECEIVERS = 100;
const MAX_ALERTMANAGERS = 10;
const STRING = String.raw`"(?:[^"\\\n]|\\.)*"`;
const COMMENTS = new RegExp(String.raw`(${STRING})|(?://|#).*|/\*[^]*?\*/`, "g");
const TRAILING_COMMAS = new RegExp(String.raw`(${STRING})|,(?=\s*[}\]])`, "g");
const KEYS_AND_BRACES = new RegExp(String.raw`(${STRING})(\s*:)?|[{}]`, "g");

/** Parses JSON that may have comments and trailing commas. Throws CONFIG_INVALID_VALUE. */
export function parseReceivers(text: string): ReadonlyMap<string, Receiver> {
  const json = parseJson(text);
  if (!isObject(json)) throw invalid(`expected an object such as ${EXAMPLE}`);
  const entries = Object.entries(json);
  if (entries.length > MAX_RECEIVERS) throw invalid(`there are more than ${MAX_RECEIVERS} receivers`);
  return new Map(entries.map(([name, fields]) => [name, parseReceiver(name, fields)]));
}

function parseJson(text: string): unknown {
  // Spaces replace what is removed, so that positions in errors stay correct.
  const blank = (match: string, string: string | undefined) => string ?? match.replaceAll(/./g, " ");
  const strict = text
    .replaceAll(/\r\n?/g, "\n")
    .replaceAll("\u00a0", " ")
    .replaceAll(COMMENTS, blank)
    .replaceAll(TRAILING_COMMAS, blank);
  if (strict.trim() === "") return {};
  let json: unknown;
  try {
    json = JSON.parse(strict);
  } catch (error) {
    const position = / \(line \d+ column \d+\)$/.exec(String(error))?.[0] ?? "";
    throw invalid(`invalid JSON${position}: check the commas, braces and straight double quotes, as in ${EXAMPLE}`);
  }
  refuseDuplicateKeys(strict);
  return json;
}

/** JSON.parse keeps the last of two equal keys, so a copied entry would silently redirect alerts. */
function refuseDuplicateKeys(json: string): void {
  const objects: Set<string>[] = [];
  for (const { 0: token, 1: key = "", 2: colon, index } of json.matchAll(KEYS_AND_BRACES)) {
    if (token === "{") objects.push(new Set());
    if (token === "}") objects.pop();
    if (colon === undefined) continue;
    if (objects.at(-1)?.has(key)) throw invalid(`line ${json.slice(0, index).split("\n").length} repeats a key`);
    objects.at(-1)?.add(key);
  }
}

function parseReceiver(name: string, fields: unknown): Receiver {
  if (!RECEIVER_NAME.test(name))
    throw invalid("the name of a receiver must have 1 to 64 letters, digits, spaces or _ . -");
  const subject = `receiver ${name}`;
  if (!isObject(fields)) throw invalid(`${subject} must be an object, as in ${EXAMPLE}`);
  const { webhook, alertmanager, headers = {}, ...others } = fields;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) {
    const key = RECEIVER_NAME.test(unknown) ? `the unknown key "${unknown}"` : "an unknown key";
    throw invalid(`${subject} has ${key}: expected "webhook", "alertmanager" or "headers"`);
  }
  if ((webhook === undefined) === (alertmanager === undefined))
    throw invalid(`${subject} needs either "webhook" or "alertmanager"`);
  const kind = webhook === undefined ? "alertmanager" : "webhook";
  const urls = [fields[kind]].flat().map((url) => parseUrl(subject, url));
  if (kind === "webhook" && urls.length !== 1) throw invalid(`${subject} needs exactly one URL`);
  if (urls.length === 0 || urls.length > MAX_ALERTMANAGERS)
    throw invalid(`${subject} needs 1 to ${MAX_ALERTMANAGERS} URLs`);
  if (kind === "alertmanager")
    for (const url of urls) url.pathname = url.pathname.replace(/(\/api\/v[12](\/alerts)?)?\/?$/, "/api/v2/alerts");
  return { kind, urls, headers: parseHeaders(subject, headers) };
}

function parseUrl(subject: string, text: unknown): URL {
  const url = typeof text === "string" ? URL.parse(text) : null;
  if (url === null || !/^https?:$/.test(url.protocol) || /%(?![\da-f]{2})/i.test(`${url.username}:${url.password}`))
    throw invalid(
      `${subject} has an invalid URL: expected http[s]://[USER:PASSWORD@]HOST[:PORT][/PATH], with special characters percent-encoded`,
    );
  return url;
}

function parseHeaders(subject: string, headers: unknown): Receiver["headers"] {
  if (!isObject(headers)) throw invalid(`the headers of ${subject} must be an object such as {"NAME": "VALUE"}`);
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => {
      if (!/^[\w.-]+$/.test(name)) throw invalid(`${subject} has an invalid header name`);
      if (/^(content-length|transfer-encoding)$/i.test(name)) throw invalid(`${subject} cannot set the header ${name}`);
      if (typeof value !== "string" || !/^[ -~]*$/.test(value.trim()))
        throw invalid(`the header ${name} of ${subject} must be a string of printable ASCII characters`);
      return [name.toLowerCase(), value.trim()];
    }),
  );
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function invalid(message: string): RingtideError {
  return new RingtideError("CONFIG_INVALID_VALUE", message);
}
