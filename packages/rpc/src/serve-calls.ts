import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import { type Caller, RingtideError, type ServedStream, type ServiceHandlers } from "@ringtide/common";
import { closeAfterReset } from "./call-end.ts";
import { sendsGzip, wantsGzip } from "./gzip.ts";
import { Incoming } from "./incoming.ts";
import { type Answer, KeptRequests } from "./kept-requests.ts";
import { KEEP_KEY } from "./kept-stream.ts";
import { CallStream } from "./message-stream.ts";
import type { MessageWriter } from "./message-writer.ts";
import { type CallHost, ServedCall } from "./served-call.ts";
import { END_GRACE_MS } from "./settings.ts";
import { errorTrailers } from "./status.ts";

/** The request headers that gRPC over HTTP/2 defines. */
const CONTENT_TYPE = "application/grpc";
const TIMEOUT = /^(\d{1,8})([HMSmun])$/;
const UNIT_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/** False for a non-gRPC HTTP/2 client, which would mistake a gRPC error for a success. */
function isGrpc(headers: IncomingHttpHeaders): boolean {
  return headers["content-type"]?.startsWith(CONTENT_TYPE) === true;
}

/** Returns the caller's timeout, or undefined if it sent none. */
function timeoutOf(headers: IncomingHttpHeaders): number | undefined {
  const text = headers["grpc-timeout"];
  if (text === undefined) return undefined;
  const [, digits, unit = ""] = TIMEOUT.exec(String(text)) ?? [];
  const unitMs = UNIT_MS[unit];
  if (unitMs === undefined)
    throw new RingtideError(
      "VALUE_OUT_OF_RANGE",
      `grpc-timeout '${text}' is invalid: expected up to 8 digits and one of H M S m u n`,
    );
  return Number(digits) * unitMs;
}

function metadataOf(headers: IncomingHttpHeaders): Record<string, string> {
  const metadata: Record<string, string> = {};
  for (const [key, value] of Object.entries(headers))
    if (typeof value === "string" && !key.startsWith(":")) metadata[key] = value;
  return metadata;
}

/**
 * The handler's side of a duplex call. The call continues after the caller has ended its side, because responses may
 * still be pending.
 */
class ServedCallStream extends CallStream implements ServedStream {
  #answered: (() => Promise<void>) | undefined;
  #isLast = false;

  beforeEnd(answered: () => Promise<void>): void {
    this.#answered = answered;
  }

  /** True if the handler responds asynchronously (`beforeEnd`). A closing listener waits for those responses. */
  get answersLater(): boolean {
    return this.#answered !== undefined;
  }

