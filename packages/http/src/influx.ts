/* What the routes of InfluxDB's API have in common. */

import { VERSION } from "@ringtide/common";
import type { HttpResponse } from "./route.ts";

/** Clients choose their features by this. Version 1.8 also has the write route of version 2. */
export const INFLUX_VERSION = `1.8.10-ringtide-${VERSION}`;
export const INFLUX_HEADERS = { "x-influxdb-version": INFLUX_VERSION, "x-influxdb-build": "OSS" } as const;

const MAX_HEADER_LENGTH = 1024;

/** `error` is repeated in a header, from which some clients read it. */
export function influxResponse(status: number, body: object, error?: string): HttpResponse {
  const headers = {
    ...INFLUX_HEADERS,
    "content-type": "application/json; charset=utf-8",
    ...(error !== undefined && { "x-influxdb-error": error.slice(0, MAX_HEADER_LENGTH).replaceAll(/[^ -~]/g, "?") }),
  };
  return { status, headers, body: `${JSON.stringify(body)}\n` };
}
