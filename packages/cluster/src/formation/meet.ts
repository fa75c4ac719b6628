import { asRingtideError, hasCode, type Net, type NodeId, RingtideError } from "@ringtide/common";
import { decodeMessage, encodeMessage, HelloMessage, type Init } from "@ringtide/proto";
import { isFencedError, type RemovalEvidence } from "../base/fenced.ts";
import { addressText, memberOf, type NodeAddresses, type NodeRecord } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import { Generations } from "./generations.ts";
import { type Identity, isFencedIn, membersIn } from "./identity.ts";
import type { Keyring } from "./keyring.ts";
import { requireSupportedRelease } from "./older-release.ts";
import { keyProblemOf, memberRefusal, unknownSecret } from "./open-keyring.ts";
import { accepts, knows, peerKeyOf } from "./secrets.ts";
import { connectMeta, helloOf, type SelfDescription } from "./seed-formation.ts";

const HELLO_TIMEOUT_MS = 1000;

/** The optional fields of a Hello request, and its timeout. */
type HelloOptions = Pick<Init<HelloMessage>, "age" | "missingDirectory" | "asksMembers"> & {
  readonly timeoutMs?: number;
};

/** Returns the response, or the error. */
async function sendHello(
  address: NodeAddresses,
  { clusterName, ports }: ClusterOptions,
  { nodeUuid, formation }: Identity,
  { timeoutMs = HELLO_TIMEOUT_MS, ...fields }: HelloOptions = {},
): Promise<HelloMessage | RingtideError> {
  // No keys to compare: members agreed on their configuration when they joined.
  const self: SelfDescription = { nodeUuid, clusterName, agreement: {} };
  const clusterUuid = formation?.clusterUuid ?? "";
  const connection = connectMeta(ports.net, address);
  try {
    const request = encodeMessage(HelloMessage, { ...helloOf(self), clusterUuid, ...fields });
    const reply = await connection.unary("Hello", request, { timeoutMs });
    return decodeMessage(HelloMessage, reply, `hello of ${addressText(address)}`);
  } catch (error) {
    const known = asRingtideError(error);
    ports.logger.debug("no member responds at this address", { at: addressText(address), reason: known.message });
    return known;
  } finally {
    connection.close();
  }
}

/** Sends Hello to an address, and returns the response or the error. Throws NODE_REMOVED if this node is fenced. */
export async function probe(
  address: NodeAddresses,
  options: ClusterOptions,
  identity: Identity,
  hello?: HelloOptions,
): Promise<HelloMessage | RingtideError> {
  const answer = await sendHello(address, options, identity, hello);
  if (!(answer instanceof RingtideError)) return answer;
  if (isFencedError(answer) && provesRemoval(answer, identity)) throw answer;
  return answer;
}

/** Like `probe`, but returns undefined unless a node with the same cluster_name responds. */
export async function meet(...call: Parameters<typeof probe>): Promise<HelloMessage | undefined> {
  const answer = await probe(...call);
  return answer instanceof RingtideError ? undefined : answer;
}

/**
 * Whether a NODE_REMOVED response is about this node, and comes from another member. A node that was
 * itself fenced or removed may have a history of its own, in which this node is the lost one.
 */
export function provesRemoval(error: RingtideError, identity: Identity): boolean {
  const { nodeUuid, senderId = 0, senderUuid } = error.details as Partial<RemovalEvidence>;
  return senderUuid !== undefined && nodeUuid === identity.nodeUuid && isOtherMember(identity, senderUuid, senderId);
}

/** An unknown node counts if its id shows that it has joined after the members that this node knows. */
function isOtherMember(identity: Identity, uuid: string, id: NodeId): boolean {
  if (uuid === identity.nodeUuid || isFencedIn(identity, uuid)) return false;
  const members = membersIn(identity);
  const lastNode = identity.known?.lastNode ?? Math.max(...members.map((member) => member.id));
  return memberOf(members, uuid) !== undefined || id > lastNode;
}

/** See `requireSupportedRelease`. */
export async function requireSupportedReleaseAt(address: NodeAddresses, options: ClusterOptions): Promise<void> {
  const connection = connectMeta(options.ports.net, address);
  try {
    await requireSupportedRelease(connection, address);
  } finally {
    connection.close();
  }
}

export function distinctAddresses(addresses: readonly NodeAddresses[]): readonly NodeAddresses[] {
  return Array.from(new Map(addresses.map((address) => [addressText(address), address])).values());
}

/** Where members may be now: at any member's recorded address, including this node's, or at a seed. */
export function possibleAddresses({ seeds }: ClusterOptions, members: readonly NodeRecord[]): readonly NodeAddresses[] {
  return distinctAddresses([...members.map(({ addresses }) => addresses), ...seeds]);
}

/**
 * Loads the generations, and asks each other member once which generation it has seen of this node. Throws
 * DATA_DIR_STALE if one has seen a higher generation than the directory's. If none responds, the node starts anyway,
 * but does not vote until another member's first heartbeat settles the question. Nodes that start together therefore
 * need not wait for each other. Throws UNSUPPORTED if a member's release is too old, and UNAUTHENTICATED if all
 * members refuse this node's secret.
 */
