import type { GroupNumber, NodeId } from "@ringtide/common";

/**
 * What an entry carries. The core interprets only EMPTY_CONTENT and CONFIG_CHANGE. The other kinds belong to the state
 * machines.
 */
export const EntryKind = {
  /** The first entry of a new leader. */
  EMPTY_CONTENT: 0,
  /** A command of the state machine. */
  PHYSICAL_PLAN: 1,
  /** Flushes the memtable of a data group. */
  FLUSH: 2,
  /** The members of the group: a joint or a final configuration. */
  CONFIG_CHANGE: 3,
  /** The members of the cluster, in the meta group. */
  ADD_NODE: 4,
  REMOVE_NODE: 5,
  /** Compacts files of a data group into one. */
  COMPACT: 6,
  /** Splits a data group into several. */
  SPLIT: 7,
} as const;
export type EntryKind = (typeof EntryKind)[keyof typeof EntryKind];

/** One entry of a group's log. `session` and `sequence` are 0 unless a client requested it. `payload` is immutable. */
export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  readonly session: number;
  readonly sequence: number;
  readonly payload: Uint8Array;
}

/** The state that must be durable before a vote or an append is answered. */
export interface HardState {
  readonly term: number;
  /** The node that this replica voted for in `term`, or 0. */
  readonly vote: NodeId;
}

/**
 * The members of a group. In a joint configuration (thesis section 4.3) a majority of `votersOutgoing` must agree too.
 * Learners get the log and count in no quorum. A voter that becomes a learner is in both `votersOutgoing` and
 * `learners` during the change. A replica that has not been told its group's members yet has no voters at all.
 */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

interface Envelope {
  readonly group: GroupNumber;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: number;
}

/** Asks to append `entries` after the entry (prevIndex, prevTerm). Travels on the data or meta port. */
export interface AppendRequest extends Envelope {
  readonly type: "append";
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
  /** The index that the receiver has acknowledged to this term's leader; 0 or absent if none is known. */
  readonly acknowledged?: number;
}
/**
 * On success, `index` is the last index that is known to match and to be durable. On a rejection, `index` is a hint
 * where to probe next, and `hintTerm` is the term of that entry.
 */
export interface AppendResponse extends Envelope {
  readonly type: "appendResponse";
  readonly reject: boolean;
  readonly index: number;
  readonly hintTerm: number;
  /** prevIndex of the rejected request. It shows whether a rejection is outdated. */
  readonly rejectedPrevIndex: number;
}
/**
 * Asks for a vote or a pre-vote (thesis sections 3.4 and 9.6). Travels on the heartbeat port. In a pre-vote, `term` is
 * the term of the planned campaign.
 */
export interface VoteRequest extends Envelope {
  readonly type: "vote";
  readonly preVote: boolean;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Vote even though a leader is alive: that leader asked for the transfer (thesis section 3.10). */
  readonly transfer: boolean;
}
export interface VoteResponse extends Envelope {
  readonly type: "voteResponse";
  /** The term of the request. A refusal carries the voter's own term in `term`. */
  readonly askedTerm: number;
  readonly preVote: boolean;
  readonly granted: boolean;
}
/**
 * The heartbeat of one group. The host packs the heartbeats of all groups for one node into one message. Travels on the
 * heartbeat port.
 */
export interface Heartbeat extends Envelope {
  readonly type: "heartbeat";
  readonly commit: number;
  /** Entries up to this index are durable on every replica, so a node may truncate those that its checkpoint covers. */
  readonly allMatch: number;
  /**
   * The number of this round of heartbeats in its term, from 1. The response echoes it. Reads and leases depend on it.
   */
  readonly readContext: number;
  /**
   * The leader quiesces with this heartbeat. A follower whose entire log is committed and applied quiesces too, and
   * does not respond.
   */
  readonly quiesce: boolean;
}
export interface HeartbeatResponse extends Envelope {
  readonly type: "heartbeatResponse";
  readonly readContext: number;
}
/** Tells the receiver to campaign immediately. Travels on the data or meta port. */
export interface TimeoutNow extends Envelope {
  readonly type: "timeoutNow";
}
/**
 * Tells a follower that needs truncated entries to pull the snapshot at `index`. The snapshot's files travel on a
 * separate connection.
 */
