import { assert, failedAssertion, type NodeId } from "@ringtide/common";
import { startCampaign } from "./election.ts";
import { acknowledgeDurable, type HeldSnapshot, needsSnapshot, offerSnapshot } from "./following.ts";
import { handleUnreachable, pump, sendSupplied } from "./leading.ts";
import { wakeUp } from "./quiescence.ts";
import {
  changeConfiguration,
  leaseUntilMs,
  moveCommit,
  propose,
  readIndex,
  stepDown,
  transferLeadership,
} from "./requests.ts";
import { beginRound, isReadRoundDue } from "./roles.ts";
import {
  allMatchOf,
  applicableIndex,
  hardStateOf,
  type Leading,
  newState,
  type Progress,
  type RaftState,
} from "./state.ts";
import { step, tick } from "./stepping.ts";
import type {
  Configuration,
  Entry,
  HardState,
  Message,
  PeerStatus,
  ProposalDraft,
  RaftOptions,
  RaftStatus,
  Ready,
} from "./types.ts";

function peerStatus(peer: Progress, commit: number, { commitTickBefore }: Leading): PeerStatus {
  const { id, learner, match, next, state, inflights } = peer;
  return {
    id,
    learner,
    match,
    next,
    state,
    recentActive: peer.active || peer.answered,
    keepsUp: match >= commit || (state === "replicate" && match >= commitTickBefore),
    inflightRequests: inflights.count,
    inflightBytes: inflights.bytes,
  };
}

/** Returns a copy, which later calls to the core do not change. */
function statusOf(state: RaftState): RaftStatus {
  const { options, log, leading } = state;
  const peers: PeerStatus[] = [];
  if (leading !== undefined)
    for (const peer of leading.peers.values()) peers.push(peerStatus(peer, state.commit, leading));
  return {
    group: options.group,
    self: options.self,
    role: state.role,
    leader: state.leader,
    term: state.term,
    vote: state.vote,
    mayVote: state.mayVote,
    commit: state.commit,
    applied: state.applied,
    firstIndex: log.firstIndex,
    memoryFirstIndex: log.memoryFirstIndex,
    memoryBytes: log.bytes,
    lastIndex: log.lastIndex,
    durableIndex: state.durable.index,
    unappliedBytes: state.unappliedBytes,
    configuration: state.configurations.current,
    configurationIndex: state.configurations.index,
    peers,
    allMatch: knownAllMatch(state),
    leaderReady: leading !== undefined && state.applied >= leading.emptyIndex,
    leaseUntilMs: leaseUntilMs(state),
    transferTo: leading?.transfer?.to ?? 0,
    quiet: state.quiet,
    ignored: { ...state.ignored },
  };
}

/** The index up to which all replicas have the log on disk. A follower learns it from heartbeats. */
function knownAllMatch(state: RaftState): number {
  return state.leading === undefined ? state.following.allMatch : allMatchOf(state, state.leading);
}

/**
 * Frees the entries that no replica needs from memory, and limits those kept for lagging replicas. An applied entry is
 * durable, so it can be read from disk for a replica that is added later or loses its log.
 */
function evictEntries(state: RaftState): void {
  state.log.evictThrough(Math.min(state.applied, knownAllMatch(state)));
  state.log.trim(state.applied, state.options);
}

const NO_ENTRIES: readonly Entry[] = [];
const NOTHING: readonly never[] = [];

function leaderChanged(state: RaftState): boolean {
  const { told } = state;
  return told.role !== state.role || told.leader !== state.leader || told.term !== state.term;
}

function hasReady(state: RaftState): boolean {
  const { outbox, durable } = state;
  return (
    outbox.messages.length > 0 ||
    durable.emittedIndex < state.log.lastIndex ||
    state.handedOut < applicableIndex(state) ||
    state.leading?.pumpDue === true ||
    outbox.afterPersist.length > 0 ||
    outbox.losesVote ||
    !durable.emitted(state.term, state.vote) ||
    outbox.diskReads.length > 0 ||
    outbox.snapshotsNeeded.length > 0 ||
    outbox.snapshotOffers.length > 0 ||
    outbox.readStates.length > 0 ||
    (state.leading !== undefined && isReadRoundDue(state.leading)) ||
    leaderChanged(state)
  );
}

/** Returns the hard state if it changed, and again while messages wait for it and it is not known to be durable. */
function takeHardState(state: RaftState): HardState | undefined {
  const { durable, outbox, term, vote } = state;
  const again = outbox.afterPersist.length > 0 && !durable.holds(term, vote);
  if (durable.emitted(term, vote) && !again) return undefined;
  const hardState = hardStateOf(state);
  durable.emitHardState(hardState);
  return hardState;
}

