import { createServer, type Socket } from "node:net";
import { asRingtideError, type EndpointName, RingtideError, type Timer, UserShares } from "@ringtide/common";
import { type FallbackConnection, type Port, remoteOf, TLS_ONLY } from "@ringtide/rpc";
import type { Endpoint, EndpointHost } from "@ringtide/session";
import { Frames } from "@ringtide/thrift";
import { answer } from "./calls.ts";
import { ClientConnection, type EndpointOptions, type LogIn } from "./connection.ts";
import { compressFrame, decompressedBytes, decompressFrame, isSnappy } from "./snappy-frames.ts";

/** The message size limit before login. */
const MAX_LOGIN_BYTES = 64 * 1024;
/** Partly received messages may together take this many times the maximum message size. */
const UNFINISHED_MESSAGES = 4;
/** A client that does not read its response for this long is disconnected. */
const UNREAD_MS = 600_000;
/** An idle connection is probed after this time, to detect a client whose machine is gone. */
const KEEP_ALIVE_MS = 30_000;
/** With TLS on, a client must send something within this time: the first byte distinguishes TLS from plain text. */
const FIRST_BYTE_MS = 10_000;

/** Rows are larger in IoTDB's wire format than as encoded blocks. */
const MESSAGE_FACTOR = 4;

/** The listener for IoTDB clients. They may also connect to Ringtide's own client port. */
export const iotdbEndpoint: Endpoint = {
  isEarly: false,
  async open(host) {
    const { config } = host;
    const clients = new Clients({
      ...host,
      redirects: config.rpcRedirectEnable,
      maxConnections: config.maxConcurrentClientNum,
      maxMessageBytes: config.raftLogBufferSize * MESSAGE_FACTOR,
    });
    const port = await openPort(host, clients);
    const fallbackPort = host.serveFallbackProtocol(
      (socket, fallback) => void clients.accept(socket, { endpoint: "client", ...fallback }),
    );
    return { port: port?.address.port ?? fallbackPort, close: (graceMs) => clients.close(port, graceMs) };
  },
};

async function openPort(host: EndpointHost, clients: Clients): Promise<Port | undefined> {
  let port: Port | undefined;
  let count = 0;
  const accept = (socket: Socket, refusal?: RingtideError) => {
    if (port === undefined) return;
    const { reports, budget } = port;
    reports.connections(++count);
    socket.on("close", () => reports.connections(--count));
    clients.accept(socket, { endpoint: "iotdb", refusal: refusal ?? budget?.refusalOf(remoteOf(socket)), reports });
  };
  const server = createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS }, (socket) =>
    accept(socket),
  );
  server.maxConnections = host.config.maxConcurrentClientNum;
  port = await host.openPort(server, {
    silenceMs: FIRST_BYTE_MS,
    names: [],
    refusePlain(socket, report) {
      report();
      accept(socket, new RingtideError("TLS_FAILED", `${TLS_ONLY}. Connect with use_ssl`));
    },
  });
  port?.reports.connections(0);
  return port;
}

/** The port through which a client connected. */
interface Arrival extends FallbackConnection {
  readonly endpoint: EndpointName;
}

/** The connections of all IoTDB clients, on either port. */
class Clients {
  readonly #options: EndpointOptions;
  readonly #connections = new Set<Connection>();
  readonly #unfinished = new UserShares();
  /** Called during shutdown, when the last connection has ended. */
  #onEmpty: () => void = () => undefined;

