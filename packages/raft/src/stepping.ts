import { awaitVotes, handleVoteRequest, handleVoteResponse, startCampaign, startElection } from "./election.ts";
import {
  answerHeartbeat,
  handleAppend,
  handleHeartbeat,
  handleSnapshot,
  missLeader,
  refuseStaleAppend,
} from "./following.ts";
import { handleAppendResponse, handleHeartbeatResponse, lacksCommit } from "./leading.ts";
import { hasQuorum, isConfiguration, isMember, parseConfiguration } from "./members.ts";
import { goQuiet, wakes, wakeUp } from "./quiescence.ts";
import { settleChange } from "./requests.ts";
import { becomeFollower, beginRound } from "./roles.ts";
import { type Leading, mayCampaign, type Progress, type RaftState } from "./state.ts";
import {
  type AppendRequest,
  EntryKind,
  type Heartbeat,
  type Message,
  type SnapshotRequest,
  type VoteRequest,
} from "./types.ts";

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/** True when the entries follow `prevIndex` without a gap, terms never decrease, and all configurations decode. */
function isChain(message: AppendRequest): boolean {
  let index = message.prevIndex;
  let term = message.prevTerm;
  for (const entry of message.entries) {
    if (entry.index !== index + 1 || entry.term < term || !isCount(entry.term)) return false;
    if (entry.kind === EntryKind.CONFIG_CHANGE && parseConfiguration(entry.payload) === undefined) return false;
    index = entry.index;
    term = entry.term;
  }
  return term <= message.term;
}

/** False for a message that no replica could have sent. A message that passes is safe to handle in any state. */
function isWellFormed(message: Message): boolean {
  if (!isCount(message.term) || message.from < 1) return false;
  switch (message.type) {
    case "append":
      return isCount(message.prevIndex) && isCount(message.prevTerm) && isCount(message.commit) && isChain(message);
    case "appendResponse":
      return isCount(message.index) && isCount(message.hintTerm) && isCount(message.rejectedPrevIndex);
    case "vote":
      return isCount(message.lastIndex) && isCount(message.lastTerm);
    case "heartbeat":
      return isCount(message.commit) && isCount(message.allMatch) && isCount(message.readContext);
    case "heartbeatResponse":
      return isCount(message.readContext);
    case "snapshot":
      return (
        isCount(message.index) &&
        message.snapshotTerm <= message.term &&
        isCount(message.snapshotTerm) &&
        isConfiguration(message.configuration)
      );
    case "voteResponse":
      return isCount(message.askedTerm);
    case "timeoutNow":
      return true;
  }
}

/** While the group is quiescent, a tick only records the time. */
export function tick(state: RaftState, nowMs: number): void {
  state.nowMs = Math.max(state.nowMs, nowMs);
  if (state.quiet) return;
  state.tick++;
  state.leaderHeardElapsed++;
  if (state.leading !== undefined) tickLeader(state, state.leading);
  else tickFollower(state);
}

function tickFollower(state: RaftState): void {
  state.electionElapsed++;
  if (state.campaignBlockedTicks > 0) state.campaignBlockedTicks--;
  if (state.electionElapsed < (isFirstElection(state) ? state.options.heartbeatTicks : state.electionTimeout)) return;
  if (state.campaignBlockedTicks > 0) state.leader = 0;
  else if (!mayCampaign(state)) missLeader(state);
  else if (!awaitVotes(state)) startCampaign(state);
}

/** An early pre-vote is harmless: a replica that hears a leader refuses, and no term changes. */
function isFirstElection({ options, tick, leader, role }: RaftState): boolean {
  return options.priority === 0 && tick < options.firstElectionTicks && leader === 0 && role !== "candidate";
}

function tickLeader(state: RaftState, leading: Leading): void {
  leading.windowElapsed++;
  leading.heartbeatElapsed++;
  leading.idleTicks++;
  leading.commitTickBefore = leading.commitAtTick;
  leading.commitAtTick = state.commit;
  const { heartbeatTicks, electionTicksMax } = state.options;
  for (const peer of leading.peers.values()) leading.pumpDue ||= lacksCommit(state, peer);
  if (leading.transfer !== undefined && ++leading.transfer.elapsed >= electionTicksMax) {
    leading.transfer = undefined;
    settleChange(state, leading);
    if (state.leading === undefined) return;
  }
  if (leading.windowElapsed >= electionTicksMax && !checkQuorum(state, leading)) {
    becomeFollower(state, state.term, 0);
    return;
  }
  if (leading.heartbeatElapsed >= heartbeatTicks && !goQuiet(state, leading)) beginRound(state, leading);
}

