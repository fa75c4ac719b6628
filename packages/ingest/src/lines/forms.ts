import { type RingtideError, VERSION } from "@ringtide/common";
import type { HttpResponse } from "@ringtide/http";
import type { DoorHost } from "@ringtide/session";

/** Clients choose their features by this. Version 1.8 also has the write route of version 2. */
export const INFLUX_VERSION = `1.8.10-ringtide-${VERSION}`;
export const INFLUX_HEADERS = { "x-influxdb-version": INFLUX_VERSION, "x-influxdb-build": "OSS" } as const;

const MAX_HEADER_LENGTH = 1024;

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

export function jsonResponse(status: number, body: object, error?: string): HttpResponse {
  const headers = {
    ...INFLUX_HEADERS,
    "content-type": "application/json; charset=utf-8",
    ...(error !== undefined && { "x-influxdb-error": error.slice(0, MAX_HEADER_LENGTH).replaceAll(/[^ -~]/g, "?") }),
  };
  return { status, headers, body: `${JSON.stringify(body)}\n` };
}

/** Counts a request that failed as a whole, and returns its response. */
export function failure(host: DoorHost, form: ErrorForm, error: RingtideError, status: number): HttpResponse {
  const { code, message } = error;
  host.calls.failed(error);
  host.protocols.refused("line", code, 1, message);
  return jsonResponse(status, form(`${message} (${code})`, status), message);
}
