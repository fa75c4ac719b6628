/** The caller's side of the two kinds of TLS: with certificates, and with a pre-shared key. */

import type { Socket } from "node:net";
import { connect, type TLSSocket } from "node:tls";
import { type Address, keyError, type PeerKey, RingtideError } from "@ringtide/common";
import { type CallTls, certificateProblem, isNodeTls, tlsError, tlsOptions } from "./call-tls.ts";
import { connectWithKey, hasProvedKey } from "./key-tls.ts";
import { handshakeText } from "./tls-server.ts";

export interface Handshake {
  begin(tcp: Socket): TLSSocket;
  /** Called after a complete handshake. Returns an error if the peer is not trusted. */
  refusalOf(socket: TLSSocket): RingtideError | undefined;
  errorOf(error: NodeJS.ErrnoException): RingtideError;
}

interface Peer {
  readonly address: Address;
  /** The address for messages. */
  readonly peer: string;
}

export function certificateHandshake({ address, peer }: Peer, tls: CallTls): Handshake {
  return {
    begin: (tcp) => connect({ ...tlsOptions(tls, address), socket: tcp }),
    refusalOf(socket) {
      const problem = certificateProblem(tls, address, socket);
      if (isNodeTls(tls)) tls.certificates.recordVerification(address, problem);
      return problem === undefined ? undefined : tlsError(tls, `${peer} is not trusted: ${problem}`);
    },
    errorOf: (error) => handshakeError(tls, peer, error),
  };
}

export function keyHandshake({ peer }: Peer, key: PeerKey): Handshake {
  return {
    begin: (tcp) => connectWithKey(tcp, key),
    refusalOf: (socket) => (hasProvedKey(socket) ? undefined : keyError(peer, "unsupported")),
    errorOf: (error) => (isAlert(error) ? keyError(peer, "refused") : brokenHandshake(peer, error)),
  };
}

export function handshakeError(tls: CallTls, peer: string, error: NodeJS.ErrnoException): RingtideError {
  if (!isAlert(error)) return brokenHandshake(peer, error);
  return tlsError(tls, `${peer} refuses the TLS connection: ${handshakeText(error)}`);
}

/** Only a peer that speaks TLS sends an alert. */
function isAlert({ code = "" }: NodeJS.ErrnoException): boolean {
  return code.includes("ALERT");
}

function brokenHandshake(peer: string, error: NodeJS.ErrnoException): RingtideError {
  // Ports without TLS close the connection, or answer in their own protocol.
  const isCutOff = ["ECONNRESET", "EPIPE", "ERR_SSL_WRONG_VERSION_NUMBER"].includes(error.code ?? "");
  const text = `${peer} cannot be reached: ${handshakeText(error)}`;
  return new RingtideError("NET_UNREACHABLE", text, { details: { isCutOff, errno: error.code } });
}
