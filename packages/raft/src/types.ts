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
  /** Close the memtable of a data group into files. */
  FLUSH: 2,
  /** The members of the group: a joint or a final configuration. */
  CONFIG_CHANGE: 3,
  /** The members of the cluster, in the meta group. */
  ADD_NODE: 4,
  REMOVE_NODE: 5,
  /** Merge files of a data group into one. */
  COMPACT: 6,
  /** Divide a data group into several. */
  SPLIT: 7,
} as const;
export type EntryKind = (typeof EntryKind)[keyof typeof EntryKind];

/**
 * One entry of a group's log. `session` and `sequence` are 0 for entries that no client asked for. `payload` never
 * changes.
 */
export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  readonly session: number;
  readonly sequence: number;
  readonly payload: Uint8Array;
}

/** Must be durable before a vote or an append is answered. */
export interface HardState {
  readonly term: number;
  /** The node that got this replica's vote in `term`; 0: nobody. */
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
  /** The receiver has acknowledged this index to its leader of this term. 0, or left out: nothing, as far as is known. */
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
  /**
   * Entries up to here are durable on every replica. Up to here the log may be cut, as far as this node has a
   * checkpoint.
   */
  readonly allMatch: number;
  /**
   * The number of this round of heartbeats in its term, from 1. The response echoes it. Reads and leases depend on it.
   */
  readonly readContext: number;
  /**
   * The leader goes quiet with this heartbeat. A follower whose whole log is committed and applied goes quiet too, and
   * does not answer.
   */
  readonly quiesce: boolean;
}
export interface HeartbeatResponse extends Envelope {
  readonly type: "heartbeatResponse";
  readonly readContext: number;
}
/** Tells the receiver to campaign at once. Travels on the data or meta port. */
export interface TimeoutNow extends Envelope {
  readonly type: "timeoutNow";
}
/**
 * The entries that the follower needs are cut: it has to pull a snapshot at `index`. The snapshot's files travel on a
 * connection of their own.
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
  /** The first index that is not cut. */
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
  /** The first index that is not cut, ≥ 1. */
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

/** The options of a core. The host calls tick() at a steady pace, and times in ticks refer to that pace. */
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
  /** Known to be committed at the start, for example the index of the checkpoint. */
  readonly commit: number;
  /**
   * A follower campaigns when it hears from no leader for a random time of [min, max] ticks. The minimum must be at
   * least 3 × heartbeatTicks, or one lost heartbeat could cause an election.
   */
  readonly electionTicksMin: number;
  readonly electionTicksMax: number;
  readonly heartbeatTicks: number;
  /**
   * Adds priority × (max − min) / 4 ticks to this replica's election time-out. The preferred leader has 0, and the k-th
   * replica after it has k. This is only a preference: any replica can still win.
   */
  readonly priority: number;
  /**
   * For this many ticks after its start, a preferred leader that has heard from no leader asks at each heartbeat
   * whether it could win. It does not wait for an election time-out first: when a whole group starts, there is no
   * leader whose silence would mean anything. 0: it waits.
   */
  readonly firstElectionTicks: number;
  /**
   * How long a lease for reads lasts (thesis section 6.4.1); 0: no leases.
   * It is counted from when a round of heartbeats left that a quorum answered. It must be shorter than electionTicksMin
   * − 1 ticks by the fastest clock of the group, or a read may be stale.
   * All members need the same setting, or at least a value above 0: with it, a replica votes for nobody until
   * electionTicksMin after its start.
   */
  readonly leaseMs: number;
  /**
   * A settled group goes quiet after this many ticks without a proposal or read; 0: never. The host must be able to
   * wake it: see the host's duties in the README.
   */
  readonly quiesceAfterTicks: number;
  /**
   * A follower hears of a new commit index with the next entries, or after this many ticks in a message of its own; 0:
   * at once. One tick halves the messages of a group whose writes come one by one.
   */
  readonly commitNoticeTicks: number;
  /**
   * The most append requests on their way to one follower. More would only cost memory, and bytes to send again after a
   * break.
   */
  readonly maxInflightRequests: number;
  /**
   * The most bytes on their way to one follower. It should be above bandwidth × round trip, or it limits throughput.
   */
  readonly maxInflightBytes: number;
  /**
   * The most bytes of entries in one append request, and in one Ready.committed. A single larger entry passes alone.
   */
  readonly maxAppendBytes: number;
  /** The most bytes of entries that are proposed and not yet applied here. propose() throws OVERLOADED beyond it. */
  readonly maxUncommittedBytes: number;
  /**
   * Applied entries stay in memory for followers that are a little behind. When there are more than `max`, they are
   * trimmed to `min`. They are also trimmed by bytes.
   */
  readonly memoryEntriesMax: number;
  readonly memoryEntriesMin: number;
  readonly memoryBytesMax: number;
  /** Returns a uniformly distributed integer of [0, bound). */
  readonly randomBelow: (bound: number) => number;
  /**
   * False: this replica lost entries that it had acknowledged, because its log was damaged before the durable mark. It
   * neither votes nor campaigns until its log matches a leader's up to an entry which that leader committed in its own
   * term. Everything that was lost lies before such an entry. A replica whose log turns out to be older than what it
   * acknowledged does the same; see Ready.losesVote.
   */
  readonly mayVote: boolean;
}

