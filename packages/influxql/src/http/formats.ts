/* Chooses among JSON, CSV and MessagePack. */

import { encode } from "@msgpack/msgpack";
import { bytesText, type Precision, RingtideError, UserShares } from "@ringtide/common";
import type { HttpRequest, HttpResponse, Route } from "@ringtide/http";
import { FIRST_PIECE_BYTES } from "@ringtide/tsfile/text";
import { CsvWriter, csvError } from "./csv.ts";
import { MessagePackWriter } from "./message-pack.ts";
import { formatOf, type QueryRequest } from "./request.ts";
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

/** Limits the memory of a node's responses that cannot be streamed. */
export class ResponseMemory {
  readonly #bytes = new UserShares();

  /** Returns a function that sets the size of one response. It must be set to 0 in the end, unless `signal` aborts. */
  account(user: string, signal: AbortSignal): (bytes: number) => void {
    let bufferedBytes = 0;
    const release = (): void => hold(0);
    const hold = (bytes: number): void => {
      const counted = bytes <= FIRST_PIECE_BYTES || signal.aborted ? 0 : bytes;
      if (bytes > MAX_RESPONSE_BYTES)
        throw new RingtideError(
          "QUERY_TOO_LARGE",
          `the MessagePack response exceeds ${bytesText(MAX_RESPONSE_BYTES)}: use chunked=true, or JSON`,
        );
      if (counted > bufferedBytes && this.#bytes.exceeds(user, counted - bufferedBytes, MAX_NODE_BYTES))
        throw new RingtideError("OVERLOADED", "the node holds too many large MessagePack responses: retry later");
      if (bufferedBytes === 0 && counted > 0) signal.addEventListener("abort", release);
      if (bufferedBytes > 0 && counted === 0) signal.removeEventListener("abort", release);
      this.#bytes.add(user, counted - bufferedBytes);
      bufferedBytes = counted;
    };
    return hold;
  }
}
