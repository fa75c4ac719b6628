import { assert, type NodeId } from "@ringtide/common";
import { membersOf } from "./members.ts";
import { followIntoQuiet } from "./quiescence.ts";
import { restartElectionClock } from "./roles.ts";
import { learnCommit, type RaftState, sendPromise } from "./state.ts";
import type { AppendRequest, AppendResponse, Configuration, Entry, Heartbeat, SnapshotRequest } from "./types.ts";

/** A snapshot that the host of a leader holds ready for a follower. */
export interface HeldSnapshot {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
}

/**
 * The host's answer to snapshotsNeeded. Does nothing if the follower does not need the snapshot any more.
 * The snapshot's configuration may have no voters, if this replica joined without a configuration and has not applied
 * one yet. The entries after the snapshot then bring the voters, and a quorum of the voters that count until then knows
 * them.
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
 * True when the snapshot's last entry is neither committed here nor in this log. Then installing the snapshot loses
 * nothing that any leader counts on.
 */
export function needsSnapshot(state: RaftState, index: number, term: number): boolean {
  return index > state.commit && state.log.term(index) !== term;
}

/**
 * A snapshot offer from the leader of this term. If this log already has the snapshot's last entry, or has committed
 * more, the answer says so.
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
 * A follower takes no more entries while more than this many times maxUncommittedBytes wait to be applied. The entries
 * of one leader alone never reach this limit.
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
 * Refuses an append. A refusal promises nothing, so it leaves at once. `hint`: the index to try next. But when the leader
 * hears of a loss, it forgets what this replica had acknowledged. So the loss of the vote has to be durable before.
 */
function reject(state: RaftState, to: NodeId, rejectedPrevIndex: number, hint: number): void {
  const { log, outbox, mayVote } = state;
  const hintTerm = log.term(hint) ?? 0;
  const refusal = appendResponse(state, to, { reject: true, index: hint, hintTerm, rejectedPrevIndex });
  (mayVote ? outbox.messages : outbox.afterPersist).push(refusal);
}

/**
 * The leader knows that this replica has acknowledged an entry, and the log does not have it: the disk was set back to an
 * earlier time. The replica may have forgotten more, so it has no vote until it has caught up.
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
 * Refuses an append, with the highest index where the two logs may still match as a hint. That goes back a whole term
 * at a time, not an entry (thesis section 5.3).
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
    // Cut entries are committed and applied, so they are the same everywhere.
    if (entry.index >= log.firstIndex && log.term(entry.index) !== entry.term) break;
    at++;
  }
  return at;
}

/**
 * An append from the leader of this term. Checks that the logs match before the entries, takes new entries, and drops
 * entries that contradict them (thesis section 3.5).
 */
export function handleAppend(state: RaftState, message: AppendRequest): void {
  const { log, following } = state;
  const { prevIndex, entries } = message;
  following.leader = message.from;
  following.leaderCommit = Math.max(following.leaderCommit, message.commit);
  // The leader's log has everything that is committed here. So nothing up to the commit index needs a check, and it may
  // be cut.
  if (prevIndex > state.commit && log.term(prevIndex) !== message.prevTerm) {
    const { acknowledged = 0 } = message;
    if (acknowledged >= prevIndex || acknowledged > log.lastIndex) loseVote(state);
    rejectAppend(state, message);
    return;
  }
  // The leader knows what this log has lost, because this log refuses requests until one matches. From now on the
  // leader counts this replica only for what it really has.
  if (following.trustAt < 0) following.trustAt = message.commit;
  // Refuse entries only while there is something to apply. After a restart, the commit index may be waiting for just
  // this long tail.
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
  // If the entries are not durable yet, the answer follows when they are.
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
 * entry that the leader committed in its own term: everything that was ever committed lies before such an entry. The
 * first commit index of a new leader may be older than its term. Then a later commit index is waited for.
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
 * Called when this replica hears from no leader and may not campaign. A campaign would have woken a quiet group.
 * Instead this replica asks the leader to compare the logs. If it knows no leader, it asks everybody: it may have been
 * the leader itself, and the others may still be quiet because of its last heartbeat.
 */
export function missLeader(state: RaftState): void {
  const { leader } = state.following;
  state.leader = 0;
  restartElectionClock(state);
  const asked = leader === 0 ? membersOf(state.configurations.current) : [leader];
  for (const id of asked) if (id !== state.options.self) askToCompare(state, id);
}

/**
 * A heartbeat from the leader of this term. Its commit index is never above what this replica acknowledged, so it is
 * normally safe to commit up to there. But if this replica lost acknowledged entries, older ones may stand in their
 * place. Then it commits only what was compared in this term.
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
 * In a quiet group, no append comes that would compare the logs. The leader may also count on entries that were lost
 * here. So this replica asks for a probe.
 */
function askForProbe(state: RaftState, message: Heartbeat): void {
  const { following } = state;
  following.leaderCommit = Math.max(following.leaderCommit, message.commit);
  regainTrust(state);
  if (following.matched === 0) askToCompare(state, message.from);
}

/**
 * Makes the leader compare the logs, by refusing a request that nobody sent. The refusal is true: this log has no entry
 * after its last one.
 */
function askToCompare(state: RaftState, leader: NodeId): void {
  const { lastIndex } = state.log;
  reject(state, leader, lastIndex + 1, lastIndex);
}

/** Also answers a leader of an older term, which learns the current term from the answer. */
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
