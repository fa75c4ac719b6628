import { type NodeStatus, replicaIn, stateDifference } from "@ringtide/cluster";
import type { GroupNumber, NodeId } from "@ringtide/common";
import type { DifferenceCheck } from "./checks/difference-check.ts";
import type { SimCluster } from "./sim-cluster.ts";

const LOOK_MS = 10_000;

type Statuses = ReadonlyMap<NodeId, NodeStatus | undefined>;

/**
 * Acts as the operator when two replicas differ and the third is waiting for a snapshot from one of them: orders a
 * repair that names the good node. Returns a function that stops this.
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
    const order = orderFor(statuses, group, nodes, (id) => !differences.carries(id));
    if (order === undefined) return;
    say(`node ${order.from} is called good, because nobody else can tell`);
    differences.decide(group);
    await found.jobs.begin({ ...order, groups: [group] });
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

/** Returns the repair that an operator must order, or undefined while the nodes can recover automatically. */
function orderFor(statuses: Statuses, group: GroupNumber, nodes: readonly NodeId[], isRight: (id: NodeId) => boolean) {
  const replicaOf = (id: NodeId) => replicaIn(statuses.get(id), group);
  // A replica that is far behind cannot be the source of a repair.
  const furthestFirst = nodes.toSorted((a, b) => (replicaOf(b)?.appliedIndex ?? 0) - (replicaOf(a)?.appliedIndex ?? 0));
  const [right, ...otherRight] = furthestFirst.filter(isRight);
  const [from = 0] = furthestFirst;
  if (right === undefined) return undefined;
  const difference = stateDifference(statuses, group, nodes);
  if (difference?.hasMajority === false) return { kind: "partial", nodes, from: right } as const;
  if (difference !== undefined || nodes.length <= 2) return undefined;
  const needsSnapshot = (id: NodeId) =>
    (replicaOf(id)?.lastIndex ?? Number.POSITIVE_INFINITY) + 1 < (replicaOf(from)?.firstIndex ?? 0);
  // The difference has spread, and the last correct replica no longer shares a checkpoint with the others.
  if (otherRight.length === 0 && needsSnapshot(right)) return { kind: "full", nodes: [right], from } as const;
  // The wrong replica needs a snapshot, and the others may just be copies of each other: see docs/failures.md.
  const wrong = nodes.find((id) => !isRight(id) && needsSnapshot(id));
  const areCopies = nodes.some((id) => replicaOf(id)?.gaveUncompared === true);
  return wrong !== undefined && areCopies ? ({ kind: "full", nodes: [wrong], from: right } as const) : undefined;
}
