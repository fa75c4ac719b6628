/*
 * The secrets of a cluster, and the steps from one to the next. Each step only moves forward, and is taken only after
 * all members have stored the previous one. Merging the states of any two members is therefore safe, whichever leader
 * took the steps, and the key with which one member calls is always one that every other member accepts.
 */

import { hkdfSync } from "node:crypto";
import { hexText, type PeerKey, type Random, RingtideError } from "@ringtide/common";

export interface Secret {
  readonly value: string;
  /** Higher for a later secret. Concurrent rotations can choose the same number, and the id then decides. */
  readonly serial: number;
}

export interface Secrets {
  /** Oldest first. There are several only during a rotation. */
  readonly accepted: readonly [Secret, ...Secret[]];
  /** The id of the secret for outgoing calls. Absent while they use the protocol of 0.6.0. */
  readonly callingId?: string | undefined;
  /** The node accepts the protocol of 0.6.0, with the oldest secret. */
  readonly isOpen: boolean;
  readonly retiredIds: readonly string[];
}

const MIN_SECRET_LENGTH = 32;
const PLACEHOLDER = "PUT-YOUR-OWN-HERE";
/** Enough for 19 years of weekly rotations. An older value in the configuration counts as unknown. */
const MAX_RETIRED_IDS = 1000;

/** Nodes of all releases must derive the same bytes, so the labels never change. */
function derive(secret: string, label: string, length: number): Uint8Array {
  return new Uint8Array(hkdfSync("sha256", secret, "ringtide cluster secret", label, length));
}

/** The public name of a secret. */
export function secretIdOf(secret: string): string {
  return hexText(derive(secret, "id", 16));
}

export function peerKeyOf(secret: string, isLocalOnly = false): PeerKey {
  return { id: secretIdOf(secret), bytes: derive(secret, "tls key", 32), isLocalOnly };
}

export function newClusterSecret(random: Random): string {
  return hexText(random.bytes(32));
}

export function isPlaceholder(secret: string): boolean {
  return secret.toUpperCase().includes(PLACEHOLDER);
}

/** Returns what makes a value unfit as a new secret, if anything. */
function weaknessOf(secret: string): string | undefined {
  if (isPlaceholder(secret)) return "is the placeholder from the manual";
  if (!/^[!-~]*$/.test(secret)) return "may have only ASCII letters, digits and punctuation";
  return secret.length < MIN_SECRET_LENGTH ? `has fewer than ${MIN_SECRET_LENGTH} characters` : undefined;
}

/** True also for the empty secret. */
export function isWeak(secret: string): boolean {
  return weaknessOf(secret) !== undefined;
}

/** Throws CONFIG_INVALID_VALUE unless the value is fit to become the secret of a cluster. */
export function checkNewSecret(secret: string): void {
  const weakness = weaknessOf(secret);
  if (weakness === undefined) return;
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `the cluster secret ${weakness}: run 'ringtide secret --new' once, and set its output as internal_secret on all nodes`,
  );
}

export function closedWith(value: string): Secrets {
  return { accepted: [{ value, serial: 0 }], callingId: secretIdOf(value), isOpen: false, retiredIds: [] };
}

/** The state of a node that runs as in 0.6.0. */
export function openWith(value: string): Secrets {
  return { accepted: [{ value, serial: 0 }], isOpen: true, retiredIds: [] };
}

export function newestOf({ accepted }: Secrets): Secret {
  return accepted.at(-1) ?? accepted[0];
}

/** The secret of outgoing calls, in either protocol. */
export function secretInUse({ accepted, callingId }: Secrets): string {
  return (accepted.find(({ value }) => secretIdOf(value) === callingId) ?? accepted[0]).value;
}

export function accepts({ accepted }: Secrets, secret: string): boolean {
  return accepted.some(({ value }) => value === secret);
}

export function knows(secrets: Secrets, secret: string): boolean {
  return accepts(secrets, secret) || secrets.retiredIds.includes(secretIdOf(secret));
}

/** Step 1: a new secret is accepted. */
export function withNew(secrets: Secrets, value: string): Secrets {
  return { ...secrets, accepted: [...secrets.accepted, { value, serial: newestOf(secrets).serial + 1 }] };
}

/** Step 2: calls use the secret. All members must accept it. */
export function callingWith(secrets: Secrets, value: string): Secrets {
  return merged(secrets, { ...secrets, callingId: secretIdOf(value) });
}

/** Step 3: older secrets and the protocol of 0.6.0 end. All members must call with this secret or a later one. */
export function retiredBefore(secrets: Secrets, value: string): Secrets {
  const position = secrets.accepted.findIndex((secret) => secret.value === value);
  const retiredIds = secrets.accepted.slice(0, Math.max(0, position)).map((older) => secretIdOf(older.value));
  return merged(secrets, { ...secrets, isOpen: false, retiredIds });
}

/** Returns a state with every step that either has taken. */
export function merged(one: Secrets, other: Secrets): Secrets {
  const retiredIds = new Set([...one.retiredIds, ...other.retiredIds]);
  const byId = new Map<string, Secret>();
  for (const secret of [...one.accepted, ...other.accepted]) {
    const id = secretIdOf(secret.value);
    if (!retiredIds.has(id) && secret.serial >= (byId.get(id)?.serial ?? 0)) byId.set(id, secret);
  }
  const sorted = [...byId].sort(([idA, a], [idB, b]) => a.serial - b.serial || (idA < idB ? -1 : 1));
  const [oldest, ...later] = sorted.map(([, secret]) => secret);
  if (oldest === undefined) throw new RingtideError("CLUSTER_MISMATCH", "two nodes have retired each other's secrets");
  return {
    accepted: [oldest, ...later],
    callingId: sorted.findLast(([id]) => id === one.callingId || id === other.callingId)?.[0],
    isOpen: one.isOpen && other.isOpen,
    retiredIds: [...retiredIds].slice(-MAX_RETIRED_IDS),
  };
}
