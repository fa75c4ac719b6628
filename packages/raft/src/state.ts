import { assert, type NodeId } from "@ringtide/common";
import { DurableLog, MemoryLog } from "./log.ts";
import { ConfigurationLog, committedIndex, isConfiguration } from "./members.ts";
import type {
  DiskRead,
  HardState,
  IgnoredCounts,
  Message,
  PeerState,
  RaftOptions,
  ReadState,
  Role,
  SnapshotOffer,
} from "./types.ts";

/**
 * The in-flight append requests to one follower, oldest first: a ring of (last index, bytes), bounded by count and by
 * bytes.
 */
class Inflights {
  readonly #lastIndex: Float64Array;
  readonly #sizeBytes: Float64Array;
  readonly #maxBytes: number;
  #head = 0;
  #count = 0;
  #bytes = 0;

  constructor(maxRequests: number, maxBytes: number) {
    this.#lastIndex = new Float64Array(maxRequests);
    this.#sizeBytes = new Float64Array(maxRequests);
    this.#maxBytes = maxBytes;
  }

  get count(): number {
    return this.#count;
  }
  get bytes(): number {
    return this.#bytes;
  }
  /**
   * True if no further request may be sent. The last request may exceed the byte limit, so that an entry of any size
   * can be sent.
   */
  get full(): boolean {
    return this.#count === this.#lastIndex.length || this.#bytes >= this.#maxBytes;
  }

  /** Must not be called when full. */
  add(lastIndex: number, sizeBytes: number): void {
    const at = (this.#head + this.#count) % this.#lastIndex.length;
    this.#lastIndex[at] = lastIndex;
    this.#sizeBytes[at] = sizeBytes;
    this.#count++;
    this.#bytes += sizeBytes;
  }

  /** Frees the requests whose entries end at or before `index`. */
  freeThrough(index: number): void {
    while (this.#count > 0 && (this.#lastIndex[this.#head] as number) <= index) {
      this.#bytes -= this.#sizeBytes[this.#head] as number;
      this.#head = (this.#head + 1) % this.#lastIndex.length;
      this.#count--;
    }
  }

  clear(): void {
    this.#head = 0;
    this.#count = 0;
    this.#bytes = 0;
  }
}

/**
 * A leader's view of one follower, with the same three states as in etcd:
 * - `probe`: the leader does not know where the logs match. It sends one request at a time.
 * - `replicate`: the match is known. Requests are pipelined, and `next` runs ahead of the responses.
 * - `snapshot`: the follower needs entries that were truncated from the log.
 */
export class Progress {
  readonly id: NodeId;
  learner: boolean;
  readonly inflights: Inflights;
  /** The follower's log matches up to here, and is durable there. */
  match = 0;
  next: number;
  state: PeerState = "probe";
  /** Nothing is sent until the pending probe is answered or overdue. Also set for a while after the stream broke. */
  paused = false;
  /** The tick at which the append stream last made progress, or the oldest unanswered request was sent. */
  streamTick = 0;
  /** The highest commit index that was sent to the follower. */
  sentCommit = 0;
  /** The host was asked to read entries from disk. */
  diskReadPending = false;
  /** The last round of heartbeats that the follower answered. */
  answeredRound = 0;
  /** The last round that was sent to the follower, and its tick. Learners are left out of most rounds. */
  sentRound = 0;
  sentRoundTick = Number.NEGATIVE_INFINITY;
  /** The tick when the host was last asked for a snapshot. */
  snapshotAskedTick = Number.NEGATIVE_INFINITY;
  /**
   * Flags for the current check-quorum window: the follower responded; its append stream made progress; it was already
   * behind when the window began.
   */
  answered = false;
  moved = false;
  behindAtWindowStart = false;
  /** The number of consecutive earlier windows in which the follower was behind and made no progress. */
  stuckWindows = 0;
  /** Whether the follower was active in the last check-quorum window. */
  active = false;

