import type { IncomingMessage } from "node:http";
import { MAX_HEADER_BYTES } from "./limits.ts";
import { HEAD_TOO_LONG } from "./raw-responses.ts";
import type { HttpResponse } from "./route.ts";

/** What the request line asks for. */
export interface Target {
  readonly path: string;
  readonly query: URLSearchParams;
  /** The host and port of an absolute target. They replace the Host header (RFC 9112, section 3.2.2). */
  readonly authority?: string | undefined;
  /** Set if the request cannot be served. */
  readonly refusal?: HttpResponse;
}

const ABSOLUTE = /^https?:\/\/([^/?#]*)/i;
const AUTHORITY = /^(?:[\w.~-]+|\[[\w:.%]+\])(?::\d*)?$/;
/** Routes take these parameters in a body too, so they expect long values. Names and passwords stay short. */
const STATEMENT_PARAMETERS = [/(?:^\?|&)q=[^&]*/, /(?:^\?|&)params=[^&]*/];

export function targetOf(message: IncomingMessage): Target {
  const { url = "" } = message;
  const [start = "", authority] = ABSOLUTE.exec(url) ?? [];
  const [path = ""] = url.slice(start.length).split("?", 1);
  const search = url.slice(start.length + path.length);
  const bytes = headBytesOf(message);
  if (bytes > MAX_HEADER_BYTES && bytes - statementBytesIn(search) > MAX_HEADER_BYTES)
    return refused(431, HEAD_TOO_LONG);
  if (authority !== undefined && !AUTHORITY.test(authority))
    return refused(400, "the URL in the request line must have a host, and no user name or password before it");
  return {
    // Clients append their paths to a configured address, which often ends with a slash.
    path: path.replaceAll(/\/+/g, "/").replace(/(?<=.)\/$/, "") || "/",
    query: new URLSearchParams(search),
    authority,
  };
}

export function headBytesOf({ url = "", rawHeaders }: IncomingMessage): number {
  return rawHeaders.reduce((bytes, text) => bytes + text.length, url.length);
}

function statementBytesIn(search: string): number {
  return STATEMENT_PARAMETERS.reduce((bytes, parameter) => bytes + (parameter.exec(search)?.[0].length ?? 0), 0);
}

function refused(status: number, text: string): Target {
  const headers = { "content-type": "text/plain", connection: "close" };
  return { path: "", query: new URLSearchParams(), refusal: { status, headers, body: `${text}\n` } };
}
