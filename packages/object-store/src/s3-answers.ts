import { asRingtideError, RingtideError } from "@ringtide/common";
import { ContentError } from "./http-call.ts";

/** The text of the first element of that name in an answer. S3's answers are flat, and are not read as XML in general. */
export function elementIn(xml: string, name: string): string | undefined {
  const start = xml.indexOf(`<${name}>`);
  const end = xml.indexOf(`</${name}>`, start);
  return start < 0 || end < 0 ? undefined : plainText(xml.slice(start + name.length + 2, end));
}

/** The insides of all elements of that name. */
export function elementsIn(xml: string, name: string): readonly string[] {
  return Array.from(xml.matchAll(new RegExp(`<${name}>(.*?)</${name}>`, "gs")), ([, inside = ""]) => inside);
}

const ENTITIES: Readonly<Record<string, string>> = { lt: "<", gt: ">", quot: '"', apos: "'", amp: "&" };

function plainText(text: string): string {
  return text.replaceAll(/&(?:#(\d+)|#x([\da-f]+)|(\w+));/gi, (all, decimal?: string, hex?: string, name = "") => {
    const code = decimal === undefined ? Number.parseInt(hex ?? "", 16) : Number(decimal);
    return Number.isNaN(code) ? (ENTITIES[name] ?? all) : String.fromCodePoint(code);
  });
}

/** They come with any status: a slow upload gets 400, and the end of one in parts says 200 before it knows. */
const PASSING = [
  ...["ConditionalRequestConflict", "OperationAborted", "RequestTimeout", "IncompleteBody"],
  ...["InternalError", "ServiceUnavailable", "SlowDown"],
];

/** True for answers that may be others in a moment. */
function mayPass(status: number, code: string): boolean {
  return status >= 500 || status === 429 || status === 408 || PASSING.includes(code);
}

/** The error for an answer that is none. It says what the store said, and what to do. */
export function refusal(what: string, status: number, xml: string): RingtideError {
  const code = elementIn(xml, "Code") ?? `status ${status}`;
  const said = [code, elementIn(xml, "Message")].filter((text) => (text ?? "") !== "").join(": ");
  const text = `${what}: ${said}`;
  if (mayPass(status, code)) return new RingtideError("OVERLOADED", text);
  if (code.endsWith("QuotaExceeded")) return new RingtideError("DISK_FULL", text);
  if (code === "NoSuchBucket") return new RingtideError("DISK_NOT_FOUND", `${text}. Create the bucket first`);
  if (code === "InvalidAccessKeyId" || code === "SignatureDoesNotMatch" || code === "ExpiredToken")
    return new RingtideError("UNAUTHENTICATED", `${text}. Check the credentials in the environment or the profile`);
  if (code === "RequestTimeTooSkewed")
    return new RingtideError("UNAUTHENTICATED", `${text}. Set the clock of this machine`);
  if (status === 401 || status === 403)
    return new RingtideError("NO_PERMISSION", `${text}. The credentials need to read, write, list and delete there`);
  if (status === 301 || status === 307 || code === "AuthorizationHeaderMalformed")
    return new RingtideError("CONFIG_INVALID_VALUE", `${text}. Check the region and the endpoint`);
  return new RingtideError("UNSUPPORTED", text);
}

/** The error for a call that got no answer. */
export function unanswered(what: string, error: unknown): RingtideError {
  if (error instanceof ContentError) return asRingtideError(error.cause);
  return new RingtideError("NET_UNREACHABLE", `${what}: ${asRingtideError(error).message}`, { cause: error });
}
