/* Accepts connections, logs them in, and delivers requests to cancel. */
import { randomBytes } from "node:crypto";
import { type AddressInfo, createServer } from "node:net";
import { createSecureContext, type SecureContext } from "node:tls";
import { ByteCache, type Clock, type Logger, sleep } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { listenWhenFree } from "@ringtide/rpc";
import { fail, SqlError, SqlState } from "../base/errors.ts";
import type { LogIn, Login } from "../base/executor.ts";
import { DATABASE } from "../base/names.ts";
import { Channel } from "../protocol/channel.ts";
import { int32, message, noticeResponse } from "../protocol/messages.ts";
import { readStartup } from "../protocol/startup.ts";
import { initialValues } from "../settings/values.ts";
import { clientError, serveQueries } from "./flow.ts";
import type { Connection } from "./runner.ts";
import { Session } from "./session.ts";

const DELAYS_AFTER_FAILURE_MS = [0, 0, 250, 500, 1000, 2000, 4000];
const LOGIN_TIMEOUT_MS = 60_000;
/** Sockets beyond `maxConnections`, so that logins and cancellations still get through. */
const SPARE_SOCKETS = 500;

export interface ListenOptions {
  readonly host: string;
  readonly port: number;
  /** In PEM format. With a certificate, the listener refuses logins without TLS. */
  readonly tls: { readonly cert: string | Buffer; readonly key: string | Buffer } | undefined;
  readonly maxConnections: number;
  readonly timeoutMs: number;
  readonly logIn: LogIn;
  readonly logger: Logger;
}

export interface Listener {
  readonly port: number;
  close(): Promise<void>;
}

interface Shared extends ListenOptions {
  readonly clock: Clock;
  readonly secureContext: SecureContext | undefined;
  /** By address and user. Resolves to the number of failures in a row when the next login may start. */
  readonly attempts: ByteCache<Promise<number>>;
  /** The connections that have logged in, by their cancellation key. */
  readonly connections: Map<string, Connection>;
}

export async function listen(options: ListenOptions, clock: Clock = systemClock): Promise<Listener> {
  const secureContext = options.tls && createSecureContext(options.tls);
  const shared: Shared = { ...options, clock, secureContext, attempts: new ByteCache(2 ** 22), connections: new Map() };
  const channels = new Set<Channel>();
  const server = createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: 60_000 }, (socket) => {
    const channel = new Channel(socket);
    if (channels.size >= options.maxConnections + SPARE_SOCKETS) return channel.close(tooManyConnections(options));
    channels.add(channel);
    serve(channel, socket.remoteAddress ?? "", shared)
      .finally(() => channels.delete(channel))
      .then(() => channel.close())
      .catch((error: unknown) => channel.close(clientError(error, options.logger)));
  });
  await listenWhenFree(server, options, (message) => options.logger.warn(message));
  server.on("error", (error) => options.logger.warn("accepting a connection failed", { error: error.message }));
  const close = async (): Promise<void> => {
    for (const channel of channels) channel.close(new SqlError(SqlState.shutdown, "the server is shutting down"));
    await new Promise((resolve) => server.close(resolve));
  };
  return { port: (server.address() as AddressInfo).port, close };
}

async function serve(channel: Channel, address: string, shared: Shared): Promise<void> {
  const { clock, timeoutMs } = shared;
  const timer = clock.setTimer(LOGIN_TIMEOUT_MS, () => {
    channel.close(new SqlError(SqlState.queryCanceled, "the login did not finish within 60 s"));
  });
  channel.signal.addEventListener("abort", () => timer.cancel());
  const startup = await readStartup(channel, shared.secureContext);
  if ("cancelKey" in startup) {
    const reason = new SqlError(SqlState.queryCanceled, "the statement was canceled at the user's request");
    return shared.connections.get(startup.cancelKey)?.running?.abort(reason);
  }
  const user = startup.parameters.get("user") ?? "";
  const database = startup.parameters.get("database") || DATABASE;
  if (database !== DATABASE) fail(SqlState.unknownDatabase, `database "${database}" does not exist: use "${DATABASE}"`);
  const totalBytes = (): number =>
    shared.connections.values().reduce((sum, each) => sum + each.session.bufferedBytes, 0);
  const session = new Session(initialValues(startup.parameters), totalBytes);
  const login = await throttled(shared, `${address} ${user}`, () => {
    channel.signal.throwIfAborted();
    return shared.logIn(user, startup.password, address);
  });
  timer.cancel();
  const key = Buffer.concat([int32(session.processId), randomBytes(4)]);
  try {
    if (shared.connections.size >= shared.maxConnections) throw tooManyConnections(shared);
    const connection: Connection = { channel, session, executor: login, clock, timeoutMs };
    channel.signal.addEventListener("abort", () => connection.running?.abort(channel.signal.reason));
    login.ended?.throwIfAborted();
    login.ended?.addEventListener("abort", () => {
      if (login.ended?.reason instanceof SqlError) channel.close(login.ended.reason);
    });
    shared.connections.set(key.toString("hex"), connection);
    channel.send(message("R", [0])); // Authentication
    channel.send(message("K", [key])); // BackendKeyData
    for (const text of session.shows("notice") ? login.notices : []) channel.send(noticeResponse(text));
    await serveQueries(connection, shared.logger);
  } finally {
    shared.connections.delete(key.toString("hex"));
    session.closePortals(() => true);
    await login.close();
  }
}

/** Nodes see only the gateway's address. The delay follows a failure, so a client cannot avoid it by disconnecting. */
function throttled({ attempts, clock }: Shared, key: string, attempt: () => Promise<Login>): Promise<Login> {
  const previous = attempts.get(key) ?? Promise.resolve(0);
  const login = previous.then(attempt);
  const afterFailure = async (error: unknown): Promise<number> => {
    if (!(error instanceof SqlError && error.state === SqlState.invalidPassword)) return previous;
    const delayMs = DELAYS_AFTER_FAILURE_MS[await previous] ?? Math.max(...DELAYS_AFTER_FAILURE_MS);
    if (delayMs > 0) await sleep(clock, delayMs);
    return (await previous) + 1;
  };
  attempts.put(key, login.then(() => 0).catch(afterFailure), 0);
  return login;
}

function tooManyConnections({ maxConnections }: ListenOptions): SqlError {
  return new SqlError(SqlState.tooManyConnections, `too many connections: --max-connections is ${maxConnections}`);
}
