import type { OutgoingHttpHeaders } from "node:http2";
import {
  type Address,
  asRingtideError,
  type Connection,
  type ConnectOptions,
  deferred,
  type MessageStream,
  msText,
  RingtideError,
} from "@ringtide/common";
import { cancel, watchEnd } from "./call-end.ts";
import { Link, type LinkOptions, type OpenSession } from "./link.ts";
import { CallStream } from "./message-stream.ts";
import type { CallEvents, RequestStream } from "./request-stream.ts";
import { HIGH_WATER_BYTES, MAX_TIMER_MS } from "./settings.ts";

interface CallOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

/** The time limit of a call. */
class CallLimit {
  /** Rejects with NET_TIMEOUT when the limit expires, and with the signal's reason when the signal aborts. */
  readonly reached: Promise<never>;
  readonly #signal: AbortSignal | undefined;
  readonly #timer: NodeJS.Timeout;
  readonly #onAbort: () => void;

  constructor(peer: string, { timeoutMs, signal }: CallOptions) {
    signal?.throwIfAborted();
    const { promise, reject } = deferred<never>();
    promise.catch(() => undefined); // not unhandled: the caller races it
    this.reached = promise;
    this.#timer = setTimeout(
      () => reject(new RingtideError("NET_TIMEOUT", `${peer} did not answer within ${msText(timeoutMs)}`)),
      Math.min(timeoutMs, MAX_TIMER_MS),
    );
    this.#signal = signal;
    this.#onAbort = () => reject(signal?.reason);
    signal?.addEventListener("abort", this.#onAbort, { once: true });
  }

  /** Releases the timer and the abort listener. */
  end(): void {
    clearTimeout(this.#timer);
    this.#signal?.removeEventListener("abort", this.#onAbort);
  }
}

/** Buffers a call's messages until they are consumed, in order. Reading pauses while the buffer is full. */
class Inbox implements CallEvents {
  readonly #stream: RequestStream;
  readonly #whenEnded: () => void;
  #messages: Uint8Array[] = [];
  #waitingBytes = 0;
  #isPaused = false;
  #end: { readonly error: Error | undefined } | undefined;
  #wake: (() => void) | undefined;

  constructor(stream: RequestStream, whenEnded: () => void) {
    this.#stream = stream;
    this.#whenEnded = whenEnded;
  }