  /** The caller sends no more messages. */
  callerEnded(): void {
    if (this.#answered === undefined) setTimeout(() => this.close(), END_GRACE_MS).unref();
    else this.#endAnswered();
  }

  /** Called when the listener closes. Unread messages stay unread, and the caller receives `reason`. */
  stop(reason: Error): void {
    if (this.#answered === undefined) return;
    super.pause(true);
    this.#endAnswered(reason);
  }

  #endAnswered(reason?: Error): void {
    if (this.#isLast) return;
    this.#isLast = true;
    this.#answered?.().then(
      () => this.close(reason),
      (error: Error) => this.close(error),
    );
  }

  override pause(paused: boolean): void {
    if (!this.#isLast) super.pause(paused);
  }
}

/** The read state of a call. */
export interface Reading {
  readonly isInsideMessage: boolean;
}

type UnaryHandler = NonNullable<ServiceHandlers["unary"]>[string];
type StreamHandler = NonNullable<ServiceHandlers["serverStream"]>[string];
type DuplexHandler = NonNullable<ServiceHandlers["duplex"]>[string];
type Serve = (call: ServedCall, headers: IncomingHttpHeaders) => Reading;

/** Passes the calls of a service to their handlers. */
export class CallServer {
  readonly #host: CallHost;
  readonly #methods = new Map<string, Serve>();
  #singleRequests = 0;
  readonly #kept = new Set<KeptRequests>();
  readonly #duplex = new Set<ServedCallStream>();

  constructor(service: string, handlers: ServiceHandlers, host: CallHost) {
    this.#host = host;
    const add = (method: string, serve: Serve): void => {
      this.#methods.set(`/${service}/${method}`, serve);
    };
    const addSingle = (method: string, answer: Answer): void =>
      add(method, (call, headers) =>
        headers[KEEP_KEY] === undefined ? this.#serveOne(call, answer) : this.#serveKept(call, answer),
      );
    for (const [method, handler] of Object.entries(handlers.unary ?? {}))
      addSingle(method, (call, request) => void answerOnce(handler, call, request));
    for (const [method, handler] of Object.entries(handlers.serverStream ?? {}))
      addSingle(method, (call, request) => void answerAll(handler, call, request));
    for (const [method, handler] of Object.entries(handlers.duplex ?? {}))
      add(method, (call, headers) => {
        // The caller waits for one answer, and would not end its side.
        if (headers[KEEP_KEY] !== undefined) throw new RingtideError("UNSUPPORTED", `${method} is a duplex method`);
        return this.#serveDuplex(handler, call);
      });
  }

  /** The number of calls that still have responses to send. A closing listener waits for them. */
  get running(): number {
    let running = this.#singleRequests;
    for (const requests of this.#kept) if (requests.isAnswering) running++;
    for (const stream of this.#duplex) if (stream.answersLater || stream.queuedBytes > 0) running++;
    return running;
  }

  /** Ends the streams once they have responded to the requests already received. */
  stop(reason: Error): void {
    for (const requests of this.#kept) requests.stop(reason);
    for (const stream of this.#duplex) stream.stop(reason);
  }

  serve(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, { remote, keyId }: Omit<Caller, "metadata">): Reading {
    stream.on("error", () => undefined); // `close` follows
    closeAfterReset(stream);
    if (!isGrpc(headers)) return refuseForeign(stream, headers);
    const gzip = { requests: sendsGzip(headers), responses: wantsGzip(headers) };
    const call = new ServedCall(stream, { remote, keyId, metadata: metadataOf(headers) }, this.#host, gzip);
    const path = headers[":path"] ?? "";
    try {
      this.#host.admit(call.caller, path);
      const serve = this.#methods.get(path);
      // `lacksMethod` looks for the method path in this message.
      if (serve === undefined) throw new RingtideError("UNSUPPORTED", `this port has no method ${path}`);
      const timeoutMs = timeoutOf(headers);
      const reading = serve(call, headers);
      if (timeoutMs !== undefined) call.limit(timeoutMs);
      return reading;
    } catch (error) {
      call.fail(error);
      return discardRest(stream);
    }
  }

  /** Reads the one request of a call. */
  #serveOne(call: ServedCall, answer: Answer): Reading {
    const { stream } = call;
    this.#singleRequests++;
    stream.on("close", () => {
      this.#singleRequests--;
      call.lost();
    });
    let isSettled = false;
    const incoming = new Incoming(stream, {
      maxMessageBytes: call.maxMessageBytes,
      gzip: call.requestGzip,
      message(request) {
        if (isSettled) throw new RingtideError("FRAME_MALFORMED", "a second message in a single-request call");
        isSettled = true;
        // The call may have timed out during the decompression.
        if (!call.isOver) answer(call, request);
      },
      failed(error) {
        isSettled = true;
        call.fail(error);
      },
    });
    stream.on("end", () => {
      if (isSettled) return;
      isSettled = true;
      // Keep the connection open, because a caller that cancels a call ends its side first.
      call.end(errorTrailers(new RingtideError("FRAME_MALFORMED", "the call ended without a complete message")));
    });
    return incoming;
  }

  #serveKept(call: ServedCall, answer: Answer): Reading {
    const requests = new KeptRequests(call, this.#host, answer);
    this.#kept.add(requests);
    call.stream.on("close", () => this.#kept.delete(requests));
    return requests;
  }

  #serveDuplex(handler: DuplexHandler, call: ServedCall): Reading {
    const stream = new ServedCallStream(call.maxMessageBytes);
    this.#duplex.add(stream);
    const lost = (): void => stream.ended(new RingtideError("NET_CLOSED", `${call.caller.remote} disconnected`));
    call.onCut = (reason) => stream.ended(reason);
    call.stream.on("aborted", lost); // the first event when the caller cancels a call
    call.stream.on("finish", () => {
      this.#duplex.delete(stream);
      stream.ended();
    });
    call.stream.on("close", () => {
      this.#duplex.delete(stream);
      lost();
    });
    call.stream.on("end", () => stream.callerEnded());
    call.begin();
    stream.begin({
      call: call.stream,
      writer: call.writer,
      gzip: call.requestGzip,
      finish: () => call.end(),
      abort: (error) => {
        call.fail(error);
        stream.ended(error);
      },
    });
    try {
      handler(stream, call.caller);
    } catch (error) {
      stream.close(error instanceof Error ? error : new Error(String(error)));
      return discardRest(call.stream);
    }
    return stream;
  }
}

/** Tells an HTTP client that this port speaks gRPC. The connection stays open. */
function refuseForeign(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): Reading {
  stream.resume();
  stream.respond({ ":status": 415, "content-type": "text/plain" });
  if (headers[":method"] !== "HEAD") stream.end("This port speaks gRPC: content-type application/grpc.\n");
  return { isInsideMessage: false };
}

/** Reads a refused call to its end and keeps nothing. Further errors in it are ignored. */
function discardRest(stream: ServerHttp2Stream): Reading {
  return new Incoming(stream, { maxMessageBytes: Number.POSITIVE_INFINITY, gzip: undefined, failed: () => undefined });
}

async function answerOnce(handler: UnaryHandler, call: ServedCall, request: Uint8Array): Promise<void> {
  try {
    const answer = await handler(request, call.caller);
    if (call.isOver) return;
    call.begin();
    call.stream.cork(); // sends response and status together
    call.writer.write(answer);
    call.end();
    call.stream.uncork();
  } catch (error) {
    call.fail(error);
  }
}

async function answerAll(handler: StreamHandler, call: ServedCall, request: Uint8Array): Promise<void> {
  if (call.isOver) return;
  const cut = new AbortController();
  // V8 would allocate an arrow function here in the old generation, where it keeps the finished call alive.
  call.onCut = cut.abort.bind(cut);
  try {
    call.begin();
    await sendAll(handler(request, call.caller, cut.signal), call.writer, cut.signal);
    if (!cut.signal.aborted) call.end();
  } catch (error) {
    // An aborted call has no caller to report the error to.
    if (!cut.signal.aborted) call.fail(error);
  }
}

/** Sends what the handler yields, as fast as the caller reads. Leaving the loop also ends the handler's iterator. */
async function sendAll(messages: AsyncIterable<Uint8Array>, writer: MessageWriter, signal: AbortSignal): Promise<void> {
  for await (const message of messages) {
    if (signal.aborted) return;
    if (!writer.write(message)) await writer.drained(signal);
  }
}
