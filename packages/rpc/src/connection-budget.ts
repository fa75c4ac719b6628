/* Each connection takes a file descriptor, so the ports of a node share what the open file limit leaves them. */

import type { Socket } from "node:net";
import { type Clock, RingtideError } from "@ringtide/common";
import type { PortReports } from "./port-reports.ts";
import { MAX_REFUSED_CONNECTIONS } from "./settings.ts";

/** A port admits this many connections even if the others have used up the budget. A browser opens six. */
const GUARANTEED_CONNECTIONS = 8;
const MAX_PROTECTED_CONNECTIONS = MAX_REFUSED_CONNECTIONS / 2;
/** The descriptors that a port may use beyond the budget. */
export const SPARE_CONNECTIONS_PER_PORT = GUARANTEED_CONNECTIONS + MAX_REFUSED_CONNECTIONS;

/** The limit on the connections of several ports together. */
export class ConnectionBudget {
  readonly admitted = new Set<Socket>();
  readonly limit: () => number;
  readonly #openFileLimit: number;
  readonly #clock: Clock;
  #refusals = 0;
  #refusedAtMs = 0;

  constructor(openFileLimit: number, limit: () => number, clock: Clock) {
    this.#openFileLimit = openFileLimit;
    this.limit = limit;
    this.#clock = clock;
  }

