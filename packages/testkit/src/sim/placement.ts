import { groupName, META_GROUP, type NodeId } from "@ringtide/common";
import type { SimCluster } from "./sim-cluster.ts";

type Running = NonNullable<SimCluster["nodes"][number]["node"]>["cluster"];

function runningIn({ nodes }: SimCluster): readonly Running[] {
  return nodes.flatMap(({ node }) => (node === undefined ? [] : [node.cluster]));
}

/** True when no running node knows of a group that moves, or of a node that leaves. */
function hasNoMoves(cluster: SimCluster): boolean {
  return runningIn(cluster).every(
    ({ metaState: { plan, table } }) =>
      table.groups.every(({ wanted }) => wanted === undefined) && plan.nodes.every(({ isLeaving }) => !isLeaving),
  );
}

/**
 * True if all nodes run, list exactly each other as members, and know of no move. Checking for moves alone is not
 * enough: a node that has just started still has the plan from its checkpoint.
 */
export function hasSettledMembers(cluster: SimCluster): boolean {
  const running = runningIn(cluster);
  const ids = running.map(({ self }) => self);
  const membersAt = ({ metaState }: Running) => metaState.plan.nodes.map(({ id }) => id);
  return (
    running.length === cluster.nodes.length &&
    running.every((node) => areSame(membersAt(node), ids)) &&
    hasNoMoves(cluster)
  );
}

/** True if every running node lists this one as a member that is not leaving. */
export function stays(cluster: SimCluster, node: NodeId): boolean {
  return runningIn(cluster).every(({ metaState: { plan } }) =>
    plan.nodes.some(({ id, isLeaving }) => id === node && isLeaving !== true),
  );
}

/** True when the cluster has more nodes than at first, as far as any running node knows. Its groups then split. */
export function hasGrown(cluster: SimCluster): boolean {
  return runningIn(cluster).some(({ metaState: { plan }, record }) => plan.nodes.length > record.members.length);
}

/** The number of groups that still have to split, as far as any running node knows. */
export function splitsToCome(cluster: SimCluster): number {
  return Math.max(0, ...runningIn(cluster).map(({ metaState: { table } }) => table.splitting.length));
}

/**
 * Checks the placement of a cluster at rest: nothing is moving, each group has replicas on exactly the planned nodes,
 * all but the meta group's learners vote, and replica counts per node differ by at most one. Returns any problem.
 */
export function misplaced(cluster: SimCluster): string | undefined {
  const down = cluster.nodes.find(({ state }) => state !== "runs");
  if (down !== undefined) return `${down.name} is not running`;
  const running = runningIn(cluster);
  const [first] = running;
  if (first === undefined) return "there is no node";
  if (!hasNoMoves(cluster)) return `a move is still in progress: ${JSON.stringify(first.metaState.table.groups)}`;
  const { plan, table } = first.metaState;
  const ids = running.map(({ self }) => self);
  const members = plan.nodes.map(({ id }) => id);
  if (!areSame(ids, members)) return `nodes ${ids} run, the members are ${members}`;
  const metaProblem = misplacedMetaVoters(first, running);
  if (metaProblem !== undefined) return metaProblem;
  for (const { group, members: wanted } of table.groups) {
    const holders = running.filter((node) => node.replica(group) !== undefined);
    const found = holders.map(({ self }) => self);
    if (!areSame(found, wanted)) return `${groupName(group)} has replicas on ${found}, and should be on ${wanted}`;
    for (const node of holders) {
      const { voters = [] } = node.replica(group)?.raft.status().configuration ?? {};
      if (!areSame(voters, wanted))
        return `${groupName(group)} has the voters ${voters} on node ${node.self}, and should have ${wanted}`;
    }
  }
  const loads = members.map((id) => table.groups.filter((group) => group.members.includes(id)).length);
  return Math.max(...loads) - Math.min(...loads) > 1 ? `nodes ${members} have ${loads} replicas` : undefined;
}

/** Checks that all nodes know the same voters, that their number is right, and that all other nodes are learners. */
function misplacedMetaVoters(first: Running, running: readonly Running[]): string | undefined {
  const ids = running.map(({ self }) => self);
  const counts = metaVoterCounts(first);
  for (const node of running) {
    const { voters = [], learners = [] } = node.replica(META_GROUP)?.raft.status().configuration ?? {};
    if (
      !counts.includes(voters.length) ||
      !areSame(voters, first.metaVoters) ||
      !areSame([...voters, ...learners], ids)
    )
      return `meta has the voters ${voters} and the learners ${learners} on node ${node.self}, and should have the same ${counts.join(" or ")} voters on all of ${ids}`;
  }
  return undefined;
}

function metaVoterCounts({ metaState }: Running): readonly number[] {
  const { nodes, replicas } = metaState.plan;
  if (nodes.length <= Math.max(3, replicas)) return [nodes.length];
  if (replicas > 3) return [replicas % 2 === 0 ? replicas + 1 : replicas];
  if (nodes.length === 4) return [3];
  return nodes.some(({ location }) => location !== undefined) ? [3, 5] : [5];
}

function areSame(some: readonly NodeId[], others: readonly NodeId[]): boolean {
  return some.length === others.length && some.every((id) => others.includes(id));
}
