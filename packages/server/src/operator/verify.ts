import { type ExaminedReplica, type RunningCluster, replicaIn, standingOf, stateDifference } from "@ringtide/cluster";
import { groupName, type NodeId, RingtideError } from "@ringtide/common";
import type { VerifiedReplica, VerifyReport } from "@ringtide/proto";
import { type ClusterFacts, collectFacts } from "./facts.ts";

type Examined = ReadonlyMap<NodeId, readonly ExaminedReplica[] | undefined>;
type Compared = Awaited<ReturnType<RunningCluster["comparison"]["all"]>>;
type Group = Pick<ClusterFacts["groups"][number], "group" | "members">;

interface VerifyOptions {
  /** Restricts the check to groups that have devices of this storage group. */
  readonly storageGroup: string | undefined;
  /** Whether to also compare the replicas' entire content at one log position. */
  readonly isAdvanced?: boolean;
}

interface Findings extends Pick<ClusterFacts, "statuses"> {
  readonly examined: Examined;
  /** The result of comparing the entire content. Undefined unless `isAdvanced` was set. */
  readonly compared: Compared | undefined;
}

const ALL_GROUPS_MS = 90_000;

/** Implements `nodetool verify`: checks whether the replicas of each group agree, without reading data. */
export async function verifyReport(
  cluster: RunningCluster,
  { storageGroup, isAdvanced }: VerifyOptions,
): Promise<VerifyReport> {
  if (storageGroup !== undefined && cluster.metaState.storageGroupOf(storageGroup) === undefined)
    throw new RingtideError("PATH_NOT_FOUND", `there is no database ${storageGroup}`);
  const compared = isAdvanced ? await compare(cluster, storageGroup) : undefined;
  const examined = await cluster.examination.all({ storageGroup });
  // Collect the statuses last, so that a replica that was slightly behind has had time to catch up.
  const { groups, statuses } = await collectFacts(cluster);
  const known = storageGroup === undefined ? groups : groups.filter((group) => mayHave(examined, group));
  return { groups: known.map((group) => verifiedGroup(group, { examined, compared, statuses })) };
}

async function compare(cluster: RunningCluster, storageGroup: string | undefined): Promise<Compared> {
  if (storageGroup === undefined) return cluster.comparison.all(() => true, ALL_GROUPS_MS);
  const examined = await cluster.examination.all({ storageGroup });
  const isWanted = (group: number) => mayHave(examined, { group, members: cluster.metaState.membersOf(group) });
  return cluster.comparison.all(isWanted, ALL_GROUPS_MS);
}

/** A node that did not respond may also have devices of the storage group. */
function mayHave(examined: Examined, { group, members }: Group): boolean {
  return replicasIn(examined, group).length > 0 || members.some((node) => examined.get(node) === undefined);
}

export function verifiedGroup({ group, members }: Group, findings: Findings): VerifyReport["groups"][number] {
  const { statuses, compared } = findings;
  const replicas = members.map((node) => verifiedReplica(node, { group, members }, findings));
  const { index = 0, replicas: standings } = compared?.get(group) ?? {};
  const difference = stateDifference(statuses, group, members);
  const found = Array.from(standings?.values() ?? []).find(({ is }) => is === "differs");
  return {
    group: groupName(group),
    replicas,
    ...(index > 0 && { comparedAt: index }),
    ...((difference !== undefined || found !== undefined) && {
      difference: {
        since: difference?.since ?? index,
        hasMajority: difference?.hasMajority ?? (found?.from.length ?? 0) > 0,
      },
    }),
  };
}

function verifiedReplica(node: NodeId, { group, members }: Group, findings: Findings): VerifiedReplica {
  const { examined, compared, statuses } = findings;
  const release = statuses.get(node)?.version;
  const common = { node, ...(release !== undefined && { release }) };
  const found = examined.get(node)?.find((one) => one.group === group);
  if (found === undefined) return { ...common, state: "unknown", files: 0, bytes: 0, problems: [] };
  const { bytes, files, damaged, orphaned } = found;
  const differing = Object.keys(files).filter((name) => isOutvoted(examined, group, name, files[name]));
  const content = compared?.get(group)?.replicas.get(node);
  const state = differing.length > 0 ? "differs" : stateOf(node, { group, members }, statuses, content);
  return {
    ...common,
    state,
    ...(state === "differs" && replicaIn(statuses.get(node), group)?.differs === "out" && { staysOut: true }),
    ...(content?.is === "differs" && { differsIn: content.in }),
    files: Object.keys(files).length,
    bytes,
    problems: [
      ...damaged.map((file) => ({ kind: "damaged" as const, file })),
      ...differing.map((file) => ({ kind: "differing" as const, file })),
      ...orphaned.map((file) => ({ kind: "orphaned" as const, file })),
    ],
  };
}

/** `content` is the result of comparing the replica's entire content, if that was requested. */
function stateOf(
  node: NodeId,
  { group, members }: Group,
  statuses: Findings["statuses"],
  content: { readonly is: VerifiedReplica["state"] } | undefined,
): VerifiedReplica["state"] {
  const { is } = standingOf(node, statuses, group, members);
  if (is === "differs") return is;
  // Without a majority, there is no way to tell which replica is wrong.
  if (stateDifference(statuses, group, members)?.hasMajority === false) return "differs";
  // State digests miss what an earlier advanced verification found, but the replica remembers it.
  if (content?.is !== "agrees" && replicaIn(statuses.get(node), group)?.differs !== undefined) return "differs";
  if (content !== undefined) return content.is;
  // Before its first flush, a group has nothing that could differ.
  const isNew = members.every((id) => replicaIn(statuses.get(id), group)?.checkpointIndex === 0);
  return isNew ? "agrees" : is;
}

function replicasIn(examined: Examined, group: number): readonly ExaminedReplica[] {
  return Array.from(examined.values()).flatMap((replicas = []) => replicas.filter((one) => one.group === group));
}

/** True if at least as many replicas have a different digest for this file as have this one. */
function isOutvoted(examined: Examined, group: number, name: string, digest: string | undefined): boolean {
  const digests = replicasIn(examined, group).flatMap(({ files }) => files[name] ?? []);
  const same = digests.filter((one) => one === digest).length;
  return digests.length - same >= same;
}
