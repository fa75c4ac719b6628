import {
  canImproveSpread,
  type DataGroupPlan,
  differenceText,
  duePlacements,
  type NodeRecord,
  placeOf,
  type ReplicaStatus,
  stateDifference,
  votingMembers,
} from "@ringtide/cluster";
import { type GroupNumber, groupName, listed, type NodeId } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import { nodetool, startCommand } from "./commands.ts";
import { allGroups, type ClusterFacts, type Evidence, leaderOf, replicaOf, replicasOf } from "./facts.ts";

type Group = Pick<DataGroupPlan, "group" | "members">;

export function groupProblems(evidence: Evidence): readonly Problem[] {
  return [
    ...allGroups(evidence).flatMap((group) => [
      ...leaderProblems(evidence, group),
      ...stateProblems(evidence, group),
      ...group.members.flatMap((node) => replicaProblems(evidence, group.group, node)),
    ]),
    ...restingGroups(evidence).flatMap((group) => placeProblems(evidence, group)),
  ];
}

/** Returns the data groups that are not moving and have no move due. */
function restingGroups(evidence: Evidence): readonly Group[] {
  const { groups, statuses, isPaused } = evidence;
  const due = isPaused ? [] : duePlacements(evidence, statuses);
  return groups.filter(({ group, wanted }) => wanted === undefined && !due.some((one) => one.group === group));
}

export function lacksLeader(evidence: Evidence, group: GroupNumber): boolean {
  return leaderOf(evidence, group) === 0 && evidence.forming?.includes(group) !== true;
}

function leaderProblems(evidence: Evidence, group: Group): readonly Problem[] {
  if (!lacksLeader(evidence, group.group) || lacksMajority(evidence, group)) return [];
  return [
    {
      problem: "no-leader",
      text: `${groupName(group.group)} has no leader and cannot accept writes`,
      advice: "an election takes a few seconds. If it takes longer, check the network between the group's nodes",
      commands: [nodetool(evidence, "status")],
    },
  ];
}

/** Returns the voters that do not respond, or whose replica does not run. */
function absentIn(evidence: Evidence, plan: Group): readonly NodeId[] {
  const voters = votingMembers(evidence.statuses, plan);
  return voters.filter((id) => (replicaOf(evidence, plan.group, id)?.stopped ?? "down") !== "");
}

/** Returns the voters whose replica runs, but may not vote before a leader has repaired its log. */
function distrustedIn(evidence: Evidence, plan: Group): readonly NodeId[] {
  return votingMembers(evidence.statuses, plan).filter((id) => {
    const replica = replicaOf(evidence, plan.group, id);
    return replica?.stopped === "" && replica.mayVote === false;
  });
}

/** Applies to a group without a leader. */
function lacksMajority(evidence: Evidence, group: Group): boolean {
  const unable = absentIn(evidence, group).length + distrustedIn(evidence, group).length;
  return unable >= votingMembers(evidence.statuses, group).length / 2;
}

/** The maximum number of groups that a message lists. */
const NAMED_GROUPS = 5;

/** Reports all groups without a majority as one problem, since starting the same nodes helps them all. */
export function majorityProblems(evidence: Evidence): readonly Problem[] {
  const all = allGroups(evidence);
  const groups = all.filter((group) => lacksLeader(evidence, group.group) && lacksMajority(evidence, group));
  if (groups.length === 0) return [];
  const absentIds = new Set(groups.flatMap((group) => absentIn(evidence, group)));
  const absent = evidence.nodes.filter(({ id, isLost }) => absentIds.has(id) && isLost !== true);
  const isDown = ({ id }: NodeRecord) => evidence.statuses.get(id) === undefined;
  const steps = Array.from(
    Map.groupBy(absent, (node) => (isDown(node) ? "start" : "restart")),
    ([verb, nodes]) => `${verb} ${nodes.map(({ id, addresses }) => `node ${id} on ${addresses.host}`).join(", ")}`,
  );
  const distrusted = Array.from(new Set(groups.flatMap((group) => distrustedIn(evidence, group))));
  if (distrusted.length > 0)
    steps.push(`the logs of ${distrusted.length === 1 ? "node" : "nodes"} ${distrusted.join(", ")} lack entries`);
  const needsForce = absent.length === 0 && distrusted.length > 0;
  const names = listed(
    groups.map(({ group }) => groupName(group)),
    NAMED_GROUPS,
  );
  const subject = groups.length === all.length ? "the cluster has" : `${names} ${groups.length === 1 ? "has" : "have"}`;
  const starts = absent.filter(isDown).map(({ id }) => startCommand(evidence, id));
  return [
    {
      problem: "no-leader",
      text: `${subject} no majority and cannot accept writes${steps.length > 0 ? `: ${steps.join("; ")}` : ""}`,
      advice: needsForce
        ? "a replica that lacks entries may not vote, and gets them back only from a leader. To continue without them, run: nodetool force-quorum"
        : "writes resume once a majority of each group's nodes is running. Only if the missing nodes are permanently lost, run: nodetool force-quorum",
      commands: starts.length > 0 ? starts : [nodetool(evidence, needsForce ? "force-quorum" : "status")],
    },
  ];
}

