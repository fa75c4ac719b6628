import type { NodeId } from "@ringtide/common";
import { entryBytes, totalBytes } from "./log.ts";
import { moveCommit } from "./requests.ts";
import { noteAnswer } from "./roles.ts";
import { type Leading, type Progress, type RaftState, sendPromise } from "./state.ts";
import type { AppendResponse, Entry, HeartbeatResponse } from "./types.ts";

export function handleAppendResponse(state: RaftState, leading: Leading, message: AppendResponse): void {
  const peer = leading.peers.get(message.from);
  if (peer === undefined) return;
  if (message.index > state.log.lastIndex) {
    state.ignored.malformed++;
    return;
  }
  peer.answered = true;
  if (message.reject) handleRejection(state, leading, peer, message);
  else handleAcknowledgement(state, leading, peer, message.index);
}

function handleAcknowledgement(state: RaftState, leading: Leading, peer: Progress, index: number): void {
  if (index < peer.match) return; // A later answer arrived first.
  const grew = index > peer.match;
  if (grew) {
    peer.match = index;
    peer.noteMove(state.tick);
  }
  if (peer.state === "replicate") {
    peer.next = Math.max(peer.next, index + 1);
    peer.inflights.freeThrough(index);
  } else {
    peer.becomeReplicate();
  }
  // The slower follower's response usually leaves nothing to do, so the host need not take a Ready.
  leading.pumpDue ||= peer.next <= state.log.lastIndex || leading.transfer !== undefined || isNoticeDue(state, peer);
  if (grew) moveCommit(state, leading);
}

/** The logs differ before the request's entries. Backs up to a point where they may match. */
function handleRejection(state: RaftState, leading: Leading, peer: Progress, message: AppendResponse): void {
  const { index, hintTerm, rejectedPrevIndex } = message;
  if (peer.state === "replicate") {
    // A follower never refuses an index up to `match`, so this answer is outdated. The exception is a follower that
    // lost entries which it had acknowledged. Probing will show that.
    if (rejectedPrevIndex <= peer.match && index >= peer.match) return;
    peer.becomeProbe(peer.match + 1);
  } else {
    if (rejectedPrevIndex !== peer.next - 1) return;
    const hint = state.log.lastIndexWithTermAtMost(index, hintTerm) ?? 0;
    // The follower rejected an index that it had acknowledged: its log was damaged or its disk was rolled back, and it
    // does not vote for now. Lowering `match` is safe, because counting less can never commit wrongly.
    if (rejectedPrevIndex === peer.match) peer.match = Math.max(0, Math.min(hint, peer.match - 1));
    // The response may be outdated, so try the first entry of the log before resorting to a snapshot.
    const next = Math.min(rejectedPrevIndex, Math.max(hint + 1, state.log.firstIndex));
    peer.becomeProbe(Math.max(peer.match + 1, next));
  }
  peer.noteMove(state.tick);
  leading.pumpDue = true;
}

/**
 * A heartbeat response shows that the peer is alive. If it has entries outstanding and has made no progress for a long
 * time, a request or response was lost, and the leader resends.
 */
export function handleHeartbeatResponse(state: RaftState, leading: Leading, message: HeartbeatResponse): void {
  const peer = leading.peers.get(message.from);
  if (peer === undefined) return;
  if (message.readContext > leading.rounds.last) {
    state.ignored.malformed++;
    return;
  }
  peer.answered = true;
  noteAnswer(state, leading, peer, message.readContext);
  const quietTicks = state.tick - peer.streamTick;
  const { heartbeatTicks, electionTicksMin } = state.options;
  if (peer.state === "replicate") {
    if (peer.match >= state.log.lastIndex) return;
    const waiting = peer.inflights.count > 0 || peer.diskReadPending;
    if (waiting && quietTicks >= electionTicksMin) peer.becomeProbe(peer.match + 1);
  } else if (peer.paused && quietTicks >= 2 * heartbeatTicks) {
    // A follower that needed truncated entries may have installed a snapshot by now. Probe from the end of the log: the
    // follower's rejection tells how far its log reaches.
    peer.becomeProbe(peer.state === "snapshot" ? state.log.lastIndex + 1 : peer.next);
  } else {
    return;
  }
  leading.pumpDue = true;
}

/**
 * The stream to a peer broke, and the requests on it are lost. The peer is probed again when it next answers a
 * heartbeat, because the broken stream would lose the probe too.
 */
export function handleUnreachable(state: RaftState, leading: Leading, id: NodeId): void {
  const peer = leading.peers.get(id);
  if (peer === undefined) return;
  if (peer.state === "replicate") peer.becomeProbe(peer.match + 1);
  peer.pause(state.tick - 2 * state.options.heartbeatTicks);
}

/**
 * Sends every peer all that it may receive now. Called once per Ready, so that proposals made in between share
 * requests.
 */
export function pump(state: RaftState): void {
  const leading = state.leading;
  if (!leading?.pumpDue) return;
  leading.pumpDue = false;
  for (const peer of leading.peers.values()) {
    if (peer.state === "replicate") replicate(state, peer);
    else if (!peer.paused) probe(state, peer);
  }
  sendTimeoutNow(state, leading);
}