export interface SnapshotRequest extends Envelope {
  readonly type: "snapshot";
  readonly index: number;
  readonly snapshotTerm: number;
  readonly configuration: Configuration;
}

export type Message =
  | AppendRequest
  | AppendResponse
  | VoteRequest
  | VoteResponse
  | Heartbeat
  | HeartbeatResponse
  | TimeoutNow
  | SnapshotRequest;

export type Role = "follower" | "preCandidate" | "candidate" | "leader";

/**
 * The log as the core reads it: synchronously, from memory. The host keeps at least the entries after the applied index
 * in memory.
 */
export interface LogView {
  /** The first index that is not truncated. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** The term of an entry: known for every index in [firstIndex − 1, lastIndex], undefined elsewhere. */
  term(index: number): number | undefined;
  /** The entries of [from, to) that fit in `maxBytes`, but at least one. Undefined when they are not in memory. */
  entries(from: number, to: number, maxBytes: number): readonly Entry[] | undefined;
}

/** The entries from `fromIndex` up to the next run have this term. */
export interface TermRun {
  readonly fromIndex: number;
  readonly term: number;
}

/** The log that a core starts from. */
export interface InitialLog {
  /** The first index that is not truncated, ≥ 1. */
  readonly firstIndex: number;
  /** The last durable index; firstIndex − 1 when the log is empty. */
  readonly lastIndex: number;
  /** The terms of firstIndex − 1 … lastIndex. A new log has [{ fromIndex: 0, term: 0 }]. */
  readonly termRuns: readonly TermRun[];
  /**
   * The entries that are kept in memory, up to lastIndex. They begin at applied + 1 or earlier. Empty when everything
   * is applied.
   */
  readonly entries: readonly Entry[];
}

