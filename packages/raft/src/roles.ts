import type { GroupNumber, NodeId } from "@ringtide/common";
import { committedIndex, isVoter, membersOf } from "./members.ts";
import {
  allMatchOf,
  drawElectionTimeout,
  type Leading,
  newFollowing,
  Progress,
  type RaftState,
  type Rounds,
  sendPromise,
} from "./state.ts";
import { type Entry, EntryKind } from "./types.ts";

/** The cached encoding of an entry. The same bytes are written to the log and sent to other nodes. */
export interface EntryRecord {
  readonly group: GroupNumber;
  readonly checksum: number;
  /** The record, if the entry arrived encoded. */
  readonly bytes: Uint8Array | undefined;
}

/** An entry that caches its encoded record. The cache is private, so it does not affect equality. */
export class LogEntry implements Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  readonly session: number;
  readonly sequence: number;
  readonly payload: Uint8Array;
  #record: EntryRecord | undefined;

  constructor({ index, term, kind, session, sequence, payload }: Entry, record?: EntryRecord) {
    this.index = index;
    this.term = term;
    this.kind = kind;
    this.session = session;
    this.sequence = sequence;
    this.payload = payload;
    this.#record = record;
  }

  get record(): EntryRecord | undefined {
    return this.#record;
  }

  remember(record: EntryRecord): void {
    this.#record = record;
  }
}

/** The maximum number of unconfirmed rounds that are tracked. Check-quorum ends a leadership long before that. */
const UNCONFIRMED_ROUNDS_MAX = 64;
/** While this many rounds are unanswered, reads start no new one, and wait for a response or the next heartbeat. */
const READ_ROUNDS_MAX = 8;

function newRounds(): Rounds {
  return { last: 0, confirmed: 0, sent: [], leaseFromMs: Number.NEGATIVE_INFINITY, leaseForfeited: false };
}

/** An up-to-date learner gets this many heartbeats per election timeout, so that it does not miss its leader. */
const LEARNER_HEARTBEATS = 3;

/** A learner's response confirms nothing, so its heartbeats follow the clock, however many rounds the reads begin. */
function isHeartbeatDue(state: RaftState, peer: Progress): boolean {
  if (isVoter(state.configurations.current, peer.id)) return true;
  const { heartbeatTicks, electionTicksMin } = state.options;
  const isUpToDate = peer.state === "replicate" && peer.match === state.log.lastIndex;
  const intervalTicks = isUpToDate ? Math.floor(electionTicksMin / LEARNER_HEARTBEATS) : heartbeatTicks;
  return state.tick - peer.sentRoundTick >= intervalTicks;
}

/**
 * Begins a round by sending a heartbeat to every voter, and to the learners that are due. Its commit index is capped at
 * what the peer is known to have.
 */
export function beginRound(state: RaftState, leading: Leading, quiesce = false): void {
  const { group, self } = state.options;
  const { rounds } = leading;
  const allMatch = allMatchOf(state, leading);
  rounds.last++;
  rounds.sent.push({ round: rounds.last, atMs: state.nowMs });
  if (rounds.sent.length > UNCONFIRMED_ROUNDS_MAX) rounds.sent.shift();
  leading.readRoundDue = false;
  leading.heartbeatElapsed = 0;
  for (const peer of leading.peers.values()) {
    if (!quiesce && !isHeartbeatDue(state, peer)) continue;
    peer.sentRound = rounds.last;
    peer.sentRoundTick = state.tick;
    const commit = Math.min(peer.match, state.commit);
    peer.sentCommit = Math.max(peer.sentCommit, commit);
    // As with appends: a single voter could win the same term again after a crash, so the term must be durable first.
    sendPromise(state, {
      type: "heartbeat",
      group,
      from: self,
      to: peer.id,
      term: state.term,
      commit,
      allMatch,
      readContext: rounds.last,
      quiesce,
    });
  }
  confirmRounds(state, leading);
}

/** True when reads wait for a new round, and the round may begin. */
export function isReadRoundDue(leading: Leading): boolean {
  const { last, confirmed } = leading.rounds;
  return leading.readRoundDue && last - confirmed < READ_ROUNDS_MAX;
}

