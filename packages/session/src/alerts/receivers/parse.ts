/* The format of alert_receivers_file. Errors quote no value from it, because any of them may be a secret. */

import { decoderFor, isObject, RingtideError, type SmtpServer } from "@ringtide/common";
import { RECEIVER_NAME } from "@ringtide/sql";
import { RECEIVER_KINDS, type ReceiverKind } from "../../receivers.ts";

export type Receiver = HttpReceiver | MailReceiver;

export interface HttpReceiver {
  readonly kind: Exclude<ReceiverKind, "email">;
  readonly urls: readonly URL[];
  readonly headers: Readonly<Record<string, string>>;
  readonly proxy: URL | undefined;
  /** Only for Telegram. */
  readonly chat: string | undefined;
}

export interface MailReceiver {
  readonly kind: "email";
  readonly server: SmtpServer;
  readonly from: string;
  readonly to: readonly string[];
}

type Fields = Readonly<Record<string, unknown>>;

export const MAX_RECEIVERS_FILE_BYTES = 256 * 1024;
const EXAMPLE = '{"ops": {"webhook": "https://HOST/PATH"}}';
const MAX_RECEIVERS = 100;
const MAX_ALERTMANAGERS = 10;
/** Every SMTP server must accept this many (RFC 5321). */
const MAX_RECIPIENTS = 100;
const MAILBOX = /^[\w.!#$%&'*+/=?^`{|}~-]+@[\w.-]+$/;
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

/** Windows PowerShell writes UTF-16. The decoder removes a byte order mark. */
export function decodeReceivers(bytes: Uint8Array): string {
  try {
    return decoderFor(bytes).decode(bytes);
  } catch {
    throw invalid("unknown encoding: save the file as UTF-8");
  }
}

/** Adds or replaces a receiver in the text of a valid file. The rest of the text stays, including its comments. */
export function withReceiver(text: string, name: string, fields: Fields): string {
  const entry = `${JSON.stringify(name)}: ${JSON.stringify(fields)}`;
  const json = strictJson(text);
  if (json.trim() === "") return `${text}\n{\n  ${entry}\n}\n`.trimStart();
  let depth = 0;
  let start: number | undefined;
  for (const { 0: token, 1: key = "", 2: colon, index } of json.matchAll(KEYS_AND_BRACES)) {
    if (token === "{") depth++;
    if (token === "}") depth--;
    if (depth !== 1) continue;
    if (start !== undefined) return text.slice(0, start) + entry + text.slice(index + 1);
    if (colon !== undefined && JSON.parse(key) === name) start = index;
  }
  const inside = json.indexOf("{") + 1;
  return `${text.slice(0, inside)}\n  ${entry}${json.includes('"') ? "," : "\n"}${text.slice(inside)}`;
}

/** Spaces replace what is removed, so that all positions stay the same. */
function strictJson(text: string): string {
  const blank = (match: string, string: string | undefined) => string ?? match.replaceAll(/./g, " ");
  return text
    .replaceAll("\r\n", " \n")
    .replaceAll("\r", "\n")
    .replaceAll("\u00a0", " ")
    .replaceAll(COMMENTS, blank)
    .replaceAll(TRAILING_COMMAS, blank);
}

function parseJson(text: string): unknown {
  const strict = strictJson(text);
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
  const [kind, second] = RECEIVER_KINDS.filter((one) => one in fields);
  if (second !== undefined) throw invalid(`${subject} needs either "${kind}" or "${second}"`);
  const expected = kind === undefined ? RECEIVER_KINDS : [kind, ...settingsOf(kind)];
  const choices = expected.map((key) => `"${key}"`).join(", ");
  const unknown = Object.keys(fields).find((key) => !expected.some((one) => one === key));
  if (unknown !== undefined) {
    const key = RECEIVER_NAME.test(unknown) ? `the unknown key "${unknown}"` : "an unknown key";
    throw invalid(`${subject} has ${key}: expected one of ${choices}`);
  }
  if (kind === undefined) throw invalid(`${subject} needs one of ${choices}`);
  return kind === "email" ? parseMail(subject, fields) : parseHttp(subject, kind, fields);
}

function settingsOf(kind: ReceiverKind): readonly string[] {
  if (kind === "email") return ["smtp", "from", "user", "password", "tls", "helo"];
  return kind === "telegram" ? ["chat", "headers", "proxy"] : ["headers", "proxy"];
}

function parseHttp(subject: string, kind: HttpReceiver["kind"], fields: Fields): HttpReceiver {
  const { headers = {}, proxy, chat } = fields;
  const urls = [fields[kind]].flat().map((address) => parseEndpoint(subject, kind, address));
  if (kind !== "alertmanager" && urls.length !== 1) throw invalid(`${subject} needs exactly one URL`);
  if (urls.length === 0 || urls.length > MAX_ALERTMANAGERS)
    throw invalid(`${subject} needs 1 to ${MAX_ALERTMANAGERS} URLs`);
  return {
    kind,
    urls,
    headers: parseHeaders(subject, headers),
    proxy: proxy === undefined ? undefined : parseProxy(subject, proxy),
    chat: kind === "telegram" ? parseChat(subject, chat) : undefined,
  };
}

function parseEndpoint(subject: string, kind: HttpReceiver["kind"], address: unknown): URL {
  if (kind === "telegram") return parseBot(subject, address);
  const url = parseUrl(subject, address);
  if (kind === "alertmanager") url.pathname = url.pathname.replace(/(\/api\/v[12](\/alerts)?)?\/?$/, "/api/v2/alerts");
  if (kind === "ntfy" && !/\/[\w-]{1,64}$/.test(url.pathname))
    throw invalid(`${subject} needs a URL that ends in its topic, which has 1 to 64 letters, digits, _ or -`);
  return url;
}

function parseBot(subject: string, address: unknown): URL {
  const match =
    typeof address === "string" && /^(.+\/)?(?:bot)?(\d+:[\w-]+)(?:\/|\/sendMessage)?$/.exec(address.trim());
  if (!match) throw invalid(`${subject} needs a bot's token, such as 123456:ABC, or https://HOST/botTOKEN`);
  const [, server = "https://api.telegram.org/", token] = match;
  return parseUrl(subject, `${server}bot${token}/sendMessage`);
}

function parseChat(subject: string, chat: unknown): string {
  const text = typeof chat === "number" ? String(chat) : chat;
  if (typeof text === "string" && /^(-?\d+|@\w+)$/.test(text)) return text;
  throw invalid(`${subject} needs "chat": the numeric ID of a chat, or the @name of a channel`);
}

function parseProxy(subject: string, text: unknown): URL {
  const url = parseUrl(`the proxy of ${subject}`, text);
  // An unencoded / ? or # in a password ends the host early.
  if (`${url.pathname}${url.search}${url.hash}` !== "/")
    throw invalid(`the proxy of ${subject} cannot have a path: percent-encode special characters in its password`);
  return url;
}

function parseMail(subject: string, fields: Fields): MailReceiver {
  const { email, user, from = user } = fields;
  const to = [email].flat();
  if (to.length === 0 || to.length > MAX_RECIPIENTS || !to.every(isMailbox))
    throw invalid(`${subject} needs a list of 1 to ${MAX_RECIPIENTS} addresses such as ops@example.com`);
  const server = parseSmtpServer(subject, fields);
  if (!isMailbox(from)) throw invalid(`${subject} needs "from": an address such as ringtide@example.com`);
  return { kind: "email", server, from, to };
}

function isMailbox(value: unknown): value is string {
  return typeof value === "string" && MAILBOX.test(value);
}

function parseSmtpServer(subject: string, fields: Fields): SmtpServer {
  const { smtp, user, password } = fields;
  const match = typeof smtp === "string" ? /^(?:([\w.-]+)|\[([\da-f:.]+)\])(?::(\d+))?$/i.exec(smtp) : null;
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3] ?? 587);
  if (host === undefined || port < 1 || port > 65_535)
    throw invalid(`${subject} needs "smtp": the HOST or HOST:PORT of a mail server`);
  const { tls = port === 465 ? "implicit" : "starttls" } = fields;
  if (tls !== "starttls" && tls !== "implicit" && tls !== "none")
    throw invalid(`"tls" of ${subject} must be "starttls", "implicit" or "none"`);
  const helo = fields["helo"] === undefined ? undefined : parseHelo(subject, fields["helo"]);
  if (user === undefined && password === undefined) return { host, port, tls, helo };
  if (typeof user !== "string" || typeof password !== "string" || user === "" || password === "")
    throw invalid(`${subject} needs both "user" and "password" as strings, or neither`);
  if (tls === "none") throw invalid(`${subject} would send its password unencrypted: use TLS, or no login`);
  return { host, port, tls, helo, login: { user, password } };
}

function parseHelo(subject: string, helo: unknown): string {
  if (typeof helo === "string" && /^(?:[\w.-]{1,255}|\[(?:IPv6:)?[\da-f:.]+\])$/i.test(helo)) return helo;
  throw invalid(`"helo" of ${subject} must be a host name such as db1.example.com, or an address such as [192.0.2.1]`);
}

function parseUrl(subject: string, text: unknown): URL {
  const url = typeof text === "string" ? URL.parse(text) : null;
  if (url === null || !/^https?:$/.test(url.protocol) || /%(?![\da-f]{2})/i.test(`${url.username}:${url.password}`))
    throw invalid(
      `${subject} has an invalid URL: expected http[s]://[USER:PASSWORD@]HOST[:PORT][/PATH], with special characters percent-encoded`,
    );
  return url;
}

function parseHeaders(subject: string, headers: unknown): HttpReceiver["headers"] {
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

function invalid(message: string): RingtideError {
  return new RingtideError("CONFIG_INVALID_VALUE", message);
}
