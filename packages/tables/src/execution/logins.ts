import { networkInterfaces } from "node:os";
import { type ConnectOptions, connect, type ExecuteOptions, isRingtideError, type Session } from "@ringtide/client";
import { assert, type ErrorCode, isLoopback, isTransient, unlessAborted } from "@ringtide/common";
import { fail, SqlError, SqlState } from "../base/errors.ts";
import type { Login } from "../base/executor.ts";
import type { EngineRequest } from "../engine/messages.ts";
import { FileTables } from "../files/file-tables.ts";
import { Schema } from "../schema/schema.ts";
import type { Engines } from "./engines.ts";
import type { Results } from "./request.ts";

export interface LoginsOptions {
  readonly cluster: Omit<ConnectOptions, "user" | "password">;
  readonly consistency: ExecuteOptions["consistency"];
  readonly timeoutMs: number;
  readonly filesDir: string | undefined;
  /** False lets other machines log in as root while root has no password. */
  readonly needsPassword: boolean;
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
      session = await this.#connect(user, password);
      if (session === undefined) fail(SqlState.invalidPassword, `password authentication failed for user "${user}"`);
      const needsPassword = this.#options.needsPassword && !isOwnMachine(clientAddress);
      if (needsPassword && !(await this.#hasPassword(user, session.cluster.clusterUuid))) {
        const message = "until root has a password, other machines can log in only as users that you have created";
        fail(SqlState.invalidAuthorization, message, { hint: "Set one with ringtide set-root-password." });
      }
      return await this.#loginOf(user, password, session);
    } catch (error) {
      await session?.close();
      throw translated(error);
    }
  }

  /** Returns undefined if the cluster rejects the credentials. */
  async #connect(user: string, password: string, zone = "UTC"): Promise<Session | undefined> {
    try {
      return await connect({ clientName: "ringtide-tables", ...this.#options.cluster, user, password, zone });
    } catch (error) {
      if (isRingtideError(error, "UNAUTHENTICATED")) return undefined;
      throw error;
    }
  }

  /** A successful login does not show this, because a cluster without users treats any name as root. */
  async #hasPassword(user: string, clusterUuid: string): Promise<boolean> {
    const anonymous = this.#securedCluster === clusterUuid ? undefined : await this.#connect("", "");
    if (anonymous === undefined) {
      this.#securedCluster = clusterUuid;
      return true;
    }
    try {
      const users = await Array.fromAsync((await anonymous.execute("LIST USER")).objects());
      return user !== "root" && users.some(({ user: name }) => name === user);
    } finally {
      await anonymous.close();
    }
  }

  async #loginOf(user: string, password: string, session: Session): Promise<Login> {
    const { consistency, timeoutMs } = this.#options;
    // Dates and windows in ringtide('…') follow the connection's TimeZone, but the zone of a session is fixed.
    const sessions = new Map([["UTC", session]]);
    const sessionIn = async (zone: string): Promise<Session> => {
      if (!sessions.has(zone) && sessions.size >= MAX_ZONES)
        fail(SqlState.limitExceeded, `a connection can use ringtide('…') in only ${MAX_ZONES} time zones`);
      const opened = sessions.get(zone) ?? (await this.#connect(user, password, zone));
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
    return {
      notices,
      async describe(statement, signal) {
        const results = run({ kind: "describe", statement }, signal);
        let next = await results.next();
        while (next.done !== true) next = await results.next();
        assert(next.value.kind === "described", "a request to describe ends with a description");
        return next.value.description;
      },
      execute: (statement, signal) => run({ kind: "execute", statement }, signal),
      async close() {
        const closed = Array.from(sessions.values(), (each) => each.close());
        sessions.clear();
        await Promise.all(closed);
      },
    };
  }
}

function isOwnMachine(clientAddress: string): boolean {
  const host = clientAddress.replace(/^::ffff:/, "");
  return isLoopback(host) || Object.values(networkInterfaces()).some((own) => own?.some((one) => one.address === host));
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
