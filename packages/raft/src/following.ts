import { assert, type NodeId } from "@ringtide/common";
import { membersOf } from "./members.ts";
import { followIntoQuiet } from "./quiescence.ts";
import { restartElectionClock } from "./roles.ts";
import { learnCommit, type RaftState, sendPromise } from "./state.ts";
import type { AppendRequest, AppendResponse, Configuration, Entry, Heartbeat, SnapshotRequest } from "./types.ts";

/** A snapshot that the leader's host holds ready for a follower. */
export interface HeldSnapshot {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
}

/**
 * Handles the host's response to snapshotsNeeded. Does nothing if the follower no longer needs the snapshot.
 * The snapshot's configuration may have no voters, if this replica joined without a configuration and has not applied
 * one yet. The entries after the snapshot then supply the voters, and a quorum of the previous voters knows them.
 */
export function offerSnapshot(state: RaftState, to: NodeId, snapshot: HeldSnapshot): void {
  const { group, self } = state.options;
  const { index, term, configuration } = snapshot;
  assert(index <= state.applied, `a snapshot at ${index} is offered, applied is ${state.applied}`);
  const peer = state.leading?.peers.get(to);
  if (peer === undefined || peer.match >= index) return;
  sendPromise(state, {
    type: "snapshot",
    group,
    from: self,
    to,
    term: state.term,
    index,
    snapshotTerm: term,
    configuration,
  });
}

/**
 * True if the snapshot's last entry is neither committed here nor in this log. Installing such a snapshot loses nothing
 * that any leader relies on.
 */
export function needsSnapshot(state: RaftState, index: number, term: number): boolean {
  return index > state.commit && state.log.term(index) !== term;
}

/**
 * Handles a snapshot offer from this term's leader. If this log already has the snapshot's last entry, or has committed
 * beyond it, the follower acknowledges that instead.
 */
export function handleSnapshot(state: RaftState, message: SnapshotRequest): void {
  const { log, following } = state;
  const { index, snapshotTerm, from, configuration } = message;
  if (needsSnapshot(state, index, snapshotTerm)) {
    state.outbox.snapshotOffers.length = 0;
    state.outbox.snapshotOffers.push({ from, index, term: snapshotTerm, configuration });
    return;
  }
  // The leader's log has everything that is committed here. Two logs that share an entry also share everything before
  // it.
  following.leader = from;
  following.matched = Math.max(following.matched, state.commit, index);
  learnCommit(state, index, log.lastIndex);
  acknowledge(state, from);
}

/**
 * A follower drops appends while its unapplied entries exceed this multiple of maxUncommittedBytes. The entries of a
 * single leader never reach this limit.
 */
const UNAPPLIED_LIMIT_FACTOR = 2;

/** Tells `to` how far this log matches and is durable. */
function acknowledge(state: RaftState, to: NodeId): void {
  const { following, durable } = state;
  const index = Math.min(following.matched, durable.index);
  following.acknowledged = Math.max(following.acknowledged, index);
  sendPromise(state, appendResponse(state, to, { reject: false, index, hintTerm: 0, rejectedPrevIndex: 0 }));
}

/**
 * Rejects an append; `hint` is the index to try next. A rejection promises nothing, so it is normally sent immediately.
 * But a leader that learns of lost entries forgets what this replica had acknowledged, so a replica that has lost its
 * vote must record that durably first.
 */
function reject(state: RaftState, to: NodeId, rejectedPrevIndex: number, hint: number): void {
  const { log, outbox, mayVote } = state;
  const hintTerm = log.term(hint) ?? 0;
  const refusal = appendResponse(state, to, { reject: true, index: hint, hintTerm, rejectedPrevIndex });
  (mayVote ? outbox.messages : outbox.afterPersist).push(refusal);
}

/**
 * Called when the log is missing an entry that the leader knows it acknowledged, which means that the disk was rolled
 * back. More may be lost, so the replica does not vote until it has caught up.
 */