  constructor(id: NodeId, learner: boolean, next: number, maxRequests: number, maxBytes: number) {
    this.id = id;
    this.learner = learner;
    this.next = next;
    this.inflights = new Inflights(maxRequests, maxBytes);
  }

  /** Looks for the point where the logs match, starting at `next`. */
  becomeProbe(next: number): void {
    this.state = "probe";
    this.next = next;
    this.paused = false;
    this.diskReadPending = false;
    this.inflights.clear();
  }

  /** The logs are known to match up to `match`. */
  becomeReplicate(): void {
    this.becomeProbe(this.match + 1);
    this.state = "replicate";
  }

  /**
   * Records progress on the append stream. Duplicate and outdated responses must not count: they would hide lost
   * requests.
   */
  noteMove(tick: number): void {
    this.moved = true;
    this.streamTick = tick;
  }

  /** A check-quorum window begins. */
  startWindow(lastIndex: number): void {
    this.stuckWindows = this.behindAtWindowStart && !this.moved ? this.stuckWindows + 1 : 0;
    this.answered = false;
    this.moved = false;
    this.behindAtWindowStart = this.match < lastIndex;
  }

  pause(tick: number): void {
    this.paused = true;
    this.streamTick = tick;
  }
}

/**
 * The rounds of heartbeats of this leadership. A heartbeat carries the number of its round, and the answer echoes it.
 */
export interface Rounds {
  /** The number of the latest round. */
  last: number;
  /** The last round that a quorum answered. */
  confirmed: number;
  /** The send time of each unconfirmed round, oldest first. */
  readonly sent: { readonly round: number; readonly atMs: number }[];
  /** The start of the lease, or −∞ if there is none yet. */
  leaseFromMs: number;
  /**
   * Set once the leader has asked a peer to campaign. That campaign does not wait for this leader to fall silent, so
   * there are no more leases in this term.
   */
  leaseForfeited: boolean;
}

/** A read that waits for `round` to be confirmed. */
interface PendingRead extends ReadState {
  readonly round: number;
}

/** The state that only a leader has. It is created when an election is won, and dropped when the leadership ends. */
export interface Leading {
  /** All other members of the configuration. */
  readonly peers: Map<NodeId, Progress>;
  /** The index of this leader's EMPTY_CONTENT entry. */
  readonly emptyIndex: number;
  heartbeatElapsed: number;
  /** Ticks that the current check-quorum window has lasted. */
  windowElapsed: number;
  readonly rounds: Rounds;
  /** Oldest first. */
  readonly reads: PendingRead[];
  /** A read waits for a round that has not begun. */
  readRoundDue: boolean;
  /** Ticks without a proposal, a read or another request to this leader. */
  idleTicks: number;
  /** The commit index at the last tick, and at the one before. Infinity until there was such a tick. */
  commitAtTick: number;
  commitTickBefore: number;
  /** The leadership transfer in progress (thesis section 3.10). */
  transfer: { readonly to: NodeId; elapsed: number; sent: boolean } | undefined;
  /** Something may be ready to send: the next takeReady looks at all peers. */
  pumpDue: boolean;
}

/** What a follower knows about how its log compares with that of this term's leader. */
export interface Following {
  /** This log matches the leader's up to here, durable or not. */
  matched: number;
  /** The highest index that was acknowledged. */
  acknowledged: number;
  /** The leader whose requests are to be acknowledged; 0: there was none in this term. */
  leader: NodeId;
  /** The highest commit index received from the leader, even if this log does not reach it. */
  leaderCommit: number;
  /** `allMatch` of the leader's last heartbeat. */
  allMatch: number;
  /** The latest round of the leader's heartbeats. */
  round: number;
  /**
   * While mayVote is false: the log must match up to this commit index before it is trusted again. −1: not known,
   * because no request has matched yet.
   */
  trustAt: number;
}

/** The output that is collected for the next Ready. */
interface Outbox {
  messages: Message[];
  afterPersist: Message[];
  readonly diskReads: DiskRead[];
  readonly snapshotsNeeded: { to: NodeId }[];
  readonly snapshotOffers: SnapshotOffer[];
  readonly readStates: ReadState[];
  losesVote: boolean;
}

/** The whole state of a replica. The other modules work on it and keep no state of their own. */
export interface RaftState {
  readonly options: RaftOptions;
  readonly configurations: ConfigurationLog;
  readonly log: MemoryLog;
  readonly durable: DurableLog;
  readonly outbox: Outbox;
  readonly ignored: { -readonly [K in keyof IgnoredCounts]: number };
  /** Is "leader" if and only if `leading` is set. */
  role: Role;
  term: number;
  vote: NodeId;
  leader: NodeId;
  mayVote: boolean;
  commit: number;
  applied: number;
  /** The last index that was given out in Ready.committed. */
  handedOut: number;
  /** Bytes of the entries after `applied`. */
  unappliedBytes: number;
  /** Ticks since the start. */
  tick: number;
  /** The host's monotonic time, as last reported. */
  nowMs: number;
  /** True while this replica is quiescent and needs no ticks. */
  quiet: boolean;
  /**
   * Ticks since this replica heard from any leader. Nothing else resets it, unlike electionElapsed, because leases
   * depend on it.
   */
  leaderHeardElapsed: number;
  /** Ticks since this replica heard from a leader, or since its last campaign. */
  electionElapsed: number;
  /** The random election timeout, drawn again each time the election clock restarts. */
  electionTimeout: number;
  /** While above 0, this replica does not campaign on its own. */
  campaignBlockedTicks: number;
  /** How often this candidate has repeated its vote requests in this term. */
  voteRepeats: number;
  /** The votes of the current campaign. */
  readonly votes: Map<NodeId, boolean>;
  leading: Leading | undefined;
  following: Following;
  /** The role, leader and term as of the last Ready. */
  told: { role: Role; leader: NodeId; term: number };
}

export function newFollowing(): Following {
  return { matched: 0, acknowledged: 0, leader: 0, leaderCommit: 0, allMatch: 0, round: 0, trustAt: -1 };
}

function checkOptions(options: RaftOptions): void {
  const { electionTicksMin, electionTicksMax, heartbeatTicks } = options;
  assert(isConfiguration(options.configuration), `not a configuration: ${JSON.stringify(options.configuration)}`);
  assert(options.leaseMs >= 0 && options.quiesceAfterTicks >= 0, "leaseMs and quiesceAfterTicks must not be negative");
  assert(heartbeatTicks >= 1 && electionTicksMin >= 3 * heartbeatTicks, "an election timeout must span 3 heartbeats");
  assert(electionTicksMax >= electionTicksMin, "electionTicksMax is below electionTicksMin");
  assert(options.maxInflightRequests >= 1 && options.maxInflightBytes >= 1, "the in-flight window is empty");
  assert(options.maxAppendBytes >= 1 && options.priority >= 0, "maxAppendBytes is below 1 or priority below 0");
  assert(options.memoryEntriesMin <= options.memoryEntriesMax, "memoryEntriesMin is above memoryEntriesMax");
}

export function newState(options: RaftOptions): RaftState {
  checkOptions(options);
  const log = new MemoryLog(options.log);
  const { applied } = options;
  assert(applied <= log.lastIndex, `applied ${applied} is beyond the log's end ${log.lastIndex}`);
  assert(applied + 1 >= log.memoryFirstIndex, `entry ${applied + 1} is neither applied nor in memory`);
  const configurations = new ConfigurationLog(options.configuration, applied);
  configurations.note(options.log.entries, 0, applied);
  // The log may have higher terms than the hard state. Leaders won those terms, so nobody else can win them again.
  // Having no vote in them is safe.
  const raised = log.lastTerm > options.hardState.term;
  const term = raised ? log.lastTerm : options.hardState.term;
  return {
    options,
    configurations,
    log,
    durable: new DurableLog(options.hardState, log.lastIndex),
    outbox: {
      messages: [],
      afterPersist: [],
      diskReads: [],
      snapshotsNeeded: [],
      snapshotOffers: [],
      readStates: [],
      losesVote: false,
    },
    ignored: {
      wrongGroup: 0,
      wrongReceiver: 0,
      unknownSender: 0,
      malformed: 0,
      contradictions: 0,
      overloaded: 0,
    },
    role: "follower",
    term,
    vote: raised ? 0 : options.hardState.vote,
    leader: 0,
    mayVote: options.mayVote,
    commit: Math.max(applied, Math.min(options.commit, log.lastIndex)),
    applied,
    handedOut: applied,
    unappliedBytes: log.bytesOf(applied + 1, log.lastIndex + 1),
    tick: 0,
    nowMs: 0,
    quiet: false,
    // A leader may hold a lease based on heartbeats that this replica answered before it restarted. So this replica
    // does not vote until such a lease has expired.
    leaderHeardElapsed: options.leaseMs > 0 ? 0 : options.electionTicksMin,
    electionElapsed: 0,
    electionTimeout: drawElectionTimeout(options),
    campaignBlockedTicks: 0,
    voteRepeats: 0,
    votes: new Map(),
    leading: undefined,
    following: newFollowing(),
    told: { role: "follower", leader: 0, term },
  };
}

/** The timeout is random, to resolve split votes (thesis section 3.4), and longer for less preferred replicas. */
export function drawElectionTimeout(options: RaftOptions): number {
  const spread = options.electionTicksMax - options.electionTicksMin;
  const preference = Math.round((options.priority * spread) / 4);
  return options.electionTicksMin + options.randomBelow(spread + 1) + preference;
}

/**
 * True if this replica may become leader. That includes a replica that was removed by an entry which may not be
 * committed: its log is longer, so it may be the only one that can win (thesis section 4.2.2).
 */
export function mayCampaign(state: RaftState): boolean {
  return state.mayVote && state.configurations.mayVoteIn(state.options.self, state.commit);
}

export function hardStateOf(state: RaftState): HardState {
  return { term: state.term, vote: state.vote };
}

/** Sends a message that depends on the current term and vote, as soon as they are durable. */
export function sendPromise(state: RaftState, message: Message): void {
  if (state.durable.holds(state.term, state.vote)) state.outbox.messages.push(message);
  else state.outbox.afterPersist.push(message);
}

/**
 * Advances a leader's commit index to what a quorum has on disk. Returns false if the index is unchanged.
 * Only entries of the leader's own term commit by counting. Earlier entries commit with them (thesis section 3.6.2,
 * figure 3.7). The leader counts itself only for entries that are on its own disk.
 */
export function advanceCommit(state: RaftState, leading: Leading): boolean {
  const { self } = state.options;
  const durableHere = state.durable.index;
  const index = committedIndex(state.configurations.current, (id) =>
    id === self ? durableHere : (leading.peers.get(id)?.match ?? 0),
  );
  if (index <= state.commit || state.log.term(index) !== state.term) return false;
  state.commit = index;
  leading.pumpDue = true;
  return true;
}

/** A follower learns a commit index. It commits only up to `matched`, where its log is known to equal the leader's. */
export function learnCommit(state: RaftState, commit: number, matched: number): void {
  state.commit = Math.max(state.commit, Math.min(commit, matched, state.log.lastIndex));
}

/** The last index that may be applied: it is committed, and durable here. */
export function applicableIndex(state: RaftState): number {
  return Math.min(state.commit, state.durable.index);
}

/** The index up to which all replicas have the log on disk, as far as this leader knows. */
export function allMatchOf(state: RaftState, leading: Leading): number {
  let all = state.durable.index;
  for (const peer of leading.peers.values()) all = Math.min(all, peer.match);
  return all;
}
