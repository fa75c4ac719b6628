import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { CallCredentials, ChannelCredentials, type experimental } from "@grpc/grpc-js";
import { type Address, asRingtideError, RingtideError } from "@ringtide/common";
import { resetIfOnServerPort } from "../busy-ports.ts";
import { type CallTls, certificateProblem, tlsError, tlsOptions } from "../call-tls.ts";
import { explained } from "../dial.ts";
import { handshakeError } from "../handshakes.ts";
import { keepAlive } from "../keep-alive.ts";
import { CALLED_SILENT_INTERVALS, TCP_PROBE_AFTER_MS } from "../settings.ts";
import type { HttpProxy } from "./proxy-choice.ts";
import { openTunnel } from "./tunnel.ts";

/** How to reach a peer. */
export interface Route {
  readonly address: Address;
  /** The peer for messages, with its proxy. */
  readonly peer: string;
  readonly timeoutMs: number;
  readonly proxy: HttpProxy | undefined;
  readonly tls: CallTls | undefined;
  readonly keepAliveIntervalMs: number;
}

/**
 * Prepares the TCP connections that grpc-js opens for one channel: the tunnel, then TLS. grpc-js's own credentials
 * reduce every failure to a string and hide the socket. These keep the cause, and can close the socket.
 */
export class Connector extends ChannelCredentials {
  readonly #route: Route;
  readonly #sockets = new Set<Socket>();
  readonly #peerEnded: () => void;
  #isSealed = false;
  /** Why a TCP connection could not be used. */
  failure: RingtideError | undefined;
  /** True once a connection was passed on to HTTP/2. */
  hasPrepared = false;

  /** `peerEnded` is called when the peer of an established connection has closed its side. */
  constructor(route: Route, peerEnded: () => void) {
    super();
    this.#peerEnded = peerEnded;
    this.#route = route;
  }

  _isSecure(): boolean {
    return this.#route.tls !== undefined;
  }

  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(): experimental.SecureConnector {
    return {
      connect: (socket) =>
        this.#prepare(socket).catch((error: unknown) => {
          this.failure ??= asRingtideError(error);
          throw error;
        }),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => undefined,
    };
  }

  /** Refuses further connections. */
  seal(): void {
    this.#isSealed = true;
  }

  /** Closes all connections at once. */
  destroy(): void {
    this.seal();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #prepare(tcp: Socket): Promise<experimental.SecureConnectResult> {
    const { address, peer, proxy, tls, keepAliveIntervalMs } = this.#route;
    this.#own(tcp);
    const reason = resetIfOnServerPort(tcp);
    if (reason !== undefined) throw new RingtideError("NET_UNREACHABLE", `${peer} cannot be reached: ${reason}`);
    if (this.#isSealed) throw new RingtideError("NET_CLOSED", `the connection to ${peer} has ended`);
    tcp.setKeepAlive(true, TCP_PROBE_AFTER_MS);
    if (proxy !== undefined) await openTunnel(tcp, proxy, address);
    const socket = tls === undefined ? tcp : await this.#secure(tcp, tls);
    // When the socket closes, grpc-js drops responses that are complete but unread. So the channel decides when.
    socket.allowHalfOpen = true;
    socket.on("end", () => (this.#isSealed ? this.#peerEnded() : socket.destroy()));
    closeWhenSilent(socket, keepAliveIntervalMs);
    this.hasPrepared = true;
    return { socket, secure: tls !== undefined };
  }

  #own<T extends Socket>(socket: T): T {
    this.#sockets.add(socket);
    socket.on("error", () => undefined); // `close` follows, and fails the calls
    socket.on("close", () => this.#sockets.delete(socket));
    return socket;
  }

  async #secure(tcp: Socket, tls: CallTls): Promise<TLSSocket> {
    const { address, peer, proxy } = this.#route;
    const socket = this.#own(connectTls({ ...tlsOptions(tls, address), socket: tcp }));
    try {
      await once(socket, "secureConnect");
    } catch (thrown) {
      const error = handshakeError(tls, peer, thrown as NodeJS.ErrnoException);
      throw await explained(this.#route, tls, error, proxy && (() => this.#anotherTunnel(proxy)));
    }
    const problem = certificateProblem(tls, address, socket);
    if (problem !== undefined) throw tlsError(tls, `${peer} is not trusted: ${problem}`);
    return socket;
  }

  async #anotherTunnel(proxy: HttpProxy): Promise<Socket> {
    const socket = this.#own(connect(proxy.address));
    await openTunnel(socket, proxy, this.#route.address);
    return socket;
  }
}

/**
 * grpc-js sends the pings, but its timeout would close a slow connection on which a ping waits behind data. Here any
 * progress counts, as in our own transport.
 */
function closeWhenSilent(socket: Socket, intervalMs: number): void {
  const watched = {
    socket,
    get destroyed(): boolean {
      return socket.destroyed;
    },
    ping: () => undefined,
    destroy: () => void socket.destroy(),
    on: (event: "close", listener: () => void) => socket.on(event, listener),
  };
  keepAlive(watched, { intervalMs, silentIntervals: CALLED_SILENT_INTERVALS });
}
