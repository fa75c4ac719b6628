// http2 is imported as a whole because early versions of Node 20 have no `performServerHandshake`. The client library
// is loaded there too, although it does not listen.

import type { ServerHttp2Stream, ServerSessionOptions } from "node:http2";
import http2 from "node:http2";
import { createServer, type Socket } from "node:net";
import {
  type Address,
  type Caller,
  type Clock,
  hasCode,
  type Listener,
  type ListenOptions,
  RingtideError,
  servesConnection,
  unprovenCaller,
} from "@ringtide/common";
import { ConnectionWatch, type Refusal } from "./connection-watch.ts";
import { GzipThreads } from "./gzip.ts";
import { type KeepAlive, keepAlive } from "./keep-alive.ts";
import { type Port, type PortOpener, TLS_ONLY } from "./port.ts";
import type { PortReports } from "./port-reports.ts";
import { CallServer } from "./serve-calls.ts";
import type { CallHost } from "./served-call.ts";
import {
  KeySetting,
  MAX_CALLS_PER_CONNECTION,
  MAX_CANCELLED_CALLS_PER_SECOND,
  MAX_REFUSED_CONNECTIONS,
  MAX_SESSION_MEMORY_MB,
  MIN_WINDOW_BYTES,
  PortSetting,
  WINDOW_BYTES,
} from "./settings.ts";
import { announceTls } from "./tls-announcement.ts";

/** A connection that speaks another protocol, such as Thrift or HTTP/1, on a gRPC port. */
export interface FallbackConnection {
  /** Set if the connection must be rejected with this error. */
  readonly refusal: RingtideError | undefined;
  readonly reports: PortReports;
}

/** Serves such connections, and is responsible for closing them. They count toward the port's connection limit. */
export type FallbackProtocol = (socket: Socket, fallback: FallbackConnection) => void;

export interface ListenerEnvironment {
  readonly fallbackProtocol: FallbackProtocol | undefined;
  readonly pages: FallbackProtocol | undefined;
  readonly clock: Clock;
  readonly ports: PortOpener;
  readonly prefaceTimeoutMs: number;
  readonly keepAlive: KeepAlive;
}

/** How often a closing listener checks whether calls still run. */
const CLOSE_POLL_MS = 5;

/**
 * Opens the port. When that fails, the error names the address: ADDRESS_IN_USE, HOST_UNRESOLVED or
 * CONFIG_INVALID_VALUE.
 */
export async function startListener(
  address: Address,
  options: ListenOptions,
  environment: ListenerEnvironment,
): Promise<Listener> {
  const listener = new GrpcListener(options, environment);
  await listener.open(address);
  return listener;
}

/**
 * A gRPC port. It counts and checks connections, turns the valid ones into HTTP/2 sessions, and passes their calls to
 * the handlers. Above the limit, a few connections are accepted only to reject their calls with TOO_MANY_CONNECTIONS.
 */
class GrpcListener implements Listener, CallHost {
  readonly gzip = new GzipThreads();
  readonly #options: ListenOptions;
  readonly #environment: ListenerEnvironment;
  readonly #calls: CallServer;
  readonly #sessionOptions: ServerSessionOptions;
  readonly #connections = new Map<string, ConnectionWatch>();
  #port: Port | undefined;
  #stopFollowingKeys: (() => void) | undefined;
  #accepted = 0;
  #closing = false;

