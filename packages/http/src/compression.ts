import { constants, crc32, deflateRawSync, gzipSync } from "node:zlib";
import { type Clock, isLoopback, Pacer } from "@ringtide/common";
import { PROXY_HEADERS } from "./access.ts";
import type { HttpRequest, HttpResponse } from "./route.ts";

/** A shorter body is sent within one round trip anyway. */
const MIN_BYTES = 16 * 1024;
/** The limit for a client that insists on gzip. A shorter body fits into one packet. */
const MIN_BYTES_ON_DEMAND = 1024;
/** These tools ask for gzip only when told to, and a script may pass their output to gunzip. */
const ASKS_EXPLICITLY = /^(?:curl|wget)\//i;
const SIGNS_OF_A_PROXY = [...PROXY_HEADERS, "via", "x-forwarded-proto"];
/** Compressing this much takes about a millisecond. */
const PIECE_BYTES = 64 * 1024;
const LEVEL = constants.Z_BEST_SPEED;
/** RFC 1952: deflate, without a name or a time. */
const GZIP_HEADER = Uint8Array.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff);
const EMPTY_LAST_BLOCK = Uint8Array.of(3, 0);

export type Chunks = AsyncIterable<string | Uint8Array> | Iterable<Uint8Array>;

/** True if the client names gzip, and does not prefer an uncompressed body. */
export function acceptsGzip(request: HttpRequest): boolean {
  const header = request.header("accept-encoding");
  if (header === undefined || header === "gzip") return header === "gzip";
  const weights = new Map<string, number>();
  for (const coding of header.toLowerCase().split(",")) {
    const [name = "", weight = "q=1"] = coding.split(";").map((part) => part.trim());
    weights.set(name, Number(weight.slice("q=".length)));
  }
  const gzip = weights.get("gzip") ?? weights.get("x-gzip") ?? 0;
  return gzip > 0 && gzip >= (weights.get("identity") ?? 0);
}

/** Libraries ask for gzip by default. On the same machine it saves nothing, and takes a third of a large query's time. */
function minBytesFor(request: HttpRequest): number {
  const refusesPlain = /identity\s*;\s*q=0(?![.\d]*[1-9])/i.test(request.header("accept-encoding") ?? "");
  if (refusesPlain || ASKS_EXPLICITLY.test(request.header("user-agent") ?? "")) return MIN_BYTES_ON_DEMAND;
  const host = request.from.slice(0, request.from.lastIndexOf(":")).replace("::ffff:", "");
  const isLocal = isLoopback(host) && SIGNS_OF_A_PROXY.every((name) => request.header(name) === undefined);
  return isLocal ? Number.POSITIVE_INFINITY : MIN_BYTES;
}

/** Compresses a successful response if the client accepts that. A route that sets the length has chosen its encoding. */
export function compressed(response: HttpResponse, request: HttpRequest, clock: Clock): HttpResponse {
  const { status, headers = {}, body = "" } = response;
  if (status !== 200 || headers["content-length"] !== undefined || !acceptsGzip(request)) return response;
  const minBytes = minBytesFor(request);
  if (minBytes === Number.POSITIVE_INFINITY) return response;
  const content = typeof body === "string" ? Buffer.from(body) : body;
  const isWhole = content instanceof Uint8Array;
  if (isWhole && content.length < minBytes) return response;
  const vary = headers["vary"] === undefined ? "accept-encoding" : `${headers["vary"]}, accept-encoding`;
  return {
    ...response,
    headers: { ...headers, "content-encoding": "gzip", vary },
    body:
      isWhole && content.length <= PIECE_BYTES
        ? gzipSync(content, { level: LEVEL })
        : gzipped(isWhole ? [content] : content, clock),
  };
}

/**
 * Compresses each piece on its own into one gzip stream. A client can decode all that it has received, a slow one holds
 * no compressor's memory, and the thread pool stays free for the disks.
 */
async function* gzipped(chunks: Chunks, clock: Clock): AsyncGenerator<Uint8Array> {
  const pacer = new Pacer(clock);
  // It is sent with the first piece, because a source that has not been started could not clean up after a disconnect.
  let header = GZIP_HEADER;
  let checksum = 0;
  let length = 0;
  for await (const chunk of chunks) {
    const bytes = typeof chunk === "string" ? Buffer.from(chunk) : chunk;
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      checksum = crc32(piece, checksum);
      length += piece.length;
      yield Buffer.concat([header, deflateRawSync(piece, { level: LEVEL, finishFlush: constants.Z_SYNC_FLUSH })]);
      header = new Uint8Array(0);
      if (pacer.isDue) await pacer.pace();
    }
  }
  const trailer = Buffer.alloc(8);
  trailer.writeUInt32LE(checksum, 0);
  trailer.writeUInt32LE(length % 2 ** 32, 4);
  yield Buffer.concat([header, EMPTY_LAST_BLOCK, trailer]);
}
