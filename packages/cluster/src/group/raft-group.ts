import { asRingtideError, type GroupNumber, groupName, hasCode, type NodeId, RingtideError } from "@ringtide/common";
import type { Message, RaftCore, RaftStatus, Ready } from "@ringtide/raft";
import type { Applied } from "../base/request.ts";
import { Applier } from "./applier.ts";
import { EntryAdmission } from "./entry-admission.ts";
import { AppendQueue, LogTrust } from "./own-log.ts";
import { ProposalTable } from "./proposal-table.ts";
import type { Proposal, RaftGroupOptions } from "./raft-group-options.ts";
import { ReadRounds } from "./read-rounds.ts";
import { Reconciliation } from "./reconciliation.ts";
import { Serving } from "./serving.ts";

const CATCH_UP_READ_BYTES = 4 * 1024 * 1024;

/**
 * Drives one consensus core. It carries out what the core asks for: append to the node's log, send messages, apply
 * entries. It answers each proposal when its entry is applied. All inputs of one turn of the main loop are handled
 * together.
 */
export class RaftGroup {
  readonly group: GroupNumber;
  readonly #options: RaftGroupOptions;
  readonly #applier: Applier;
  readonly #proposals: ProposalTable;
  readonly #reads: ReadRounds;
  #core: RaftCore;
  #scheduled = false;
  #declinesLeadership = false;
  /** The state of this replica is being replaced: no messages or calls are taken, and none are sent. */
  #suspended = false;
  /** Work that was started for the core before `suspend` must not reach the core after it. */
  #generation = 0;
  readonly #appends: AppendQueue;
  #stopped: RingtideError | undefined;
  readonly #serving = new Serving();
  #truncatedBelow = 0;
  readonly #trust: LogTrust;
  readonly #reconciliation: Reconciliation;
  readonly #admission: EntryAdmission;
  #leaderChanges = 0;
  #lastLeader: NodeId = 0;

