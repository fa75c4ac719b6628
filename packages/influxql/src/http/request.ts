/* Reads the parameters of a request to /query. Like InfluxDB, it ignores those that it does not know. */

import { RingtideError } from "@ringtide/common";
import type { HttpRequest } from "@ringtide/http";
import { shown } from "../syntax/errors.ts";
import { parseParameters } from "../syntax/parameters.ts";
import { NO_FLUX } from "../syntax/refusals.ts";
import type { Parameters } from "../syntax/tokens.ts";

/** The limit of POST /sql. */
const MAX_BODY_BYTES = 4 * 1024 * 1024;
const MAX_FORM_FIELDS = 64;
const DEFAULT_CHUNK_ROWS = 10_000;

/** The length of each unit of `epoch`, in nanoseconds. */
const EPOCHS: ReadonlyMap<string, number> = new Map([
  ["n", 1],
  ["ns", 1],
  ["u", 1e3],
  ["us", 1e3],
  ["µ", 1e3],
  ["ms", 1e6],
  ["s", 1e9],
  ["m", 60e9],
  ["h", 3600e9],
]);

export interface QueryRequest {
  readonly text: string;
  readonly parameters: Parameters;
  readonly database: string;
  readonly policy: string;
  /** The unit of times in nanoseconds, or undefined for RFC 3339. */
  readonly epochNs: number | undefined;
  /** The most rows in a chunk, or undefined if the response is one JSON object. */
  readonly chunkRows: number | undefined;
  readonly isPretty: boolean;
  readonly format: "application/json" | "text/csv" | "application/x-msgpack";
}

type Form = Pick<URLSearchParams, "get">;

/** `form` is the body of a POST request. */
export function readRequest(request: HttpRequest, form: Form | undefined): QueryRequest {
  const get = (name: string): string => form?.get(name) ?? request.query.get(name) ?? "";
  // Some editors begin a file with a byte order mark.
  const text = get("q").replace(/^\ufeff/, "");
  if (text.trim() === "") throw invalid('missing required parameter "q"');
  // Decoding replaces invalid bytes, and the statement would silently match nothing.
  if (text.includes("\ufffd")) throw invalid("the parameter q is not UTF-8, or contains U+FFFD: send it in UTF-8");
  const epoch = get("epoch").trim();
  const epochNs = EPOCHS.get(epoch);
  if (epochNs === undefined && epoch !== "" && epoch !== "rfc3339")
    throw invalid(`invalid epoch '${shown(epoch)}': use ns, u, ms, s, m or h`);
  const chunkSize = /^\d+$/.test(get("chunk_size")) ? Number(get("chunk_size")) : 0;
  const format = formatOf(request);
  return {
    text,
    parameters: parseParameters(get("params")),
    database: get("db"),
    policy: get("rp"),
    epochNs,
    chunkRows: get("chunked") === "true" ? chunkSize || DEFAULT_CHUNK_ROWS : undefined,
    isPretty: get("pretty") === "true" && format === "application/json",
    format,
  };
}

/**
 * As in InfluxDB, Accept must be exactly one type. The Python client asks for MessagePack, but then fails on chunks, and
 * loses nanoseconds and zones. It also reads JSON, and is recognized by its Content-Type.
 */
export function formatOf(request: HttpRequest): QueryRequest["format"] {
  const accepted = request.header("accept");
  if (accepted === "application/csv" || accepted === "text/csv") return "text/csv";
  if (accepted !== "application/x-msgpack") return "application/json";
  return /^application\/(?:json|octet-stream)$/.test(request.header("content-type") ?? "")
    ? "application/json"
    : accepted;
}

export async function formOf(request: HttpRequest): Promise<Form> {
  const type = request.header("content-type") ?? "";
  if (/^application\/vnd\.flux/i.test(type)) throw new RingtideError("UNSUPPORTED", NO_FLUX);
  const body = await request.text(MAX_BODY_BYTES);
  if (/^application\/vnd\.influxql/i.test(type)) return new URLSearchParams({ q: body });
  const [, boundary] = /^multipart\/form-data;.*?\bboundary="?([^";]{1,70})/i.exec(type) ?? [];
  const fields = body.split(boundary === undefined ? "&" : `--${boundary}`, MAX_FORM_FIELDS + 1);
  if (fields.length > MAX_FORM_FIELDS) throw invalid(`the form has more than ${MAX_FORM_FIELDS} fields`);
  return new URLSearchParams(boundary === undefined ? body : fields.flatMap(multipartField));
}

/** Returns the name and content of a part, as `curl -F q=@file` sends it. */
function multipartField(part: string): [string, string][] {
  const headEnd = part.indexOf("\r\n\r\n");
  const [, name] = /; *name="?(\w+)/i.exec(part.slice(0, Math.max(headEnd, 0))) ?? [];
  return name === undefined ? [] : [[name, part.slice(headEnd + 4, -2)]];
}

function invalid(message: string): RingtideError {
  return new RingtideError("REQUEST_INVALID", message);
}
