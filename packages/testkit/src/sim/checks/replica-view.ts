import { type Clock, type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import type { RaftStatus } from "@ringtide/raft";

/** The part of a core's status that the checks use. */
export type CheckedStatus = Pick<
  RaftStatus,
  | "role"
  | "term"
  | "vote"
  | "mayVote"
  | "commit"
  | "applied"
  | "firstIndex"
  | "lastIndex"
  | "durableIndex"
  | "unappliedBytes"
  | "configuration"
  | "configurationIndex"
  | "leaseUntilMs"
  | "quiet"
  | "ignored"
>;

/** True when no check could find a difference between the two. */
export function isSameStatus(a: CheckedStatus, b: CheckedStatus): boolean {
  return (
    a === b ||
    (a.role === b.role &&
      a.term === b.term &&
      a.vote === b.vote &&
      a.mayVote === b.mayVote &&
      a.commit === b.commit &&
      a.applied === b.applied &&
      a.firstIndex === b.firstIndex &&
      a.lastIndex === b.lastIndex &&
      a.durableIndex === b.durableIndex &&
      a.unappliedBytes === b.unappliedBytes &&
      a.configuration === b.configuration &&
      a.configurationIndex === b.configurationIndex &&
      a.leaseUntilMs === b.leaseUntilMs &&
      a.quiet === b.quiet &&
      a.ignored.contradictions === b.ignored.contradictions)
  );
}

/** One replica at one moment. */
export interface ReplicaView {
  readonly node: NodeId;
  readonly group: GroupNumber;
  /** Changes when the replica gets a new Raft core, after a restart or a snapshot. */
  readonly incarnation: number;
  readonly status: CheckedStatus;
  readonly checkpointIndex: number;
  /** The clock of the replica's process. */
  readonly clock: Clock;
  /** The group that this one split from, and the index of the split. Undefined for the initial groups. */
  readonly origin?: { readonly group: GroupNumber; readonly index: number } | undefined;
  /** The node's disk has lost or changed durable bytes. */
  readonly hasRotted: boolean;
  /** The replica had an injected difference, so it may adopt another replica's state and replay its log from there. */
  readonly hasDiffered: boolean;
}

/** Names the replica in violations. */
export function where({ node, group, status }: ReplicaView): string {
  return `node ${node}, ${groupName(group)}, term ${status.term}`;
}
