import { type ClusterFront, replicaIn, requireFeature } from "@ringtide/cluster";
import { knows, META_GROUP, type NodeId, type RequestId, RingtideError, sleep } from "@ringtide/common";
import type { Statement } from "@ringtide/sql";

const POLL_MS = 20;

/** SET SYSTEM TO READONLY and WRITABLE. Returns once all living nodes know it: 1, or 0 when it was so before. */
export async function setMode(
  cluster: ClusterFront,
  request: RequestId | undefined,
  { isReadOnly, isLocal }: Extract<Statement, { kind: "setMode" }>,
): Promise<number> {
  const { metaState, coordinator } = cluster;
  if (isReadOnly && isLocal && metaState.members.length > 1)
    throw new RingtideError(
      "UNSUPPORTED",
      "one node cannot be read-only by itself: leave out ON LOCAL for the whole cluster, or use nodetool drain",
    );
  if (!knows(metaState, "mode")) await coordinator.catchUpMetaForWrite();
  // A cluster with older nodes always takes writes.
  if (!isReadOnly && !knows(metaState, "mode")) return 0;
  await requireFeature(cluster, "mode", "the cluster can be made read-only");
  const { index, affected } = await coordinator.writeMeta(request, { kind: "setMode", isReadOnly });
  const deadline = coordinator.writeDeadline();
  for (let behind = await nodesBehind(cluster, index); behind.length > 0; behind = await nodesBehind(cluster, index)) {
    if (deadline.isOver)
      throw new RingtideError(
        "WRITE_TIMEOUT",
        `the cluster is ${isReadOnly ? "read-only" : "writable"}, but node ${behind.join(", ")} does not know it yet: repeat the statement`,
      );
    await sleep(deadline.clock, POLL_MS);
  }
  return affected;
}

/** The living nodes that have not applied this entry of the meta group. */
async function nodesBehind(cluster: ClusterFront, index: number): Promise<readonly NodeId[]> {
  return Array.from(await cluster.clusterStatus()).flatMap(([node, status]) => {
    if (status === undefined) return cluster.coordinator.isAlive(node) ? [node] : [];
    return (replicaIn(status, META_GROUP)?.appliedIndex ?? 0) < index ? [node] : [];
  });
}
