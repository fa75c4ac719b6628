import { type ClusterApi, replicaIn } from "@ringtide/cluster";
import { META_GROUP, type NodeId, RingtideError, sleep } from "@ringtide/common";

const POLL_MS = 20;

/** Waits until all live nodes have applied an entry of the meta group. `done` describes the entry for the error. */
export async function knownEverywhere(cluster: ClusterApi, index: number, done: string): Promise<void> {
  const deadline = cluster.coordinator.writeDeadline();
  for (let behind = await nodesBehind(cluster, index); behind.length > 0; behind = await nodesBehind(cluster, index)) {
    if (deadline.isOver)
      throw new RingtideError(
        "WRITE_TIMEOUT",
        `${done}, but node ${behind.join(", ")} has not applied that yet: see nodetool status`,
      );
    await sleep(deadline.clock, POLL_MS);
  }
}

/** Returns the live nodes that have not applied this entry of the meta group. */
async function nodesBehind(cluster: ClusterApi, index: number): Promise<readonly NodeId[]> {
  return Array.from(await cluster.clusterStatus()).flatMap(([node, status]) => {
    if (status === undefined) return cluster.coordinator.isAlive(node) ? [node] : [];
    return (replicaIn(status, META_GROUP)?.appliedIndex ?? 0) < index ? [node] : [];
  });
}
