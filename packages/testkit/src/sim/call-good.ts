import { replicaIn, stateDifference } from "@ringtide/cluster";
import type { NodeId } from "@ringtide/common";
import type { DifferenceCheck } from "./checks/difference-check.ts";
import type { SimCluster } from "./sim-cluster.ts";

const LOOK_MS = 10_000;

/**
 * Does what a person has to do when two replicas differ and the third one waits for the state of one of them: says which node
 * is good. Returns a function that ends this.
 */
export function callGood(cluster: SimCluster, differences: DifferenceCheck, say: (line: string) => void): () => void {
  const { owner } = cluster.world.network;
  let isOver = false;
  const look = async () => {
    const { open } = differences;
    const found = cluster.nodes.find(({ node }) => node !== undefined)?.node?.cluster;
    if (open === undefined || found === undefined) return;
    const { group } = open;
    const nodes = found.metaState.membersOf(group);
    const statuses = await found.clusterStatus();
    const appliedAt = (id: NodeId) => replicaIn(statuses.get(id), group)?.appliedIndex ?? 0;
    // One that is far behind has no state to give.
    const [from] = nodes.filter((id) => !differences.carries(id)).sort((a, b) => appliedAt(b) - appliedAt(a));
    if (stateDifference(statuses, group, nodes)?.hasMajority !== false || from === undefined) return;
    say(`node ${from} is called good, because nobody else can tell`);
    differences.decide(group);
    await found.jobs.begin({ kind: "partial", nodes, groups: [group], from });
  };
  const next = () =>
    owner.after(LOOK_MS, "a person looks", () => {
      if (isOver) return;
      look().catch((error: unknown) => say(`nobody is called good yet: ${String(error)}`));
      next();
    });
  next();
  return () => {
    isOver = true;
  };
}