function takeEntries(state: RaftState): readonly Entry[] {
  const { log, durable } = state;
  if (durable.emittedIndex >= log.lastIndex) return NO_ENTRIES;
  const entries = log.entries(durable.emittedIndex + 1, log.lastIndex + 1, Number.POSITIVE_INFINITY);
  if (entries === undefined)
    throw failedAssertion(`entry ${durable.emittedIndex + 1} was evicted before it was written`);
  durable.emitEntries(entries);
  return entries;
}

function takeCommitted(state: RaftState): readonly Entry[] {
  const end = applicableIndex(state);
  if (state.handedOut >= end) return NO_ENTRIES;
  const committed = state.log.entries(state.handedOut + 1, end + 1, state.options.maxAppendBytes);
  if (committed === undefined) throw failedAssertion(`entry ${state.handedOut + 1} was evicted before it was applied`);
  state.handedOut += committed.length;
  return committed;
}

/** Most lists are empty most of the time, so avoid an allocation for them. */
function takeAll<T>(list: T[]): readonly T[] {
  return list.length === 0 ? NOTHING : list.splice(0);
}

function takeReady(state: RaftState): Ready {
  pump(state);
  if (state.leading !== undefined && isReadRoundDue(state.leading)) beginRound(state, state.leading);
  const { outbox } = state;
  const changed = leaderChanged(state);
  if (changed) state.told = { role: state.role, leader: state.leader, term: state.term };
  const hardState = takeHardState(state);
  const ready: Ready = {
    hardState,
    entries: takeEntries(state),
    messages: outbox.messages,
    messagesAfterPersist: outbox.afterPersist,
    committed: takeCommitted(state),
    diskReads: takeAll(outbox.diskReads),
    snapshotsNeeded: takeAll(outbox.snapshotsNeeded),
    snapshotOffers: takeAll(outbox.snapshotOffers),
    readStates: takeAll(outbox.readStates),
    leaderChanged: changed,
    losesVote: outbox.losesVote,
  };
  outbox.losesVote = false;
  outbox.messages = [];
  outbox.afterPersist = [];
  return ready;
}

/**
 * One replica of one Raft group, as a pure state machine without disk, network or clock. The host feeds it messages,
 * ticks and reports. After one or more of them, it takes Readys while hasReady() returns true. The same calls always
 * produce the same Readys.
 */
export class RaftCore {
  readonly #state: RaftState;
  /** The status as last computed; undefined after a call that may have changed the state. */
  #status: RaftStatus | undefined;

  /** Throws INTERNAL when the options contradict themselves or the log has gaps. */
  constructor(options: RaftOptions) {
    this.#state = newState(options);
  }

