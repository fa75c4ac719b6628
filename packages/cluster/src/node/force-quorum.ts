import { asRingtideError, groupName, META_GROUP, type NodeId, RingtideError } from "@ringtide/common";
import { encodeMessage, type ForceReport, ForceRequest } from "@ringtide/proto";
import { holdersOf, type NodeRecord, type StoredGroup } from "../base/members.ts";
import type { NodeStatus } from "../base/status.ts";
import { type Empty, JsonCall } from "../transport/json-call.ts";
import { requireOtherCopies } from "./dispensable.ts";
import type { FenceRequest } from "./fence.ts";
import { groupsWithoutSurvivor, type LostGroup, lostGroups } from "./lost-groups.ts";
import type { RunningCluster } from "./running-cluster.ts";

export const FENCE_CALL = new JsonCall<FenceRequest, Empty>("Fence");
export const RECREATE_CALL = new JsonCall<Pick<StoredGroup, "group">, Empty>("Recreate");

interface ForceOptions {
  /** Only checks and reports. */
  readonly isTrial: boolean;
  /** The nodes to fence. Default: the silent members of the groups that are forced or recreated. */
  readonly lost?: readonly NodeId[] | undefined;
  /** Recreates the groups without a survivor, empty. */
  readonly acceptsLoss?: boolean;
}

/** What the nodes report at one moment. */
interface Survey {
  readonly statuses: ReadonlyMap<NodeId, NodeStatus | undefined>;
  readonly survivors: readonly NodeId[];
  readonly silent: readonly NodeId[];
  readonly withoutMajority: readonly LostGroup[];
  readonly withoutSurvivor: readonly StoredGroup[];
}

/** Long enough for a replica to be reopened. */
const FORCE_TIMEOUT_MS = 60_000;
const FENCE_TIMEOUT_MS = 10_000;

/**
 * Fences the lost nodes on all survivors, and then lets each group without a majority continue from its best replica.
 * Entries that only the lost nodes had are lost permanently. After a failure, the same call continues the work.
 */
export async function forceQuorum(cluster: RunningCluster, options: ForceOptions): Promise<ForceReport> {
  const { isTrial, acceptsLoss = false } = options;
  let survey = await surveyOf(cluster, options.lost ?? []);
  const nodes = nodesToFence(cluster, survey, options);
  const fenced = nodes.map(({ id }) => id);
  requireNamed(cluster, survey, fenced);
  const fencing = survey.survivors;
  await requestFence(cluster, fencing, { step: "check", nodes });
  if (!isTrial) {
    const facts = { nodes: cluster.members, groups: survey.withoutSurvivor, statuses: survey.statuses };
    if (!acceptsLoss) requireOtherCopies(facts, fenced);
    await requestFence(cluster, fencing, { step: "store", nodes });
    // Until now, a lost node could have returned and changed the survivors' logs and terms.
    survey = await surveyOf(cluster, fenced);
    requireNamed(cluster, survey, fenced);
    for (const group of survey.withoutMajority) await force(cluster, group);
  }
  const { silent, withoutMajority } = survey;
  if (!isTrial && acceptsLoss) {
    // Without a meta leader, this node may have had an outdated plan.
    await cluster.coordinator.confirmMeta();
    survey = await surveyOf(cluster, fenced);
  }
  const { withoutSurvivor, survivors } = survey;
  const isLost = (id: NodeId): boolean => fenced.includes(id) || isAlreadyLost(cluster, id);
  // A silent node that is not fenced may still return with the group's rows.
  const cannotReturn = (plan: StoredGroup): boolean =>
    holdersOf(plan).every((id) => isLost(id) || survivors.includes(id));
  const recreated = acceptsLoss ? withoutSurvivor.filter(cannotReturn) : [];
  if (!isTrial)
    for (const [i, group] of recreated.entries()) await recreate(cluster, group, fencing[i % fencing.length] as NodeId);
  const sources = withoutMajority.length + recreated.length === 0 ? [] : Array.from(cluster.metaState.sources.values());
  const staying = cluster.members.map(({ id }) => id).filter((id) => !isLost(id));
  return {
    senders: Array.from(new Set(sources.map(({ clusterName }) => clusterName))),
    silent,
    groups: withoutMajority.map(({ name, node, lastIndex, lost }) => ({ group: name, node, lastIndex, lost })),
    fenced,
    withoutFence: fenced.length === 0 ? [] : staying.filter((id) => !fencing.includes(id)),
    withoutSurvivor: withoutSurvivor.map((plan) => ({
      group: groupName(plan.group),
      members: plan.members,
      slots: plan.slots.map(([first, end]) => ({ first, last: end - 1 })),
      isRecreated: recreated.includes(plan),
    })),
  };
}

