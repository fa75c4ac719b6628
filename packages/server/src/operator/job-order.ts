import { type DataGroupPlan, type RunningCluster, standingOf, stateDifference } from "@ringtide/cluster";
import { type GroupNumber, groupName, type NodeId, RingtideError } from "@ringtide/common";
import type { JobKind, JobOrder } from "@ringtide/proto";
import { type ClusterFacts, groupNamed, leaderOf, replicaOf } from "./facts.ts";
import { verifyReport } from "./verify.ts";

/** An operator's request for a verify or repair job, resolved to existing groups and nodes. */
export interface OrderedJob {
  readonly kind: JobKind;
  /** The groups that the job covers. Default: all. */
  readonly groups?: readonly GroupNumber[];
  readonly nodes: readonly NodeId[];
  readonly from?: NodeId;
  readonly allowsDamaged?: boolean;
  readonly bytesPerSecond?: number;
}

/** Resolves a job request, and rejects it if it cannot be carried out. */
export async function orderOf(cluster: RunningCluster, facts: ClusterFacts, request: JobOrder): Promise<OrderedJob> {
  const { kind, allowsDamaged = false, bytesPerSecond } = request;
  const node = optionalNode(facts, request.node);
  if (kind === "full" && node === undefined)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      "a full repair needs --node: the node whose replicas are rebuilt from scratch",
    );
  const from = optionalNode(facts, request.from);
  const groups = await groupsOf(cluster, facts, request);
  const holders = facts.groups
    .filter(({ group }) => groups?.includes(group) !== false)
    .flatMap(({ members }) => members);
  const nodes = [...new Set(holders)].sort((a, b) => a - b).filter((id) => node === undefined || id === node);
  if (nodes.length === 0)
    throw new RingtideError("NODE_UNKNOWN", `node ${String(node)} has no replica of these groups`);
  if (from !== undefined) requireGood(facts, groups, from, allowsDamaged);
  if (kind === "full" && node !== undefined) requireSources(facts, groups, node, from);
  return {
    kind,
    nodes,
    ...(groups !== undefined && { groups }),
    ...(from !== undefined && { from }),
    ...(allowsDamaged && { allowsDamaged }),
    ...(bytesPerSecond !== undefined && { bytesPerSecond }),
  };
}

function optionalNode({ nodes }: ClusterFacts, node: NodeId | undefined): NodeId | undefined {
  if (node === undefined) return undefined;
  if (nodes.some(({ id }) => id === node)) return node;
  throw new RingtideError(
    "NODE_UNKNOWN",
    `the cluster has no node ${node}; its nodes are ${nodes.map(({ id }) => id).join(", ")}`,
  );
}

/** Returns the selected groups, or undefined for all groups. */
async function groupsOf(
  cluster: RunningCluster,
  facts: ClusterFacts,
  { group: name, storageGroup }: JobOrder,
): Promise<readonly GroupNumber[] | undefined> {
  if (name !== undefined) return [groupNamed(facts, name).group];
  if (storageGroup === undefined) return undefined;
  const names = (await verifyReport(cluster, { storageGroup })).groups.map(({ group }) => group);
  if (names.length === 0)
    throw new RingtideError("PATH_NOT_FOUND", `database ${storageGroup} has no devices: there is nothing to read`);
  return facts.groups.map(({ group }) => group).filter((group) => names.includes(groupName(group)));
}

/** Returns those of the `meant` groups whose replicas diverged with no majority for any state. */
export function contestedIn(
  { groups, statuses }: Pick<ClusterFacts, "groups" | "statuses">,
  meant: readonly GroupNumber[] | undefined,
): readonly DataGroupPlan[] {
  return groups.filter(
    ({ group, members }) =>
      meant?.includes(group) !== false && stateDifference(statuses, group, members)?.hasMajority === false,
  );
}

/** Throws REPLICA_UNFIT unless other replicas may be rebuilt from the node `from`. */
function requireGood(
  facts: ClusterFacts,
  meant: readonly GroupNumber[] | undefined,
  from: NodeId,
  allowsDamaged: boolean,
): void {
  if (facts.statuses.get(from) === undefined)
    throw new RingtideError("REPLICA_UNFIT", `node ${from} does not respond: choose a running node`);
  const contested = contestedIn(facts, meant).map(({ group }) => group);
  for (const { group, members } of facts.groups) {
    if (meant?.includes(group) === false) continue;
    if (members.includes(from)) {
      requireWhole(facts, group, from, allowsDamaged);
      if (!contested.includes(group)) requireAgreeing(facts, { group, members }, from);
    } else if (meant !== undefined || contested.includes(group))
      throw new RingtideError(
        "REPLICA_UNFIT",
        `node ${from} has no replica of ${groupName(group)}: choose one of ${members.join(", ")}`,
      );
  }
}

function requireWhole(facts: ClusterFacts, group: GroupNumber, node: NodeId, allowsDamaged: boolean): void {
  const { damagedFiles = 0, serves = false, lastIndex = 0 } = replicaOf(facts, group, node) ?? {};
  const unfit = (state: string) =>
    new RingtideError("REPLICA_UNFIT", `the replica of ${groupName(group)} on node ${node} ${state}`);
  if (damagedFiles > 0 && !allowsDamaged)
    throw unfit(
      "is itself damaged: wait for its repair, or add --allow-damaged if no correct replica has the files intact",
    );
  const leader = replicaOf(facts, group, leaderOf(facts, group));
  if (lastIndex + 1 < (leader?.firstIndex ?? 0))
    throw unfit("is so far behind that it needs a snapshot itself: choose another node");
  // A new leader serves only once it has a majority, which may be waiting for this repair.
  if (!serves && leaderOf(facts, group) !== node) throw unfit("is not serving");
}

/** Rejects a source in the minority. One more copy of its state could make it the majority and overwrite the rest. */
function requireAgreeing(
  facts: ClusterFacts,
  { group, members }: Pick<DataGroupPlan, "group" | "members">,
  node: NodeId,
): void {
  const isOut = replicaOf(facts, group, node)?.differs !== undefined;
  if (isOut || standingOf(node, facts.statuses, group, members).is === "differs")
    throw new RingtideError(
      "REPLICA_UNFIT",
      `the replica of ${groupName(group)} on node ${node} diverged from the majority: choose another node`,
    );
}

/** Throws REPLICA_UNFIT unless every selected replica of `node` can be rebuilt from other nodes. */
function requireSources(
  facts: ClusterFacts,
  meant: readonly GroupNumber[] | undefined,
  node: NodeId,
  from: NodeId | undefined,
): void {
  if (facts.statuses.get(node) === undefined)
    throw new RingtideError("REPLICA_UNFIT", `node ${node} does not respond: start it first`);
  if (from === node) throw new RingtideError("REPLICA_UNFIT", `node ${node} cannot be repaired from itself`);
  for (const { group, members } of facts.groups) {
    if (!members.includes(node) || meant?.includes(group) === false) continue;
    if (from === undefined && members.length - 1 <= members.length / 2)
      throw new RingtideError(
        "REPLICA_UNFIT",
        `without node ${node}, ${groupName(group)} has no majority of its ${members.length} replicas: choose the source node with --from`,
      );
    if (from !== undefined && !members.includes(from))
      throw new RingtideError(
        "REPLICA_UNFIT",
        `node ${from} has no replica of ${groupName(group)}: select a group with --group`,
      );
  }
}
