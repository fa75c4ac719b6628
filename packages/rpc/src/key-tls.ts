/** TLS 1.3 with a pre-shared key, which connects nodes. Neither side has a certificate. */

import { constants } from "node:crypto";
import type { Socket } from "node:net";
import {
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type SecureContextOptions,
  type Server,
  type TLSSocket,
} from "node:tls";
import { acceptedKey, isSameMachine, type PeerKey, type PeerKeys } from "@ringtide/common";
import { KEY_MARKER } from "./settings.ts";
import { handshakeText } from "./tls-server.ts";

const CONTEXT: SecureContextOptions = {
  minVersion: "TLSv1.3",
  // OpenSSL ties an external key to SHA-256.
  ciphers: "TLS_AES_128_GCM_SHA256",
  // A session ticket would admit its holder after the key has been retired.
  secureOptions: constants.SSL_OP_NO_TICKET,
  ca: [],
};

let callingContext: SecureContext | undefined;

/** The caller's side of the handshake. Check `hasProvedKey` before anything is sent. */
export function connectWithKey(tcp: Socket, { id, bytes }: PeerKey): TLSSocket {
  callingContext ??= createSecureContext(CONTEXT);
  tcp.write(Uint8Array.of(KEY_MARKER));
  return connect({
    socket: tcp,
    secureContext: callingContext,
    pskCallback: () => ({ identity: id, psk: bytes }),
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
}

/**
 * A server may ignore the key and present any certificate, and the handshake then succeeds too. OpenSSL counts a
 * handshake with the key as a resumed session.
 */
export function hasProvedKey(socket: TLSSocket): boolean {
  return socket.isSessionReused() && socket.getPeerX509Certificate() === undefined;
}

export interface KeyServerOptions {
  readonly keys: PeerKeys;
  readonly handshakeTimeoutMs: number;
  readonly secured: (socket: TLSSocket, keyId: string) => void;
  readonly failed: (socket: Socket, why: string) => void;
}

/** The server's side of the handshake, for connections that were accepted elsewhere. */
export class KeyServer {
  readonly #server: Server;
  /** The key that each caller has named last. It is undefined if the port does not accept it. */
  readonly #named = new WeakMap<Socket, PeerKey | undefined>();

  constructor({ keys, handshakeTimeoutMs, secured, failed }: KeyServerOptions) {
    this.#server = createServer({
      ...CONTEXT,
      handshakeTimeout: handshakeTimeoutMs,
      // An exception here would end the process, so this is only a lookup.
      pskCallback: (socket, id) => {
        const key = acceptedKey(keys, id, isSameMachine(socket));
        this.#named.set(socket, key);
        return key?.bytes ?? null;
      },
    });
    const refuse = (socket: Socket, why: string): void => {
      failed(socket, why);
      socket.destroy();
    };
    this.#server.on("secureConnection", (socket) => {
      const key = this.#named.get(socket);
      if (key !== undefined && hasProvedKey(socket)) secured(socket, key.id);
      else refuse(socket, "the caller did not prove that it has the cluster secret");
    });
    this.#server.on("tlsClientError", (error, socket) => {
      const isUnknown = this.#named.has(socket) && this.#named.get(socket) === undefined;
      refuse(socket, isUnknown ? "the caller has another cluster secret, or none" : handshakeText(error));
    });
  }

  handshake(socket: Socket): void {
    this.#server.emit("connection", socket);
  }
}