async function surveyOf(cluster: RunningCluster, lost: readonly NodeId[]): Promise<Survey> {
  const statuses = await cluster.clusterStatus();
  const ids = Array.from(statuses.keys());
  const withoutSurvivor = groupsWithoutSurvivor(cluster.metaState.table.store(), statuses);
  return {
    statuses,
    survivors: ids.filter((id) => statuses.get(id) !== undefined),
    silent: ids.filter((id) => statuses.get(id) === undefined),
    // Forcing the empty replica of a move's target would discard the group's rows without --accept-loss.
    withoutMajority: lostGroups(statuses, lost).filter(
      ({ group }) => !withoutSurvivor.some((plan) => plan.group === group),
    ),
    withoutSurvivor,
  };
}

function isAlreadyLost({ members }: RunningCluster, node: NodeId): boolean {
  return members.some(({ id, isLost }) => id === node && isLost === true);
}

function nodesToFence({ members }: RunningCluster, survey: Survey, options: ForceOptions): readonly NodeRecord[] {
  const { lost, acceptsLoss } = options;
  if (lost === undefined) {
    const missing = survey.withoutMajority.flatMap((group) => silentMembers(group, survey));
    if (acceptsLoss === true) missing.push(...survey.withoutSurvivor.flatMap(holdersOf));
    // A voter that runs, but has lost log entries, catches up from the forced replica.
    return members.filter(({ id }) => missing.includes(id) && survey.silent.includes(id));
  }
  for (const node of lost) {
    if (survey.survivors.includes(node))
      throw new RingtideError(
        "NODE_NOT_LOST",
        `node ${node} is not lost: it responds. Leave it out of --lost, or stop it`,
      );
    if (!survey.silent.includes(node))
      throw new RingtideError(
        "NODE_UNKNOWN",
        `the cluster has no node ${node}; its nodes are ${members.map(({ id }) => id).join(", ")}`,
      );
  }
  return members.filter(({ id }) => lost.includes(id));
}

/**
 * The nodes that must be fenced before a group is forced. A silent voter could return, and form a second majority with
 * the lost nodes. A silent learner of the meta group may have applied entries that no survivor has, and one of those may
 * have made it a voter.
 */
function silentMembers({ group, lost }: LostGroup, { silent }: Survey): readonly NodeId[] {
  return group === META_GROUP ? silent : lost.filter((id) => silent.includes(id));
}

function requireNamed(cluster: RunningCluster, survey: Survey, fenced: readonly NodeId[]): void {
  for (const group of survey.withoutMajority) {
    const node = silentMembers(group, survey).find((id) => !fenced.includes(id) && !isAlreadyLost(cluster, id));
    if (node !== undefined)
      throw new RingtideError(
        "NET_UNREACHABLE",
        `node ${node}, a member of ${group.name}, does not respond either: start it, or add it to --lost. No group was forced`,
      );
  }
}

async function requestFence(
  cluster: RunningCluster,
  survivors: readonly NodeId[],
  request: FenceRequest,
): Promise<void> {
  const responses = survivors.map(async (node): Promise<void> => {
    try {
      if (node === cluster.self) await cluster.fence.serve(request);
      else await FENCE_CALL.send(cluster.transport.metaConnection(node), request, FENCE_TIMEOUT_MS);
    } catch (error) {
      const { code, message } = asRingtideError(error);
      if (code === "NODE_NOT_LOST") throw error;
      throw new RingtideError(
        code,
        `node ${node} failed to ${request.step} the fence: ${message}. No group was forced: run force-quorum again`,
        { cause: error },
      );
    }
  });
  await Promise.all(responses);
}

async function force(cluster: RunningCluster, { group, node, term }: LostGroup): Promise<void> {
  if (node === cluster.self) return cluster.forceHere(group, term);
  const request = encodeMessage(ForceRequest, { group, term });
  await cluster.transport.metaConnection(node).unary("Force", request, { timeoutMs: FORCE_TIMEOUT_MS });
}

/** Moves the group to one node, which starts it empty. Placement then adds the other replicas. */
async function recreate(cluster: RunningCluster, { group }: StoredGroup, node: NodeId): Promise<void> {
  const { coordinator, transport } = cluster;
  const move = { kind: "moveGroup", group, home: node, wanted: [node], cancelsSplit: true } as const;
  await coordinator.writeMeta(undefined, move);
  if (node === cluster.self) await cluster.recreateHere(group);
  else await RECREATE_CALL.send(transport.metaConnection(node), { group }, FORCE_TIMEOUT_MS);
}