export async function currentAges(options: ClusterOptions, identity: Identity): Promise<Generations> {
  const { formation, nodeUuid } = identity;
  const members = membersIn(identity);
  const uuids = members.map(({ uuid }) => uuid);
  const generations = await Generations.load({ ...options, ...options.ports }, nodeUuid, uuids);
  if (formation === undefined) return generations;
  if (generations.isOlderCopy) throw generations.error();
  const others = members.filter(({ uuid, isLost }) => uuid !== nodeUuid && isLost !== true);
  if (others.length === 0) generations.met(0);
  // The machine of a lost node is usually off, and would delay every start by the timeout.
  const lost = members.flatMap(({ addresses, isLost }) => (isLost === true ? [addressText(addresses)] : []));
  const skipped = new Set([addressText(options.addresses), ...lost]);
  for (const { addresses } of others) skipped.delete(addressText(addresses));
  const possible = others.length === 0 ? [] : possibleAddresses(options, members);
  const asked = possible.filter((addresses) => !skipped.has(addressText(addresses)));
  const meetings = asked.map(async (addresses): Promise<HelloMessage | RingtideError> => {
    const answer = await probe(addresses, options, identity, { age: generations.own });
    if (answer instanceof RingtideError) {
      // A member that is too old does not say who it is when it refuses a fenced node.
      if (answer.code === "NODE_REMOVED") await requireSupportedReleaseAt(addresses, options);
    } else if (memberOf(others, answer.nodeUuid) !== undefined) {
      await requireSupportedReleaseAt(addresses, options);
      generations.met(answer.heardAge);
    }
    return answer;
  });
  checkRefusals(options, await Promise.all(meetings), others);
  if (!generations.isOlderCopy) return generations;
  // Remember it, because the next start may not reach a member that knows.
  await generations.save();
  throw generations.error();
}

function hasMember(answers: readonly (HelloMessage | RingtideError)[], members: readonly NodeRecord[]): boolean {
  return answers.some(
    (answer) => !(answer instanceof RingtideError) && memberOf(members, answer.nodeUuid) !== undefined,
  );
}

/** True if a node has refused the secret, and no member has accepted it. */
function isRefused(answers: readonly (HelloMessage | RingtideError)[], members: readonly NodeRecord[]): boolean {
  return answers.some((answer) => keyProblemOf(answer) === "refused") && !hasMember(answers, members);
}

/**
 * A node with a retired secret cannot be told that it is removed, fenced or stale. A single refusal may come from a
 * stranger at a member's address, and this node may then be the survivor that force-quorum needs.
 */
function checkRefusals(
  { ports }: ClusterOptions,
  answers: readonly (HelloMessage | RingtideError)[],
  others: readonly NodeRecord[],
): void {
  if (!isRefused(answers, others)) return;
  const reason =
    "the other members refuse this node's secret. If the node was removed or fenced, delete its data directory. If that is an old copy, set internal_secret to the value that 'ringtide secret' prints on a member. If the members have moved, update seed_nodes";
  const refusals = answers.filter((answer) => keyProblemOf(answer) === "refused").length;
  if (refusals >= Math.max(2, others.length)) throw new RingtideError("UNAUTHENTICATED", reason);
  ports.logger.warn(reason);
}

/**
 * Checks secrets that may be outdated against the members. If they answer only to the configured key, the node takes
 * that: its directory is a copy from before the upgrade or a rotation. Throws CONFIG_MISMATCH for any other unknown
 * secret in the configuration, and UNAUTHENTICATED if they refuse a node that has lost its secret file.
 */
export async function checkSecrets(options: ClusterOptions, identity: Identity, keyring: Keyring): Promise<void> {
  const { configured, secrets } = keyring;
  const isUnknown = configured !== "" && !knows(secrets, configured);
  if (!keyring.isLost && keyring.calling !== undefined && !isUnknown) return;
  const others = membersIn(identity).filter(({ uuid, isLost }) => uuid !== identity.nodeUuid && isLost !== true);
  const ask = (net: Net): Promise<(HelloMessage | RingtideError)[]> =>
    Promise.all(
      others.map(({ addresses }) => probe(addresses, { ...options, ports: { ...options.ports, net } }, identity)),
    );
  if (isRefused(await ask(options.ports.net), others)) {
    if (keyring.isLost)
      throw memberRefusal("this node has lost its secret file, and the cluster", "refused", configured);
    if (hasMember(await ask(keyring.netWith(peerKeyOf(configured))), others)) return keyring.distrust();
  }
  // Any configured secret may replace the empty one.
  if (isUnknown && !accepts(secrets, "")) throw unknownSecret(options);
}

/** If a start failed because a disk is not mounted, tells the other members, so that `nodetool doctor` can name it. */
export async function reportMissingDisk(options: ClusterOptions, identity: Identity, error: unknown): Promise<void> {
  const { formation, nodeUuid } = identity;
  const missingDirectory = hasCode(error, "DISK_NOT_FOUND") ? error.details["directory"] : undefined;
  if (formation === undefined || typeof missingDirectory !== "string") return;
  const others = membersIn(identity).filter(({ uuid, isLost }) => uuid !== nodeUuid && isLost !== true);
  await Promise.all(others.map(({ addresses }) => meet(addresses, options, identity, { missingDirectory })));
}
