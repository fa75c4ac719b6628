import { type ConnectOptions, connect, type ExecuteOptions, isRingtideError, type Session } from "@ringtide/client";

import { assert, type ErrorCode, isToken, isTransient, unlessAborted } from "@ringtide/common";
import { isOwnMachine } from "@ringtide/common/node";

import { fail, SqlError, SqlState } from "../base/errors.ts";
import type { Login } from "../base/executor.ts";
import type { EngineRequest } from "../engine/messages.ts";
import { FileTables } from "../files/file-tables.ts";
import { Schema } from "../schema/schema.ts";
import type { Engines } from "./engines.ts";
import type { Results } from "./request.ts";
import { watchToken } from "./token-watch.ts";

export interface LoginsOptions {
  readonly cluster: Omit<ConnectOptions, "user" | "password">;
  readonly consistency: ExecuteOptions["consistency"];
  readonly timeoutMs: number;
  readonly filesDir: string | undefined;
  /** False lets other machines log in as root while root has no password. */
  readonly needsPassword: boolean;
}

interface ClientLogin {
  readonly user: string;
  readonly password: string;
  /** The client's address, if it needs a password because it is on another machine. */
  readonly relaysFor: string | undefined;
}

const MAX_ZONES = 8;
const NOTICES_TIMEOUT_MS = 5000;
const STATES: Partial<Record<ErrorCode, string>> = {
  SQL_SYNTAX: SqlState.syntaxError,
  UNSUPPORTED: SqlState.featureNotSupported,
  UNAUTHENTICATED: SqlState.invalidAuthorization,
  NO_PERMISSION: SqlState.noPrivilege,
  QUERY_TOO_LARGE: SqlState.limitExceeded,
  QUERY_CANCELLED: SqlState.queryCanceled,
  QUERY_TIMEOUT: SqlState.queryCanceled,
  TOO_MANY_CONNECTIONS: SqlState.tooManyConnections,
};

/** Gives each connection its own session with the cluster, which checks the password and all privileges. */
export class Logins {
  readonly #options: LoginsOptions;
  readonly #engines: Engines;
  readonly #files: FileTables;
  /** The UUID of the cluster, once root is known to have a password. That password cannot be removed. */
  #securedCluster: string | undefined;

  constructor(options: LoginsOptions, engines: Engines) {
    this.#options = options;
    this.#engines = engines;
    this.#files = new FileTables(options.filesDir);
  }