/** What propose() takes. The core adds index and term. */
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

/** The answer to readIndex: the read may be served where `index` is applied. */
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
 * Work for the host. Several Readys may be under way at once, but they must be persisted in the order in which they
 * were taken. The `messagesAfterPersist` of a Ready leave only when this Ready and all earlier ones are durable.
 */
export interface Ready {
  /** Must be durable before messagesAfterPersist leave. Undefined: unchanged. */
  readonly hardState: HardState | undefined;
  /**
   * To append to the durable log. entries[0].index may be before the end of that log: then everything from that index
   * on is replaced.
   */
  readonly entries: readonly Entry[];
  /** These may leave at once, while the entries are being written. */
  readonly messages: readonly Message[];
  /**
   * Votes and acknowledgements that promise what this Ready makes durable. Promises that are durable already are among
   * `messages`.
   */
  readonly messagesAfterPersist: readonly Message[];
  /** To apply in order. These entries are committed, and durable here. */
  readonly committed: readonly Entry[];
  readonly diskReads: readonly DiskRead[];
  /**
   * These followers need entries that are cut: answer with offerSnapshot. The core asks again while a follower needs a
   * snapshot, at most once in electionTicksMax.
   */
  readonly snapshotsNeeded: readonly { readonly to: NodeId }[];
  /**
   * Snapshots to pull. Then, if needsSnapshot() still returns true, install the snapshot durably and start a new core
   * from it. Offers are repeated while the log is behind them.
   */
  readonly snapshotOffers: readonly SnapshotOffer[];
  readonly readStates: readonly ReadState[];
  /** Role, leader or term changed after the last Ready. */
  readonly leaderChanged: boolean;
  /**
   * This replica lacks what it has acknowledged: its disk was set back. That must be noted durably before
   * messagesAfterPersist leave, so that cores start with `mayVote: false` until status().mayVote was true.
   */
  readonly losesVote: boolean;
}

/**
 * What the leader does for a follower. `probe`: it looks for the point where the logs match, with one request at a
 * time. `replicate`: it sends requests without waiting for answers. `snapshot`: the follower needs entries that are
 * cut.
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
  /** It has everything that is committed, or its entries flow and it has what was committed one whole tick ago. */
  readonly keepsUp: boolean;
  readonly inflightRequests: number;
  readonly inflightBytes: number;
}

/** Messages that were dropped, by reason. The counts only grow. */
export interface IgnoredCounts {
  readonly wrongGroup: number;
  readonly wrongReceiver: number;
  /** Answers from nodes outside of the configuration. Requests from such nodes are taken (thesis section 4.1). */
  readonly unknownSender: number;
  readonly malformed: number;
  /**
   * Messages that contradict committed entries, or the only leader of a term. A healthy cluster has none: raise an
   * alarm.
   */
  readonly contradictions: number;
  /** Appends that arrived while too much waited to be applied here. The leader sends them again. */
  readonly overloaded: number;
}

export interface RaftStatus {
  readonly group: GroupNumber;
  readonly self: NodeId;
  readonly role: Role;
  /** 0: no leader is known. */
  readonly leader: NodeId;
  readonly term: number;
  /** 0: nobody. */
  readonly vote: NodeId;
  readonly mayVote: boolean;
  readonly commit: number;
  readonly applied: number;
  /** First index that is not cut. */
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
   * The index of the configuration's entry, or `applied` at the start. A change of the members is done when this index
   * is committed and votersOutgoing is empty.
   */
  readonly configurationIndex: number;
  /** All other members of the configuration. Empty unless this replica is the leader. */
  readonly peers: readonly PeerStatus[];
  /**
   * Every voter and learner has the log on disk up to here. A follower knows it from its leader's heartbeats. 0: not
   * known in this term.
   */
  readonly allMatch: number;
  /**
   * This replica leads and has applied its own EMPTY_CONTENT entry. So it knows everything that was committed before.
   */
  readonly leaderReady: boolean;
  /** This replica may serve reads under its lease until then, by the host's monotonic clock; −∞: it has no lease. */
  readonly leaseUntilMs: number;
  /** The target of the leader transfer under way; 0: there is none. */
  readonly transferTo: NodeId;
  /** This replica needs no ticks until something wakes it. */
  readonly quiet: boolean;
  readonly ignored: IgnoredCounts;
}
