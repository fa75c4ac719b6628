import type { GroupNumber, NodeId } from "@ringtide/common";
import type { ReplicaStatus } from "./status.ts";

/** The state digests that a node reports for its replicas; a subset of `NodeStatus`. */
export interface ReportedStates {
  readonly replicas: readonly Pick<ReplicaStatus, "group" | "stateDigests" | "gaveUncompared">[];
}

/** The reports by node. The value is undefined for a node that did not respond. */
export type States = ReadonlyMap<NodeId, ReportedStates | undefined>;

function reportIn(reported: ReportedStates | undefined, group: GroupNumber) {
  return reported?.replicas.find((replica) => replica.group === group);
}

function digestsIn(reported: ReportedStates | undefined, group: GroupNumber) {
  return reportIn(reported, group)?.stateDigests ?? [];
}

/**
 * Returns the nodes that sent snapshots which could not be compared. Other replicas may agree with them only because
 * they copied their state, so a party that includes one cannot outvote another.
 */
function copiedAmong(nodes: readonly NodeId[], states: States, group: GroupNumber): readonly NodeId[] {
  return nodes.filter((node) => reportIn(states.get(node), group)?.gaveUncompared === true);
}

/** Nodes whose replicas have the same state at a checkpoint. */
interface Party {
  readonly digest: string;
  readonly nodes: readonly NodeId[];
}

/** Groups the nodes by their digest at a checkpoint, largest party first. Replicas without it are omitted. */
function partiesAt(index: number, states: States, group: GroupNumber, nodes: Iterable<NodeId>): readonly Party[] {
  const byDigest = new Map<string, NodeId[]>();
  for (const node of nodes) {
    const found = digestsIn(states.get(node), group).find((one) => one.index === index);
    if (found !== undefined) byDigest.set(found.digest, [...(byDigest.get(found.digest) ?? []), node]);
  }
  const parties = Array.from(byDigest, ([digest, members]) => ({ digest, nodes: members }));
  return parties.sort((x, y) => y.nodes.length - x.nodes.length);
}

/** Describes replicas of one group that reached different states from the same log. */
interface StateDifference {
  /** The first log index at which they are known to differ. */
  readonly since: number;
  /** The nodes, grouped by the state of their replicas, largest party first. */
  readonly parties: readonly (readonly NodeId[])[];
  /** The first party is a majority of the voters. Otherwise the correct state is unknown. */
  readonly hasMajority: boolean;
  /** The nodes of the first party that sent snapshots which could not be compared. Absent if there are none. */
  readonly copied?: readonly NodeId[];
}

/**
 * Compares the state digests that nodes report for a group. Replicas without a common checkpoint are not compared.
 * Digests are chained, so replicas that differ once differ from then on.
 */
export function stateDifference(
  states: States,
  group: GroupNumber,
  voters: readonly NodeId[],
): StateDifference | undefined {
  const digests = Array.from(states.values()).flatMap((reported) => digestsIn(reported, group));
  const indexes = [...new Set(digests.map(({ index }) => index))].sort((a, b) => a - b);
  const differing = indexes
    .map((index) => ({ index, parties: partiesAt(index, states, group, states.keys()).map(({ nodes }) => nodes) }))
    .filter(({ parties }) => parties.length > 1);
  const [first] = differing;
  if (first === undefined) return undefined;
  // The checkpoint that most replicas share is the most informative.
  const [{ parties } = first] = differing.toSorted((a, b) => b.parties.flat().length - a.parties.flat().length);
  const votes = voters.filter((id) => parties[0]?.includes(id));
  const copied = copiedAmong(votes, states, group);
  if (copied.length > 0) return { since: first.index, parties, hasMajority: false, copied };
  return { since: first.index, parties, hasMajority: votes.length > voters.length / 2 };
}

/** How the state of one replica compares with that of a majority. */
export type Standing =
  | { readonly is: "agrees" }
  /** `from` lists the nodes in the majority. */
  | { readonly is: "differs"; readonly from: readonly NodeId[] }
  /** Too few replicas share a checkpoint with this one, or there is no majority. */
  | { readonly is: "unknown" };

/** `isInDoubt` means that another replica has contradicted this one before, even if it is unreachable now. */
export function standingOf(
  node: NodeId,
  states: States,
  group: GroupNumber,
  voters: readonly NodeId[],
  isInDoubt = false,
): Standing {
  for (const { index, digest } of digestsIn(states.get(node), group).toReversed()) {
    const [largest, rival] = partiesAt(index, states, group, voters);
    const isContested = rival !== undefined || (isInDoubt && largest?.nodes.length !== voters.length);
    if (isContested && copiedAmong(largest?.nodes ?? [], states, group).length > 0) return { is: "unknown" };
    if (largest !== undefined && largest.nodes.length > voters.length / 2)
      return largest.digest === digest ? { is: "agrees" } : { is: "differs", from: largest.nodes };
  }
  return { is: "unknown" };
}

/** Returns the first log index at which two nodes have different states. */
export function firstContradiction(nodes: readonly [NodeId, NodeId], states: States, group: GroupNumber) {
  const own = digestsIn(states.get(nodes[0]), group);
  return own.find(({ index }) => partiesAt(index, states, group, nodes).length > 1)?.index;
}

/** Returns the last log index at which all of these nodes have the same state. */
export function lastAgreement(nodes: readonly NodeId[], states: States, group: GroupNumber): number | undefined {
  const first = digestsIn(states.get(nodes[0] ?? 0), group);
  return first.findLast(({ index }) => partiesAt(index, states, group, nodes)[0]?.nodes.length === nodes.length)?.index;
}

/** Formats a difference for messages, for example "nodes 1, 2 against node 3". */
export function differenceText({ parties, copied }: StateDifference): string {
  const named = (nodes: readonly NodeId[]) => `${nodes.length > 1 ? "nodes" : "node"} ${nodes.join(", ")}`;
  const text = parties.map(named).join(" against ");
  return copied === undefined ? text : `${text}, but the first may only be copies of ${named(copied)}`;
}
