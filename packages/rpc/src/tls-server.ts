import type { Socket } from "node:net";
import { createServer, type Server, type TLSSocket } from "node:tls";
import type { Certificates } from "./certificates.ts";
import { type KeyMaterial, MIN_TLS } from "./key-material.ts";

export interface TlsServerOptions {
  readonly certificates: Certificates;
  /** If true, callers must present a certificate signed by a trusted CA. */
  readonly asksCertificate: boolean;
  /** The ALPN protocols to offer. If empty, ALPN is not negotiated. */
  readonly protocols: readonly string[];
  readonly handshakeTimeoutMs: number;
  readonly secured: (socket: TLSSocket) => void;
  readonly failed: (socket: Socket, why: string) => void;
}

/** Returns OpenSSL's reason for a failed handshake, without its source locations. */
export function handshakeText(error: Error & { readonly reason?: string }): string {
  return error.reason ?? error.message;
}

/** The server's side of TLS, for connections that were accepted elsewhere. */
export class TlsServer {
  readonly #server: Server;
  readonly #certificates: Certificates;
  #used: KeyMaterial;

  constructor(options: TlsServerOptions) {
    const { certificates, asksCertificate, protocols } = options;
    this.#certificates = certificates;
    this.#used = certificates.current;
    this.#server = createServer({
      ...contextOf(this.#used),
      requestCert: asksCertificate,
      rejectUnauthorized: asksCertificate,
      handshakeTimeout: options.handshakeTimeoutMs,
      ...(protocols.length > 0 && { ALPNProtocols: [...protocols] }),
    });
    this.#server.on("secureConnection", options.secured);
    this.#server.on("tlsClientError", (error, socket) => {
      options.failed(socket, reasonOf(error, socket));
      // Node leaves the socket open after a handshake timeout.
      socket.destroy();
    });
  }

  handshake(socket: Socket): void {
    const { current } = this.#certificates;
    if (current !== this.#used) {
      this.#used = current;
      this.#server.setSecureContext(contextOf(current));
    }
    this.#server.emit("connection", socket);
  }
}

function contextOf({ certificate, key, authorities }: KeyMaterial) {
  return { cert: certificate, key, ca: authorities, minVersion: MIN_TLS } as const;
}

function reasonOf(error: NodeJS.ErrnoException, { authorizationError }: TLSSocket): string {
  // Node's types declare an Error, but the value is a code.
  const refused = authorizationError as unknown;
  if (refused === "CERT_HAS_EXPIRED") return "the caller's certificate or that of its CA has expired";
  if (refused === "CERT_NOT_YET_VALID")
    return "the caller's certificate or that of its CA is not valid yet: check this node's clock";
  if (refused) return `the caller has no certificate signed by tls_authorities (${String(refused)})`;
  if (error.code === "ECONNRESET") return "the caller aborted the handshake: it may not trust this node's certificate";
  return handshakeText(error);
}
