import type { OutgoingHttpHeaders } from "node:http2";
import {
  type Address,
  asRingtideError,
  type Connection,
  type ConnectOptions,
  deferred,
  type MessageStream,
  RingtideError,
} from "@ringtide/common";
import { cancel, watchEnd } from "./call-end.ts";
import { CallLimit, type CallOptions } from "./call-limit.ts";
import { Inbox } from "./inbox.ts";
import { Link, type LinkOptions, type OpenSession } from "./link.ts";
import { CallStream } from "./message-stream.ts";
import { MessageWriter } from "./message-writer.ts";
import type { RequestStream } from "./request-stream.ts";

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
    this.#link = new Link(address, options, link);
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
        const pause = (paused: boolean): void => stream.pause(inbox, paused);
        const inbox = new Inbox(pause, () => {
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
      const writer = new MessageWriter(call, session.gzip);
      stream.begin({
        call,
        writer,
        gzip: session.gzip,
        finish: () => writer.afterMessages(() => call.end()),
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
