import { type Feature, type NodeId, supports, upgradeRequired, VERSION } from "@ringtide/common";
import type { NodeStatus } from "./status.ts";

interface Asked {
  readonly metaState: { readonly clusterVersion: number };
  clusterStatus(): Promise<ReadonlyMap<NodeId, NodeStatus | undefined>>;
}

/**
 * Throws UNSUPPORTED, naming the nodes that block the feature, unless all members support it. `what` starts the
 * message, for example "rows can be exported".
 */
export async function requireFeature(cluster: Asked, feature: Feature, what: string): Promise<void> {
  if (supports(cluster.metaState, feature)) return;
  const statuses = await cluster.clusterStatus();
  if (supports(cluster.metaState, feature)) return;
  const others = Array.from(statuses).flatMap(([node, status]) => {
    if (status === undefined) return [`node ${node} does not answer`];
    if (status.heldVersion !== undefined) return [`node ${node} holds the upgrade with hold_upgrade_at`];
    return status.version === VERSION ? [] : [`node ${node} runs ${status.version}`];
  });
  const reason = others.length > 0 ? others.join(", ") : "all nodes have it, and the cluster will enable it shortly";
  throw upgradeRequired(feature, what, reason);
}
