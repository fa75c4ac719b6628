import { constants, type OutgoingHttpHeaders, type ServerHttp2Stream } from "node:http2";
import { type Caller, msText, RingtideError } from "@ringtide/common";
import type { GzipThreads } from "./gzip.ts";
import { MessageWriter } from "./message-writer.ts";
import { MAX_TIMER_MS } from "./settings.ts";
import { errorTrailers, OK_TRAILERS, RESPONSE_HEAD } from "./status.ts";

/** What a listener provides to its calls. */
export interface CallHost {
  readonly maxMessageBytes: number;
  readonly gzip: GzipThreads;
  /** Throws to refuse the call. `path` is the method of a new stream, and undefined for later calls on that stream. */
  admit(caller: Caller, path?: string): void;
  /** Called with every error that ends a call. */
  failed(caller: Caller, error: unknown): void;
}

/** Which messages of a call may be compressed. */
export interface CallGzip {
  readonly requests: boolean;
  readonly responses: boolean;
}

const GZIP_RESPONSE_HEAD: OutgoingHttpHeaders = { ...RESPONSE_HEAD, "grpc-encoding": "gzip" };

/** An incoming call. It lasts until its trailers are sent, because only then is it over for the caller. */
export class ServedCall {
  readonly stream: ServerHttp2Stream;
  readonly caller: Caller;
  readonly gzip: CallGzip;
  readonly writer: MessageWriter;
  readonly #host: CallHost;
  readonly #end: (trailers: OutgoingHttpHeaders) => void;
  #hasEnded = false;
  /** Called when the caller disconnects or the call times out. */
  onCut: ((reason: Error) => void) | undefined;

  /** `end` sends the trailers. By default they end the stream. */
  constructor(
    stream: ServerHttp2Stream,
    caller: Caller,
    host: CallHost,
    gzip: CallGzip,
    end = (trailers: OutgoingHttpHeaders) => endStream(stream, trailers),
  ) {
    this.stream = stream;
    this.caller = caller;
    this.gzip = gzip;
    this.writer = new MessageWriter(stream, gzip.responses ? host.gzip : undefined);
    this.#host = host;
    this.#end = end;
  }

  get maxMessageBytes(): number {
    return this.#host.maxMessageBytes;
  }

  /** Set if requests may be compressed. */
  get requestGzip(): GzipThreads | undefined {
    return this.gzip.requests ? this.#host.gzip : undefined;
  }

  /** True if no response can be sent anymore. */
  get isOver(): boolean {
    const { stream } = this;
    return this.#hasEnded || stream.closed || stream.destroyed || stream.writableEnded;
  }

  /** Sends the headers, unless an earlier call on the stream did. Messages may follow. */
  begin(): void {
    if (this.stream.headersSent) return;
    this.stream.respond(this.gzip.responses ? GZIP_RESPONSE_HEAD : RESPONSE_HEAD, { waitForTrailers: true });
  }

  /**
   * Ends the call after all written messages. Only the first call of `end` counts. If nothing was written, the trailers
   * are the whole response.
   */
  end(trailers: OutgoingHttpHeaders = OK_TRAILERS): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.writer.afterMessages(() => this.#end(trailers));
  }

  fail(error: unknown): void {
    this.#host.failed(this.caller, error);
    this.end(errorTrailers(error));
  }

  /** Called when the caller disconnects. */
  lost(): void {
    if (!this.#hasEnded) this.onCut?.(new RingtideError("NET_CLOSED", `${this.caller.remote} disconnected`));
  }

  /** Ends the call with DEADLINE_EXCEEDED if it is not over by then, and stops its handler. */
  limit(timeoutMs: number): void {
    const timer = setTimeout(
      () =>
        this.#expire(
          new RingtideError("NET_TIMEOUT", `the call took longer than its grpc-timeout, ${msText(timeoutMs)}`),
        ),
      Math.min(timeoutMs, MAX_TIMER_MS),
    );
    timer.unref();
    this.stream.on("close", () => clearTimeout(timer));
  }

  #expire(error: RingtideError): void {
    this.onCut?.(error);
    // A status would be queued behind data that the caller has not read. Cancel the call instead; the caller's own
    // timeout has expired too.
    if (this.stream.writableLength > 0) this.stream.close(constants.NGHTTP2_CANCEL);
    else this.fail(error);
  }
}

/** Ends a stream with a status. Data that still arrives is dropped. */
export function endStream(stream: ServerHttp2Stream, trailers: OutgoingHttpHeaders): void {
  if (stream.closed || stream.destroyed) return;
  stream.resume(); // drains the rest
  if (!stream.headersSent) {
    stream.respond({ ...RESPONSE_HEAD, ...trailers }, { endStream: true });
    return;
  }
  if (stream.writableEnded) return;
  stream.once("wantTrailers", () => stream.sendTrailers(trailers));
  stream.end();
}
