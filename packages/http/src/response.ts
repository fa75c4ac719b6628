import type { ServerResponse } from "node:http";
import type { Clock } from "@ringtide/common";
import { type Chunks, compressed } from "./compression.ts";
import { isFromConsole } from "./credentials.ts";
import { RETRY_AFTER_SECONDS, STALL_MS } from "./limits.ts";
import type { IncomingRequest } from "./request.ts";
import type { HttpResponse } from "./route.ts";
import { ClientWait } from "./wait.ts";

/** A large body is written in pieces, so that a slow reader can be told from a stalled one. */
const PIECE_BYTES = 64 * 1024;
/** A stream may stall for longer, so its pieces can be larger, which saves system calls. */
const STREAM_PIECE_BYTES = 256 * 1024;
const NOTHING_READ = "the client has read nothing";

export function textResponse(status: number, text: string, headers?: HttpResponse["headers"]): HttpResponse {
  return { status, headers: { "content-type": "text/plain; charset=utf-8", ...headers }, body: `${text}\n` };
}

/** Writes one response, no faster than the client reads it. */
export class ResponseWriter {
  readonly #response: ServerResponse;
  readonly #request: IncomingRequest;
  readonly #wait: ClientWait;
  readonly #clock: Clock;
  readonly #unreadMs: number;

  constructor(response: ServerResponse, request: IncomingRequest, clock: Clock, unreadMs: number) {
    this.#response = response;
    this.#request = request;
    this.#wait = new ClientWait(clock);
    this.#clock = clock;
    this.#unreadMs = unreadMs;
  }

  /**
   * Sends the response, possibly without its end. Returns undefined if the socket has taken all of it at once. Fails if
   * the body throws, or if the client stalls or disconnects. Calls `onHead` when the head is composed, but not yet sent.
   */
  send(answer: HttpResponse, added: HttpResponse["headers"], onHead: () => void): Promise<void> | undefined {
    // A body that is complete in memory must not wait as long as a stream, even if compression turns it into one.
    const limitMs = typeof answer.body === "string" || answer.body instanceof Uint8Array ? STALL_MS : this.#unreadMs;
    const plain = { ...answer, headers: { ...answer.headers, ...added } };
    const isHead = this.#response.req.method === "HEAD";
    const { status, headers, body = "", trailers } = isHead ? plain : compressed(plain, this.#request, this.#clock);
    const content = typeof body === "string" ? Buffer.from(body) : body;
    const isWhole = content instanceof Uint8Array;
    const response = this.#response;
    // A challenge would open the browser's own login dialog in front of the console's form.
    const challenges = status === 401 && !isFromConsole(this.#request);
    response.writeHead(status, {
      "cache-control": "no-store",
      "x-content-type-options": "nosniff",
      ...(isWhole && status !== 204 && { "content-length": String(content.length) }),
      ...(challenges && { "www-authenticate": 'Basic realm="ringtide", charset="UTF-8"' }),
      ...(status === 503 && { "retry-after": this.#retryAfter(answer.retryAfterMs) }),
      ...headers,
    });
    onHead();
    if (isHead || status === 204 || (isWhole && content.length === 0)) {
      response.flushHeaders();
      return isWhole ? undefined : this.#drop(content);
    }
    if (!isWhole || content.length > PIECE_BYTES || this.#request.isIncomplete)
      return this.#stream(isWhole ? [content] : content, trailers, limitMs);
    response.end(content, this.#wait.wake);
    if (response.writableLength === 0) return undefined;
    this.#watchRequest();
    return this.#wait.next(limitMs, NOTHING_READ);
  }

  async #stream(chunks: Chunks, trailers: HttpResponse["trailers"], limitMs: number): Promise<void> {
    this.#watchRequest();
    for await (const chunk of chunks)
      await this.#write(typeof chunk === "string" ? Buffer.from(chunk) : chunk, limitMs);
    if (trailers !== undefined) this.#response.addTrailers(trailers());
  }

  #watchRequest(): void {
    const { signal } = this.#request;
    if (signal.aborted) this.#wait.fail(signal.reason);
    else signal.addEventListener("abort", () => this.#wait.fail(signal.reason));
  }

  /** InfluxDB's JavaScript client takes the seconds for milliseconds. Given a date, it uses its own backoff. */
  #retryAfter(delayMs: number = RETRY_AFTER_SECONDS * 1000): string {
    if (!this.#response.req.headers["user-agent"]?.startsWith("influxdb-client-js/"))
      return String(Math.round(delayMs / 1000));
    return new Date(this.#clock.wallMs() + delayMs).toUTCString();
  }

  async #drop(body: AsyncIterable<unknown>): Promise<void> {
    this.#request.abort();
    await body[Symbol.asyncIterator]().return?.();
  }

  async #write(bytes: Uint8Array, limitMs: number): Promise<void> {
    const pieceBytes = limitMs > STALL_MS ? STREAM_PIECE_BYTES : PIECE_BYTES;
    for (let at = 0; at < bytes.length; at += pieceBytes) {
      // After an error the connection closes, which ends the wait.
      this.#response.write(bytes.subarray(at, at + pieceBytes), (error) => error ?? this.#wait.wake());
      await this.#wait.next(limitMs, NOTHING_READ);
    }
  }
}
