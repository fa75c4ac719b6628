import { asRingtideError, hasCode, RingtideError } from "@ringtide/common";
import { ContentError, isTransient } from "@ringtide/common/node/http";

/** Returns the text of the first element with this name. S3's responses are flat, so no XML parser is needed. */
export function elementIn(xml: string, name: string): string | undefined {
  const start = xml.indexOf(`<${name}>`);
  const end = xml.indexOf(`</${name}>`, start);
  return start < 0 || end < 0 ? undefined : plainText(xml.slice(start + name.length + 2, end));
}

/** Returns the raw contents of all elements with this name. */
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

/** Transient errors with any status: a slow upload gets 400, and a multipart completion sends 200 before it fails. */
const PASSING = [
  ...["ConditionalRequestConflict", "OperationAborted", "RequestTimeout", "IncompleteBody", "BadDigest"],
  ...["InternalError", "ServiceUnavailable", "SlowDown"],
];
const BAD_CREDENTIALS = ["InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken"];

/** Converts an error response to a RingtideError with the store's message and advice. */
export function refusal(what: string, status: number, xml: string): RingtideError {
  const code = elementIn(xml, "Code") ?? `status ${status}`;
  const said = [code, elementIn(xml, "Message")].filter((text) => (text ?? "") !== "").join(": ");
  const text = `${what}: ${said}`;
  if (status === 507 || code.endsWith("QuotaExceeded")) return new RingtideError("DISK_FULL", text);
  if (isTransient(status) || PASSING.includes(code)) return new RingtideError("OVERLOADED", text);
  if (status === 501)
    return new RingtideError(
      "UNSUPPORTED",
      `${text}. The server lacks an S3 feature, usually conditional writes (If-None-Match): upgrade the store or use another one`,
    );
  if (status === 407) return new RingtideError("UNAUTHENTICATED", `${text}. Check the user and password of the proxy`);
  if (code === "NoSuchBucket") return new RingtideError("DISK_NOT_FOUND", `${text}. Create the bucket first`);
  if (BAD_CREDENTIALS.includes(code))
    return new RingtideError("UNAUTHENTICATED", `${text}. Check the credentials in the environment or the profile`);
  if (code === "RequestTimeTooSkewed")
    return new RingtideError("UNAUTHENTICATED", `${text}. Correct this machine's clock`);
  if (status === 401 || status === 403)
    return new RingtideError("NO_PERMISSION", `${text}. The credentials need read, write, list and delete permissions`);
  if (status === 301 || status === 307 || code === "AuthorizationHeaderMalformed")
    return new RingtideError("CONFIG_INVALID_VALUE", `${text}. Check the region and the endpoint`);
  return new RingtideError("UNSUPPORTED", text);
}

const UNTRUSTED = /SELF_SIGNED_CERT|^UNABLE_TO_(?:GET_ISSUER|VERIFY_LEAF)|^ERR_TLS_CERT_ALTNAME_INVALID$/;

/** Converts the failure of a request that got no response to a RingtideError. */
export function unanswered(what: string, error: unknown): RingtideError {
  if (error instanceof ContentError) return asRingtideError(error.cause);
  const text = `${what}: ${asRingtideError(error).message}`;
  if (error instanceof Error && "code" in error && UNTRUSTED.test(String(error.code)))
    return new RingtideError(
      "CONFIG_INVALID_VALUE",
      `${text}. The server's certificate must match its host name. For a private CA, set NODE_EXTRA_CA_CERTS to its PEM file`,
      { cause: error },
    );
  return new RingtideError(hasCode(error, "FRAME_MALFORMED") ? error.code : "NET_UNREACHABLE", text, { cause: error });
}
