import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import {
  type Address,
  asRingtideError,
  type Clock,
  type Deferred,
  deferred,
  RingtideError,
  sleep,
  UserShares,
  yieldTurn,
} from "@ringtide/common";
import type { OpenEndpointPort, Port } from "@ringtide/rpc";
import { Access, type AccessRules } from "./access.ts";
import type { BodyBudget } from "./body-budget.ts";
import { type Connection, Connections } from "./connections.ts";
import { allowHalfClose, DisconnectProbe } from "./half-close.ts";
import { HeadBudget } from "./head-budget.ts";
import {
  DISCARD_BYTES_PER_SECOND,
  END_STREAMS_MS,
  type HttpLimits,
  KEEP_ALIVE_MS,
  MAX_HEAD_BYTES,
  MAX_PIPELINED,
  RESERVE_CONNECTIONS,
  STALL_MS,
  STREAM_WINDOW_BYTES,
  UNREAD_CLOSE_MS,
} from "./limits.ts";
import { refuseMalformed, refusePlain } from "./raw-responses.ts";
import { IncomingRequest } from "./request.ts";
import { ResponseWriter, textResponse } from "./response.ts";
import type { HttpRequest, HttpResponse, LoggedIn, Route, UserRoute } from "./route.ts";
import { Router } from "./router.ts";
import { retryAfterMsOf, statusOf } from "./status.ts";
import { type Target, targetOf } from "./target.ts";

export interface HttpServerOptions<Caller> {
  readonly clock: Clock;
  readonly openPort: OpenEndpointPort;
  /** Called once, if the port opens. */
  readonly routes: () => readonly Route<Caller>[];
  readonly logIn: (request: HttpRequest, hasDeadline: boolean) => Promise<LoggedIn<Caller>>;
  readonly userOf: (caller: Caller) => string;
  readonly access: AccessRules;
  readonly limits: HttpLimits;
  readonly budget: BodyBudget;
}

/** A request with its response. */
interface Exchange {
  readonly connection: Connection;
  readonly request: IncomingRequest;
  readonly response: ServerResponse;
  readonly target: Target;
  readonly probe: DisconnectProbe;
  /** The user whose share the request counts against. */
  user: string | undefined;
}

/** Requests above the port's limit, for other users. The rest of the reserved connections stays for probes. */
const RESERVE_REQUESTS = RESERVE_CONNECTIONS / 2;

function shuttingDown(): RingtideError {
  return new RingtideError("SHUTTING_DOWN", "this node is stopping: use another node");
}

/** Serves routes on one port. */
export class HttpServer<Caller> {
  readonly #options: HttpServerOptions<Caller>;
  readonly #port: Port;
  readonly #router: Router<Caller>;
  readonly #access: Access;
  readonly #connections: Connections;
  readonly #heads: HeadBudget;
  /** The requests in progress on routes that need a login. */
  readonly #admitted = new Set<Exchange>();
  /** The number of those that have logged in, by user. */
  readonly #requests = new UserShares();
  /** Those of them whose responses never end by themselves. */
  readonly #endless = new Map<Exchange, { readonly route: UserRoute<Caller>; readonly close: () => void }>();
  /** Set once the server drains. Resolves when no admitted request is left. */
  #drained: Deferred<void> | undefined;
  /** The time at which the bodies discarded under overload are within `DISCARD_BYTES_PER_SECOND`. */
  #discardDueMs = Number.NEGATIVE_INFINITY;

  private constructor(options: HttpServerOptions<Caller>, port: Port, heads: HeadBudget) {
    this.#heads = heads;
    this.#options = options;
    this.#port = port;
    this.#router = new Router(options.routes());
    this.#access = new Access(options.access);
    this.#connections = new Connections(options.limits.maxRequests + RESERVE_CONNECTIONS, port);
  }

