import type { Socket } from "node:net";
import type { RingtideError } from "@ringtide/common";
import { type Port, remoteOf } from "@ringtide/rpc";

/** A TCP connection, from before its TLS handshake. */
export interface Connection {
  readonly key: string;
  readonly remote: string;
  readonly socket: Socket;
  /** The functions that abort its requests, the first of which is being served. */
  readonly requests: Set<() => void>;
  /** Resolves when its last request has been served. */
  served: Promise<void>;
  /** True while a response is partly written. */
  isResponding: boolean;
  /** True for HTTP/1.0, which has no chunks: only a reset tells its client that a response is incomplete. */
  needsReset: boolean;
}

/**
 * The connections of a port. Above the limit, a new connection replaces the one that has been idle the longest. Only a
 * request on a route that needs a login keeps a connection from being replaced, so probes always find room.
 */
export class Connections {
  readonly #limit: number;
  readonly #reports: Port["reports"];
  readonly #budget: Port["budget"];
  /** By the addresses of both ends, which a TLS socket shares with its TCP socket. */
  readonly #all = new Map<string, Connection>();
  /** In least recently used order. */
  readonly #idle = new Set<Connection>();

  constructor(limit: number, { reports, budget }: Port) {
    this.#budget = budget;
    this.#limit = limit;
    this.#reports = reports;
  }

  add(socket: Socket): void {
    const key = keyOf(socket);
    // The allowlist has closed it, or the client has reset it.
    if (socket.destroyed || socket.remoteAddress === undefined) return void socket.destroy();
    const connection: Connection = {
      key,
      remote: remoteOf(socket),
      socket,
      requests: new Set(),
      served: Promise.resolve(),
      isResponding: false,
      needsReset: false,
    };
    this.#all.set(key, connection);
    this.#idle.add(connection);
    socket.once("close", () => this.close(connection));
    const [oldest] = this.#idle;
    if (this.#all.size > this.#limit && oldest !== undefined) {
      this.#reports.aboveLimit(oldest.socket.remoteAddress);
      this.close(oldest);
    }
    this.#reports.connections(this.#all.size);
  }

  /** Returns undefined if the connection has closed. */
  of(socket: Socket): Connection | undefined {
    return this.#all.get(keyOf(socket));
  }

  /** A connection beyond the node's budget also replaces an idle one. Returns the error if there is none. */
  refusalOf({ remote }: Connection): RingtideError | undefined {
    const budget = this.#budget;
    if (budget === undefined || budget.admits(remote)) return undefined;
    for (const idle of this.#idle) {
      if (idle.requests.size > 0 || !budget.replace(idle.socket, remote)) continue;
      this.close(idle);
      return undefined;
    }
    return budget.refusalOf(remote);
  }

  setBusy(connection: Connection): void {
    this.#idle.delete(connection);
  }

  /** Makes it the last connection to be replaced. */
  setIdle(connection: Connection): void {
    this.#idle.delete(connection);
    if (!connection.socket.destroyed) this.#idle.add(connection);
  }

  /** Closes the connection and aborts its requests. */
  close(connection: Connection): void {
    const { key, socket, requests, isResponding, needsReset } = connection;
    if (this.#all.get(key) === connection) this.#all.delete(key);
    this.#idle.delete(connection);
    if (isResponding && needsReset && !socket.destroyed) socket.resetAndDestroy();
    else socket.destroy();
    for (const abort of requests) abort();
    this.#reports.connections(this.#all.size);
  }

  closeAll(): void {
    for (const connection of this.#all.values()) this.close(connection);
  }
}

function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
