import type { RunningCluster } from "@ringtide/cluster";

/** Returns the node's data directories after the first, which has the node's identity. */
export function otherDirectoriesOf(cluster: RunningCluster): readonly string[] {
  const { disks = [] } = cluster.localStatus();
  return disks.slice(1).map(({ directory }) => directory);
}
