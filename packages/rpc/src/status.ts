import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http2";
import {
  asRingtideError,
  detailsJson,
  type ErrorCode,
  isErrorCode,
  parseDetails,
  RingtideError,
} from "@ringtide/common";

/**
 * Many clients accept only 8 KiB of response headers, including trailers (gRPC over HTTP/2, "Responses"). These two
 * values may use most of that. The rest is for the other headers, including those that proxies add.
 */
const MAX_MESSAGE_BYTES = 4096;
const MAX_DETAILS_BYTES = 3072;

/** A long message is shortened in the middle. This much of its end is kept, because that often says what to do. */
const MESSAGE_END_BYTES = 1024;
/** The space for the note "… (1234567 characters omitted) …". */
const NOTE_BYTES = 64;

/**
 * If details are too long, their arrays are truncated to this many items, and their strings in proportion. The number
 * is halved until the details fit.
 */
const MAX_DETAIL_ITEMS = 128;
const CHARACTERS_PER_ITEM = 16;

/**
 * Encodes the characters for which gRPC demands it ("Percent-Encoded"), and spaces at the ends, which HTTP does not
 * allow.
 */
function percentEncoded(text: string): string {
  return text.replace(/^ | $|[^ -$&-~]+/g, encodeURIComponent);
}

/** The text of an error as `grpc-message`. */
function messageValue(message: string): string {
  // Lone surrogates cannot be encoded in UTF-8.
  const text = message.toWellFormed();
  const whole = text.length > MAX_MESSAGE_BYTES ? undefined : percentEncoded(text);
  if (whole !== undefined && whole.length <= MAX_MESSAGE_BYTES) return whole;
  const front = fitting([...text.slice(0, MAX_MESSAGE_BYTES)], MAX_MESSAGE_BYTES - MESSAGE_END_BYTES - NOTE_BYTES);
  const back = fitting([...text.slice(-MAX_MESSAGE_BYTES)].reverse(), MESSAGE_END_BYTES).reverse();
  const start = front.join("");
  const end = back.join("");
  return percentEncoded(`${start} ... (${text.length - start.length - end.length} characters omitted) ... ${end}`);
}

/** The first characters that fit into `roomBytes` when they are encoded. */
function fitting(characters: readonly string[], roomBytes: number): string[] {
  let bytes = 0;
  const beyond = characters.findIndex((character) => {
    bytes += percentEncoded(`.${character}.`).length - 2;
    return bytes > roomBytes;
  });
  return characters.slice(0, beyond === -1 ? undefined : beyond);
}

/**
 * Encodes an error's details as JSON in printable ASCII, or returns undefined if there are none. Truncated details
 * include `"cut": true`.
 */
function detailsValue(error: RingtideError): string | undefined {
  const json = detailsJson(error);
  if (json === "{}") return undefined;
  const whole = ascii(json);
  if (whole.length <= MAX_DETAILS_BYTES) return whole;
  const details = { ...(JSON.parse(json) as object), cut: true };
  for (let items = MAX_DETAIL_ITEMS; items >= 1; items /= 2) {
    const shorter = ascii(JSON.stringify(details, (_, value: unknown) => shortened(value, items)));
    if (shorter.length <= MAX_DETAILS_BYTES) return shorter;
  }
  return '{"cut":true}';
}

function shortened(value: unknown, items: number): unknown {
  if (Array.isArray(value)) return value.slice(0, items);
  if (typeof value !== "string" || value.length <= items * CHARACTERS_PER_ITEM) return value;
  return [...value.slice(0, items * CHARACTERS_PER_ITEM + 1)].slice(0, -1).join("");
}

