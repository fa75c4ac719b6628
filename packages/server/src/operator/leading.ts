import { duePlacements, type RunningCluster } from "@ringtide/cluster";
import { assert, type GroupNumber, groupName, META_GROUP, type NodeId, RingtideError } from "@ringtide/common";
import type { Changed, DrainReport } from "@ringtide/proto";
import { collectFacts, groupNamed } from "./facts.ts";

/** Makes this node hand off its leaderships, or, if `drains` is false, accept leaderships again. */
export async function drain(cluster: RunningCluster, drains: boolean): Promise<DrainReport> {
  if (drains) await cluster.drain();
  else cluster.undrain();
  const led = cluster.localStatus().replicas.filter(({ role }) => role === "leader");
  return { node: cluster.self, leads: led.map(({ name }) => name) };
}

/**
 * Makes a node the preferred leader of a group, so that the current leader hands over to it. Fails if automatic
 * placement would immediately undo the change.
 */
export async function lead(cluster: RunningCluster, name: string, node: NodeId): Promise<Changed> {
  if (name === groupName(META_GROUP)) return leadMeta(cluster, node);
  const facts = await collectFacts(cluster);
  const plan = groupNamed(facts, name);
  const { group, members, wanted = members } = plan;
  requireFit(group, wanted, node);
  requireLeaderSite(cluster, wanted, node);
  if (plan.home === node) return { changed: false };
  const groups = facts.groups.map((one) => (one === plan ? { ...one, home: node } : one));
  const due = duePlacements({ ...facts, groups }, facts.statuses).find((placement) => placement.group === group);
  if (!facts.isPaused && due !== undefined && due.home !== node)
    throw new RingtideError(
      "MOVE_PENDING",
      "leaders are balanced automatically while replicas are moving: wait until nodetool moves shows none, or run nodetool moves --pause",
    );
  const { affected } = await cluster.coordinator.writeMeta(undefined, { kind: "moveGroup", group, home: node, wanted });
  return { changed: affected > 0 };
}

/** The meta group has no preferred leader, so leadership is transferred directly. A learner first becomes a voter. */
function leadMeta(cluster: RunningCluster, node: NodeId): Changed {
  const raft = cluster.replica(META_GROUP)?.raft;
  assert(raft !== undefined, "every node has a replica of the meta group");
  const { role, leader, configuration } = raft.status();
  const members = [...configuration.voters, ...configuration.learners];
  requireFit(META_GROUP, members, node);
  requireLeaderSite(cluster, members, node);
  if (leader === node) return { changed: false };
  if (role !== "leader")
    throw new RingtideError(
      "NOT_LEADER",
      `only the leader of the meta group can transfer its leadership: send the command to node ${leader}`,
    );
  cluster.membersTask.transferMetaLeadership(raft, node);
  return { changed: true };
}

function requireLeaderSite({ metaState }: RunningCluster, members: readonly NodeId[], node: NodeId): void {
  const eligible = members.filter((member) => metaState.isInLeaderSite(member));
  if (eligible.length === 0 || eligible.includes(node)) return;
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `node ${node} is not in a leader site: choose one of ${eligible.join(", ")}, or change nodetool leader-sites`,
  );
}

function requireFit(group: GroupNumber, members: readonly NodeId[], node: NodeId): void {
  if (members.includes(node)) return;
  throw new RingtideError(
    "NOT_A_VOTER",
    `node ${node} has no replica of ${groupName(group)}: choose one of ${members.join(", ")}`,
  );
}
