import { knows, type NodeId, RingtideError, VERSION } from "@ringtide/common";
import type { NodeStatus } from "./status.ts";

interface Asked {
  readonly metaState: { readonly clusterVersion: number };
  clusterStatus(): Promise<ReadonlyMap<NodeId, NodeStatus | undefined>>;
}

/** UNSUPPORTED, with the nodes that are in the way, until all members know the feature. `what`: "rows can be exported". */
export async function requireFeature(
  cluster: Asked,
  feature: Parameters<typeof knows>[1],
  what: string,
): Promise<void> {
  if (knows(cluster.metaState, feature)) return;
  const statuses = await cluster.clusterStatus();
  if (knows(cluster.metaState, feature)) return;
  const others = Array.from(statuses).flatMap(([node, status]) => {
    if (status === undefined) return [`node ${node} does not answer`];
    return status.version === VERSION ? [] : [`node ${node} runs ${status.version ?? "0.1.0"}`];
  });
  const reason = others.length > 0 ? others.join(", ") : "they have, and agree on that in a moment";
  throw new RingtideError("UNSUPPORTED", `${what} once all nodes have version ${VERSION}: ${reason}`);
}
