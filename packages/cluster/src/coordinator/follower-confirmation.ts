import type { NodeId } from "@ringtide/common";
import { hasQuorum, type RaftStatus } from "@ringtide/raft";
import type { RaftGroup } from "../group/raft-group.ts";

/**
 * A replica that asks its leader for a read, and its term after the read began. That says as much as its answer to a
 * heartbeat: it had not helped to elect a later leader by then.
 */
export interface FollowerConfirmation {
  readonly node: NodeId;
  readonly term: number;
}

/** The term of this node's replica. 0: it bears no witness, for example because its log may have lost a vote. */
export function confirmedTerm(raft: RaftGroup | undefined): number {
  if (raft === undefined || !raft.serves) return 0;
  const { mayVote, term } = raft.status();
  return mayVote ? term : 0;
}

/**
 * True when this replica leads, is a quorum together with the witness, and has applied what is committed. It then has
 * all that was acknowledged before the read began, and need not ask anybody.
 */
export function isConfirmedByFollower(raft: RaftGroup, confirmation: FollowerConfirmation): boolean {
  return raft.stopped === undefined && !raft.isSuspended && confirms(confirmation, raft.status());
}

/** The same, for the status of a replica that runs. */
export function confirms(confirmation: FollowerConfirmation, status: RaftStatus): boolean {
  const { self, term, leaderReady, applied, commit, configuration } = status;
  if (!leaderReady || confirmation.term !== term || applied < commit) return false;
  return hasQuorum(configuration, (id) => id === self || id === confirmation.node);
}
