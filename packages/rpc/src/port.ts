import { BlockList, type Server, type Socket } from "node:net";
import type { Address, Network, PeerKeys } from "@ringtide/common";
import { listenWhenFree } from "./busy-ports.ts";
import type { Certificates } from "./certificates.ts";
import { type ConnectionBudget, type PeerBudget, PortBudget, remoteOf } from "./connection-budget.ts";
import { KeyServer } from "./key-tls.ts";
import { type PortEnvironment, PortReports } from "./port-reports.ts";
import { KEY_MARKER, TLS_HANDSHAKE } from "./settings.ts";
import { TlsServer } from "./tls-server.ts";

/** Which connections a port accepts. Default: plaintext, from any address. */
export interface PortRules {
  /** The allowlist. An empty list allows all addresses. */
  readonly allowed?: readonly Network[];
  readonly tls?: PortTls;
  /** The limit that a client port shares with others. */
  readonly budget?: ConnectionBudget | undefined;
  /** The limit that an internal port shares with others. */
  readonly peers?: PeerBudget | undefined;
}

export interface PortTls {
  readonly certificates: Certificates;
  /** If true, plaintext connections are rejected. Otherwise the port accepts both. */
  readonly isRequired: boolean;
  /** If true, callers must present a certificate signed by a trusted CA, as nodes do. */
  readonly asksCertificate: boolean;
}

/** The settings that depend on a port's protocol. */
export interface PortProtocol {
  /** How long a new connection may take to send its first byte, and how long a TLS handshake may take. */
  readonly silenceMs: number;
  /** Names of the protocol for TLS (ALPN). */
  readonly names: readonly string[];
  /**
   * Handles a plaintext connection to a port that requires TLS: sends an error and closes it. Calls `report` to count
   * and log the caller.
   */
  readonly refusePlain: (socket: Socket, report: () => void) => void;
  /** Set for an internal port. Connections that have proved a key go to `serve` instead of the server's listeners. */
  readonly members?: MemberProtocol | undefined;
}

interface MemberProtocol {
  readonly keys: PeerKeys;
  readonly serve: (socket: Socket, keyId: string) => void;
}

export interface Port {
  readonly address: Address;
  /** Where the protocol reports misbehaving callers. */
  readonly reports: PortReports;
  /** The protocol must ask it before it serves a client. */
  readonly budget: PortBudget | undefined;
  /** Stops accepting connections. Resolves when all existing ones have closed. */
  close(): Promise<void>;
}

/** The error text for a plaintext caller of a port that requires TLS. */
export const TLS_ONLY = "this port accepts only TLS connections: tls=required";

/** Opens ports that share their rules. */
export class PortOpener {
  readonly rules: PortRules;
  readonly #environment: PortEnvironment;

  constructor(rules: PortRules, environment: PortEnvironment) {
    this.rules = rules;
    this.#environment = environment;
  }

  /**
   * Makes the server listen. Its `connection` listeners receive only the connections that pass the rules, as plaintext
   * or TLS sockets. If the port cannot be opened, the error names the address: ADDRESS_IN_USE, HOST_UNRESOLVED or
   * CONFIG_INVALID_VALUE.
   */
  async open(server: Server, address: Address, protocol: PortProtocol): Promise<Port> {
    const { logger, signal } = this.#environment;
    await listenWhenFree(server, address, (message) => logger.warn(message), signal);
    server.on("error", (error) => logger.error("a listener failed", { ...address, error: error.message }));
    const bound = server.address();
    const port = typeof bound === "object" && bound !== null ? bound.port : address.port;
    const reports = new PortReports(port, this.#environment);
    return new GuardedPort(server, { host: address.host, port }, this.rules, protocol, reports);
  }
}

/** Applies the allowlist and TLS rules to connections before the server sees them. */
class GuardedPort implements Port {
  readonly address: Address;
  readonly reports: PortReports;
  readonly budget: PortBudget | undefined;
  readonly #server: Server;
  readonly #rules: PortRules;
  readonly #protocol: PortProtocol;
  readonly #allowed: BlockList | undefined;
  readonly #tls: TlsServer | undefined;
  readonly #keys: KeyServer | undefined;
  /** Receives the connections that pass the rules. */
  readonly #serve: (socket: Socket) => void;
  /** Connections not yet handed to the server, by remote address. The server's connection limit bounds this map. */
  readonly #waiting = new Map<string, Socket>();

