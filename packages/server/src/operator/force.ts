import { lostGroups, type RunningCluster } from "@ringtide/cluster";
import type { ForceReport } from "@ringtide/proto";

/** Lets groups that lost their majority continue with the remaining replicas. With `isTrial`, only reports. */
export async function forceQuorum(cluster: RunningCluster, isTrial: boolean): Promise<ForceReport> {
  const statuses = await cluster.clusterStatus();
  const lost = lostGroups(statuses);
  if (!isTrial) await cluster.force(lost);
  const sources = lost.length === 0 ? [] : Array.from(cluster.metaState.sources.values());
  return {
    senders: Array.from(new Set(sources.map(({ clusterName }) => clusterName))),
    silent: cluster.members.flatMap(({ id }) => (statuses.get(id) === undefined ? [id] : [])),
    groups: lost.map(({ name, node, lastIndex, lost: voters }) => ({ group: name, node, lastIndex, lost: voters })),
  };
}