function sendAppend(
  state: RaftState,
  peer: Progress,
  prevIndex: number,
  prevTerm: number,
  entries: readonly Entry[],
): void {
  peer.sentCommit = state.commit;
  // A single voter elects itself before its term is durable. After a crash it could win the same term again, so the
  // term must not be announced before it is durable.
  sendPromise(state, {
    type: "append",
    group: state.options.group,
    from: state.options.self,
    to: peer.id,
    term: state.term,
    prevIndex,
    prevTerm,
    entries,
    commit: state.commit,
    acknowledged: peer.match,
  });
}

/** Sends one request to learn whether the logs match before `next`. It includes the entries that are in memory. */
function probe(state: RaftState, peer: Progress): void {
  const { log, options } = state;
  const prevTerm = log.term(peer.next - 1);
  peer.pause(state.tick);
  if (prevTerm === undefined) {
    needSnapshot(state, peer);
    return;
  }
  peer.state = "probe";
  sendAppend(
    state,
    peer,
    peer.next - 1,
    prevTerm,
    log.entries(peer.next, log.lastIndex + 1, options.maxAppendBytes) ?? [],
  );
}

function needSnapshot(state: RaftState, peer: Progress): void {
  peer.state = "snapshot";
  if (state.tick - peer.snapshotAskedTick < state.options.electionTicksMax) return;
  peer.snapshotAskedTick = state.tick;
  state.outbox.snapshotsNeeded.push({ to: peer.id });
}

/** Sends entries until the in-flight window is full. */
function replicate(state: RaftState, peer: Progress): void {
  const { log, options } = state;
  while (peer.next <= log.lastIndex && !peer.inflights.full && !peer.diskReadPending) {
    const entries = log.entries(peer.next, log.lastIndex + 1, options.maxAppendBytes);
    if (entries === undefined) {
      askForDiskRead(state, peer);
      return;
    }
    sendEntries(state, peer, entries);
  }
  if (isNoticeDue(state, peer)) sendAppend(state, peer, peer.match, log.term(peer.match) as number, []);
}

/** True if the peer has waited long enough for an append that would carry the new commit index. */
function isNoticeDue(state: RaftState, peer: Progress): boolean {
  return lacksCommit(state, peer) && state.tick - peer.streamTick >= state.options.commitNoticeTicks;
}

/** True if the peer's commit index is outdated, and no append is in flight or pending that would update it. */
export function lacksCommit({ commit, log }: RaftState, peer: Progress): boolean {
  const isUnderWay = peer.next <= log.lastIndex || peer.inflights.count > 0;
  return peer.state === "replicate" && !isUnderWay && peer.sentCommit < Math.min(commit, peer.match);
}

function askForDiskRead(state: RaftState, peer: Progress): void {
  const { log } = state;
  if (log.term(peer.next - 1) === undefined) {
    peer.becomeProbe(peer.next);
    peer.pause(state.tick);
    needSnapshot(state, peer);
    return;
  }
  peer.diskReadPending = true;
  peer.streamTick = state.tick;
  state.outbox.diskReads.push({ to: peer.id, fromIndex: peer.next, throughIndex: log.memoryFirstIndex - 1 });
}

/** `entries` must begin at peer.next, and the in-flight window must not be full. */
function sendEntries(state: RaftState, peer: Progress, entries: readonly Entry[]): void {
  const prevIndex = peer.next - 1;
  sendAppend(state, peer, prevIndex, state.log.term(prevIndex) as number, entries);
  if (peer.inflights.count === 0) peer.streamTick = state.tick;
  peer.next += entries.length;
  peer.inflights.add(peer.next - 1, totalBytes(entries));
}

/**
 * Sends the entries that the host read from disk for `peer`, in requests of maxAppendBytes, until the in-flight window
 * is full. The host is asked again for the rest. An outdated or empty result only ends the wait.
 */
export function sendSupplied(state: RaftState, leading: Leading, peer: Progress, entries: readonly Entry[]): void {
  if (!peer.diskReadPending) return;
  peer.diskReadPending = false;
  if (entries.length === 0) return;
  leading.pumpDue = true;
  if (state.log.term(peer.next - 1) === undefined) return; // The entry was truncated meanwhile.
  let at = 0;
  while (at < entries.length && !peer.inflights.full) {
    let end = at;
    let bytes = 0;
    while (end < entries.length) {
      const entry = entries[end] as Entry;
      const expected = peer.next + end - at;
      if (entry.index !== expected || state.log.term(expected) !== entry.term) return;
      bytes += entryBytes(entry);
      if (bytes > state.options.maxAppendBytes && end > at) break;
      end++;
    }
    sendEntries(state, peer, entries.slice(at, end));
    at = end;
  }
}

/** Tells the target of a transfer to campaign immediately, once it has the entire log (thesis section 3.10). */
function sendTimeoutNow(state: RaftState, leading: Leading): void {
  const { transfer } = leading;
  if (transfer === undefined || transfer.sent) return;
  if (leading.peers.get(transfer.to)?.match !== state.log.lastIndex) return;
  transfer.sent = true;
  // This message may arrive at any later time, even after the transfer was aborted.
  leading.rounds.leaseForfeited = true;
  state.outbox.messages.push({
    type: "timeoutNow",
    group: state.options.group,
    from: state.options.self,
    to: transfer.to,
    term: state.term,
  });
}
