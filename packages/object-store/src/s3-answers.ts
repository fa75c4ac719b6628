import { asRingtideError, hasCode, RingtideError } from "@ringtide/common";
import { ContentError, isTransient } from "./http-call.ts";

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
  ...["ConditionalRequestConflict", "OperationAborted", "RequestTimeout", "IncompleteBody", "BadDigest"],
  ...["InternalError", "ServiceUnavailable", "SlowDown"],
];
const BAD_CREDENTIALS = ["InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken"];

/** The error for an answer that is none. It says what the store said, and what to do. */
export function refusal(what: string, status: number, xml: string): RingtideError {
  const code = elementIn(xml, "Code") ?? `status ${status}`;
  const said = [code, elementIn(xml, "Message")].filter((text) => (text ?? "") !== "").join(": ");
  const text = `${what}: ${said}`;
  if (status === 507 || code.endsWith("QuotaExceeded")) return new RingtideError("DISK_FULL", text);
  if (isTransient(status) || PASSING.includes(code)) return new RingtideError("OVERLOADED", text);
  if (status === 501)
    return new RingtideError(
      "UNSUPPORTED",
      `${text}. The server lacks a feature of S3, usually conditional writes (If-None-Match): use another store, or a newer release of it`,
    );
  if (code === "NoSuchBucket") return new RingtideError("DISK_NOT_FOUND", `${text}. Create the bucket first`);
  if (BAD_CREDENTIALS.includes(code))
    return new RingtideError("UNAUTHENTICATED", `${text}. Check the credentials in the environment or the profile`);
  if (code === "RequestTimeTooSkewed")
    return new RingtideError("UNAUTHENTICATED", `${text}. Set the clock of this machine`);
  if (status === 401 || status === 403)
    return new RingtideError("NO_PERMISSION", `${text}. The credentials need to read, write, list and delete there`);
  if (status === 301 || status === 307 || code === "AuthorizationHeaderMalformed")
    return new RingtideError("CONFIG_INVALID_VALUE", `${text}. Check the region and the endpoint`);
  return new RingtideError("UNSUPPORTED", text);
}

const UNTRUSTED = /SELF_SIGNED_CERT|^UNABLE_TO_(?:GET_ISSUER|VERIFY_LEAF)|^ERR_TLS_CERT_ALTNAME_INVALID$/;

/** The error for a call that got no answer. */
export function unanswered(what: string, error: unknown): RingtideError {
  if (error instanceof ContentError) return asRingtideError(error.cause);
  const text = `${what}: ${asRingtideError(error).message}`;
  if (error instanceof Error && "code" in error && UNTRUSTED.test(String(error.code)))
    return new RingtideError(
      "CONFIG_INVALID_VALUE",
      `${text}. The server's certificate has to name its host, and a private authority has to be in the PEM file that NODE_EXTRA_CA_CERTS names`,
      { cause: error },
    );
  return new RingtideError(hasCode(error, "FRAME_MALFORMED") ? error.code : "NET_UNREACHABLE", text, { cause: error });
}