function loseVote(state: RaftState): void {
  if (!state.mayVote) return;
  state.mayVote = false;
  state.following.trustAt = -1;
  state.outbox.losesVote = true;
}

function appendResponse(
  state: RaftState,
  to: NodeId,
  answer: Pick<AppendResponse, "reject" | "index" | "hintTerm" | "rejectedPrevIndex">,
): AppendResponse {
  const { group, self } = state.options;
  const { reject, index, hintTerm, rejectedPrevIndex } = answer;
  return {
    type: "appendResponse",
    group,
    from: self,
    to,
    term: state.term,
    reject,
    index,
    hintTerm,
    rejectedPrevIndex,
  };
}

/** Tells a leader of an older term about the current term, so that it steps down. */
export function refuseStaleAppend(state: RaftState, message: AppendRequest): void {
  reject(state, message.from, message.prevIndex, Math.min(message.prevIndex, state.log.lastIndex));
}

/**
 * Rejects an append, with the highest index at which the logs may still match as the hint. This backs up a whole term
 * at a time instead of one entry (thesis section 5.3).
 */
function rejectAppend(state: RaftState, message: AppendRequest): void {
  const { log } = state;
  const end = Math.min(message.prevIndex, log.lastIndex);
  const hint = log.lastIndexWithTermAtMost(end, message.prevTerm) ?? log.firstIndex - 1;
  reject(state, message.from, message.prevIndex, Math.max(hint, state.commit));
}

/** The position in `entries` of the first entry that this log does not have; entries.length if it has them all. */
function firstNew(state: RaftState, entries: readonly Entry[]): number {
  const { log } = state;
  let at = 0;
  while (at < entries.length) {
    const entry = entries[at] as Entry;
    // Truncated entries are committed and applied, so they are the same everywhere.
    if (entry.index >= log.firstIndex && log.term(entry.index) !== entry.term) break;
    at++;
  }
  return at;
}

/**
 * Handles an append from this term's leader: checks that the logs match before the entries, appends the new entries,
 * and drops conflicting ones (thesis section 3.5).
 */
export function handleAppend(state: RaftState, message: AppendRequest): void {
  const { log, following } = state;
  const { prevIndex, entries } = message;
  following.leader = message.from;
  following.leaderCommit = Math.max(following.leaderCommit, message.commit);
  // The leader's log has everything that is committed here. So entries up to the commit index need no check, and they
  // may already be truncated.
  if (prevIndex > state.commit && log.term(prevIndex) !== message.prevTerm) {
    const { acknowledged = 0 } = message;
    if (acknowledged >= prevIndex || acknowledged > log.lastIndex) loseVote(state);
    rejectAppend(state, message);
    return;
  }
  // By now the leader knows what this log has lost, because requests are rejected until one matches. From here on, it
  // counts this replica only for entries that it really has.
  if (following.trustAt < 0) following.trustAt = message.commit;
  // Drop entries only while there is something to apply. After a restart, the commit index may be unable to advance
  // until this long tail has arrived.
  const isFull = state.unappliedBytes > UNAPPLIED_LIMIT_FACTOR * state.options.maxUncommittedBytes;
  if (entries.length > 0 && isFull && state.commit > state.applied) {
    state.ignored.overloaded++;
    return;
  }
  const skip = firstNew(state, entries);
  const firstAdded = entries[skip];
  if (firstAdded !== undefined) {
    if (firstAdded.index <= state.commit) {
      state.ignored.contradictions++;
      return;
    }
    takeEntries(state, entries, skip, firstAdded.index);
  }
  const matched = Math.max(prevIndex + entries.length, Math.min(state.commit, log.lastIndex));
  following.matched = Math.max(following.matched, matched);
  learnCommit(state, message.commit, following.matched);
  regainTrust(state);
  // If the entries are not durable yet, acknowledgeDurable responds later.
  if (state.durable.index >= following.matched) acknowledge(state, message.from);
}

