/** The rules for pre-shared keys that the real and the simulated network have in common. */

import { RingtideError } from "./errors.ts";
import type { KeyProblem, PeerKey, PeerKeys } from "./ports/net.ts";

/** Returns the key with this id, if a port accepts it from this caller. */
export function acceptedKey(keys: PeerKeys, id: string, isSameMachine: boolean): PeerKey | undefined {
  return keys.accepted.find((key) => key.id === id && (isSameMachine || !key.isLocalOnly));
}

/** True if a port serves a connection that has proved this key, or none. */
export function servesConnection(keys: PeerKeys, keyId: string | undefined, isSameMachine: boolean): boolean {
  return keyId === undefined ? keys.acceptsOldProtocol : acceptedKey(keys, keyId, isSameMachine) !== undefined;
}

/** True if an outgoing connection with this key, or none, may still carry its running calls. */
export function keepsConnection(keys: PeerKeys, keyId: string | undefined): boolean {
  return keyId === keys.calling?.id || servesConnection(keys, keyId, true);
}

/** The error for a call on a connection that the port does not serve. */
export function unprovenCaller(port: string, keyId: string | undefined): RingtideError {
  if (keyId !== undefined) return new RingtideError("NET_CLOSED", `${port} has retired the secret of this connection`);
  return new RingtideError(
    "UNAUTHENTICATED",
    `${port} is an internal port, and serves only nodes of 0.7.0 or later that have the cluster secret. Set internal_secret to the value that \`ringtide secret\` prints on a member. Clients use the client port`,
  );
}

const KEY_PROBLEMS: Readonly<Record<KeyProblem, string>> = {
  refused: "does not accept this node's cluster secret",
  unsupported: "is not an internal port of a node of 0.7.0 or later",
};

/** The error for a handshake that failed because of the key. */
export function keyError(peer: string, keyProblem: KeyProblem): RingtideError {
  return new RingtideError("NET_UNREACHABLE", `${peer} ${KEY_PROBLEMS[keyProblem]}`, { details: { keyProblem } });
}
