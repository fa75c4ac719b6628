import { type Caller, type NodeId, RingtideError } from "@ringtide/common";
import { decodeMessage, JoinRequest } from "@ringtide/proto";
import * as v from "valibot";
import { addressText, memberOf, type NodeAddresses, type NodeRecord } from "../base/members.ts";
import type { JoinResponse } from "../formation/join.ts";
import type { Keyring } from "../formation/keyring.ts";
import { checkAgreement, type SelfDescription } from "../formation/seed-formation.ts";
import { NODE_PLACE, type NodePlace } from "../meta/plan-command.ts";
import { type MemberFacts, requireDispensable, requireOtherHolder } from "./dispensable.ts";
import type { RunningCluster } from "./running-cluster.ts";

/**
 * Handles a node's request to join the cluster. Throws CONFIG_MISMATCH or CLUSTER_MISMATCH if its configuration is
 * incompatible, ADDRESS_IN_USE if a member has its address, NET_UNREACHABLE if it does not respond at that address,
 * CONFIG_CHANGE_PENDING if it should retry at another member, and UNAUTHENTICATED if its secret is being retired.
 * Returns undefined for a trial.
 */
export async function admitNode(
  cluster: RunningCluster,
  self: SelfDescription,
  keyring: Pick<Keyring, "accepted" | "isRetiring" | "netWith">,
  bytes: Uint8Array,
  { remote, keyId }: Pick<Caller, "remote" | "keyId">,
): Promise<JoinResponse | undefined> {
  const request = decodeMessage(JoinRequest, bytes, `join request of ${remote}`);
  const where = readPlace(request.addresses, remote);
  const { hello } = request;
  if (hello === null) throw new RingtideError("FRAME_MALFORMED", `${remote} asked to join without identifying itself`);
  checkAgreement(self, hello, addressText(where.addresses), true);
  const uuid = hello.nodeUuid;
  // If the response were lost, the new member could not ask again with that secret.
  if (keyring.isRetiring(keyId) && memberOf(cluster.members, uuid) === undefined)
    throw new RingtideError("UNAUTHENTICATED", `the cluster has replaced the secret with which ${remote} asks to join`);
  if (request.isTrial) {
    await replacedMember(cluster, request, where.addresses);
    return undefined;
  }
  const net = keyring.netWith(keyring.accepted.find(({ id }) => id === keyId));
  await cluster.addressBook.checkReachable(uuid, where.addresses, net);
  // A node that asks again, because a response was lost, has already replaced its predecessor.
  const isReplacement = request.replace && memberOf(cluster.members, uuid) === undefined;
  const replaces = isReplacement ? await replacedMember(cluster, request, where.addresses) : undefined;
  const command = { kind: "addNode", uuid, ...where, ...(replaces !== undefined && { replaces }) } as const;
  const { affected: node } = await cluster.coordinator.writeMeta(undefined, command);
  const { appliedIndex: index, members: nodes } = cluster.metaState;
  // A lagging member cannot return the current member list. Another member can, and the retry adds no second node.
  if (!nodes.some(({ id }) => id === node))
    throw new RingtideError("CONFIG_CHANGE_PENDING", `this node does not know yet that ${remote} is node ${node}`);
  return { formation: cluster.record, node, known: { index, nodes } };
}

function readPlace(json: string, remote: string): NodePlace {
  try {
    const { location, ...addresses } = JSON.parse(json) as Record<string, unknown>;
    return v.parse(NODE_PLACE, { addresses, ...(location !== undefined && { location }) });
  } catch (cause) {
    throw new RingtideError("FRAME_MALFORMED", `${remote} asked to join without its addresses`, { cause });
  }
}

/** Returns the member that the new node replaces. Throws unless it is certain which one, and the cluster can spare it. */
async function replacedMember(
  cluster: RunningCluster,
  request: JoinRequest,
  addresses: NodeAddresses,
): Promise<NodeId> {
  const statuses = await cluster.clusterStatus();
  const { table, clusterVersion } = cluster.metaState;
  const facts = { nodes: cluster.members, groups: table.groups, clusterVersion, statuses };
  const owners = cluster.addressBook.ownersOf(addresses);
  const { id } = namedMember(facts, request) ?? memberAt(facts, owners, addresses);
  if (statuses.get(id) !== undefined)
    throw new RingtideError("NODE_NOT_LOST", `node ${id} is not lost: it responds, so it was not replaced`);
  const other = owners.find((owner) => owner.id !== id && owner.isLost !== true);
  if (other !== undefined)
    throw new RingtideError(
      "ADDRESS_IN_USE",
      `node ${other.id} was last seen at ${addressText(addresses)}, so node ${id} cannot be replaced there: start node ${other.id} at its new address first, or give this node another address`,
    );
  requireDispensable(facts, id);
  const heldVersion = cluster.peers.livenessOf(id)?.heldVersion;
  if (request.heldVersion !== heldVersion) requireOtherHolder(facts, id, heldVersion);
  return id;
}

/** Returns the member that a stale data directory or the operator names, if any. */
function namedMember({ nodes }: MemberFacts, { replacedNode, replacedUuid }: JoinRequest): NodeRecord | undefined {
  if (replacedUuid === "" && replacedNode === 0) return undefined;
  const found = replacedUuid === "" ? nodes.find(({ id }) => id === replacedNode) : memberOf(nodes, replacedUuid);
  if (found === undefined)
    throw new RingtideError(
      "NODE_UNKNOWN",
      replacedUuid === ""
        ? `the cluster has no node ${replacedNode}: nodetool status lists the ids`
        : "the node of this data directory is no longer a member: add the node without --replace, with an empty data directory",
    );
  if (replacedNode !== 0 && replacedNode !== found.id)
    throw new RingtideError(
      "CONFIG_CONFLICT",
      `this data directory is a stale copy of node ${found.id}, so it cannot replace node ${replacedNode}`,
    );
  return found;
}

/**
 * Returns the member at the new node's address. Machines can get each other's addresses while they are off, so the
 * address identifies a member only if no other one is missing.
 */
function memberAt(
  { nodes, statuses }: MemberFacts,
  owners: readonly NodeRecord[],
  addresses: NodeAddresses,
): NodeRecord {
  const text = addressText(addresses);
  // A fenced node is lost before it is replaced.
  const found = owners.find(({ isLost }) => isLost !== true) ?? owners.at(-1);
  if (found === undefined)
    throw new RingtideError(
      "NODE_UNKNOWN",
      `no member has the address ${text}: name the lost node with --replace-node ID, or add the node without --replace`,
    );
  const other = nodes.find(
    ({ id, isLost, isLeaving }) => id !== found.id && statuses.get(id) === undefined && !(isLost && isLeaving),
  );
  // Replacing a fenced node by mistake takes nothing away.
  if (other === undefined || found.isLost === true) return found;
  throw new RingtideError(
    "MOVE_PENDING",
    `node ${found.id} was last seen at ${text}, but node ${other.id} does not respond either, and their addresses may have changed. Start the node that still has its data directory, or name the lost one with --replace-node ID`,
  );
}
