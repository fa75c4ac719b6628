/* What the routes of InfluxDB's API have in common. */

import { VERSION } from "@ringtide/common";
import type { HttpResponse } from "./route.ts";

/** Clients choose their features by this. Version 1.8 also has the write route of version 2. */
export const INFLUX_VERSION = `1.8.10-ringtide-${VERSION}`;
export const INFLUX_HEADERS = { "x-influxdb-version": INFLUX_VERSION, "x-influxdb-build": "OSS" } as const;

const MAX_HEADER_LENGTH = 1024;

/** Shortens an error in the middle, because its end has the phrases that clients look for. */
function headerText(error: string): string {
  const half = MAX_HEADER_LENGTH / 2;
  const short = error.length > MAX_HEADER_LENGTH ? `${error.slice(0, half - 3)}...${error.slice(-half)}` : error;
  return short.replaceAll(/[^ -~]/g, "?");
}

/** `error` is repeated in a header, from which some clients read it. */
export function influxResponse(status: number, body: object, error?: string): HttpResponse {
  const headers = {
    ...INFLUX_HEADERS,
    "content-type": "application/json; charset=utf-8",
    ...(error !== undefined && { "x-influxdb-error": headerText(error) }),
  };
  return { status, headers, body: `${JSON.stringify(body)}\n` };
}