  constructor(options: Omit<EndpointOptions, "logIns">) {
    const logIns = () =>
      [...this.#connections].flatMap(({ logIn }) => logIn ?? []).sort((a, b) => a.sinceMs - b.sinceMs);
    this.#options = { ...options, logIns };
  }

  accept(socket: Socket, { endpoint, refusal, reports }: Arrival): void {
    const serving =
      refusal === undefined
        ? this.#options.serving
        : () => {
            throw refusal;
          };
    const connection = new Connection(socket, { ...this.#options, serving, endpoint }, this.#unfinished, {
      refused: (remote, error) => reports.garbage(remote, { code: error.code, problem: error.message }),
      closed: () => {
        this.#connections.delete(connection);
        if (this.#connections.size === 0) this.#onEmpty();
      },
    });
    this.#connections.add(connection);
    if (refusal !== undefined) connection.endAfterAnswer();
  }

  /** Gives running calls `graceMs` to finish. */
  async close(port: Port | undefined, graceMs: number): Promise<void> {
    const closed = port?.close();
    const empty = new Promise<void>((resolve) => {
      this.#onEmpty = resolve;
      if (this.#connections.size === 0) resolve();
    });
    const timer = this.#options.clock.setTimer(graceMs, () => {
      for (const connection of this.#connections) connection.destroy();
    });
    for (const connection of this.#connections) connection.endWhenIdle();
    await Promise.all([closed, empty]);
    timer.cancel();
  }
}

interface ConnectionEvents {
  /** The client sent something unparsable, and the connection is being closed. */
  refused(remote: string | undefined, error: RingtideError): void;
  closed(): void;
}

/** One client's socket. Its calls are handled one at a time. */
class Connection {
  readonly #socket: Socket;
  readonly #options: EndpointOptions;
  readonly #client: ClientConnection;
  readonly #frames: Frames;
  /** The bytes of partly received messages, across all connections. */
  readonly #unfinished: UserShares;
  readonly #events: ConnectionEvents;
  #countedBytes = 0;
  /** The user who is charged for them. */
  #countedUser = "";
  /** Runs while the client has an unread response. */
  #unread: Timer | undefined;
  /** Undefined until the first frame has arrived. */
  #usesSnappy: boolean | undefined;
  #isBusy = false;
  #isEnding = false;

  constructor(socket: Socket, options: EndpointOptions, unfinished: UserShares, events: ConnectionEvents) {
    this.#socket = socket;
    this.#options = options;
    this.#client = new ClientConnection(options, remoteOf(socket));
    this.#frames = new Frames(options.maxMessageBytes);
    this.#unfinished = unfinished;
    this.#events = events;
    socket.on("data", (piece) => this.#receive(piece));
    // A client that disconnects during a response is not an error: the connection just closes.
    socket.on("error", () => undefined);
    socket.on("drain", () => {
      this.#unread?.cancel();
      this.#goOn();
    });
    socket.on("close", () => {
      this.#unread?.cancel();
      this.#count(0);
      this.#client.end();
      events.closed();
    });
  }

  get logIn(): LogIn | undefined {
    return this.#client.logIn;
  }

  #receive(piece: Uint8Array): void {
    this.#frames.add(piece);
    // A client should wait for its response. Stop reading from one that sends more in the meantime.
    if (this.#isBusy) this.#socket.pause();
    else this.#answerNext();
  }

  #answerNext(): void {
    const maxBytes = this.#client.isLoggedIn ? this.#options.maxMessageBytes : MAX_LOGIN_BYTES;
    let message: Uint8Array | undefined;
    try {
      message = this.#frames.next(maxBytes);
      this.#count(this.#frames.bufferedBytes);
      if (message === undefined) this.#refuseTooMuch();
    } catch (error) {
      this.#refuse(error);
    }
    if (message === undefined) return;
    this.#isBusy = true;
    this.#usesSnappy ??= isSnappy(message);
    (this.#usesSnappy ? this.#answerSnappy(message, maxBytes) : answer(message, this.#client)).then(
      (reply) => this.#reply(reply),
      (error: unknown) => this.#refuse(error),
    );
  }

  async #answerSnappy(frame: Uint8Array, maxBytes: number): Promise<Uint8Array> {
    const { clock } = this.#options;
    let message: Uint8Array;
    // A message counts as partly received until it is decompressed.
    const sizeBytes = decompressedBytes(frame, maxBytes);
    const user = this.#countedUser;
    this.#unfinished.add(user, sizeBytes);
    try {
      this.#refuseTooMuch();
      message = await decompressFrame(frame, clock);
    } finally {
      this.#unfinished.add(user, -sizeBytes);
    }
    // A login must not open a session after the connection has released its resources.
    if (this.#socket.destroyed) return new Uint8Array(0);
    return compressFrame(await answer(message, this.#client), clock);
  }

  #count(bufferedBytes: number): void {
    this.#unfinished.add(this.#countedUser, -this.#countedBytes);
    this.#countedUser = this.#client.isLoggedIn ? this.#client.session.principal.name : "";
    this.#unfinished.add(this.#countedUser, bufferedBytes);
    this.#countedBytes = bufferedBytes;
  }

  #refuseTooMuch(): void {
    const mostBytes = UNFINISHED_MESSAGES * this.#options.maxMessageBytes;
    if (this.#unfinished.exceeds(this.#countedUser, 0, mostBytes))
      throw new RingtideError("OVERLOADED", `partly received messages exceed the limit of ${mostBytes} bytes`);
  }

  #reply(bytes: Uint8Array): void {
    if (this.#socket.destroyed) return;
    if (this.#socket.write(bytes)) this.#goOn();
    else this.#unread = this.#options.clock.setTimer(UNREAD_MS, () => this.#socket.destroy());
  }

  #goOn(): void {
    this.#isBusy = false;
    if (this.#isEnding) this.#socket.destroySoon();
    else {
      this.#socket.resume();
      this.#answerNext();
    }
  }

  /** Closes the connection, since nothing after a bad message can be parsed. */
  #refuse(error: unknown): void {
    this.#options.calls.failed(error);
    this.#events.refused(this.#socket.remoteAddress, asRingtideError(error));
    this.#socket.destroy();
  }

  /** Answers only the first call, then closes the connection. */
  endAfterAnswer(): void {
    this.#isEnding = true;
  }

  endWhenIdle(): void {
    this.#isEnding = true;
    // Clients do not watch an idle connection, so they would never close their side.
    if (!this.#isBusy) this.#socket.destroySoon();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}
