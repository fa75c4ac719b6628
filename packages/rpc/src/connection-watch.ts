import type { ServerHttp2Session, ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { isSameMachine, type RingtideError } from "@ringtide/common";
import { queuedBytes } from "./keep-alive.ts";
import type { Reading } from "./serve-calls.ts";
import { FALLBACK_BYTE, GOODBYE_MS, KEY_MARKER, THRIFT_BYTES, TLS_HANDSHAKE } from "./settings.ts";

const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "latin1");

/** Browsers, curl and health checks speak HTTP/1, and get an HTTP/1 response. */
const HTTP_1 = /^[A-Z]+ /;
/** The first bytes of GET and HEAD. */
const PAGE_BYTES: readonly (number | undefined)[] = [0x47, 0x48];
const WRONG_HTTP = [
  "HTTP/1.1 415 Unsupported Media Type",
  "Content-Type: text/plain",
  "Connection: close",
  "",
  "This port speaks gRPC, over HTTP/2 only.\n",
].join("\r\n");

/** How often a closing connection checks whether everything has been sent. */
const SENT_POLL_MS = 5;

/** Called when a connection does not speak HTTP/2, or ends unexpectedly. */
export type Malformed = (problem: string) => void;

/** The reason for rejecting all calls on a connection. */
export interface Refusal {
  readonly error: RingtideError;
  /** Counts and logs the caller. */
  readonly report?: () => void;
}

/** One accepted connection, from its first byte to its end. */
export class ConnectionWatch {
  readonly remote: string;
  readonly isSameMachine: boolean;
  /** The pre-shared key that the caller has proved, if any. */
  readonly keyId: string | undefined;
  /** Why the connection's calls are rejected, or undefined if they are served. */
  readonly refusal: Refusal | undefined;
  /** The problem to report for a caller that speaks Thrift. If undefined, the generic one is reported. */
  thriftCallers: string | undefined;
  readonly #socket: Socket;
  readonly #malformed: Malformed;
  #session: ServerHttp2Session | undefined;
  #calls = 0;
  readonly #open = new Map<ServerHttp2Stream, Reading>();
  /**
   * True if the end of the connection needs no report: this side closed it, the peer sent GOAWAY, or it was reported.
   */
  #settled = false;

  constructor(socket: Socket, keyId: string | undefined, refusal: Refusal | undefined, malformed: Malformed) {
    this.#socket = socket;
    this.remote = `${socket.remoteAddress ?? "unknown"}:${socket.remotePort ?? 0}`;
    this.isSameMachine = isSameMachine(socket);
    this.keyId = keyId;
    this.refusal = refusal;
    this.#malformed = malformed;
    // The reason appears in the session's error or in the check at the end.
    socket.on("error", () => undefined);
  }

  /**
   * Waits for the HTTP/2 preface and calls `ready`. If the first byte indicates Thrift or an HTTP/1 request, it calls
   * `other` or `page` instead, if given. The bytes read are put back into the socket.
   */
  awaitPreface(ready: () => void, other?: () => void, page?: () => void): void {
    const socket = this.#socket;
    let seen: Buffer = Buffer.alloc(0);
    const onReadable = (): void => {
      const chunk: unknown = socket.read();
      if (!Buffer.isBuffer(chunk)) return;
      seen = Buffer.concat([seen, chunk]);
      const compared = Math.min(seen.length, PREFACE.length);
      const fallback = seen[0] === FALLBACK_BYTE ? other : PAGE_BYTES.includes(seen[0]) ? page : undefined;
      if (fallback !== undefined) {
        stop();
        socket.unshift(seen);
        fallback();
      } else if (seen.compare(PREFACE, 0, compared, 0, compared) !== 0) {
        this.report(this.#wrongPreface(seen[0]));
        if (HTTP_1.test(seen.toString("latin1"))) socket.end(WRONG_HTTP, () => socket.destroy());
        else socket.destroy();
      } else if (compared === PREFACE.length) {
        stop();
        socket.unshift(seen);
        ready();
      }
    };
    const onEnd = (): void => {
      if (seen.length > 0) this.report("the connection ended inside the HTTP/2 preface");
      // Health checks of load balancers connect and send nothing.
      this.#settled = true;
      socket.destroy();
    };
    const stop = (): void => {
      socket.off("readable", onReadable);
      socket.off("end", onEnd);
      socket.off("close", onEnd);
    };
    socket.on("readable", onReadable);
    socket.on("end", onEnd);
    socket.on("close", onEnd);
  }

  #wrongPreface(first: number | undefined): string {
    if (first === TLS_HANDSHAKE) return "the caller uses TLS, and this port does not: tls=off";
    if (first === KEY_MARKER) return "the caller is a node, and this is not an internal port";
    const isThrift = first === FALLBACK_BYTE || THRIFT_BYTES.includes(first);
    return (isThrift ? this.thriftCallers : undefined) ?? "the first bytes are not an HTTP/2 preface";
  }

  attach(session: ServerHttp2Session): void {
    this.#session = session;
    session.on("goaway", () => {
      this.#settled = true;
    });
    session.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code?.startsWith("ERR_HTTP2")) this.report(error.message);
    });
    this.#socket.on("close", () => this.#atEnd());
  }

  /** Registers a new call. `reading` reports whether it is in the middle of a message. */
  watchCall(call: ServerHttp2Stream, reading: Reading): void {
    this.#calls++;
    this.#open.set(call, reading);
    call.on("close", () => {
      if (this.#socket.destroyed) this.#atEnd();
      this.#open.delete(call);
    });
  }

  #atEnd(): void {
    for (const reading of this.#open.values())
      if (reading.isInsideMessage) this.report("the connection ended in the middle of a message");
    if (this.#calls === 0) this.report("the connection ended before its first call");
    this.#settled = true;
  }

  /** Reports what is wrong with the connection, but only once. */
  report(problem: string): void {
    if (this.#settled) return;
    this.#settled = true;
    this.#malformed(problem);
  }

  /** Ends the connection. Running calls have a moment to finish. */
  sayGoodbye(): void {
    this.#settled = true;
    this.#closeSession();
    setTimeout(() => this.destroy(), GOODBYE_MS).unref();
  }

  /**
   * Closes the connection after all responses are sent. If a call is still unanswered, the grace period is over, and
   * the connection closes immediately.
   */
  finish(): void {
    this.#settled = true;
    const calls = [...this.#open.keys()];
    if (this.#session === undefined || calls.some((call) => !call.writableEnded)) {
      this.destroy();
      return;
    }
    for (const call of calls) call.close(); // discards whatever the caller still sends
    // The peer reads the data in flight and then closes its side.
    this.#socket.once("finish", () => setTimeout(() => this.destroy(), GOODBYE_MS).unref());
    this.#closeSession();
  }

  /** Stops accepting calls, and closes the connection after the running ones. */
  #closeSession(): void {
    const session = this.#session;
    if (session === undefined || session.destroyed) return;
    if (!(this.#socket instanceof TLSSocket)) {
      session.close();
      return;
    }
    session.goaway();
    this.#closeWhenSent(session);
  }

  /**
   * Closes the session once its queue is empty. Over plain TCP, Node waits for queued data; over TLS it would drop it.
   */
  #closeWhenSent(session: ServerHttp2Session): void {
    if (session.destroyed) return;
    if (this.#open.size === 0 && queuedBytes(this.#socket) === 0) session.close();
    else setTimeout(() => this.#closeWhenSent(session), SENT_POLL_MS).unref();
  }

  destroy(): void {
    this.#settled = true;
    this.#session?.destroy();
    this.#socket.destroy();
  }
}