  constructor(options: ListenOptions, environment: ListenerEnvironment) {
    this.#options = options;
    this.#environment = environment;
    this.#calls = new CallServer(options.service, options.handlers, this);
    this.#sessionOptions = {
      settings: {
        maxConcurrentStreams: MAX_CALLS_PER_CONNECTION,
        customSettings: {
          [PortSetting.keepsStreams]: 1,
          [PortSetting.acceptsGzip]: 1,
          ...announceTls(environment.ports.rules.tls),
        },
      },
      maxSessionMemory: MAX_SESSION_MEMORY_MB,
      streamResetBurst: MAX_CANCELLED_CALLS_PER_SECOND,
      streamResetRate: MAX_CANCELLED_CALLS_PER_SECOND,
    };
  }

  get maxMessageBytes(): number {
    return this.#options.maxMessageBytes;
  }

  get address(): Address {
    return this.#port?.address ?? { host: "", port: 0 };
  }

  async open(address: Address): Promise<void> {
    const { ports, prefaceTimeoutMs } = this.#environment;
    const { keys } = this.#options;
    const server = createServer({ noDelay: true }, (socket) => this.#accept(socket, undefined));
    server.maxConnections = this.#options.maxConnections + MAX_REFUSED_CONNECTIONS;
    this.#port = await ports.open(server, address, {
      silenceMs: prefaceTimeoutMs,
      // Browsers and curl offer both, and gRPC only the second.
      names: this.#environment.pages === undefined ? ["h2"] : ["http/1.1", "h2"],
      refusePlain: (socket, report) => this.#accept(socket, undefined, report),
      members: keys && { keys, serve: (socket, keyId) => this.#accept(socket, keyId) },
    });
    this.#stopFollowingKeys = keys?.onChange(() => {
      for (const connection of this.#connections.values())
        if (!servesConnection(keys, connection.keyId, connection.isSameMachine)) connection.sayGoodbye();
    });
    this.#countConnections();
  }

  get #reports(): PortReports | undefined {
    return this.#port?.reports;
  }

  /** `reportPlain` is set for a plaintext connection to a port that requires TLS. It counts and logs the caller. */
  #accept(socket: Socket, keyId: string | undefined, reportPlain?: () => void): void {
    const isAbove = this.#accepted >= this.#options.maxConnections;
    const refusal = isAbove ? this.#tooMany() : reportPlain && { error: this.#needsTls(), report: reportPlain };
    const connection = new ConnectionWatch(socket, keyId, refusal, (problem) =>
      this.#reports?.garbage(connection.remote, { code: "FRAME_MALFORMED", problem }),
    );
    this.#connections.set(connection.remote, connection);
    if (isAbove) this.#reports?.aboveLimit(connection.remote);
    else this.#accepted++;
    const silence = setTimeout(() => {
      this.#reports?.log("info", "closed a connection that sent nothing", connection.remote);
      connection.destroy();
    }, this.#environment.prefaceTimeoutMs);
    silence.unref();
    socket.on("close", () => {
      clearTimeout(silence);
      this.#connections.delete(connection.remote);
      if (!isAbove) this.#accepted--;
      this.#countConnections();
    });
    this.#countConnections();
    const { fallbackProtocol, pages } = this.#environment;
    const handOver = (to: FallbackProtocol | undefined) =>
      to &&
      (() => {
        clearTimeout(silence);
        this.#handOver(socket, connection, to);
      });
    connection.thriftCallers = this.#options.thriftCallers;
    connection.awaitPreface(
      () => {
        clearTimeout(silence);
        this.#serve(connection, socket);
      },
      handOver(fallbackProtocol),
      handOver(pages),
    );
  }

  #handOver(socket: Socket, { remote, refusal }: ConnectionWatch, fallbackProtocol: FallbackProtocol): void {
    this.#connections.delete(remote);
    refusal?.report?.();
    if (this.#port === undefined) return;
    const { budget, reports } = this.#port;
    fallbackProtocol(socket, { refusal: refusal?.error ?? budget?.refusalOf(remote), reports });
  }

  #tooMany(): Refusal {
    const text = `${this.#name} has reached its limit of ${this.#options.maxConnections} connections; close some or raise the limit`;
    return { error: new RingtideError("TOO_MANY_CONNECTIONS", text) };
  }

  #needsTls(): RingtideError {
    return new RingtideError("TLS_FAILED", `${this.#name}: ${TLS_ONLY}. Connect with TLS (docs/security.md)`);
  }

  #serve(connection: ConnectionWatch, socket: Socket): void {
    const windowBytes = this.#windowBytes;
    const { settings, ...others } = this.#sessionOptions;
    const { keys } = this.#options;
    const acceptsKeys = keys?.acceptsOldProtocol ? KeySetting.besideOldProtocol : KeySetting.only;
    const customSettings = { ...settings?.customSettings };
    if (keys !== undefined) customSettings[PortSetting.acceptsKeys] = acceptsKeys;
    const session = http2.performServerHandshake(socket, {
      ...others,
      settings: { ...settings, customSettings, initialWindowSize: windowBytes },
    });
    session.setLocalWindowSize(windowBytes);
    connection.attach(session);
    keepAlive(session, this.#environment.keepAlive);
    session.on("stream", (call: ServerHttp2Stream, headers) =>
      connection.watchCall(call, this.#calls.serve(call, headers, connection)),
    );
  }

  /** The flow-control window for the most recently accepted connection. */
  get #windowBytes(): number {
    const { sharedWindowBytes = Number.POSITIVE_INFINITY } = this.#options;
    return Math.max(MIN_WINDOW_BYTES, Math.min(WINDOW_BYTES, Math.floor(sharedWindowBytes / this.#accepted)));
  }

  admit(caller: Caller, path?: string): void {
    if (this.#closing) throw this.#stopping();
    const connection = this.#connections.get(caller.remote);
    this.#checkKey(caller, connection);
    if (connection?.refusal !== undefined) {
      connection.sayGoodbye();
      connection.refusal.report?.();
      throw connection.refusal.error;
    }
    if (path !== undefined) this.#checkBudget(caller, path);
    this.#options.authorize?.(caller);
    // In the old protocol without a secret, a client that was given the wrong port passes `authorize` too.
    if (path?.startsWith(`/${this.#options.service}/`))
      this.#environment.ports.rules.peers?.authorized(this.address.port, caller.remote);
  }

  /** Runs for every call, because the key may have been retired since the handshake. */
  #checkKey({ remote, keyId }: Caller, connection: ConnectionWatch | undefined): void {
    const { keys } = this.#options;
    if (keys === undefined || servesConnection(keys, keyId, connection?.isSameMachine ?? false)) return;
    connection?.sayGoodbye();
    if (keyId === undefined) this.#reports?.tlsFailed(remote, "the caller does not use the cluster secret");
    throw unprovenCaller(this.#name, keyId);
  }

  #checkBudget({ remote }: Caller, path: string): void {
    const budget = this.#port?.budget;
    if (budget === undefined || budget.admits(remote)) return;
    if (this.#options.operatorMethods?.some((method) => path.endsWith(`/${method}`))) {
      budget.protect(remote);
      return;
    }
    this.#connections.get(remote)?.sayGoodbye();
    throw budget.refusalOf(remote);
  }

  failed(caller: Caller, error: unknown): void {
    if (hasCode(error, "FRAME_MALFORMED")) {
      const connection = this.#connections.get(caller.remote);
      connection?.report(error.message);
      connection?.sayGoodbye();
    }
    if (error instanceof RingtideError && error.code !== "INTERNAL") return;
    this.#reports?.log("error", "a handler failed", caller.remote, { error });
  }

  #stopping(): RingtideError {
    return new RingtideError("SHUTTING_DOWN", `the node at ${this.#name} is stopping`);
  }

  get #name(): string {
    return `${this.address.host}:${this.address.port}`;
  }

  #countConnections(): void {
    this.#reports?.connections(this.#accepted);
  }

  async close(graceMs: number): Promise<void> {
    this.#closing = true;
    this.#stopFollowingKeys?.();
    const closed = this.#port?.close();
    const { clock } = this.#environment;
    const until = clock.monotonicMs() + graceMs;
    this.#calls.stop(this.#stopping());
    while (this.#calls.running > 0 && clock.monotonicMs() < until) await pause();
    for (const connection of this.#connections.values()) connection.finish();
    while (this.#connections.size > 0 && clock.monotonicMs() < until) await pause();
    for (const connection of this.#connections.values()) connection.destroy();
    await closed;
  }
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, CLOSE_POLL_MS));
}
