import { isVoter, membersOf, voteResult } from "./members.ts";
import {
  becomeCandidate,
  becomeFollower,
  becomeLeader,
  becomePreCandidate,
  beginRound,
  restartElectionClock,
} from "./roles.ts";
import { mayCampaign, type RaftState, sendPromise } from "./state.ts";
import type { VoteRequest, VoteResponse } from "./types.ts";

/** Starts a campaign with a pre-vote (thesis section 9.6), so that a new term begins only if this replica can win. */
export function startCampaign(state: RaftState): void {
  if (state.role === "leader" || !mayCampaign(state)) return;
  const { leaseMs, electionTicksMin } = state.options;
  if (leaseMs > 0 && state.leaderHeardElapsed < electionTicksMin) return;
  becomePreCandidate(state);
  requestVotes(state, true, false);
}

/**
 * Starts the real election (thesis section 3.4). With `transfer`, the leader asked for the campaign, so voters may vote
 * although they still hear from it.
 */
export function startElection(state: RaftState, transfer: boolean): void {
  becomeCandidate(state);
  requestVotes(state, false, transfer);
}

/** After this many repeats, a candidate that cannot reach a majority falls back to pre-votes. */
const MAX_VOTE_REPEATS = 4;

/**
 * Called at a candidate's election timeout. Unless a voter has refused, repeats the vote requests in the same term:
 * votes may still be queued on busy disks, and a new term would discard them. Returns false if a new campaign is due.
 */
export function awaitVotes(state: RaftState): boolean {
  if (state.role !== "candidate" || state.voteRepeats >= MAX_VOTE_REPEATS) return false;
  if (Array.from(state.votes.values()).includes(false)) return false;
  state.voteRepeats++;
  restartElectionClock(state);
  requestVotes(state, false, false);
  return true;
}

function requestVotes(state: RaftState, preVote: boolean, transfer: boolean): void {
  const { group, self } = state.options;
  const configuration = state.configurations.current;
  for (const to of membersOf(configuration)) {
    if (to === self || !isVoter(configuration, to)) continue;
    const request: VoteRequest = {
      type: "vote",
      group,
      from: self,
      to,
      term: preVote ? state.term + 1 : state.term,
      preVote,
      lastIndex: state.log.lastIndex,
      lastTerm: state.log.lastTerm,
      transfer,
    };
    // A vote request is sent only after this replica's own vote is durable, so any response proves that it is.
    if (preVote) state.outbox.messages.push(request);
    else sendPromise(state, request);
  }
  countVote(state, self, true);
}

function countVote(state: RaftState, from: number, granted: boolean): void {
  if (!state.votes.has(from)) state.votes.set(from, granted);
  const result = voteResult(state.configurations.current, state.votes);
  if (result === "pending") return;
  if (result === "lost") becomeFollower(state, state.term, 0);
  else if (state.role === "preCandidate") startElection(state, false);
  else beginRound(state, becomeLeader(state));
}

/** A refusal carries the voter's own term, so only `askedTerm` identifies the campaign that it answers. */
export function handleVoteResponse(state: RaftState, message: VoteResponse): void {
  const { from, preVote, granted, askedTerm } = message;
  if (state.role !== (preVote ? "preCandidate" : "candidate")) return;
  if (askedTerm !== (preVote ? state.term + 1 : state.term)) return;
  if (!preVote) state.durable.confirmHardState();
  countVote(state, from, granted);
}

/**
 * True if this replica heard from a leader too recently to vote for another (thesis section 4.2.3). This always holds
 * for the leader itself, since check-quorum deposes it when it loses its followers. The exception is a request from the
 * leader that this replica follows: that node has restarted and no longer leads.
 */
function hearsLeader(state: RaftState, message: VoteRequest): boolean {
  if (message.transfer) return false;
  if (state.role === "leader") return true;
  return state.leader !== message.from && state.leaderHeardElapsed < state.options.electionTicksMin;
}

/**
 * A replica that hears from a leader ignores elections and keeps its term, so a partitioned or removed replica cannot
 * disrupt the group.
 */
export function handleVoteRequest(state: RaftState, message: VoteRequest): void {
  const withheld = hearsLeader(state, message);
  if (message.term > state.term) {
    if (withheld) return;
    if (!message.preVote) becomeFollower(state, message.term, 0);
  }
  answerVoteRequest(state, message, withheld);
}

/**
 * Grants one vote per term, and only for a log that is at least as up to date as its own (thesis section 3.6.1). A
 * pre-vote promises nothing, so several replicas may get one.
 */
function answerVoteRequest(state: RaftState, message: VoteRequest, withheld: boolean): void {
  const { log } = state;
  const upToDate =
    message.lastTerm > log.lastTerm || (message.lastTerm === log.lastTerm && message.lastIndex >= log.lastIndex);
  const free =
    (message.preVote && message.term > state.term) ||
    state.vote === message.from ||
    (state.vote === 0 && state.leader === 0 && !withheld);
  const granted = state.mayVote && upToDate && free && message.term >= state.term;
  if (granted && !message.preVote) {
    state.vote = message.from;
    restartElectionClock(state);
  }
  const response: VoteResponse = {
    type: "voteResponse",
    group: state.options.group,
    from: state.options.self,
    to: message.from,
    term: granted ? message.term : state.term,
    askedTerm: message.term,
    preVote: message.preVote,
    granted,
  };
  if (granted && !message.preVote) sendPromise(state, response);
  else state.outbox.messages.push(response);
}
