import type { NodeId } from "@ringtide/common";
import { hasQuorum, type RaftStatus } from "@ringtide/raft";
import type { RaftGroup } from "../group/raft-group.ts";

/**
 * A follower that sends a read to its leader, with its term after the read began. This proves as much as a heartbeat
 * response: the follower had not helped to elect a newer leader by then.
 */
export interface FollowerConfirmation {
  readonly node: NodeId;
  readonly term: number;
}

/** Returns the replica's term, or 0 if it cannot confirm a leader, for example because its log may have lost a vote. */
export function confirmedTerm(raft: RaftGroup | undefined): number {
  if (raft === undefined || !raft.serves) return 0;
  const { mayVote, term } = raft.status();
  return mayVote ? term : 0;
}

/**
 * True if this replica leads, forms a quorum with the confirming follower, and has applied all committed entries. It
 * then has every write that was acknowledged before the read began, and needs no heartbeat round.
 */
export function isConfirmedByFollower(raft: RaftGroup, confirmation: FollowerConfirmation): boolean {
  return raft.stopped === undefined && !raft.isSuspended && confirms(confirmation, raft.status());
}

/** True if this replica leads as the only voter, and has applied all committed entries. It needs no confirmation. */
export function isConfirmedAlone(raft: RaftGroup): boolean {
  const { self, term } = raft.status();
  return isConfirmedByFollower(raft, { node: self, term });
}

/** Like `isConfirmedByFollower`, given the status of a running replica. */
export function confirms(confirmation: FollowerConfirmation, status: RaftStatus): boolean {
  const { self, term, leaderReady, applied, commit, configuration } = status;
  if (!leaderReady || confirmation.term !== term || applied < commit) return false;
  return hasQuorum(configuration, (id) => id === self || id === confirmation.node);
}
