import type { GroupNumber, NodeId } from "@ringtide/common";
import type { StoredGroup } from "../base/members.ts";
import { type NodeStatus, type ReplicaStatus, replicaIn } from "../base/status.ts";

/** A group whose remaining replicas cannot elect a leader. */
export interface LostGroup {
  readonly group: GroupNumber;
  readonly name: string;
  /** The node with the most up-to-date replica. */
  readonly node: NodeId;
  readonly lastIndex: number;
  readonly term: number;
  /** Voters that do not respond, or whose logs have lost entries. */
  readonly lost: readonly NodeId[];
}

/**
 * Returns the groups that cannot elect a leader, because too many of their voters do not respond or have lost entries.
 * The meta group comes first. A leader that cannot do without the `fenced` nodes is about to step down, and is ignored.
 */
export function lostGroups(
  statuses: ReadonlyMap<NodeId, NodeStatus | undefined>,
  fenced: readonly NodeId[] = [],
): readonly LostGroup[] {
  const groups = new Set(
    Array.from(statuses.values()).flatMap((status) => status?.replicas.map(({ group }) => group) ?? []),
  );
  return Array.from(groups)
    .sort((a, b) => a - b)
    .flatMap((group) => lostGroup(group, statuses, fenced) ?? []);
}

/** Returns the groups whose members are all silent, and of which no other node has received anything. */
export function groupsWithoutSurvivor<Group extends Pick<StoredGroup, "group" | "members">>(
  groups: readonly Group[],
  statuses: ReadonlyMap<NodeId, NodeStatus | undefined>,
): readonly Group[] {
  return groups.filter(({ group, members }) => {
    const replicas = Array.from(statuses.values()).flatMap((status) => replicaIn(status, group) ?? []);
    return members.every((id) => statuses.get(id) === undefined) && replicas.every(isEmptyReplica);
  });
}

export function isEmptyReplica({ lastIndex, voters }: ReplicaStatus): boolean {
  return lastIndex === 0 || voters?.length === 0;
}

type Held = readonly [NodeId, ReplicaStatus];

function lostGroup(
  group: GroupNumber,
  statuses: ReadonlyMap<NodeId, NodeStatus | undefined>,
  fenced: readonly NodeId[],
): LostGroup | undefined {
  const held = Array.from(statuses).flatMap(([id, status]): Held[] => {
    const replica = replicaIn(status, group);
    return replica === undefined || replica.stopped !== "" ? [] : [[id, replica]];
  });
  // The replica that would win an election: it has every entry that a majority has.
  const [best] = held.toSorted(([, a], [, b]) => (b.lastTerm ?? 0) - (a.lastTerm ?? 0) || b.lastIndex - a.lastIndex);
  const needsFenced = (some: readonly NodeId[] = []) =>
    some.length > 0 && some.filter((id) => fenced.includes(id)).length * 2 >= some.length;
  const keepsLeading = ([, replica]: Held) =>
    replica.role === "leader" && !needsFenced(replica.voters) && !needsFenced(replica.votersOutgoing);
  if (best === undefined || held.some(keepsLeading)) return undefined;
  const [node, { name, lastIndex, voters = [], votersOutgoing = [] }] = best;
  const canVote = new Set(held.flatMap(([id, { mayVote }]) => (mayVote === false ? [] : [id])));
  const lostOf = (some: readonly NodeId[]) => some.filter((id) => !canVote.has(id));
  const lacksMajority = (some: readonly NodeId[]) => some.length > 0 && lostOf(some).length * 2 >= some.length;
  // A replica that is still empty lists no voters, and the group cannot continue from it.
  if (voters.length === 0 || ![voters, votersOutgoing].some(lacksMajority)) return undefined;
  const lost = lostOf([...new Set([...voters, ...votersOutgoing])]);
  const term = Math.max(...held.map(([, replica]) => replica.term));
  return { group, name, node, lastIndex, term, lost };
}
