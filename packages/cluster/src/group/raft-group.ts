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
 * Drives one consensus core: it appends to the node's log, sends messages and applies entries as the core requests, and
 * resolves each proposal when its entry is applied. All inputs of one event loop iteration are handled together.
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
  /** The replica's state is being replaced, so it accepts no calls and neither receives nor sends messages. */
  #suspended = false;
  /** Keeps work that was started before `suspend` from reaching the new core. */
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

  /** Why the group has stopped (SHUTTING_DOWN or GROUP_STOPPED), or undefined while it runs. */
  get stopped(): RingtideError | undefined {
    return this.#stopped;
  }

  /** The number of uncommitted entries that this replica has dropped since the node started. */
  get droppedEntries(): number {
    return this.#reconciliation.dropped;
  }

  get leaderChanges(): number {
    return this.#leaderChanges;
  }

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

  /** The group is quiescent: all members are up to date, and it needs no ticks until a message, a call or `wake`. */
  get isQuiet(): boolean {
    return this.#core.status().quiet;
  }

  get #runs(): boolean {
    return this.#stopped === undefined && !this.#suspended;
  }

  /**
   * Replicates and applies one entry. Rejects with NOT_LEADER, OVERLOADED, SHUTTING_DOWN or GROUP_STOPPED (no effect),
   * with LEADERSHIP_LOST or WRITE_TIMEOUT (outcome unknown), or with the error from applying the entry.
   */
  propose(proposal: Proposal, timeoutMs: number): Promise<Applied> {
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
    if (this.#suspended) return Promise.reject(this.#suspendedError());
    this.#schedule();
    return this.#proposals.draft(proposal, timeoutMs);
  }

  /**
   * On the leader: returns the index that a linearizable read must see (Raft thesis, section 6.4), once a majority has
   * confirmed that this replica still leads. Rejects with NOT_LEADER, NO_LEADER, OVERLOADED, SHUTTING_DOWN or
   * GROUP_STOPPED, or with CONSISTENCY_UNAVAILABLE after `timeoutMs`.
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

  /** Resolves once this replica has applied the index. Rejects if the signal aborts or the group stops first. */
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
    // The periodic timer skips a quiescent group, so it would not check this later.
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

  /** Resumes applying entries after the state machine paused it. */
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

  /** Wakes a quiescent group, because this member has stopped responding. */
  wake(peer: NodeId): void {
    if (!this.#runs || !this.isQuiet || !this.#dependsOn(peer)) return;
    this.#core.wake();
    this.#schedule();
  }

  reportUnreachable(peer: NodeId): void {
    if (!this.#dependsOn(peer)) return;
    this.#core.reportUnreachable(peer);
    this.wake(peer);
  }

  /** A follower that woke because of another follower would miss the heartbeats of its quiescent leader, and campaign. */
  #dependsOn(peer: NodeId): boolean {
    const { role, leader } = this.#core.status();
    return role !== "follower" || leader === peer;
  }

  /** While this is set, the replica ignores leadership transfers to it. */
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

  /** Called with true when the disk is nearly full. The replica then accepts few commands; see EntryAdmission. */
  refuseEntries(refuse: boolean): void {
    this.#admission.refuse(refuse);
  }

  /**
   * Truncates the log before `firstIndex`. Idempotent. The core is notified first, so that it does not request entries
   * that are being removed.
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
   * Proposes drafts individually, because the core rejects those that exceed its limit of unapplied entries. They are
   * still batched into one log write and one message per peer.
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
      // These messages may refer to earlier entries that are not durable yet.
      this.#appends.whenDurable(() => {
        if (this.#stopped === undefined) send();
      });
    }
  }

  /** Lets the write of new entries start first, so that the disk works while older entries are applied. */
  #apply({ entries, committed, leaderChanged }: Ready): void {
    // After a leader change, apply immediately: committed proposals must succeed before the rest are failed.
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
    const lost = `${groupName(this.group)}: leadership changed while a read was waiting for confirmation`;
    this.#reads.failAll(new RingtideError("NOT_LEADER", lost, { details: { leader: role === "leader" ? 0 : leader } }));
    this.#options.transport.leaderChanged(this.group, leader);
  }

  /**
   * True during a split, and while memory is exhausted. A follower's unapplied entries then limit what it accepts from
   * the leader. A leader rejects new writes, and waits only at a higher limit, because it serves no reads until it has
   * applied the entries of earlier leaders.
   *
   * The wait cannot deadlock: it is for a running flush, which needs no further entry, and `tick` ends it, because a
   * group with unapplied entries does not become quiescent.
   */
  #mustWait(): boolean {
    const { machine } = this.#options;
    if (machine.isSplitting) return true;
    return machine.isFull && (machine.isFullForLeader || this.#core.status().role !== "leader");
  }

  #applied(index: number): void {
    if (this.#suspended) return; // the new core knows its own position
    this.#core.appliedTo(index);
    this.#checkServes();
    if (this.#core.hasReady()) this.#schedule();
  }

  /** Checked before a snapshot is installed. Returns false if the log has meanwhile reached the snapshot's entry. */
  needsSnapshot(index: number, term: number): boolean {
    return this.#runs && this.#core.needsSnapshot(index, term);
  }

  /**
   * Takes the replica out of service so that its state can be replaced. It neither votes nor responds until `resume`.
   * Resolves when its pending work has ended.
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
    return new RingtideError("NO_LEADER", `${groupName(this.group)} is installing a snapshot on this node`, {
      details: { leader: 0 },
    });
  }

  #failPending(error: RingtideError): void {
    this.#proposals.failAll(error);
    this.#reads.failAll(error);
  }

  /**
   * Stops the group because of an error. A disk error also terminates the node; the next start checks the disk and
   * repairs what it can.
   */
  fail(error: unknown): void {
    const known = asRingtideError(error);
    this.stop(known);
    if (hasCode(known, "DISK_IO", "DISK_DENIED", "DISK_CORRUPT", "DISK_NOT_FOUND")) this.#options.onFatal(known);
  }

  /**
   * Stops the group on this node: it rejects new proposals, and sends and applies nothing. The outcome of proposals in
   * the log is unknown, because the other replicas may commit them.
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

  /** Resolves when no append of this group is pending. */
  idle(): Promise<void> {
    return this.#appends.idle();
  }
}