function stateProblems(evidence: Evidence, { group, members }: Group): readonly Problem[] {
  const { statuses } = evidence;
  const difference = stateDifference(statuses, group, members);
  if (difference === undefined) return [];
  const { since, parties, hasMajority } = difference;
  const versions = parties.flat().map((id) => `${statuses.get(id)?.version ?? "unknown"} on node ${id}`);
  return [
    {
      problem: "state-differs",
      text: `replicas of ${groupName(group)} applied the same log but diverged at entry ${since} or earlier: ${differenceText(difference)}`,
      advice: `${hasMajority ? "the minority is rebuilt from the majority automatically" : "keep all data directories. Once you know which node is correct, rebuild the others from it: nodetool repair --from NODE"}. File a bug report with these versions: ${versions.join(", ")}`,
      commands: [nodetool(evidence, "verify")],
    },
  ];
}

function replicaProblems(evidence: Evidence, group: GroupNumber, node: NodeId): readonly Problem[] {
  const now = replicaOf(evidence, group, node);
  const earlier = replicaOf({ statuses: evidence.earlier }, group, node);
  const name = groupName(group);
  if (now === undefined) return [];
  if (now.stopped !== "")
    return [
      {
        problem: "replica-stopped",
        text: `the replica of ${name} on node ${node} has stopped: ${now.stopped}`,
        advice: `restart node ${node}. If the replica stops again, save the node's log and file a bug report`,
        commands: [nodetool(evidence, "status")],
      },
    ];
  if (earlier === undefined) return [];
  const problems: Problem[] = [];
  if ((now.damagedFiles ?? 0) > 0 && (earlier.damagedFiles ?? 0) > 0)
    problems.push({
      problem: "files-damaged",
      text: `${now.damagedFiles} data files of ${name} on node ${node} are damaged`,
      advice:
        "they are fetched again from other replicas, which must be running. Check the disk. If no node has an intact copy of a file, nodetool repair --accept-loss FILE lists the lost rows and continues without them",
      commands: [nodetool(evidence, "verify")],
    });
  if (leaderOf(evidence, group) !== 0 && standsStill(evidence, now, earlier))
    problems.push({
      problem: "replica-behind",
      text: `the replica of ${name} on node ${node} is not catching up: it is ${behindOf(evidence, now)} entries behind`,
      advice: `check the log of node ${node}, its free disk space, and its connection to the leader, node ${leaderOf(evidence, group)}`,
      commands: [nodetool(evidence, "status --full")],
    });
  return problems;
}

/** Returns the nodes with a replica that is a problem if a later sample shows no change. */
export function suspectNodes(facts: ClusterFacts): readonly NodeId[] {
  const isSuspect = (replica: ReplicaStatus) =>
    (replica.damagedFiles ?? 0) > 0 || (leaderOf(facts, replica.group) !== 0 && standsStill(facts, replica, replica));
  return Array.from(facts.statuses).flatMap(([node, status]) => (status?.replicas.some(isSuspect) ? [node] : []));
}

/** Under load, replicas are often a few entries behind. */
const MANY_ENTRIES = 1000;

function behindOf(evidence: ClusterFacts, { group, appliedIndex }: ReplicaStatus): number {
  return Math.max(...replicasOf(evidence, group).map(({ commitIndex }) => commitIndex)) - appliedIndex;
}

/** True if the replica is far behind, or behind and not serving, and has made no progress since the earlier sample. */
function standsStill(evidence: ClusterFacts, now: ReplicaStatus, earlier: ReplicaStatus): boolean {
  const behind = behindOf(evidence, now);
  if (behind === 0 || (now.serves && behind < MANY_ENTRIES)) return false;
  // The index decreases if the node has restarted between the samples.
  if (now.appliedIndex !== earlier.appliedIndex) return false;
  return now.incoming === undefined || now.incoming.idleMs > LONG_IDLE_MS;
}

/** A snapshot transfer that receives nothing for longer than this counts as stuck. */
export const LONG_IDLE_MS = 10_000;

function placeProblems(evidence: Evidence, { group, members }: Group): readonly Problem[] {
  const { nodes, replicas } = evidence;
  const name = groupName(group);
  const staying = nodes.filter(({ isLeaving }) => isLeaving !== true);
  const held = nodes.filter(({ id, isLost }) => members.includes(id) && isLost !== true);
  if (held.length < replicas)
    return [
      {
        problem: "too-few-replicas",
        text: `${name} has ${held.length} of ${replicas} replicas`,
        advice:
          staying.length < replicas
            ? `add ${replicas - staying.length} nodes, or lower the replication factor: nodetool replicas ${staying.length}`
            : "a running node with free disk space and no replica of this group is needed. nodetool moves shows what is planned",
        commands: [staying.length < replicas ? "sbin/add-node.sh --help" : nodetool(evidence, "moves")],
      },
    ];
  if (!canSpreadBetter(held, staying)) return [];
  return [
    {
      problem: "same-place",
      text: `replicas of ${name} share a site, rack or machine and could fail together: nodes ${members.join(", ")}`,
      advice:
        "make sure that nodes in other locations are running and have room for the group's files and series; a replica then moves there automatically",
      commands: [nodetool(evidence, "status")],
    },
  ];
}

/** Replicas that share a location are no problem if the cluster has no better nodes for them, as with two sites. */
function canSpreadBetter(held: readonly NodeRecord[], all: readonly NodeRecord[]): boolean {
  const others = all.filter((node) => node.isLost !== true && !held.includes(node));
  return canImproveSpread(held.map(placeOf), others.map(placeOf));
}