  /** Returns undefined if the port is disabled or cannot be opened. */
  static async open<Caller>(options: HttpServerOptions<Caller>): Promise<HttpServer<Caller> | undefined> {
    const listener = createServer({
      maxHeaderSize: MAX_HEAD_BYTES,
      headersTimeout: STALL_MS,
      requestTimeout: 0,
      connectionsCheckingInterval: STALL_MS / 2,
      keepAliveTimeout: KEEP_ALIVE_MS,
    });
    allowHalfClose(listener);
    const heads = new HeadBudget();
    // Added before the port opens, this listener gets the sockets that the parser reads, after TLS.
    listener.on("connection", (socket) => heads.watch(socket, () => port?.reports.aboveLimit(socket.remoteAddress)));
    const port = await options.openPort(listener, { silenceMs: STALL_MS, names: ["http/1.1"], refusePlain });
    if (port === undefined) return undefined;
    const server = new HttpServer(options, port, heads);
    // Added after the port has opened, this listener also gets the connections that have not begun TLS yet.
    listener.on("connection", (socket) => server.#connections.add(socket));
    listener.on("request", (message, response) => server.#accept(message, response, undefined));
    listener.on("checkContinue", (message, response) =>
      server.#accept(message, response, () => {
        // After a half-close the body is complete, and the probe may have begun the final response.
        if (!message.socket.readableEnded) response.writeContinue();
      }),
    );
    listener.on("clientError", (error, duplex) => {
      const socket = duplex as Socket;
      if (server.#connections.of(socket)?.isResponding === true) socket.destroy();
      else refuseMalformed(socket, error, port.reports);
    });
    return server;
  }

  get address(): Address {
    return this.#port.address;
  }

  /** Refuses new requests except on public routes, and gives those in progress `graceMs` to finish. */
  async drain(graceMs: number): Promise<void> {
    this.#drained ??= deferred();
    const { promise, resolve } = this.#drained;
    if (this.#admitted.size === 0) return;
    const timer = this.#options.clock.setTimer(graceMs, resolve);
    for (const { route } of this.#endless.values()) route.endStreams?.(shuttingDown());
    const streamTimer = this.#options.clock.setTimer(END_STREAMS_MS, () => {
      for (const { close } of this.#endless.values()) close();
    });
    await promise;
    streamTimer.cancel();
    timer.cancel();
    for (const { connection } of this.#admitted) this.#connections.close(connection);
  }

  async close(graceMs: number): Promise<void> {
    await this.drain(graceMs);
    const closed = this.#port.close();
    this.#connections.closeAll();
    await closed;
  }

  /** Serves the requests of a connection one after the other, so that pipelined writes keep their order. */
  #accept(message: IncomingMessage, response: ServerResponse, invite: (() => void) | undefined): void {
    const connection = this.#connections.of(message.socket);
    if (connection === undefined) return void message.socket.destroy();
    if (connection.requests.size >= MAX_PIPELINED) {
      const problem = `more than ${MAX_PIPELINED} pipelined requests`;
      this.#port.reports.garbage(message.socket.remoteAddress, { code: "REQUEST_INVALID", problem });
      this.#connections.close(connection);
      return;
    }
    const { clock, budget } = this.#options;
    const releaseHead = this.#heads.take(message);
    if (releaseHead === undefined) return;
    const target = targetOf(message);
    const probe = new DisconnectProbe(response, clock);
    const request = new IncomingRequest(message, target, { clock, budget, probe, invite });
    const abort = () => request.abort();
    connection.requests.add(abort);
    const release = () => {
      probe.stop();
      releaseHead();
      connection.requests.delete(abort);
    };
    const exchange = { connection, request, response, target, probe, user: undefined };
    connection.served = this.#serve(exchange, connection.served, release);
  }

  /** Begins after the previous request of the connection, and calls `release` at the end. Never rejects. */
  async #serve(exchange: Exchange, previous: Promise<void>, release: () => void): Promise<void> {
    const { connection, request, response, probe } = exchange;
    const { clock, limits } = this.#options;
    await previous;
    if (!response.req.socket.writable) return release();
    this.#connections.setIdle(connection);
    try {
      const answer = await this.#answer(exchange);
      // A small body may have arrived without being parsed yet. The connection then stays usable.
      if (request.isIncomplete) await yieldTurn(clock);
      const { isIncomplete } = request;
      const isLast = isIncomplete || this.#drained !== undefined;
      const headers = { ...this.#access.corsHeaders(request), ...(isLast && { connection: "close" }) };
      connection.isResponding = true;
      connection.needsReset = response.req.httpVersion === "1.0";
      const writer = new ResponseWriter(response, request, clock, limits.unreadMs);
      const sending = writer.send(answer, headers, () => probe.trimHead());
      if (sending !== undefined) await sending;
      // Closing a socket with unread bytes resets it, and the client would lose the response.
      if (isIncomplete && request.method === "POST") {
        this.#dismiss(exchange);
        if (answer.retryAfterMs === undefined || this.#mayDiscard(request)) await request.discard();
        else await sleep(clock, UNREAD_CLOSE_MS).then(() => this.#connections.close(connection));
      }
      if (!response.writableEnded) response.end();
      connection.isResponding = false;
    } catch (error) {
      this.#logBug(request, asRingtideError(error));
      this.#connections.close(connection);
    } finally {
      this.#dismiss(exchange);
      release();
    }
  }

  /** Counts a body that was rejected because of overload. Returns false if the last second's allowance is used up. */
  #mayDiscard(request: HttpRequest): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#discardDueMs > nowMs) return false;
    const bytes = Math.min(Number(request.header("content-length") ?? STREAM_WINDOW_BYTES), STREAM_WINDOW_BYTES);
    this.#discardDueMs = Math.max(this.#discardDueMs, nowMs - 1000) + (1000 * bytes) / DISCARD_BYTES_PER_SECOND;
    return true;
  }

  async #answer(exchange: Exchange): Promise<HttpResponse> {
    const { request, response, target, probe } = exchange;
    if (target.refusal !== undefined) return target.refusal;
    const { method = "" } = response.req;
    const route = this.#router.find(method, request.path);
    if (route === undefined) return this.#answerWithoutRoute(method, request);
    try {
      if (route.isPublic === true) {
        this.#port.budget?.protect(exchange.connection.remote);
        return await route.handle(request);
      }
      const refusal = this.#access.foreignPage(request);
      if (refusal !== undefined) throw refusal;
      this.#admit(exchange);
      if (route.endStreams !== undefined) this.#addEndless(exchange, route);
      else if (route.hasDeadline !== true) probe.start();
      const login = await (route.logIn ?? this.#options.logIn)(request, route.hasDeadline === true);
      const distrust = login.hasPassword ? undefined : await this.#access.untrusted(request);
      if (distrust !== undefined) throw login.refusal?.() ?? distrust;
      this.#charge(exchange, this.#options.userOf(login.caller));
      const compression = route.takesSnappy === true ? "snappy" : "gzip";
      if (request.encoding !== compression && request.encoding !== "identity")
        return route.errorResponse(
          new RingtideError("REQUEST_INVALID", `Content-Encoding must be ${compression} or absent`),
          415,
          request,
        );
      return await route.handle(request, login.caller);
    } catch (thrown) {
      const error = asRingtideError(thrown);
      this.#logBug(request, error);
      return { ...route.errorResponse(error, statusOf(error), request), retryAfterMs: retryAfterMsOf(error) };
    } finally {
      request.release();
    }
  }

  #answerWithoutRoute(method: string, request: HttpRequest): HttpResponse {
    const methods = this.#router.methodsOf(request.path);
    const isPreflight = method === "OPTIONS" && request.header("origin") !== undefined && methods.length > 0;
    if (!isPreflight) return this.#router.missing(request.path);
    const refusal = this.#access.foreignPage(request);
    if (refusal !== undefined) return textResponse(403, refusal.message);
    return this.#access.preflight(request, methods.join(", "));
  }

  #admit(exchange: Exchange): void {
    if (this.#drained !== undefined) throw shuttingDown();
    // Only the login tells whether the request is of the user who has filled the port.
    if (this.#admitted.size >= this.#options.limits.maxRequests + RESERVE_REQUESTS) throw this.#tooMany(exchange);
    const refusal = this.#connections.refusalOf(exchange.connection);
    if (refusal !== undefined) {
      exchange.response.setHeader("connection", "close");
      throw refusal;
    }
    this.#admitted.add(exchange);
    this.#connections.setBusy(exchange.connection);
  }

  /** Counts a request for its user. At the port's limit, it refuses the user who has the most. */
  #charge(exchange: Exchange, user: string): void {
    if (this.#requests.exceeds(user, 1, this.#options.limits.maxRequests)) throw this.#tooMany(exchange);
    this.#requests.add(user, 1);
    exchange.user = user;
    exchange.request.noteLogIn(user);
  }

  #tooMany({ connection, response }: Exchange): RingtideError {
    this.#port.reports.aboveLimit(connection.socket.remoteAddress);
    response.setHeader("connection", "close");
    return new RingtideError(
      "TOO_MANY_CONNECTIONS",
      `this port has ${this.#options.limits.maxRequests} requests in progress, the limit of max_concurrent_client_num: retry later`,
    );
  }

  #addEndless(exchange: Exchange, route: UserRoute<Caller>): void {
    const { socket } = exchange.response.req;
    const close = (): void => this.#connections.close(exchange.connection);
    this.#endless.set(exchange, { route, close });
    if (socket.readableEnded) close();
    else socket.once("end", close);
  }

  #dismiss(exchange: Exchange): void {
    if (!this.#admitted.delete(exchange)) return;
    if (exchange.user !== undefined) this.#requests.add(exchange.user, -1);
    const endless = this.#endless.get(exchange);
    if (endless !== undefined) exchange.response.req.socket.off("end", endless.close);
    this.#endless.delete(exchange);
    this.#connections.setIdle(exchange.connection);
    if (this.#admitted.size === 0) this.#drained?.resolve();
  }

  /** Logs the path without the query string, which may contain a password. */
  #logBug({ path, from }: HttpRequest, { code, message }: RingtideError): void {
    if (code === "INTERNAL")
      this.#port.reports.log("error", "failed to answer an HTTP request", from, { path, reason: message });
  }
}
