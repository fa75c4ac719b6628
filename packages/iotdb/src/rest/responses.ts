import type { RingtideError } from "@ringtide/common";
import type { HttpResponse } from "@ringtide/http";
import { Statuses } from "../status.ts";
import { DIALECT } from "./call.ts";
import { JSON_HEADERS } from "./results.ts";

const STATUSES = new Statuses(DIALECT);
/** IoTDB's code for a result that exceeds the row limit. */
const QUERY_PROCESS_ERROR = 708;

function statusResponse(status: number, code: number, texts: readonly string[]): HttpResponse {
  const message = texts.join("; ").toWellFormed();
  return { status, headers: JSON_HEADERS, body: JSON.stringify({ code, message }) };
}

export function success(notes: readonly string[] = []): HttpResponse {
  return statusResponse(200, 200, ["SUCCESS_STATUS", ...notes]);
}

/**
 * IoTDB's clients expect the error of a statement or of rows in the body, with HTTP 200. Errors of the request as a
 * whole keep their HTTP status, so that proxies and HTTP libraries know when to retry.
 */
export function failure(error: RingtideError, status: number, notes: readonly string[] = []): HttpResponse {
  const { code, message = "" } = STATUSES.of(error);
  const httpStatus = status === 400 && error.code !== "REQUEST_INVALID" ? 200 : status;
  if (error.code === "QUERY_TOO_LARGE") return statusResponse(httpStatus, QUERY_PROCESS_ERROR, [error.message]);
  // The reason may be a missing header or a setting, which IoTDB's fixed text would hide.
  return statusResponse(httpStatus, code, [error.code === "UNAUTHENTICATED" ? error.message : message, ...notes]);
}
