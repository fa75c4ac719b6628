import type { RingtideError } from "@ringtide/common";
import { type HttpResponse, influxResponse } from "@ringtide/http";
import type { EndpointHost } from "@ringtide/session";
import { finalText, transientText } from "./phrases.ts";

/** The codes of version 2, by status. */
const V2_CODES: Readonly<Record<number, string>> = {
  401: "unauthorized",
  403: "forbidden",
  413: "request too large",
  415: "unsupported media type",
  500: "internal error",
  503: "unavailable",
};

/** The body of an error in one version of InfluxDB's API. */
export type ErrorForm = (message: string, status: number) => object;
export const V1_ERROR: ErrorForm = (error) => ({ error });
export const V2_ERROR: ErrorForm = (message, status) => ({ code: V2_CODES[status] ?? "invalid", message });
export const V3_ERROR: ErrorForm = (error) => ({ error, data: null });

/** Counts a request that failed as a whole, and returns its response. */
export function failure(host: EndpointHost, form: ErrorForm, error: RingtideError, status: number): HttpResponse {
  const { code, message } = error;
  host.calls.failed(error);
  host.protocols.refused("line", code, 1, message);
  const text = status < 500 ? finalText(message, [code]) : transientText(message);
  return influxResponse(status, form(`${text} (${code})`, status), text);
}