  get refusals(): { readonly count: number; readonly agoMs: number } | undefined {
    if (this.#refusals === 0) return undefined;
    return { count: this.#refusals, agoMs: this.#clock.monotonicMs() - this.#refusedAtMs };
  }

  /** Counts a refusal, and returns its error. */
  refuse(): RingtideError {
    this.#refusals++;
    this.#refusedAtMs = this.#clock.monotonicMs();
    return new RingtideError(
      "TOO_MANY_CONNECTIONS",
      `this node's open file limit of ${this.#openFileLimit} leaves room for ${this.limit()} client connections, and all are in use: use another node, or raise the limit (LimitNOFILE or ulimit -n)`,
    );
  }
}

/** A connection that arrived while the budget was used up. */
interface Excess {
  /** The TCP socket. A protocol may know only the TLS socket on top of it, so connections are found by `remote`. */
  readonly socket: Socket;
  readonly remote: string;
  isProtected: boolean;
  refusal?: RingtideError;
}

/**
 * One port's use of the budget. The newest few connections beyond it stay open, so that the protocol can answer a probe
 * or explain the refusal. A `remote` is the caller's `address:port`.
 */
export class PortBudget {
  readonly #budget: ConnectionBudget;
  readonly #reports: PortReports;
  /** Oldest first. */
  #excess: Excess[] = [];
  #admitted = 0;

  constructor(budget: ConnectionBudget, reports: PortReports) {
    this.#budget = budget;
    this.#reports = reports;
  }

  add(socket: Socket): void {
    socket.once("close", () => this.#release(socket));
    if (this.#tryAdmit(socket)) return;
    this.#excess.push({ socket, remote: remoteOf(socket), isProtected: false });
    const oldest = this.#excess.find(({ isProtected }) => !isProtected);
    if (this.#excess.length <= MAX_REFUSED_CONNECTIONS || oldest === undefined) return;
    this.#refuse(oldest);
    this.#release(oldest.socket);
    oldest.socket.destroy();
  }

  #release(socket: Socket): void {
    if (this.#budget.admitted.delete(socket)) this.#admitted--;
    else this.#excess = this.#excess.filter((excess) => excess.socket !== socket);
  }

  /** True if the connection is within the budget. It is admitted now if there is room again. */
  admits(remote: string): boolean {
    const excess = this.#find(remote);
    if (excess === undefined) return true;
    if (!this.#tryAdmit(excess.socket)) return false;
    this.#excess = this.#excess.filter((other) => other !== excess);
    return true;
  }

  /** Admits a connection in place of the TCP socket `idle`, which the caller then closes. False if that has no place. */
  replace(idle: Socket, remote: string): boolean {
    const excess = this.#find(remote);
    if (excess === undefined || !this.#budget.admitted.delete(idle)) return false;
    this.#reports.log("warn", "closed an idle connection to stay within the open file limit", remoteOf(idle), {
      maxConnections: this.#budget.limit(),
    });
    this.#release(excess.socket);
    this.#budget.admitted.add(excess.socket);
    return true;
  }

  /** Returns the error for a connection beyond the budget, and counts it. The caller sends it and closes the connection. */
  refusalOf(remote: string): RingtideError | undefined {
    const excess = this.admits(remote) ? undefined : this.#find(remote);
    return excess && this.#refuse(excess);
  }

  /** Keeps a probe's or an operator's connection from being closed to make room for refused ones. */
  protect(remote: string): void {
    const excess = this.#find(remote);
    if (excess === undefined || excess.isProtected) return;
    const others = this.#excess.filter(({ isProtected }) => isProtected);
    if (others[0] !== undefined && others.length >= MAX_PROTECTED_CONNECTIONS) others[0].isProtected = false;
    excess.isProtected = true;
  }

  #find(remote: string): Excess | undefined {
    return this.#excess.find((excess) => excess.remote === remote);
  }

  #tryAdmit(socket: Socket): boolean {
    const { admitted, limit } = this.#budget;
    if (this.#admitted >= GUARANTEED_CONNECTIONS && admitted.size >= limit()) return false;
    admitted.add(socket);
    this.#admitted++;
    return true;
  }

  #refuse(excess: Excess): RingtideError {
    if (excess.refusal === undefined) {
      excess.refusal = this.#budget.refuse();
      this.#reports.aboveLimit(excess.remote, excess.refusal.message);
    }
    return excess.refusal;
  }
}

export interface PeerLimits {
  /** The number of connections of other nodes for which descriptors are reserved. */
  readonly reserved: () => number;
  /** The number of further connections, whose callers have not been authorized or have found no place. */
  readonly spare: number;
  /** Authorized callers beyond `reserved` take the free places of clients. */
  readonly clients: ConnectionBudget | undefined;
}

/**
 * The limit on the connections of a node's internal ports together. A connection gets a lasting place with its first
 * authorized call. Of the others, the oldest is closed for a new one, so that idle connections cannot keep a node out.
 */
export class PeerBudget {
  readonly #limits: PeerLimits;
  readonly #placed = new Set<Socket>();
  /** By the port's number and the caller's `address:port`, oldest first. */
  readonly #unplaced = new Map<string, { readonly socket: Socket; readonly reports: PortReports }>();

  constructor(limits: PeerLimits) {
    this.#limits = limits;
  }

  add(socket: Socket, port: number, reports: PortReports): void {
    const key = `${port} ${remoteOf(socket)}`;
    // Connections that were reset before they were accepted have no address, and therefore the same key.
    this.#unplaced.get(key)?.socket.destroy();
    this.#unplaced.set(key, { socket, reports });
    socket.once("close", () => {
      if (this.#unplaced.get(key)?.socket === socket) this.#unplaced.delete(key);
      this.#placed.delete(socket);
      this.#limits.clients?.admitted.delete(socket);
    });
    // After a restart, all other nodes connect at once.
    const limit = this.#limits.spare + Math.max(0, this.#limits.reserved() - this.#placed.size);
    for (const [oldestKey, oldest] of this.#unplaced) {
      if (this.#unplaced.size <= limit) break;
      this.#unplaced.delete(oldestKey);
      oldest.reports.aboveLimit(
        remoteOf(oldest.socket),
        "this internal port has too many connections, and keeps room for other nodes",
      );
      oldest.socket.destroy();
    }
  }

  /** Call it when a call on the connection has been authorized. */
  authorized(port: number, remote: string): void {
    const key = `${port} ${remote}`;
    const socket = this.#unplaced.get(key)?.socket;
    if (socket === undefined) return;
    const { reserved, clients } = this.#limits;
    if (clients === undefined || this.#placed.size < reserved()) this.#placed.add(socket);
    else if (clients.admitted.size < clients.limit()) clients.admitted.add(socket);
    else return;
    this.#unplaced.delete(key);
  }
}

export function remoteOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress ?? "unknown"}:${remotePort ?? 0}`;
}
