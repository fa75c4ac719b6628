import { RingtideError } from "@ringtide/common";
import { decodeMessage, JoinRequest } from "@ringtide/proto";
import * as v from "valibot";
import { addressText, type NodeAddresses } from "../base/members.ts";
import type { JoinResponse } from "../formation/join.ts";
import { checkAgreement, type SelfDescription } from "../formation/seed-formation.ts";
import { NODE_PLACE, type NodePlace } from "../meta/plan-command.ts";
import type { RunningCluster } from "./running-cluster.ts";

/**
 * Handles a node's request to join the cluster. Throws CONFIG_MISMATCH or CLUSTER_MISMATCH if its configuration is
 * incompatible, ADDRESS_IN_USE if a member has its address, NET_UNREACHABLE if it does not respond at that address, and
 * CONFIG_CHANGE_PENDING if it should retry at another member.
 */
export async function admitNode(
  cluster: RunningCluster,
  self: SelfDescription,
  bytes: Uint8Array,
  remote: string,
): Promise<JoinResponse> {
  const request = decodeMessage(JoinRequest, bytes, `join request of ${remote}`);
  const where = readPlace(request.addresses, remote);
  const { hello } = request;
  if (hello === null) throw new RingtideError("FRAME_MALFORMED", `${remote} asked to join without identifying itself`);
  checkAgreement(self, hello, addressText(where.addresses), true);
  const uuid = hello.nodeUuid;
  await cluster.addressBook.checkReachable(uuid, where.addresses);
  const replaces = request.replace ? memberAt(cluster, where.addresses) : undefined;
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

/** Returns the member that the new node replaces. Throws NODE_UNKNOWN if no member has its addresses. */
function memberAt(cluster: RunningCluster, addresses: NodeAddresses): number {
  const text = addressText(addresses);
  const there = cluster.addressBook.ownersOf(addresses);
  const notLost = there.filter(({ isLost }) => isLost !== true);
  if (notLost.length > 1)
    throw new RingtideError(
      "ADDRESS_IN_USE",
      `nodes ${notLost.map(({ id }) => id).join(" and ")} were last seen at ${text}, so it is unclear which one to replace: start the one that still has its data directory first`,
    );
  // A fenced node is lost before it is replaced.
  const found = notLost[0] ?? there.at(-1);
  if (found !== undefined) return found.id;
  throw new RingtideError(
    "NODE_UNKNOWN",
    `no member has the address ${text}: add the node without --replace. If the lost node had another address, remove it afterward with nodetool remove`,
  );
}
