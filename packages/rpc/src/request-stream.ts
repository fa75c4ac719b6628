import { type ClientHttp2Stream, constants, type OutgoingHttpHeaders } from "node:http2";
import { cancel, watchEnd } from "./call-end.ts";
import type { GzipThreads } from "./gzip.ts";
import { Incoming } from "./incoming.ts";
import { KEEP_KEY, trailersOf } from "./kept-stream.ts";
import { MessageWriter } from "./message-writer.ts";
import { errorOf } from "./status.ts";

export interface CallEvents {
  message(message: Uint8Array): void;
  /** Called when the call is over, and when a message cannot be read. */
  ended(error?: Error): void;
}

/** The maximum number of idle streams per method. */
const MAX_FREE = 32;

/** What a session provides to its single-request calls. */
export interface StreamSource {
  /** True if the peer supports stream reuse; see kept-stream.ts. */
  readonly keepsStreams: boolean;
  /** Set if the calls of the session use gzip. */
  readonly gzip: GzipThreads | undefined;
  /** False if the session accepts no more calls. */
  readonly isUsable: boolean;
  /** True if the session has reached its limit of concurrent streams. */
  readonly isFull: boolean;
  open(headers: OutgoingHttpHeaders): ClientHttp2Stream;
  callBegan(): void;
  callEnded(): void;
}

export interface CallTarget {
  readonly peer: string;
  readonly path: string;
  readonly headers: OutgoingHttpHeaders;
  readonly maxMessageBytes: number;
}

/** A session's pool of streams for single-request calls. */
export class RequestStreams {
  readonly #source: StreamSource;
  /** The idle streams, by method path. */
  readonly #free = new Map<string, RequestStream[]>();

  constructor(source: StreamSource) {
    this.#source = source;
  }

  /** Returns an idle stream, or opens a new one. */
  take(target: CallTarget): RequestStream {
    const free = this.#free.get(target.path) ?? [];
    while (free.length > 0) {
      const stream = free.pop();
      if (stream?.isOver === false) return stream;
    }
    const keep = (stream: RequestStream) => this.#keep(target.path, stream);
    return new RequestStream(this.#source, target, this.#source.keepsStreams ? keep : undefined);
  }

  #keep(path: string, stream: RequestStream): void {
    const { isUsable, isFull } = this.#source;
    const free = this.#free.get(path);
    if (!isUsable || isFull || free?.length === MAX_FREE) stream.close();
    else if (free === undefined) this.#free.set(path, [stream]);
    else free.push(stream);
  }

  /** Closes the idle streams. */
  close(): void {
    for (const free of this.#free.values()) for (const stream of free.splice(0)) stream.close();
  }
}

/** A stream that carries one single-request call or, if it is reused, a sequence of them. */
export class RequestStream {
  readonly #source: StreamSource;
  readonly #call: ClientHttp2Stream;
  readonly #writer: MessageWriter;
  readonly #incoming: Incoming;
  /** Called when the stream is free for another call. Undefined if the stream is not reused. */
  readonly #whenFree: ((stream: RequestStream) => void) | undefined;
  #running: CallEvents | undefined;
  #isOver = false;

  constructor(
    source: StreamSource,
    { peer, path, headers, maxMessageBytes }: CallTarget,
    whenFree: ((stream: RequestStream) => void) | undefined,
  ) {
    this.#source = source;
    this.#whenFree = whenFree;
    const call = source.open({ ...headers, ":path": path, ...(whenFree !== undefined && { [KEEP_KEY]: "1" }) });
    this.#call = call;
    this.#writer = new MessageWriter(call, source.gzip);
    this.#incoming = new Incoming(call, {
      maxMessageBytes,
      gzip: source.gzip,
      message: (message) => this.#running?.message(message),
      trailers: whenFree && ((lines) => this.#ended(errorOf(trailersOf(lines), peer))),
      failed: (error) => this.#running?.ended(error), // the call still runs: its caller cancels it
    });
    watchEnd(call, peer, (error) => {
      this.#isOver = true;
      this.#ended(error);
    });
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** True if the peer reported that it never started the call. */
  get wasRefused(): boolean {
    return this.#call.rstCode === constants.NGHTTP2_REFUSED_STREAM;
  }

  /** Starts a call. Returns a function that cancels it if it is still running. */
  begin(request: Uint8Array, events: CallEvents): () => void {
    this.#running = events;
    this.#source.callBegan();
    this.#writer.write(request);
    if (this.#whenFree === undefined) this.#writer.afterMessages(() => this.#call.end());
    return () => {
      if (this.#running === events) cancel(this.#call);
    };
  }

  #ended(error?: Error): void {
    const events = this.#running;
    if (events === undefined) return;
    this.#running = undefined;
    this.#source.callEnded();
    // A canceled call may still receive its end, from data that had already arrived.
    if (!this.#isOver && !this.#call.closed) {
      this.#incoming.pause(false); // reading may be paused, because messages of this call wait for their reader
      this.#whenFree?.(this);
    }
    events.ended(error);
  }

  /** Stops reading (true) or resumes it (false) while the call runs. */
  pause(events: CallEvents, paused: boolean): void {
    if (this.#running === events) this.#incoming.pause(paused);
  }

  /** Closes an idle stream. It is not reset, because servers close a connection after too many resets. */
  close(): void {
    this.#call.end();
  }
}