/** The options of a core. The host calls tick() at a fixed interval, which is the unit of all times in ticks. */
export interface RaftOptions {
  readonly group: GroupNumber;
  readonly self: NodeId;
  /**
   * The configuration as of `applied`, from the checkpoint. Later configurations are taken from log.entries. A replica
   * that joins has one without voters, and waits to be told its members.
   */
  readonly configuration: Configuration;
  readonly hardState: HardState;
  readonly log: InitialLog;
  /** The state machine has applied everything up to here, durably. Later entries are handed out in Ready.committed. */
  readonly applied: number;
  /** An index that is known to be committed at startup, for example that of the checkpoint. */
  readonly commit: number;
  /**
   * A follower campaigns when it hears from no leader for a random time of [min, max] ticks. The minimum must be at
   * least 3 × heartbeatTicks, or one lost heartbeat could cause an election.
   */
  readonly electionTicksMin: number;
  readonly electionTicksMax: number;
  readonly heartbeatTicks: number;
  /**
   * Adds priority × (max − min) / 4 ticks to this replica's election timeout. The preferred leader has 0, and the k-th
   * replica after it has k. This is only a preference: any replica can still win.
   */
  readonly priority: number;
  /**
   * For this many ticks after startup, a preferred leader that has heard from no leader starts a pre-vote at every
   * heartbeat interval. It skips the election timeout, because a group that is just starting has no leader to wait for.
   * 0 disables this.
   */
  readonly firstElectionTicks: number;
  /**
   * The duration of a read lease (thesis section 6.4.1); 0 disables leases.
   * A lease starts when a heartbeat round that a quorum answered was sent. It must be shorter than (electionTicksMin −
   * 1) ticks on the group's fastest clock, or a read may be stale.
   * All members need the same setting, or at least a value above 0, which stops a replica from voting for the first
   * electionTicksMin after startup.
   */
  readonly leaseMs: number;
  /**
   * A settled group quiesces after this many ticks without a proposal or read; 0 disables that. The host must be able
   * to wake it: see the host's duties in the README.
   */
  readonly quiesceAfterTicks: number;
  /**
   * A follower learns a new commit index with the next entries, or after this many ticks in a separate message (0:
   * immediately). One tick halves the messages of a group whose writes arrive one at a time.
   */
  readonly commitNoticeTicks: number;
  /**
   * The maximum number of in-flight append requests per follower. More would only cost memory, and bytes to resend
   * after a broken connection.
   */
  readonly maxInflightRequests: number;
  /** The maximum in-flight bytes per follower. Below bandwidth × round-trip time, it limits throughput. */
  readonly maxInflightBytes: number;
  /** The maximum entry bytes in one append request or Ready.committed. A single larger entry is sent alone. */
  readonly maxAppendBytes: number;
  /**
   * The maximum bytes of entries that are proposed but not yet applied here. Beyond it, propose() throws OVERLOADED.
   */
  readonly maxUncommittedBytes: number;
  /**
   * Applied entries stay in memory until all replicas have them. When there are more than `max`, they are trimmed to
   * `min`. They are also trimmed by bytes.
   */
  readonly memoryEntriesMax: number;
  readonly memoryEntriesMin: number;
  readonly memoryBytesMax: number;
  /** Returns a uniformly distributed integer of [0, bound). */
  readonly randomBelow: (bound: number) => number;
  /**
   * False if this replica lost acknowledged entries because the durable part of its log was damaged. It neither votes
   * nor campaigns until its log matches a leader's up to an entry that this leader committed in its own term;
   * everything that was lost precedes such an entry. The same applies to a replica whose log turns out to be older than
   * what it acknowledged; see Ready.losesVote.
   */
  readonly mayVote: boolean;
}

/** The input of propose(). The core adds index and term. */
export interface ProposalDraft {
  readonly kind: EntryKind;
  readonly session: number;
  readonly sequence: number;
  readonly payload: Uint8Array;
}

/**
 * A follower needs entries that are no longer in memory. The host reads any part of the range, from its start, and
 * calls supplyEntries.
 */
export interface DiskRead {
  readonly to: NodeId;
  readonly fromIndex: number;
  readonly throughIndex: number;
}

/** The result of readIndex: any replica that has applied `index` may serve the read. */
export interface ReadState {
  readonly context: number;
  readonly index: number;
}

/**
 * The leader `from` offers the snapshot at `index`, whose last entry has `term`. The snapshot is ahead of everything
 * that is committed here.
 */
export interface SnapshotOffer {
  readonly from: NodeId;
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
}

/**
 * Work for the host. Several Readys may be in progress at once, but they must be persisted in the order in which they
 * were taken. A Ready's `messagesAfterPersist` may be sent only when it and all earlier Readys are durable.
 */
export interface Ready {
  /** Must be durable before messagesAfterPersist are sent. Undefined if unchanged. */
  readonly hardState: HardState | undefined;
  /**
   * The entries to append to the durable log. If entries[0].index is before the end of that log, everything from that
   * index on is replaced.
   */
  readonly entries: readonly Entry[];
  /** Messages that may be sent immediately, while the entries are being written. */
  readonly messages: readonly Message[];
  /**
   * Votes and acknowledgments that depend on what this Ready makes durable. Those whose state is already durable are in
   * `messages`.
   */
  readonly messagesAfterPersist: readonly Message[];
  /** The entries to apply, in order. They are committed, and durable here. */
  readonly committed: readonly Entry[];
  readonly diskReads: readonly DiskRead[];
  /**
   * Followers that need truncated entries; respond with offerSnapshot. While a follower needs a snapshot, the core asks
   * again at most once per electionTicksMax.
   */
  readonly snapshotsNeeded: readonly { readonly to: NodeId }[];
  /**
   * Snapshots to pull. Then, if needsSnapshot() still returns true, install the snapshot durably and start a new core
   * from it. Offers are repeated while the log is behind them.
   */
  readonly snapshotOffers: readonly SnapshotOffer[];
  readonly readStates: readonly ReadState[];
  /** True if the role, leader or term changed since the last Ready. */
  readonly leaderChanged: boolean;
  /**
   * True if this replica is missing acknowledged entries because its disk was rolled back. Record that durably before
   * sending messagesAfterPersist, so that cores start with `mayVote: false` until status().mayVote has been true.
   */
  readonly losesVote: boolean;
}

