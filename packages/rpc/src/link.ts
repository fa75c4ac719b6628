import { type ClientHttp2Session, type ClientHttp2Stream, constants, type OutgoingHttpHeaders } from "node:http2";
import {
  type Address,
  type ConnectOptions,
  keepsConnection,
  type Logger,
  type PeerKeys,
  RingtideError,
  unprovenCaller,
} from "@ringtide/common";
import type { CallTls } from "./call-tls.ts";
import { type Dialled, type Dialling, dial } from "./dial.ts";
import { acceptsGzip, GZIP_HEADERS, type GzipThreads } from "./gzip.ts";
import { type KeepAlive, keepAlive } from "./keep-alive.ts";
import { keepsStreams } from "./kept-stream.ts";
import type { LogLimit } from "./log-limit.ts";
import { RequestStreams, type StreamSource } from "./request-stream.ts";
import {
  GOODBYE_MS,
  KeySetting,
  MAX_CALLS_PER_CONNECTION,
  PortSetting,
  RECONNECT_PAUSE_MS,
  WINDOW_BYTES,
} from "./settings.ts";

export interface LinkOptions {
  /** The TLS settings, or undefined for plaintext connections. */
  readonly tls: CallTls | undefined;
  /** See `NetOptions`. */
  readonly ownPorts?: readonly number[] | undefined;
  readonly logger: Logger;
  readonly logLimit: LogLimit;
  readonly keepAlive: KeepAlive;
  /** If true, only peers that identify themselves as Ringtide are pinged. */
  readonly callsStrangers: boolean;
  /** If set, calls use gzip with peers that announce it. */
  readonly gzip: GzipThreads | undefined;
  /** The session is replaced after this many streams, before its stream ids run out. */
  readonly maxStreamsInAll: number;
}

/** An HTTP/2 session that the peer has accepted. It keeps the process alive only while calls run. */
export class OpenSession implements StreamSource {
  /** The streams for single-request calls. */
  readonly requests = new RequestStreams(this);
  /** The pre-shared key of the connection, if any. */
  readonly keyId: string | undefined;
  readonly keepsStreams: boolean;
  readonly gzip: GzipThreads | undefined;
  readonly #session: ClientHttp2Session;
  readonly #streams = new Set<ClientHttp2Stream>();
  #streamsInAll = 0;
  #running = 0;