function takeEntries(state: RaftState, entries: readonly Entry[], skip: number, firstIndex: number): void {
  const { log } = state;
  if (firstIndex <= log.lastIndex) {
    state.unappliedBytes -= log.truncateFrom(firstIndex);
    state.durable.truncateFrom(firstIndex);
    state.configurations.truncateFrom(firstIndex);
  }
  state.unappliedBytes += log.append(entries, skip);
  state.configurations.note(entries, skip, state.commit);
}

/** More of the log became durable. Acknowledges it to the leader of this term. */
export function acknowledgeDurable(state: RaftState): void {
  const { following, durable } = state;
  regainTrust(state);
  if (following.leader === 0 || Math.min(following.matched, durable.index) <= following.acknowledged) return;
  acknowledge(state, following.leader);
}

/**
 * Decides whether a replica that lost entries may vote again. Its log must be durable and match the leader's up to an
 * entry that the leader committed in its own term, because everything that was ever committed precedes such an entry. A
 * new leader's first commit index may be from an older term; the replica then waits for a later one.
 */
function regainTrust(state: RaftState): void {
  const { following, log } = state;
  if (state.mayVote || following.trustAt < 0) return;
  const sound = Math.min(following.matched, state.durable.index);
  if (sound >= following.trustAt && log.term(following.trustAt) !== state.term)
    following.trustAt = following.leaderCommit;
  state.mayVote = sound >= following.trustAt && log.term(following.trustAt) === state.term;
}

/**
 * Called when this replica hears from no leader but may not campaign. A campaign would have woken a quiescent group;
 * instead, this replica asks the leader to compare the logs. If it knows no leader, it asks all members: it may have
 * been the leader itself, and its last heartbeat may have left the others quiescent.
 */
export function missLeader(state: RaftState): void {
  const { leader } = state.following;
  state.leader = 0;
  restartElectionClock(state);
  const asked = leader === 0 ? membersOf(state.configurations.current) : [leader];
  for (const id of asked) if (id !== state.options.self) askToCompare(state, id);
}

/**
 * Handles a heartbeat from this term's leader. Its commit index never exceeds what this replica acknowledged, so it is
 * normally safe to commit up to there. But if this replica lost acknowledged entries, older ones may have reappeared at
 * their indexes. It then commits only entries that were compared in this term.
 */
export function handleHeartbeat(state: RaftState, message: Heartbeat): void {
  const { following } = state;
  const isNew = message.readContext > following.round;
  following.round = Math.max(following.round, message.readContext);
  following.allMatch = message.allMatch;
  if (message.commit > state.log.lastIndex) loseVote(state);
  learnCommit(state, message.commit, state.mayVote ? state.log.lastIndex : following.matched);
  if (followIntoQuiet(state, message, isNew)) return;
  answerHeartbeat(state, message);
  if (!state.mayVote) askForProbe(state, message);
}

/**
 * An idle group sends no appends that would compare the logs, and the leader may be relying on entries that were lost
 * here. So this replica asks for a probe.
 */
function askForProbe(state: RaftState, message: Heartbeat): void {
  const { following } = state;
  following.leaderCommit = Math.max(following.leaderCommit, message.commit);
  regainTrust(state);
  if (following.matched === 0) askToCompare(state, message.from);
}

/**
 * Makes the leader compare the logs, by rejecting a request that was never sent. The rejection is truthful: this log
 * has no entry after its last one.
 */
function askToCompare(state: RaftState, leader: NodeId): void {
  const { lastIndex } = state.log;
  reject(state, leader, lastIndex + 1, lastIndex);
}

/** Responds to a heartbeat. A leader of an older term gets a response too, and learns the current term from it. */
export function answerHeartbeat(state: RaftState, message: Heartbeat): void {
  state.outbox.messages.push({
    type: "heartbeatResponse",
    group: state.options.group,
    from: state.options.self,
    to: message.from,
    term: state.term,
    readContext: message.readContext,
  });
}