function ascii(json: string): string {
  return json.replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** The status codes of gRPC ("Status codes and their use in gRPC"). */
const Status = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;

/** Trailers for what a gRPC status cannot carry: the stable code, and the details as JSON. */
export const CODE_KEY = "ringtide-code";
const DETAILS_KEY = "ringtide-details";

/**
 * Maps the HTTP status of a response without `grpc-status`, as proxies send them (gRPC's "HTTP to gRPC Status Code
 * Mapping").
 */
const STATUS_OF_HTTP: Readonly<Record<number, number>> = {
  400: Status.internal,
  401: Status.unauthenticated,
  403: Status.permissionDenied,
  404: Status.unimplemented,
  429: Status.unavailable,
  502: Status.unavailable,
  503: Status.unavailable,
  504: Status.unavailable,
};

const STATUS_OF: Partial<Record<ErrorCode, number>> = {
  INTERNAL: Status.internal,
  UNSUPPORTED: Status.unimplemented,
  UNAUTHENTICATED: Status.unauthenticated,
  NO_PERMISSION: Status.permissionDenied,
  QUERY_CANCELLED: Status.cancelled,
  QUERY_TIMEOUT: Status.deadlineExceeded,
  WRITE_TIMEOUT: Status.deadlineExceeded,
  NET_TIMEOUT: Status.deadlineExceeded,
  OVERLOADED: Status.resourceExhausted,
  TOO_MANY_CONNECTIONS: Status.resourceExhausted,
  TABLET_TOO_LARGE: Status.resourceExhausted,
  QUERY_TOO_LARGE: Status.resourceExhausted,
};

/** The gRPC status for other gRPC clients. Our own client uses the code. */
function statusOf(error: RingtideError): number {
  const known = STATUS_OF[error.code];
  if (known !== undefined) return known;
  if (error.spec.retryable) return Status.unavailable;
  return error.spec.judges === "input" ? Status.invalidArgument : Status.failedPrecondition;
}

export const RESPONSE_HEAD: OutgoingHttpHeaders = {
  ":status": 200,
  "content-type": "application/grpc",
  // @grpc/grpc-js splits this at commas and does not trim.
  "grpc-accept-encoding": "identity,gzip",
};

export const OK_TRAILERS: OutgoingHttpHeaders = { "grpc-status": Status.ok };

/** The trailers of a call that failed. They do not have the error's stack. */
export function errorTrailers(thrown: unknown): OutgoingHttpHeaders {
  const error = asRingtideError(thrown);
  const details = detailsValue(error);
  return {
    "grpc-status": statusOf(error),
    "grpc-message": messageValue(error.message),
    [CODE_KEY]: error.code,
    ...(details !== undefined && { [DETAILS_KEY]: details }),
  };
}

/**
 * Returns the error for a response that is not from a gRPC server, such as a proxy's, or undefined for a gRPC response.
 */
export function foreignAnswer(headers: IncomingHttpHeaders, peer: string): RingtideError | undefined {
  const httpStatus = Number(headers[":status"]);
  const type = headers["content-type"] ?? "no content-type";
  if ("grpc-status" in headers || (httpStatus === 200 && type.startsWith("application/grpc"))) return undefined;
  return errorOfStatus(
    STATUS_OF_HTTP[httpStatus] ?? Status.unknown,
    `${peer} answered with HTTP status ${httpStatus} and ${type}, as a proxy or another kind of server does`,
  );
}

/** The error of a call that ended with these trailers. Undefined when it succeeded. `peer` names the other side. */
export function errorOf(trailers: IncomingHttpHeaders, peer: string): RingtideError | undefined {
  const status = Number(trailers["grpc-status"]);
  if (status === Status.ok) return undefined;
  const text = textOf(trailers["grpc-message"]);
  const code = trailers[CODE_KEY];
  if (typeof code === "string") return fromPeer(code, text, trailers);
  if (status === Status.deadlineExceeded) return new RingtideError("NET_TIMEOUT", `${peer} did not answer in time`);
  return errorOfStatus(status, `${peer}: ${text}`);
}

/** The error for a status that comes without one of our codes. */
function errorOfStatus(status: number, message: string): RingtideError {
  switch (status) {
    case Status.unavailable:
    case Status.cancelled:
      return new RingtideError("NET_CLOSED", message);
    case Status.resourceExhausted:
      return new RingtideError("TABLET_TOO_LARGE", message);
    case Status.unimplemented:
      return new RingtideError("UNSUPPORTED", message);
    case Status.unauthenticated:
    case Status.permissionDenied:
      return new RingtideError("UNAUTHENTICATED", message);
    default:
      return new RingtideError("INTERNAL", message);
  }
}

function fromPeer(code: string, text: string, trailers: IncomingHttpHeaders): RingtideError {
  // A newer version may have sent an unknown code. The caller cannot handle it, so the text shows it.
  if (!isErrorCode(code)) return new RingtideError("INTERNAL", `${code}: ${text}`);
  const details = trailers[DETAILS_KEY];
  return new RingtideError(code, text, { details: parseDetails(typeof details === "string" ? details : "") });
}

/** Decodes a percent-encoded status text. Invalid text stays as it is. */
function textOf(message: string | string[] | undefined): string {
  const text = String(message ?? "no text");
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
