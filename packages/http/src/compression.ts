import { constants, crc32, deflateRawSync } from "node:zlib";
import { type Clock, hostOfPeer, isLoopback, Pacer, PROXY_HEADERS } from "@ringtide/common";
import type { HttpRequest, HttpResponse } from "./route.ts";

/** A shorter body fits into one packet anyway. */
const MIN_BYTES = 1024;
/** A shorter body is sent within one round trip anyway, so it is not worth deflating. */
const MIN_DEFLATED_BYTES = 16 * 1024;
/** These tools ask for gzip only when told to, and a script may keep their output as a file. */
const ASKS_EXPLICITLY = /^(?:curl|wget)\//i;
const SIGNS_OF_A_PROXY = [...PROXY_HEADERS, "via", "x-forwarded-proto"];
/** The longest stored block of RFC 1951. Deflating this much takes about a millisecond. */
const PIECE_BYTES = 0xffff;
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

/** Encodes a piece as DEFLATE blocks that end at a byte boundary, and do not end the stream. */
type Encoder = (piece: Uint8Array) => Uint8Array[];

const deflated: Encoder = (piece) => [deflateRawSync(piece, { level: LEVEL, finishFlush: constants.Z_SYNC_FLUSH })];

/** Written by hand, because zlib's level 0 still sets up a compressor, which is most of the cost of a small piece. */
const stored: Encoder = (piece) => {
  const { length } = piece;
  return [Uint8Array.of(0, length, length >> 8, ~length, ~length >> 8), piece];
};

/**
 * Libraries ask for gzip by default, and deflating takes a third of a large query's time. Where it gains nothing, the
 * body is stored instead. It must remain gzip, because programs written against a release may always decompress it.
 */
function encoderFor(request: HttpRequest, bodyBytes: number): Encoder {
  if (ASKS_EXPLICITLY.test(request.header("user-agent") ?? "")) return deflated;
  const host = hostOfPeer(request.from);
  const isLocal = isLoopback(host) && SIGNS_OF_A_PROXY.every((name) => request.header(name) === undefined);
  return isLocal || bodyBytes < MIN_DEFLATED_BYTES ? stored : deflated;
}

/** Compresses a successful response if the client accepts that. A route that sets the length has chosen its encoding. */
export function compressed(response: HttpResponse, request: HttpRequest, clock: Clock): HttpResponse {
  const { status, headers = {}, body = "" } = response;
  if (status !== 200 || headers["content-length"] !== undefined || !acceptsGzip(request)) return response;
  const content = typeof body === "string" ? Buffer.from(body) : body;
  const isWhole = content instanceof Uint8Array;
  if (isWhole && content.length < MIN_BYTES) return response;
  const encode = encoderFor(request, isWhole ? content.length : Number.POSITIVE_INFINITY);
  const vary = headers["vary"] === undefined ? "accept-encoding" : `${headers["vary"]}, accept-encoding`;
  return {
    ...response,
    headers: { ...headers, "content-encoding": "gzip", vary },
    body:
      isWhole && content.length <= PIECE_BYTES
        ? Buffer.concat([GZIP_HEADER, ...encode(content), ...ending(crc32(content), content.length)])
        : gzipped(isWhole ? [content] : content, encode, clock),
  };
}

/**
 * Encodes each piece on its own into one gzip stream. A client can decode all that it has received, a slow one holds
 * no compressor's memory, and the thread pool stays free for the disks.
 */
async function* gzipped(chunks: Chunks, encode: Encoder, clock: Clock): AsyncGenerator<Uint8Array> {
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
      yield Buffer.concat([header, ...encode(piece)]);
      header = new Uint8Array(0);
      if (pacer.isDue) await pacer.pace();
    }
  }
  yield Buffer.concat([header, ...ending(checksum, length)]);
}

function ending(checksum: number, length: number): Uint8Array[] {
  const trailer = Buffer.alloc(8);
  trailer.writeUInt32LE(checksum, 0);
  trailer.writeUInt32LE(length % 2 ** 32, 4);
  return [EMPTY_LAST_BLOCK, trailer];
}