/**
 * How the leader replicates to a follower. `probe`: it looks for the point where the logs match, one request at a time.
 * `replicate`: it pipelines requests. `snapshot`: the follower needs truncated entries.
 */
export type PeerState = "probe" | "replicate" | "snapshot";

/** A peer as its leader sees it. */
export interface PeerStatus {
  readonly id: NodeId;
  readonly learner: boolean;
  /** The last index that is known to match and to be durable there. */
  readonly match: number;
  /** The next index to send. */
  readonly next: number;
  readonly state: PeerState;
  /** The peer answered within the current or the last check-quorum window. */
  readonly recentActive: boolean;
  /** True if the peer has all committed entries, or is replicating and has those committed one full tick ago. */
  readonly keepsUp: boolean;
  readonly inflightRequests: number;
  readonly inflightBytes: number;
}

/** Messages that were dropped, by reason. The counts only grow. */
export interface IgnoredCounts {
  readonly wrongGroup: number;
  readonly wrongReceiver: number;
  /** Responses from nodes outside the configuration. Requests from such nodes are accepted (thesis section 4.1). */
  readonly unknownSender: number;
  readonly malformed: number;
  /**
   * Messages that contradict committed entries, or the only leader of a term. A healthy cluster has none: raise an
   * alarm.
   */
  readonly contradictions: number;
  /** Appends that were dropped because too many entries were unapplied here. The leader resends them. */
  readonly overloaded: number;
}

export interface RaftStatus {
  readonly group: GroupNumber;
  readonly self: NodeId;
  readonly role: Role;
  /** 0 if no leader is known. */
  readonly leader: NodeId;
  readonly term: number;
  /** 0 if this replica has not voted in this term. */
  readonly vote: NodeId;
  readonly mayVote: boolean;
  readonly commit: number;
  readonly applied: number;
  /** The first index that is not truncated. */
  readonly firstIndex: number;
  /** The first index that is in memory; lastIndex + 1 when none is. */
  readonly memoryFirstIndex: number;
  readonly memoryBytes: number;
  readonly lastIndex: number;
  readonly durableIndex: number;
  /** Bytes of the entries that are not applied here yet. */
  readonly unappliedBytes: number;
  /** The configuration in force: the last one in the log, committed or not. */
  readonly configuration: Configuration;
  /**
   * The index of the configuration's entry, or `applied` at startup. A membership change is complete when this index is
   * committed and votersOutgoing is empty.
   */
  readonly configurationIndex: number;
  /** All other members of the configuration. Empty unless this replica is the leader. */
  readonly peers: readonly PeerStatus[];
  /**
   * The index up to which every voter and learner has the log on disk, or 0 if unknown in this term. A follower learns
   * it from heartbeats.
   */
  readonly allMatch: number;
  /** True if this replica leads and has applied its EMPTY_CONTENT entry, and so everything committed earlier. */
  readonly leaderReady: boolean;
  /** The end of this replica's read lease, on the host's monotonic clock; −∞ without a lease. */
  readonly leaseUntilMs: number;
  /** The target of the leadership transfer in progress, or 0. */
  readonly transferTo: NodeId;
  /** True while this replica is quiescent: it needs no ticks until something wakes it. */
  readonly quiet: boolean;
  readonly ignored: IgnoredCounts;
}