  constructor(options: RaftGroupOptions) {
    const { group, clock, core, machine } = options;
    const name = groupName(group);
    const { applied, mayVote } = core.status();
    this.group = group;
    this.#options = options;
    this.#core = core;
    const { log, logger } = options;
    this.#trust = new LogTrust({ log, logger, group, onFailure: (error) => this.fail(error) }, mayVote);
    this.#reconciliation = new Reconciliation({ log, logger, group });
    this.#proposals = new ProposalTable(clock, name);
    this.#appends = new AppendQueue(options.log, group, (error) => this.fail(error));
    this.#admission = new EntryAdmission(() => options.refusalGraceBytes);
    this.#reads = new ReadRounds({
      groupName: name,
      clock,
      confirm: (context) => this.#core.readIndex(context, clock.monotonicMs()),
    });
    this.#applier = new Applier(
      {
        name,
        machine,
        clock,
        mustWait: () => this.#mustWait(),
        onOutcome: (entry, outcome) => this.#proposals.applied(entry, outcome),
        onApplied: (index) => this.#applied(index),
        onFailure: (error) => this.stop(error),
      },
      applied,
    );
  }

  status(): RaftStatus {
    return this.#core.status();
  }

  /** Undefined while the group runs; else SHUTTING_DOWN or GROUP_STOPPED. */
  get stopped(): RingtideError | undefined {
    return this.#stopped;
  }

  /** Entries that no majority had, which this replica has dropped since the node started. */
  get droppedEntries(): number {
    return this.#reconciliation.dropped;
  }

  /** How often this replica saw another node lead than before. */
  get leaderChanges(): number {
    return this.#leaderChanges;
  }

  /** The term of the last entry in the log. */
  get lastTerm(): number {
    const { lastIndex, term } = this.#core.status();
    return this.#options.log.term(this.group, lastIndex) ?? term;
  }

  /** A snapshot is replacing this replica's state. */
  get isSuspended(): boolean {
    return this.#suspended;
  }

  /** False until this replica has caught up after its start, and while it needs a snapshot; see Serving. */
  get serves(): boolean {
    return this.#serving.serves && this.#runs;
  }

  get awaitsSnapshot(): boolean {
    return this.#serving.awaitsSnapshot || this.#suspended;
  }

  /** All members have everything. The group needs no ticks until a message, a call or `wake` comes. */
  get isQuiet(): boolean {
    return this.#core.status().quiet;
  }

  get #runs(): boolean {
    return this.#stopped === undefined && !this.#suspended;
  }

  /**
   * Replicates and applies one entry. Rejects with NOT_LEADER or OVERLOADED (no effect), LEADERSHIP_LOST or
   * WRITE_TIMEOUT (outcome unknown), SHUTTING_DOWN or GROUP_STOPPED (no effect), or the error that applying it gave.
   */
  propose(proposal: Proposal, timeoutMs: number): Promise<Applied> {
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
    if (this.#suspended) return Promise.reject(this.#suspendedError());
    this.#schedule();
    return this.#proposals.draft(proposal, timeoutMs);
  }

  /**
   * At the leader: the index that a linearizable read has to see (thesis section 6.4). Resolves once a majority has
   * confirmed that this replica still leads. Rejects with NOT_LEADER or NO_LEADER, with CONSISTENCY_UNAVAILABLE after
   * `timeoutMs`, with OVERLOADED, SHUTTING_DOWN or GROUP_STOPPED.
   */
  readIndex(timeoutMs: number): Promise<number> {
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
    if (this.#suspended) return Promise.reject(this.#suspendedError());
    const confirmed = this.#reads.request(timeoutMs);
    this.#schedule();
    return confirmed;
  }

  /**
   * Changes the members of the group, which takes two log entries. Returns the index of the first. Throws NOT_LEADER,
   * NO_LEADER or CONFIG_CHANGE_PENDING.
   */
  changeConfiguration(target: { readonly voters: readonly NodeId[]; readonly learners: readonly NodeId[] }): number {
    if (this.#stopped !== undefined) throw this.#stopped;
    if (this.#suspended) throw this.#suspendedError();
    const { index } = this.#core.changeConfiguration(target);
    this.#schedule();
    return index;
  }

  /** Resolves once this replica has applied the index. Rejects when the signal aborts or the group stops before. */
  whenApplied(index: number, signal: AbortSignal): Promise<void> {
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
    return this.#applier.whenApplied(index, signal);
  }

  step(message: Message): void {
    if (!this.#runs || (this.#declinesLeadership && message.type === "timeoutNow")) return;
    this.#serving.heard(message);
    const admitted = this.#admission.admit(message);
    if (admitted === undefined) return;
    this.#core.step(admitted);
    // A quiet group gets no further tick that would check it.
    if (!this.#serving.serves && this.isQuiet) this.#checkServes();
    if (this.#core.hasReady()) this.#schedule();
  }

  tick(): void {
    if (!this.#runs) return;
    this.#applier.proceed();
    this.#noteSending();
    this.#core.tick(this.#options.clock.monotonicMs());
    this.#checkServes();
    const status = this.#core.status();
    this.#trust.look(status.mayVote);
    this.#reconciliation.look(status);
    this.#pump();
  }

  /** Goes on applying entries after the state machine had them wait. */
  proceed(): void {
    this.#applier.proceed();
  }

  #noteSending(): void {
    for (const { id } of this.#core.status().peers)
      if (this.#options.transport.isSending(id, this.group)) this.#core.stillSending(id);
  }

  #checkServes(): void {
    if (!this.#serving.serves) this.#serving.look(this.#core.status());
  }

  /** Wakes a quiet group, because one of its members fell silent. */
  wake(): void {
    if (!this.#runs || !this.isQuiet) return;
    this.#core.wake();
    this.#schedule();
  }

  reportUnreachable(peer: NodeId): void {
    this.#core.reportUnreachable(peer);
    this.wake();
  }

  /** While it declines, no other leader can hand leadership to this replica. */
  declineLeadership(declines = true): void {
    this.#declinesLeadership = declines;
  }

  transferLeadership(to: NodeId): void {
    this.#core.transferLeadership(to);
    this.#schedule();
  }

  stepDown(): void {
    this.#core.stepDown();
    this.#pump();
  }

  /**
   * Called with true when this node's disk is nearly full: the replica then takes few commands from its leader; see
   * EntryAdmission.
   */
  refuseEntries(refuse: boolean): void {
    this.#admission.refuse(refuse);
  }

  /**
   * Removes entries before `firstIndex` from the log, when no replica needs them any more. Idempotent. The core forgets
   * them first, so that it does not ask for entries that are being removed.
   */
  truncatePrefix(firstIndex: number): void {
    if (firstIndex <= Math.max(this.#truncatedBelow, 1) || !this.#runs) return;
    this.#truncatedBelow = firstIndex;
    this.#core.prefixTruncated(firstIndex);
    this.#options.log.truncatePrefix(this.group, firstIndex).catch((error: unknown) => {
      if (hasCode(error, "DISK_FULL")) this.#truncatedBelow = 0;
      else this.fail(error);
    });
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#options.turns.add(() => {
      this.#scheduled = false;
      this.#pump();
    });
  }

  #pump(): void {
    if (!this.#runs) return;
    try {
      this.#proposeDrafts();
      this.#reads.start();
      while (this.#core.hasReady()) this.#handleReady();
    } catch (error) {
      this.stop(asRingtideError(error));
    }
  }

  /**
   * Proposes each draft on its own: the core refuses those for which too many entries wait to be applied. All of them
   * still leave together, in one write and one message for each peer.
   */
  #proposeDrafts(): void {
    for (const draft of this.#proposals.takeDrafts()) {
      try {
        const { firstIndex, term } = this.#core.propose([draft.proposal]);
        this.#proposals.add(firstIndex, term, draft);
        draft.proposal.placed?.(firstIndex);
      } catch (error) {
        draft.proposal.placed?.(0);
        draft.reject(asRingtideError(error));
      }
    }
  }

  #handleReady(): void {
    const ready = this.#core.takeReady();
    for (const message of ready.messages) this.#options.transport.send(message);
    if (ready.losesVote) this.#appends.add(this.#trust.lost());
    this.#persist(ready);
    for (const read of ready.diskReads) this.#readForPeer(read.to, read.fromIndex, read.throughIndex);
    if (ready.committed.length > 0) this.#apply(ready);
    for (const { context, index } of ready.readStates) this.#reads.confirmed(context, index);
    for (const { to } of ready.snapshotsNeeded) this.#offerSnapshot(to);
    for (const { from, index } of ready.snapshotOffers) {
      this.#serving.offered(index);
      this.#options.onSnapshotOffer(this.group, from, index);
    }
    if (ready.leaderChanged) this.#leaderChanged();
  }

  #persist(ready: Ready): void {
    const { entries, hardState, messagesAfterPersist } = ready;
    const send = () => {
      for (const message of messagesAfterPersist) this.#options.transport.send(message);
    };
    if (hardState !== undefined || entries.length > 0) {
      const last = entries.at(-1);
      this.#reconciliation.appending(entries);
      this.#appends.append(hardState === undefined ? { entries } : { entries, hardState }, () => {
        if (this.#stopped !== undefined) return;
        if (last !== undefined) this.#core.persisted(last.index, last.term);
        send();
        if (this.#core.hasReady()) this.#schedule();
      });
    } else if (messagesAfterPersist.length > 0) {
      // These messages may tell about earlier entries whose append is not durable yet.
      this.#appends.whenDurable(() => {
        if (this.#stopped === undefined) send();
      });
    }
  }

  /** New entries go to the disk first, so that it works while older ones are applied. */
  #apply({ entries, committed, leaderChanged }: Ready): void {
    // A leader that has stepped down still tells what is committed as a success.
    if (entries.length > 0 && !leaderChanged) this.#applier.enqueueBehind(committed);
    else this.#applier.enqueue(committed);
  }

  #readForPeer(to: NodeId, fromIndex: number, throughIndex: number): void {
    const generation = this.#generation;
    this.#options.log.read(this.group, fromIndex, throughIndex, CATCH_UP_READ_BYTES).then(
      (entries) => {
        if (this.#stopped !== undefined || generation !== this.#generation) return;
        this.#core.supplyEntries(to, entries);
        this.#schedule();
      },
      (error: unknown) => this.fail(error),
    );
  }

  #offerSnapshot(to: NodeId): void {
    const offer = this.#options.snapshotToOffer();
    if (offer !== undefined) this.#core.offerSnapshot(to, offer);
  }

  #leaderChanged(): void {
    const { role, leader, term } = this.#core.status();
    this.#options.logger.info("leader changed", { group: groupName(this.group), role, leader, term });
    if (leader !== 0 && this.#lastLeader !== 0 && leader !== this.#lastLeader) this.#leaderChanges++;
    if (leader !== 0) this.#lastLeader = leader;
    if (role !== "leader") this.#proposals.leadershipLost(leader);
    const lost = `${groupName(this.group)}: leadership changed while a read waited for it`;
    this.#reads.failAll(new RingtideError("NOT_LEADER", lost, { details: { leader: role === "leader" ? 0 : leader } }));
    this.#options.transport.leaderChanged(this.group, leader);
  }

  /**
   * True for a follower whose memory is used up. Unapplied entries then limit what it takes from its leader. A leader
   * always applies: it refuses new writes instead, and it has to apply what earlier leaders acknowledged before it can
   * serve.
   */
  #mustWait(): boolean {
    const { isSplitting, isFull } = this.#options.machine;
    return isSplitting || (isFull && this.#core.status().role !== "leader");
  }

  #applied(index: number): void {
    if (this.#suspended) return; // the new core knows its own position
    this.#core.appliedTo(index);
    this.#checkServes();
    if (this.#core.hasReady()) this.#schedule();
  }

  /** Asked before a snapshot replaces the state. False when the log has reached the snapshot's entry by itself. */
  needsSnapshot(index: number, term: number): boolean {
    return this.#runs && this.#core.needsSnapshot(index, term);
  }

  /**
   * Takes the replica out of service so that its state can be replaced. It neither votes nor answers until `resume`.
   * Resolves when none of its work is under way any more.
   */
  async suspend(): Promise<void> {
    this.#suspended = true;
    this.#generation++;
    this.#applier.reset();
    this.#failPending(this.#suspendedError());
    await this.#appends.reset();
  }

  /** Continues with a new core, which was opened over the replaced state. */
  resume(core: RaftCore): void {
    const { applied, mayVote } = core.status();
    this.#core = core;
    this.#trust.replaced(mayVote);
    this.#serving.restart();
    this.#truncatedBelow = 0;
    this.#applier.reset(applied);
    this.#suspended = false;
    this.#schedule();
  }

  #suspendedError(): RingtideError {
    return new RingtideError("NO_LEADER", `${groupName(this.group)} takes in a snapshot on this node`, {
      details: { leader: 0 },
    });
  }

  #failPending(error: RingtideError): void {
    this.#proposals.failAll(error);
    this.#reads.failAll(error);
  }

  /**
   * Stops the group because of an error. A disk that cannot be written or read ends the whole node: the next start
   * checks all of it and repairs what it can.
   */
  fail(error: unknown): void {
    const known = asRingtideError(error);
    this.stop(known);
    if (hasCode(known, "DISK_IO", "DISK_DENIED", "DISK_CORRUPT", "DISK_NOT_FOUND")) this.#options.onFatal(known);
  }

  /**
   * Stops the group on this node. New proposals are refused, and nothing is sent or applied. The outcome of proposals
   * that are in the log is unknown, because the other replicas may commit them.
   */
  stop(reason: RingtideError): void {
    if (this.#stopped !== undefined) return;
    const name = groupName(this.group);
    const stopped =
      reason.code === "SHUTTING_DOWN" || reason.code === "GROUP_STOPPED"
        ? reason
        : new RingtideError("GROUP_STOPPED", `${name} stopped on this node: ${reason.message}`, { cause: reason });
    this.#stopped = stopped;
    if (reason.code !== "SHUTTING_DOWN")
      this.#options.logger.error("group stopped", { code: reason.code, group: name, reason: reason.message });
    this.#failPending(stopped);
    this.#applier.stop(stopped);
  }

  /** Resolves when no append of this group is under way. */
  idle(): Promise<void> {
    return this.#appends.idle();
  }
}