  /** The state, for all calls that may change it. */
  get #changing(): RaftState {
    this.#status = undefined;
    return this.#state;
  }

  /**
   * Advances the logical clock by one tick. Ticks have a fixed length, and missed ticks are not made up. `nowMs` is the
   * host's monotonic time, which is used for leases. Has no other effect while status().quiet.
   */
  tick(nowMs: number): void {
    tick(this.#changing, nowMs);
    evictEntries(this.#state);
  }

  /**
   * Handles a message. Never throws if the message's fields have their declared types. Invalid messages are dropped and
   * counted in status().ignored.
   */
  step(message: Message): void {
    step(this.#changing, message);
  }

  /**
   * Appends entries, all or none. They are committed when a Ready's `committed` has them with this index and term, and
   * lost if it has another term at that index.
   * Throws NOT_LEADER (details.leader is the current or designated leader, or 0 if unknown), OVERLOADED, and
   * UNSUPPORTED for CONFIG_CHANGE.
   */
  propose(drafts: readonly ProposalDraft[]): { readonly firstIndex: number; readonly term: number } {
    assert(drafts.length > 0, "a proposal must have entries");
    return propose(this.#changing, drafts);
  }

  /**
   * Reports that a Ready's entries are durable, as are the entries and hard states of all earlier Readys. `lastIndex`
   * and `term` identify the last entry. Call it in order for each Ready with entries, or once for the last of several.
   */
  persisted(lastIndex: number, term: number): void {
    const state = this.#changing;
    const before = state.durable.index;
    state.durable.persisted(lastIndex, term);
    if (state.durable.index === before) return;
    if (state.leading !== undefined) moveCommit(state, state.leading);
    else acknowledgeDurable(state);
  }

  /**
   * Requests the index that a linearizable read must see. The result appears in a Ready's `readStates` with this
   * context; under a lease, in the next Ready. Take `nowMs` after all reads that share the context have arrived. The
   * request is lost if the leadership ends.
   * Throws NOT_LEADER, NO_LEADER (just elected) and OVERLOADED.
   */
  readIndex(context: number, nowMs: number): void {
    const state = this.#changing;
    state.nowMs = Math.max(state.nowMs, nowMs);
    readIndex(state, context);
  }

  /**
   * Changes the members, and returns the first entry of the change. The change is done when a CONFIG_CHANGE without
   * votersOutgoing is committed. If another leader replaces the entries, the old configuration is in force again.
   * Throws NOT_LEADER and CONFIG_CHANGE_PENDING.
   */
  changeConfiguration(target: Pick<Configuration, "voters" | "learners">): {
    readonly index: number;
    readonly term: number;
  } {
    return changeConfiguration(this.#changing, target);
  }

  /** Answers Ready.snapshotsNeeded, at any later time. The follower's host is told to pull this snapshot. */
  offerSnapshot(to: NodeId, snapshot: HeldSnapshot): void {
    offerSnapshot(this.#changing, to, snapshot);
  }

  /**
   * Must be called when an offered snapshot has arrived, before it replaces this replica's state. Returns false if the
   * log has caught up in the meantime. After `true`, stop using the core: later acknowledgments would be lost.
   */
  needsSnapshot(index: number, term: number): boolean {
    return needsSnapshot(this.#state, index, term);
  }

  /** Ends quiescence, if any: the election clock restarts, and a leader sends heartbeats. */
  wake(): void {
    wakeUp(this.#changing);
  }

  /** Reports that the state machine has applied all entries up to `index`. They must have been handed out. */
  appliedTo(index: number): void {
    const state = this.#changing;
    if (index > state.handedOut) throw failedAssertion(`applied ${index} was not handed out, only ${state.handedOut}`);
    if (index <= state.applied) return;
    state.unappliedBytes -= state.log.bytesOf(state.applied + 1, index + 1);
    state.applied = index;
    evictEntries(state);
  }

  /** Answers Ready.diskReads with any prefix of the requested range. An empty list means that the read failed. */
  supplyEntries(to: NodeId, entries: readonly Entry[]): void {
    const state = this.#changing;
    const { leading } = state;
    const peer = leading?.peers.get(to);
    if (leading !== undefined && peer !== undefined) sendSupplied(state, leading, peer, entries);
  }

  /** Reports that the entries before `firstIndex` are about to be truncated on disk. They must all be applied. */
  prefixTruncated(firstIndex: number): void {
    const { log, applied } = this.#changing;
    assert(firstIndex <= applied + 1, `log truncated before ${firstIndex}, applied is ${applied}`);
    log.truncatePrefix(firstIndex);
  }

  /**
   * Reports that requests to a peer are still being transmitted over a slow connection. Until that is done, they are
   * not resent and the peer does not count as hung.
   */
  stillSending(to: NodeId): void {
    const state = this.#changing;
    state.leading?.peers.get(to)?.noteMove(state.tick);
  }

  /** Reports that the stream to a peer broke, and that its in-flight requests are lost. */
  reportUnreachable(to: NodeId): void {
    const state = this.#changing;
    wakeUp(state);
    if (state.leading !== undefined) handleUnreachable(state, state.leading, to);
  }

  /**
   * Transfers leadership to a voter. Rejects proposals meanwhile, and aborts after electionTicksMax. Throws NOT_LEADER
   * and NOT_A_VOTER.
   */
  transferLeadership(to: NodeId): void {
    transferLeadership(this.#changing, to);
  }

  /**
   * Campaigns now, as if the election timeout had passed. Does nothing on a leader, on a replica that may not
   * campaign, and while another leader may hold a lease.
   */
  campaign(): void {
    startCampaign(this.#changing);
  }

  /** Gives up leadership, and does not campaign for electionTicksMax. */
  stepDown(): void {
    stepDown(this.#changing);
  }

  /** True if takeReady() has work for the host. */
  hasReady(): boolean {
    return hasReady(this.#state);
  }

  takeReady(): Ready {
    return takeReady(this.#changing);
  }

  /** Returns the same object until a call that may change the state. */
  status(): RaftStatus {
    this.#status ??= statusOf(this.#state);
    return this.#status;
  }
}