  constructor({ session, socket, settings, keyId }: Dialled, options: LinkOptions, keys: PeerKeys | undefined) {
    const { keepAlive: pings, callsStrangers, gzip } = options;
    this.keyId = keyId;
    this.#session = session;
    this.keepsStreams = keepsStreams(settings);
    this.gzip = acceptsGzip(settings) ? gzip : undefined;
    // Over TLS, Node would end the session when the peer closes its side, and drop unread responses.
    if (socket?.readableEnded) session.destroy();
    else socket?.on("end", () => this.#peerEnded());
    session.on("goaway", () => this.requests.close());
    session.setLocalWindowSize(WINDOW_BYTES);
    session.unref();
    if (this.keepsStreams || !callsStrangers) keepAlive(session, pings);
    if (keys !== undefined) this.#closeWhenRetired(keys);
  }

  #closeWhenRetired(keys: PeerKeys): void {
    const check = (): void => {
      if (!keepsConnection(keys, this.keyId)) this.close();
    };
    if (!this.#session.destroyed) this.#session.once("close", keys.onChange(check));
    check();
  }

  get streamsInAll(): number {
    return this.#streamsInAll;
  }

  /** False once the session has ended or the peer has sent GOAWAY. */
  get isUsable(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  get isFull(): boolean {
    return this.#streams.size >= MAX_CALLS_PER_CONNECTION;
  }

  /** Opens a stream for a duplex call. */
  duplex(headers: OutgoingHttpHeaders): ClientHttp2Stream {
    const call = this.open(headers);
    this.callBegan();
    call.on("close", () => this.callEnded());
    return call;
  }

  open(headers: OutgoingHttpHeaders): ClientHttp2Stream {
    if (this.isFull) this.requests.close(); // idle streams would block this one
    const stream = this.#session.request(this.gzip === undefined ? headers : { ...headers, ...GZIP_HEADERS });
    this.#streamsInAll++;
    this.#streams.add(stream);
    stream.on("close", () => this.#streams.delete(stream));
    return stream;
  }

  callBegan(): void {
    if (this.#running++ === 0) this.#session.ref();
  }

  callEnded(): void {
    if (--this.#running === 0) this.#session.unref();
  }

  /** Complete responses remain readable. All other calls fail. */
  #peerEnded(): void {
    for (const stream of this.#streams) if (!isAnswered(stream)) stream.destroy();
    this.#session.close();
  }

  /** Stops accepting calls. The session ends with its last running call. */
  retire(ended: () => void): void {
    if (this.#session.destroyed) {
      ended();
      return;
    }
    this.#session.on("close", ended);
    this.#session.close();
    this.requests.close();
  }

  /** Closes the session. Running calls have a moment to end. */
  close(): void {
    if (this.#session.destroyed) return;
    this.#session.close();
    this.requests.close();
    setTimeout(() => this.#session.destroy(), GOODBYE_MS).unref();
  }
}

function isAnswered(call: ClientHttp2Stream): boolean {
  return call.closed || call.state.state === constants.NGHTTP2_STREAM_STATE_HALF_CLOSED_REMOTE;
}

/** The connection to one peer: an HTTP/2 session that is opened on demand, and reopened after a failure. */
export class Link {
  readonly peer: string;
  readonly #dialling: Dialling;
  readonly #linkOptions: LinkOptions;
  readonly #keys: PeerKeys | undefined;
  #session: OpenSession | undefined;
  /** Replaced sessions whose last calls still run. */
  readonly #retired = new Set<OpenSession>();
  #connecting: Promise<OpenSession> | undefined;
  #failure: { readonly error: RingtideError; readonly atMs: number } | undefined;
  #closed = false;

  constructor(address: Address, { connectTimeoutMs, tcpTimeoutMs, keys }: ConnectOptions, options: LinkOptions) {
    this.#keys = keys;
    this.#linkOptions = options;
    const host = address.host.includes(":") ? `[${address.host}]` : address.host;
    this.peer = `${host}:${address.port}`;
    this.#dialling = { ...options, address, peer: this.peer, timeoutMs: connectTimeoutMs, tcpTimeoutMs };
  }

  /** The open session, if any, which lets a call start without waiting. */
  get session(): OpenSession | undefined {
    if (!this.#session?.isUsable || this.#session.keyId !== this.#keys?.calling?.id) return undefined;
    // Calls continue on the old session until there is a new one.
    if (this.#session.streamsInAll >= this.#linkOptions.maxStreamsInAll) this.connect().catch(() => undefined);
    return this.#session;
  }

  /** Rejects with NET_UNREACHABLE or UNAUTHENTICATED, and after `close` with NET_CLOSED. */
  async connect(): Promise<OpenSession> {
    if (this.#closed) throw this.#closedHere();
    if (this.#failure !== undefined && performance.now() - this.#failure.atMs < RECONNECT_PAUSE_MS)
      throw this.#failure.error;
    this.#connecting ??= this.#renew();
    return this.#connecting;
  }

  async #renew(): Promise<OpenSession> {
    try {
      const session = new OpenSession(await this.#dial(), this.#linkOptions, this.#keys);
      if (this.#closed) {
        session.close();
        throw this.#closedHere();
      }
      if (this.#session !== undefined) this.#retire(this.#session);
      this.#session = session;
      this.#failure = undefined;
      return session;
    } catch (thrown) {
      const error =
        thrown instanceof RingtideError
          ? thrown
          : new RingtideError("NET_UNREACHABLE", `${this.peer} cannot be reached: ${String(thrown)}`, {
              cause: thrown,
            });
      this.#failure = { error, atMs: performance.now() };
      throw error;
    } finally {
      this.#connecting = undefined;
    }
  }

  /** Connects again if the key changes meanwhile, because the peer may already have retired the earlier one. */
  async #dial(): Promise<Dialled> {
    for (;;) {
      const dialled = await dial(this.#dialling, this.#keys?.calling);
      const isCurrent = dialled.keyId === this.#keys?.calling?.id;
      if (isCurrent && !this.#wouldExposeSecret(dialled)) return dialled;
      dialled.session.close();
      if (isCurrent) throw unprovenCaller(this.peer, undefined);
    }
  }

  /** A call in the old protocol carries the secret in a header, which may be the one that a closed cluster still uses. */
  #wouldExposeSecret({ keyId, settings }: Dialled): boolean {
    const acceptsOnlyKeys = settings.customSettings?.[PortSetting.acceptsKeys] === KeySetting.only;
    return this.#keys !== undefined && keyId === undefined && acceptsOnlyKeys;
  }

  #retire(session: OpenSession): void {
    this.#retired.add(session);
    session.retire(() => this.#retired.delete(session));
  }

  #closedHere(): RingtideError {
    return new RingtideError("NET_CLOSED", `the connection to ${this.peer} was closed on this side`);
  }

  close(): void {
    this.#closed = true;
    this.#session?.close();
    for (const session of this.#retired) session.close();
  }
}
