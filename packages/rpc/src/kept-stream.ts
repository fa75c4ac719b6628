import type { IncomingHttpHeaders, OutgoingHttpHeaders, Settings } from "node:http2";
import { PortSetting } from "./settings.ts";

/*
 * Stream reuse. Opening and closing an HTTP/2 stream costs both sides several times as much as a message. So Ringtide's
 * callers keep the stream of a single-request call open, and send the next request for the same method on it. Each call
 * then ends with a message that carries its trailers, as in gRPC-Web. Servers announce support in their HTTP/2
 * settings, so other gRPC clients and servers are unaffected.
 */

export function keepsStreams({ customSettings }: Settings): boolean {
  return customSettings?.[PortSetting.keepsStreams] === 1;
}

/** The request header with which a caller asks for such a stream. */
export const KEEP_KEY = "ringtide-keep";

/** The flag of a message that carries trailers. */
export const TRAILERS_FLAG = 0x80;

/** Trailers as lines `name:value`. The values are in printable ASCII. */
export function trailerLines(trailers: OutgoingHttpHeaders): Buffer {
  const lines = Object.entries(trailers).map(([name, value]) => `${name}:${String(value)}\r\n`);
  return Buffer.from(lines.join(""), "latin1");
}

export function trailersOf(lines: Uint8Array): IncomingHttpHeaders {
  const text = Buffer.from(lines.buffer, lines.byteOffset, lines.byteLength).toString("latin1");
  const trailers: IncomingHttpHeaders = {};
  for (const line of text.split("\r\n")) {
    const colon = line.indexOf(":");
    if (colon > 0) trailers[line.slice(0, colon)] = line.slice(colon + 1);
  }
  return trailers;
}