/** Records that a peer answered `round`, which must not be later than the last round. */
export function noteAnswer(state: RaftState, leading: Leading, peer: Progress, round: number): void {
  if (round <= peer.answeredRound) return;
  peer.answeredRound = round;
  if (round > leading.rounds.confirmed) confirmRounds(state, leading);
}

/**
 * Confirms the rounds that a quorum of the current configuration has answered. There was no other leader when such a
 * round began, so reads requested before it see everything that was committed (thesis section 6.4). No other leader can
 * be elected within an election timeout after it (section 6.4.1).
 */
export function confirmRounds(state: RaftState, leading: Leading): void {
  const { rounds, reads, peers } = leading;
  const { self } = state.options;
  const round = committedIndex(state.configurations.current, (id) =>
    id === self ? rounds.last : (peers.get(id)?.answeredRound ?? 0),
  );
  if (round <= rounds.confirmed) return;
  rounds.confirmed = round;
  while (rounds.sent[0] !== undefined && rounds.sent[0].round <= round)
    rounds.leaseFromMs = rounds.sent.shift()?.atMs ?? rounds.leaseFromMs;
  const stillWaiting = reads.findIndex((read) => read.round > round);
  for (const { context, index } of reads.splice(0, stillWaiting < 0 ? reads.length : stillWaiting))
    state.outbox.readStates.push({ context, index });
}

const EMPTY_PAYLOAD = new Uint8Array(0);

/** Restarts the election clock with a new random timeout. */
export function restartElectionClock(state: RaftState): void {
  state.electionElapsed = 0;
  state.electionTimeout = drawElectionTimeout(state.options);
}

function enterTerm(state: RaftState, term: number): void {
  if (term === state.term) return;
  state.term = term;
  state.vote = 0;
  state.following = newFollowing();
}

/** `leader` is 0 if the leader is unknown. The vote is kept within a term. */
export function becomeFollower(state: RaftState, term: number, leader: NodeId): void {
  enterTerm(state, term);
  state.role = "follower";
  state.leader = leader;
  state.leading = undefined;
  state.votes.clear();
  restartElectionClock(state);
}

/** Asks the others whether this replica could win, without changing its term or vote (thesis section 9.6). */
export function becomePreCandidate(state: RaftState): void {
  state.role = "preCandidate";
  state.leader = 0;
  state.votes.clear();
  restartElectionClock(state);
}

export function becomeCandidate(state: RaftState): void {
  enterTerm(state, state.term + 1);
  state.role = "candidate";
  state.voteRepeats = 0;
  state.leader = 0;
  state.vote = state.options.self;
  state.votes.clear();
  restartElectionClock(state);
}

/** `next`: the first index to send. */
export function newProgress(state: RaftState, id: NodeId, next: number): Progress {
  const { maxInflightRequests, maxInflightBytes } = state.options;
  const learner = state.configurations.current.learners.includes(id);
  return new Progress(id, learner, next, maxInflightRequests, maxInflightBytes);
}

/**
 * The new leader appends an empty entry. By committing it, the leader commits the entries of former terms (thesis
 * section 3.6.2).
 */
export function becomeLeader(state: RaftState): Leading {
  const { options, log } = state;
  const next = log.lastIndex + 1;
  const peers = new Map<NodeId, Progress>();
  for (const id of membersOf(state.configurations.current))
    if (id !== options.self) peers.set(id, newProgress(state, id, next));
  const leading: Leading = {
    peers,
    emptyIndex: next,
    heartbeatElapsed: 0,
    windowElapsed: 0,
    rounds: newRounds(),
    reads: [],
    readRoundDue: false,
    idleTicks: 0,
    commitAtTick: Number.POSITIVE_INFINITY,
    commitTickBefore: Number.POSITIVE_INFINITY,
    transfer: undefined,
    pumpDue: true,
  };
  state.role = "leader";
  state.leader = options.self;
  state.leading = leading;
  const empty = new LogEntry({
    index: next,
    term: state.term,
    kind: EntryKind.EMPTY_CONTENT,
    session: 0,
    sequence: 0,
    payload: EMPTY_PAYLOAD,
  });
  state.unappliedBytes += log.append([empty], 0);
  return leading;
}
