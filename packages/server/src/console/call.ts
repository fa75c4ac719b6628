/* Turns a function into a JSON route below /console/. */

import { RingtideError } from "@ringtide/common";
import type { HttpRequest, HttpResponse, Method, UserRoute } from "@ringtide/http";
import type { JsonObject } from "@ringtide/proto";
import type { Caller, Principal, SessionService } from "@ringtide/session";
import type { Readiness, Serving } from "../readiness.ts";
import { errorJson } from "../sql-route/formats.ts";
import { MAX_BODY_BYTES } from "../sql-route/request.ts";

export interface ConsoleRequest {
  readonly serving: Serving;
  readonly principal: Principal;
  /** The JSON object of a POST, or the query parameters of a GET. */
  readonly body: JsonObject;
  /** Aborted when the browser disconnects. */
  readonly signal: AbortSignal;
}

/** A call that the web console makes for a user who has logged in. */
export interface ConsoleCall {
  /** The path is `/console/NAME`. */
  readonly name: string;
  /** A GET must change nothing. */
  readonly method: Method;
  /** Checked before `answer` runs. If it is empty, `answer` must limit itself to what the user may see. */
  readonly needs: Parameters<SessionService["require"]>[1];
  /** Returns the response, or a promise of it, to be sent as JSON. Bytes are JSON that is already encoded. */
  answer(request: ConsoleRequest): unknown;
}

export function callRoute(call: ConsoleCall, readiness: Readiness): UserRoute<Caller> {
  const path = `/console/${call.name}`;
  return {
    path,
    methods: [call.method],
    hasDeadline: true,
    async handle(request, { principal }) {
      const serving = readiness.require();
      await serving.sessions.require(principal, call.needs, path);
      const body = await bodyOf(request, MAX_BODY_BYTES);
      return jsonResponse(await call.answer({ serving, principal, body, signal: request.signal }));
    },
    errorResponse,
  };
}

export async function bodyOf(request: HttpRequest, maxBytes: number): Promise<JsonObject> {
  if (request.method === "GET") return Object.fromEntries(request.query);
  const body = await request.json(maxBytes);
  if (typeof body === "object" && body !== null && !Array.isArray(body)) return body as JsonObject;
  throw new RingtideError("REQUEST_INVALID", `the body of ${request.path} must be a JSON object`);
}

export function jsonResponse(value: unknown, headers?: HttpResponse["headers"]): HttpResponse {
  const body = value instanceof Uint8Array ? value : JSON.stringify(value ?? {});
  return { status: 200, headers: { "content-type": "application/json", ...headers }, body };
}

export function errorResponse(error: RingtideError, status: number): HttpResponse {
  return { status, headers: { "content-type": "application/json" }, body: errorJson(error) };
}