/** An entry may wait for two syncs of a busy disk, and each of them may take longer than half a window. */
const GRACE_WINDOWS = 2;

/**
 * True if the follower responded during the window. If it was behind for this entire window and the GRACE_WINDOWS
 * before, its append stream must also have made progress: a follower whose disk hangs still answers heartbeats.
 */
function wasActive(peer: Progress): boolean {
  const excused =
    !peer.behindAtWindowStart || peer.stuckWindows < GRACE_WINDOWS || peer.diskReadPending || peer.state === "snapshot";
  return peer.answered && (peer.moved || excused);
}

/**
 * Ends a check-quorum window. Returns false when no quorum was active in it: then another leader may exist already
 * (thesis section 6.2).
 */
function checkQuorum(state: RaftState, leading: Leading): boolean {
  leading.windowElapsed = 0;
  for (const peer of leading.peers.values()) {
    peer.active = wasActive(peer);
    peer.startWindow(state.log.lastIndex);
  }
  const { self } = state.options;
  return hasQuorum(state.configurations.current, (id) => id === self || leading.peers.get(id)?.active === true);
}

/**
 * Responses count only from members. Requests are accepted from any node, because the sender may know a later
 * configuration (thesis section 4.1).
 */
function isAcceptable(state: RaftState, message: Message): boolean {
  switch (message.type) {
    case "appendResponse":
    case "heartbeatResponse":
    case "voteResponse":
      return isMember(state.configurations.current, message.from);
    default:
      return true;
  }
}

/** Handles one message. Never throws: an invalid message is counted and dropped. */
export function step(state: RaftState, message: Message): void {
  const { options, ignored } = state;
  if (message.group !== options.group) ignored.wrongGroup++;
  else if (message.to !== options.self || message.from === options.self) ignored.wrongReceiver++;
  else if (!isAcceptable(state, message)) ignored.unknownSender++;
  else if (!isWellFormed(message)) ignored.malformed++;
  else take(state, message);
}

function take(state: RaftState, message: Message): void {
  if (state.quiet && wakes(state, message)) wakeUp(state);
  if (message.type === "vote") handleVoteRequest(state, message);
  else if (message.term < state.term) handleOlderTerm(state, message);
  else {
    if (message.term > state.term) enterNewerTerm(state, message);
    dispatch(state, message);
  }
}

function isFromLeader(message: Message): message is AppendRequest | Heartbeat | SnapshotRequest {
  return message.type === "append" || message.type === "heartbeat" || message.type === "snapshot";
}

/**
 * A granted pre-vote carries the term of the planned campaign, and nobody is in that term yet. All other messages carry
 * the term of their sender.
 */
function enterNewerTerm(state: RaftState, message: Exclude<Message, VoteRequest>): void {
  if (message.type === "voteResponse" && message.preVote && message.granted) return;
  becomeFollower(state, message.term, isFromLeader(message) ? message.from : 0);
}

/** Answers a leader of an older term. The answer carries the current term, so that the sender steps down. */
function handleOlderTerm(state: RaftState, message: Message): void {
  if (message.type === "append") refuseStaleAppend(state, message);
  else if (message.type === "heartbeat") answerHeartbeat(state, message);
}

/** Follows the sender as the leader of this term. Returns false when this term already has another leader. */
function followLeader(state: RaftState, leader: number): boolean {
  if (state.role === "leader" || (state.leader !== 0 && state.leader !== leader)) {
    state.ignored.contradictions++;
    return false;
  }
  state.leaderHeardElapsed = 0;
  if (state.role === "follower") {
    state.leader = leader;
    state.electionElapsed = 0;
  } else {
    becomeFollower(state, state.term, leader);
  }
  return true;
}

function dispatch(state: RaftState, message: Exclude<Message, VoteRequest>): void {
  const { leading } = state;
  switch (message.type) {
    case "append":
      if (followLeader(state, message.from)) handleAppend(state, message);
      return;
    case "heartbeat":
      if (followLeader(state, message.from)) handleHeartbeat(state, message);
      return;
    case "snapshot":
      if (followLeader(state, message.from)) handleSnapshot(state, message);
      return;
    case "voteResponse":
      handleVoteResponse(state, message);
      return;
    case "appendResponse":
      if (leading !== undefined) handleAppendResponse(state, leading, message);
      return;
    case "heartbeatResponse":
      if (leading !== undefined) handleHeartbeatResponse(state, leading, message);
      return;
    case "timeoutNow":
      // Allowed even while this replica does not campaign on its own: here its leader asked for the campaign.
      if (state.role === "follower" && mayCampaign(state)) startElection(state, true);
      return;
  }
}