  message(message: Uint8Array): void {
    this.#messages.push(message);
    this.#waitingBytes += message.length;
    if (this.#waitingBytes >= HIGH_WATER_BYTES) this.#pause(true);
    this.#wake?.();
  }

  #pause(paused: boolean): void {
    if (this.#isPaused === paused) return;
    this.#isPaused = paused;
    this.#stream.pause(this, paused);
  }

  /** No more messages will come. Only the first report counts. */
  ended(error?: Error): void {
    this.#end ??= { error };
    this.#wake?.();
    this.#whenEnded();
  }

  /** Yields all messages. Throws the error that the call ended with, if any. */
  async *messages(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const messages = this.#messages;
      this.#messages = [];
      for (const message of messages) {
        this.#waitingBytes -= message.length;
        yield message;
      }
      if (this.#waitingBytes < HIGH_WATER_BYTES) this.#pause(false);
      if (this.#messages.length > 0) continue;
      if (this.#end?.error !== undefined) throw this.#end.error;
      if (this.#end !== undefined) return;
      await new Promise<void>((wake) => {
        this.#wake = wake;
      });
    }
  }
}

/** The maximum attempts per call when the peer keeps closing connections. */
const MAX_TRIES = 3;

/**
 * True if the call can safely be retried on the next session, even if it is not idempotent: the peer has closed the
 * session (GOAWAY) and reported that it never started the call.
 */
function mayMove(session: OpenSession, stream: RequestStream, tries: number): boolean {
  return tries < MAX_TRIES && !session.isUsable && stream.wasRefused;
}

/** Makes calls to one peer. It connects on the first call, and reconnects after a failure. */
export class GrpcConnection implements Connection {
  readonly #link: Link;
  readonly #service: string;
  readonly #maxMessageBytes: number;
  readonly #headers: OutgoingHttpHeaders;

  constructor(address: Address, options: ConnectOptions, link: LinkOptions) {
    this.#link = new Link(address, options.connectTimeoutMs, link);
    this.#service = options.service;
    this.#maxMessageBytes = options.maxMessageBytes;
    this.#headers = { ...options.metadata, ":method": "POST", "content-type": "application/grpc", te: "trailers" };
  }

  #pathOf(method: string): string {
    return `/${this.#service}/${method}`;
  }

  #requestStream(session: OpenSession, method: string): RequestStream {
    return session.requests.take({
      peer: this.#link.peer,
      path: this.#pathOf(method),
      headers: this.#headers,
      maxMessageBytes: this.#maxMessageBytes,
    });
  }

  #connected(limit: CallLimit): Promise<OpenSession> {
    return Promise.race([this.#link.connect(), limit.reached]);
  }

  async unary(method: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    const limit = new CallLimit(this.#link.peer, options);
    try {
      for (let tries = 1; ; tries++) {
        const session = this.#link.session ?? (await this.#connected(limit));
        const stream = this.#requestStream(session, method);
        const call = this.#callOnce(stream, request);
        try {
          return await Promise.race([call.answer, limit.reached]);
        } catch (error) {
          if (!mayMove(session, stream, tries)) throw error;
        } finally {
          call.leave();
        }
      }
    } finally {
      limit.end();
    }
  }

  #callOnce(
    stream: RequestStream,
    request: Uint8Array,
  ): { readonly answer: Promise<Uint8Array>; readonly leave: () => void } {
    const { promise, resolve, reject } = deferred<Uint8Array>();
    let answer: Uint8Array | undefined;
    const leave = stream.begin(request, {
      message: (message) => {
        answer = message;
      },
      ended: (error) => {
        if (error !== undefined) reject(error);
        else if (answer !== undefined) resolve(answer);
        else reject(new RingtideError("INTERNAL", `${this.#link.peer} returned neither a response nor an error`));
      },
    });
    return { answer: promise, leave };
  }

  async *serverStream(method: string, request: Uint8Array, options: CallOptions): AsyncIterable<Uint8Array> {
    const limit = new CallLimit(this.#link.peer, options);
    try {
      for (let tries = 1; ; tries++) {
        const session = this.#link.session ?? (await this.#connected(limit));
        const stream = this.#requestStream(session, method);
        const inbox = new Inbox(stream, () => {
          // Buffered messages may wait indefinitely, so the time limit ends when the call does.
          if (!mayMove(session, stream, tries)) limit.end();
        });
        limit.reached.catch((error: Error) => inbox.ended(error));
        const leave = stream.begin(request, inbox);
        try {
          return yield* inbox.messages();
        } catch (error) {
          if (!mayMove(session, stream, tries)) throw error;
        } finally {
          leave();
        }
      }
    } finally {
      limit.end();
    }
  }

  duplex(method: string): MessageStream {
    const stream = new CallStream(this.#maxMessageBytes);
    const begin = (session: OpenSession): void => {
      if (stream.isEnded) return;
      const call = session.duplex({ ...this.#headers, ":path": this.#pathOf(method) });
      watchEnd(call, this.#link.peer, (error) => stream.ended(error));
      stream.begin(call, {
        finish: () => call.end(),
        abort: (error) => {
          cancel(call);
          stream.ended(error);
        },
      });
    };
    const { session } = this.#link;
    if (session !== undefined) begin(session);
    else
      this.#link
        .connect()
        .then(begin)
        .catch((error: unknown) => stream.ended(asRingtideError(error)));
    return stream;
  }

  close(): void {
    this.#link.close();
  }
}