  async logIn(user: string, password: string, clientAddress: string): Promise<Login> {
    let session: Session | undefined;
    try {
      const needsPassword = this.#options.needsPassword && !isOwnMachine(clientAddress);
      const login: ClientLogin = { user, password, relaysFor: needsPassword ? clientAddress : undefined };
      session = await this.#connect(login).catch((error: unknown) => {
        if (isRingtideError(error, "NO_PERMISSION")) fail(SqlState.invalidAuthorization, error.message);
        throw error;
      });
      if (session === undefined) fail(SqlState.invalidPassword, `password authentication failed for user "${user}"`);
      // Nodes admit a relayed login without a password until their upgrade completes, or if they need none.
      if (needsPassword && !(await this.#hasPassword(user, session.cluster.clusterUuid))) {
        const message = "until root has a password, other machines can log in only as users that you have created";
        fail(SqlState.invalidAuthorization, message, { hint: "Set one with ringtide set-root-password." });
      }
      return await this.#loginOf(login, session);
    } catch (error) {
      await session?.close();
      throw translated(error);
    }
  }

  /** Returns undefined if the cluster rejects the credentials. */
  async #connect(login: ClientLogin, zone = "UTC"): Promise<Session | undefined> {
    try {
      return await connect({ clientName: "ringtide-tables", ...this.#options.cluster, ...login, zone });
    } catch (error) {
      if (isRingtideError(error, "UNAUTHENTICATED")) return undefined;
      throw error;
    }
  }

  /** A successful login does not show this, because a cluster without users treats any name as root. */
  async #hasPassword(user: string, clusterUuid: string): Promise<boolean> {
    const anonymous = this.#securedCluster === clusterUuid ? undefined : await this.#connectAnonymously(clusterUuid);
    if (anonymous === undefined) return true;
    try {
      const users = await Array.fromAsync((await anonymous.execute("LIST USER")).objects());
      return user !== "root" && users.some(({ user: name }) => name === user);
    } finally {
      await anonymous.close();
    }
  }

  /** Returns undefined if the cluster admits this gateway only with a password. */
  async #connectAnonymously(clusterUuid: string): Promise<Session | undefined> {
    try {
      const session = await this.#connect({ user: "", password: "", relaysFor: undefined });
      if (session === undefined) this.#securedCluster = clusterUuid;
      return session;
    } catch (error) {
      if (isRingtideError(error, "NO_PERMISSION")) return undefined;
      throw error;
    }
  }

  async #loginOf(login: ClientLogin, session: Session): Promise<Login> {
    const { user, password } = login;
    const { consistency, timeoutMs } = this.#options;
    // Dates and windows in ringtide('…') follow the connection's TimeZone, but the zone of a session is fixed.
    const sessions = new Map([["UTC", session]]);
    const sessionIn = async (zone: string): Promise<Session> => {
      if (!sessions.has(zone) && sessions.size >= MAX_ZONES)
        fail(SqlState.limitExceeded, `a connection can use ringtide('…') in only ${MAX_ZONES} time zones`);
      const opened = sessions.get(zone) ?? (await this.#connect(login, zone));
      if (opened === undefined) fail(SqlState.invalidAuthorization, "the password has changed: connect again");
      // Meanwhile, the connection may have closed, or a canceled statement may have opened the same zone.
      if (sessions.size > 0 && !sessions.has(zone)) sessions.set(zone, opened);
      if (sessions.get(zone) !== opened) await opened.close();
      return sessions.get(zone) ?? opened;
    };
    const schema = new Schema({ session, sessionIn, consistency, timeoutMs, files: this.#files });
    const engines = this.#engines;
    async function* run(request: EngineRequest, signal: AbortSignal): Results {
      try {
        return yield* engines.run(user, schema, request, signal);
      } catch (error) {
        throw signal.aborted ? signal.reason : translated(error);
      }
    }
    const timeout = AbortSignal.timeout(NOTICES_TIMEOUT_MS);
    const { notices } = await unlessAborted(schema.list(timeout), timeout).catch((error: Error) => ({
      notices: [`could not list the tables: ${error.message}`],
    }));
    const ended = new AbortController();
    if (isToken(password)) void watchToken(session, ended);
    return {
      notices,
      ended: ended.signal,
      async describe(statement, signal) {
        const results = run({ kind: "describe", statement }, signal);
        let next = await results.next();
        while (next.done !== true) next = await results.next();
        assert(next.value.kind === "described", "a request to describe ends with a description");
        return next.value.description;
      },
      execute: (statement, signal) => run({ kind: "execute", statement }, signal),
      async close() {
        ended.abort();
        const closed = Array.from(sessions.values(), (each) => each.close());
        sessions.clear();
        await Promise.all(closed);
      },
    };
  }
}

/** Gives an error of the cluster its SQLSTATE. */
function translated(error: unknown): unknown {
  if (!isRingtideError(error)) return error;
  const general = isTransient(error) ? SqlState.systemError : "42000";
  const awaitsUpgrade = error.code === "UNSUPPORTED" && isTransient(error);
  const state = awaitsUpgrade ? general : (STATES[error.code] ?? general);
  const message = state === SqlState.systemError ? `the cluster is unavailable: ${error.message}` : error.message;
  return new SqlError(state, message, { detail: `Ringtide's error code is ${error.code}.` });
}
