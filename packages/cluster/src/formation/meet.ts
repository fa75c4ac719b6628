import { asRingtideError, hasCode } from "@ringtide/common";
import { decodeMessage, encodeMessage, HelloMessage } from "@ringtide/proto";
import { isFencedError } from "../base/fenced.ts";
import { addressText, memberOf, type NodeAddresses } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import { Ages } from "./ages.ts";
import { type Identity, membersIn } from "./identity.ts";
import { connectMeta, helloOf, type SelfDescription } from "./seed-formation.ts";

const HELLO_TIMEOUT_MS = 1000;

/**
 * Sends Hello to an address. Returns undefined unless a node with the same cluster_name responds. Throws NODE_REMOVED
 * if that node has fenced this one.
 */
export async function meet(
  address: NodeAddresses,
  { clusterName, internalSecret, ports }: ClusterOptions,
  nodeUuid: string,
  clusterUuid: string,
  { timeoutMs = HELLO_TIMEOUT_MS, age = 0, missingDirectory = "" } = {},
): Promise<HelloMessage | undefined> {
  // No keys to compare: members agreed on their configuration when they joined.
  const self: SelfDescription = { nodeUuid, clusterName, internalSecret, agreement: {} };
  const connection = connectMeta(ports.net, address, self);
  try {
    const request = encodeMessage(HelloMessage, { ...helloOf(self), clusterUuid, age, missingDirectory });
    const reply = await connection.unary("Hello", request, { timeoutMs });
    return decodeMessage(HelloMessage, reply, `hello of ${addressText(address)}`);
  } catch (error) {
    if (isFencedError(error)) throw error;
    ports.logger.debug("no member responds at this address", {
      at: addressText(address),
      reason: asRingtideError(error).message,
    });
    return undefined;
  } finally {
    connection.close();
  }
}

/**
 * Loads the generations, and asks each other member once which generation it has seen of this node. Throws
 * DATA_DIR_STALE if one has seen a higher generation than the directory's. If none responds, the node starts anyway,
 * but does not vote until another member's first heartbeat settles the question. Nodes that start together therefore
 * need not wait for each other.
 */
export async function currentAges(options: ClusterOptions, identity: Identity): Promise<Ages> {
  const { formation, nodeUuid } = identity;
  const members = membersIn(identity);
  const uuids = members.map(({ uuid }) => uuid);
  const ages = await Ages.load({ ...options, ...options.ports }, nodeUuid, uuids);
  if (formation === undefined) return ages;
  if (ages.isOlderCopy) throw ages.error();
  const others = members.filter(({ uuid, isLost }) => uuid !== nodeUuid && isLost !== true);
  if (others.length === 0) ages.met(0);
  // A member that has moved since this node last ran may be among the seeds.
  const known = [options, ...members].map(({ addresses }) => addressText(addresses));
  const newSeeds = others.length === 0 ? [] : options.seeds.filter((seed) => !known.includes(addressText(seed)));
  const asked = [...others.map(({ addresses }) => addresses), ...newSeeds];
  const met = await Promise.all(
    asked.map((addresses) => meet(addresses, options, nodeUuid, formation.clusterUuid, { age: ages.own })),
  );
  for (const hello of met) if (memberOf(others, hello?.nodeUuid ?? "") !== undefined) ages.met(hello?.heardAge ?? 0);
  if (!ages.isOlderCopy) return ages;
  // Remember it, because the next start may not reach a member that knows.
  await ages.save();
  throw ages.error();
}

/** If a start failed because a disk is not mounted, tells the other members, so that `nodetool doctor` can name it. */
export async function reportMissingDisk(options: ClusterOptions, identity: Identity, error: unknown): Promise<void> {
  const { formation, nodeUuid } = identity;
  const missingDirectory = hasCode(error, "DISK_NOT_FOUND") ? error.details["directory"] : undefined;
  if (formation === undefined || typeof missingDirectory !== "string") return;
  const others = membersIn(identity).filter(({ uuid, isLost }) => uuid !== nodeUuid && isLost !== true);
  await Promise.all(
    others.map(({ addresses }) => meet(addresses, options, nodeUuid, formation.clusterUuid, { missingDirectory })),
  );
}
