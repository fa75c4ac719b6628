/* Chooses among JSON, CSV and MessagePack. */

import { encode } from "@msgpack/msgpack";
import type { Precision } from "@ringtide/common";
import type { HttpRequest, HttpResponse, Route } from "@ringtide/http";
import { CsvWriter, csvError } from "./csv.ts";
import { MessagePackWriter } from "./message-pack.ts";
import { formatOf, type QueryRequest } from "./request.ts";
import { ResponseMemory } from "./response-memory.ts";
import { ResultWriter } from "./results.ts";
import type { Writer } from "./writer.ts";

const MAX_RESPONSE_BYTES = 64 << 20;
const MAX_NODE_BYTES = 256 << 20;

export function writerFor(asked: QueryRequest, precision: Precision, hold: (bytes: number) => void): Writer {
  if (asked.format === "application/x-msgpack") return new MessagePackWriter(precision, asked, hold);
  return asked.format === "text/csv" ? new CsvWriter(precision, asked) : new ResultWriter(precision, asked);
}

/** Converts a response with the body `{"error": …}` to the format that the request accepts. */
export function errorInFormat(response: HttpResponse, request: HttpRequest): HttpResponse {
  const format = formatOf(request);
  if (format === "application/json" || response.status < 400 || typeof response.body !== "string") return response;
  const { error } = JSON.parse(response.body) as { readonly error: string };
  const body = format === "text/csv" ? csvError(error) : encode({ error: error.toWellFormed() });
  return { ...response, headers: { ...response.headers, "content-type": format }, body };
}

/** A client that asks for MessagePack also decodes the errors of `/write` with it. Other routes are unchanged. */
export function withWriteErrorFormats<Caller>(route: Route<Caller>): Route<Caller> {
  if (route.path !== "/write") return route;
  return {
    ...route,
    handle: async (request: HttpRequest, caller: Caller) => errorInFormat(await route.handle(request, caller), request),
    errorResponse: (error, status, request) => errorInFormat(route.errorResponse(error, status, request), request),
  } as Route<Caller>;
}

export function messagePackMemory(): ResponseMemory {
  return new ResponseMemory({
    what: "MessagePack",
    advice: "use chunked=true, or JSON",
    maxResponseBytes: MAX_RESPONSE_BYTES,
    maxNodeBytes: MAX_NODE_BYTES,
  });
}