  constructor(server: Server, address: Address, rules: PortRules, protocol: PortProtocol, reports: PortReports) {
    this.address = address;
    this.reports = reports;
    this.budget = rules.budget && new PortBudget(rules.budget, reports);
    this.#server = server;
    this.#rules = rules;
    this.#protocol = protocol;
    this.#allowed = listOf(rules.allowed ?? []);
    const serve = server.listeners("connection");
    server.removeAllListeners("connection");
    this.#serve = (socket) => {
      for (const listener of serve) listener.call(server, socket);
    };
    this.#tls = rules.tls && this.#tlsServer(rules.tls);
    this.#keys = protocol.members && this.#keyServer(protocol.members);
    server.on("connection", (socket) => this.#accept(socket));
    // Node closes connections above the server's limit, and reports them only through this event.
    server.on("drop", (dropped) => reports.aboveLimit(dropped?.remoteAddress));
  }

  #tlsServer({ certificates, asksCertificate }: PortTls): TlsServer {
    return new TlsServer({
      certificates,
      asksCertificate,
      protocols: this.#protocol.names,
      handshakeTimeoutMs: this.#protocol.silenceMs,
      secured: (socket) => {
        this.#waiting.delete(remoteOf(socket));
        this.#serve(socket);
      },
      failed: (socket, why) => this.reports.tlsFailed(socket.remoteAddress, why),
    });
  }

  #keyServer({ keys, serve }: MemberProtocol): KeyServer {
    return new KeyServer({
      keys,
      handshakeTimeoutMs: this.#protocol.silenceMs,
      secured: (socket, keyId) => {
        this.#waiting.delete(remoteOf(socket));
        serve(socket, keyId);
      },
      failed: (socket, why) => this.reports.tlsFailed(socket.remoteAddress, why),
    });
  }

  #accept(socket: Socket): void {
    if (this.#allowed !== undefined && !isIn(this.#allowed, socket.remoteAddress)) {
      this.reports.denied(socket.remoteAddress);
      socket.destroy();
      return;
    }
    this.budget?.add(socket);
    this.#rules.peers?.add(socket, this.address.port, this.reports);
    if (this.#tls === undefined && this.#keys === undefined) this.#serve(socket);
    else this.#awaitFirstByte(socket);
  }

  /** The first byte distinguishes the two kinds of TLS from plaintext. */
  #awaitFirstByte(socket: Socket): void {
    const remote = remoteOf(socket);
    this.#waiting.set(remote, socket);
    const silence = setTimeout(() => socket.destroy(), this.#protocol.silenceMs);
    silence.unref();
    const onReadable = (): void => {
      const bytes: unknown = socket.read();
      if (!Buffer.isBuffer(bytes)) return;
      clearTimeout(silence);
      socket.off("readable", onReadable);
      socket.off("end", onEnd);
      const tls = bytes[0] === KEY_MARKER ? this.#keys : bytes[0] === TLS_HANDSHAKE ? this.#tls : undefined;
      // Only the marker is not part of the protocol that follows.
      socket.unshift(tls instanceof KeyServer ? bytes.subarray(1) : bytes);
      if (tls !== undefined) {
        // A connection that was reset before it was accepted has no address, so `close` could not find it.
        if (socket.remoteAddress === undefined) {
          this.reports.tlsFailed(undefined, "the caller reset the connection before the handshake");
          socket.destroy();
        } else tls.handshake(socket);
        return;
      }
      this.#waiting.delete(remote);
      this.#servePlain(socket);
    };
    // Health checks of load balancers connect and send nothing.
    const onEnd = (): void => void socket.destroy();
    socket.on("readable", onReadable);
    socket.on("end", onEnd);
    // A broken connection also emits `close`, and needs no report.
    socket.on("error", () => undefined);
    socket.on("close", () => {
      clearTimeout(silence);
      if (this.#waiting.get(remote) === socket) this.#waiting.delete(remote);
    });
  }

  #servePlain(socket: Socket): void {
    if (this.#rules.tls?.isRequired !== true) this.#serve(socket);
    else
      this.#protocol.refusePlain(socket, () =>
        this.reports.tlsFailed(socket.remoteAddress, `the caller does not use TLS, and ${TLS_ONLY}`),
      );
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      for (const socket of this.#waiting.values()) socket.destroy();
    });
  }
}

function listOf(networks: readonly Network[]): BlockList | undefined {
  if (networks.length === 0) return undefined;
  const list = new BlockList();
  for (const { address, prefixBits, family } of networks) list.addSubnet(address, prefixBits, family);
  return list;
}

/** Matches an IPv4 address also in the mapped form that IPv6 sockets report (`::ffff:10.0.0.1`). */
function isIn(list: BlockList, address: string | undefined): boolean {
  return address !== undefined && list.check(address, address.includes(":") ? "ipv6" : "ipv4");
}
