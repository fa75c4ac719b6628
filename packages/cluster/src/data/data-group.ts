import {
  CLUSTER_SESSION,
  Deadline,
  type GroupNumber,
  groupName,
  inTurns,
  type NodeId,
  RingtideError,
  type Ttl,
  utf8Text,
  within,
} from "@ringtide/common";
import {
  addsRows,
  type CheckedWrite,
  isDeletion,
  isImport,
  isShared,
  type ReplicaStorage,
  recoded,
  type SplitPart,
  withAliases,
  withoutAliases,
} from "@ringtide/engine";
import type { ChangeFeed } from "@ringtide/proto";
import type { RaftCore, RaftStatus } from "@ringtide/raft";
import { type EncoderVersion, NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { type Applied, type GroupRequest, RequestKind } from "../base/request.ts";
import type { ReplicaStatus } from "../base/status.ts";
import { UnfitReason } from "../base/unfit-reason.ts";
import type { GroupWidening } from "../base/widening.ts";
import { requireWritable } from "../base/writable.ts";
import { makeOnlyVoter } from "../group/force.ts";
import type { GroupShares, SnapshotNeeds } from "../group/group-host.ts";
import {
  type GroupReplica,
  type ReplicaSnapshot,
  replaceState,
  replicaStatus,
  type SnapshotInstaller,
} from "../group/group-replica.ts";
import type { LeaderRules, Leadership } from "../group/leadership.ts";
import { firstIndexToKeep, type LogRetention, retentionByRoom } from "../group/log-retention.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import { DiskSpace, type SpaceUse } from "../health/disk-watch.ts";
import type { FullNode } from "../health/node-series.ts";
import type { Peers } from "../health/peers.ts";
import type { ReplicaHealth } from "../health/replica-health.ts";
import { AwaitedReaders, type AwaitedReadersParts, NO_UNREAD_ROWS } from "./awaited-readers.ts";
import { ChangeTracking, type ChangeTrackingParts } from "./change-tracking.ts";
import type { DataMachine } from "./data-machine.ts";
import { dataSnapshot } from "./data-snapshot.ts";
import type { ExportsView } from "./expiry-task.ts";
import { FeedRanges } from "./feed-ranges.ts";
import { FileMaintenance, type FileMaintenanceParts, type FilePolicy } from "./file-maintenance.ts";
import type { FilterOptions } from "./filtered-deletions.ts";
import type { KnownTemplates } from "./first-use.ts";
import { LeaderWrites, type LeaderWritesParts } from "./leader-writes.ts";
import { decodeRestore } from "./restore-request.ts";
import { rewriteFiles } from "./rewrite-files.ts";
import { SeriesExpiry, type SeriesExpiryParts } from "./series-expiry.ts";
import { readShared } from "./shared-inserts.ts";
import { SplitProposer } from "./split-proposer.ts";
import { type OpenedStorage, type SplitHost, Splitting } from "./splitting.ts";
import type { SyncedWritesParts } from "./synced-writes.ts";

/** The part of the meta state that data groups use. */
interface MetaStateView extends LeaderRules {
  readonly encoderVersion: EncoderVersion;
  readonly isReadOnly: boolean;
  readonly hasUntrackedData: boolean;
  readonly ttls: readonly Ttl[];
  readonly exports: ExportsView;
  readonly templates: KnownTemplates;
  /** The log index of a group's last split; 0 when it has never split. */
  epochOf(group: GroupNumber): number;
  /** True while any group has a planned split. */
  readonly isSplitting: boolean;
  /** Returns the parts of a group's planned split, if it has one. */
  partsOf(group: GroupNumber): readonly SplitPart[] | undefined;
  /** Returns the number of planned splits that precede this group's. */
  splitsBefore(group: GroupNumber): number;
  membersOf(group: GroupNumber): readonly NodeId[];
  foundersOf(group: GroupNumber): readonly NodeId[];
  homeOf(group: GroupNumber): NodeId;
  readonly feeds: readonly ChangeFeed[];
  readonly sources: ReadonlyMap<number, unknown>;
}

/** A replica as it was opened from the node's disk. */
export interface Replica extends OpenedStorage {
  readonly core: RaftCore;
}

export interface DataGroupParts
  extends Omit<FileMaintenanceParts, "storage" | "leaderLog" | "isShortOfSpace" | "removals" | "readers">,
    Pick<ChangeTrackingParts, "random" | "hasReaders" | "marksBytes"> {
  readonly changeReaders: AwaitedReadersParts["readers"];
  readonly slots: AwaitedReadersParts["slots"];
  readonly peers: Pick<Peers, "diskLevelOf" | "isLogFull" | "livenessOf">;
  readonly shares: GroupShares;
  readonly machine: DataMachine;
  /** The replica's files and records while its storage is closed. */
  readonly stored: SnapshotInstaller;
  /** Opens the replica again after a snapshot replaced its state. */
  readonly reopen: () => Promise<Replica>;
  readonly split: SplitHost;
  readonly directory: () => string;
  readonly policy: LogRetention & FilePolicy;
  readonly snapshots: SnapshotNeeds;
  /** Called when a data file of the group is damaged. */
  readonly requestRepair: (group: GroupNumber) => void;
  readonly self: NodeId;
  readonly leadership: Leadership;
  readonly replicaHealth: ReplicaHealth;
  readonly metaState: MetaStateView & LeaderWritesParts["metaState"] & SeriesExpiryParts["metaState"];
  readonly series: LeaderWritesParts["series"];
  readonly metrics: SeriesExpiryParts["metrics"];
  readonly options: SyncedWritesParts["options"] & FilterOptions;
  readonly createsSeries: boolean;
  /** See `Expiry.deletableSeries`. */
  readonly expiredSeries: (fullNodes: readonly FullNode[]) => ReturnType<SeriesExpiryParts["expired"]>;
  readonly confirmMeta: LeaderWritesParts["confirmMeta"];
  readonly catchUpMeta: () => Promise<unknown>;
  readonly metaFreshness: { pending(): Promise<void> | undefined };
  readonly ensureSeries: LeaderWritesParts["ensureSeries"];
  readonly knownFeeds: () => Promise<readonly number[]>;
  /** Provides timestamps for rows that have none. */
  readonly time: Pick<ClusterTime, "nowTicks" | "agreedMs">;
}

const MAINTENANCE_INTERVAL_MS = 200;

function spaceUseOf(payload: Uint8Array): SpaceUse {
  if (addsRows(payload)) return "rows";
  return isDeletion(payload) ? "freeing" : "schema";
}

/** This node's replica of a data group: its consensus, its storage, and the maintenance of both. */
export class DataGroup implements GroupReplica {
  readonly group: GroupNumber;
  readonly raft: RaftGroup;
  readonly snapshot: ReplicaSnapshot;
  readonly #machine: DataMachine;
  readonly #parts: DataGroupParts;
  readonly #diskSpace: DiskSpace;
  /** The data files that were verified for a snapshot. Cleared when any file turns out to be damaged. */
  readonly #known = new Set<string>();
  readonly #retention: LogRetention;
  readonly #files: FileMaintenance;
  readonly #feeds: FeedRanges;
  readonly #writes: LeaderWrites;
  readonly #seriesExpiry: SeriesExpiry;
  readonly #tracking: ChangeTracking;
  readonly #splitting: Splitting;
  readonly #splitProposer: SplitProposer;
  readonly #forgetDisk: () => void;
  /** As of the last check. */
  #isDamaged = false;
  #nextMaintenanceMs = 0;
  /** Settles when the current snapshot installation has finished or failed. */
  #replacing: Promise<void> = Promise.resolve();

  constructor(parts: DataGroupParts) {
    const { raft, machine, diskWatch, policy } = parts;
    this.#parts = parts;
    this.raft = raft;
    this.group = raft.group;
    this.snapshot = dataSnapshot({
      ...parts,
      storage: () => this.storage,
      known: this.#known,
      replace: (install) => this.#replace(install),
    });
    this.#machine = machine;
    this.#diskSpace = new DiskSpace({
      ...parts,
      groupName: groupName(raft.group),
      voters: () => raft.status().configuration.voters,
    });
    this.#retention = retentionByRoom(policy, diskWatch);
    const { clock, slots } = parts;
    const readers = new AwaitedReaders({ clock, slots, storage: () => this.storage, readers: parts.changeReaders });
    this.#files = new FileMaintenance({
      ...parts,
      readers,
      removals: () => this.#writes.removals,
      storage: () => this.storage,
      leaderLog: () => this.#writes.ownLog(),
      isShortOfSpace: () => !this.#diskSpace.acceptsRows,
    });
    this.#feeds = new FeedRanges({
      ...parts,
      storage: () => this.storage,
      files: this.#files,
      requireLeader: () => this.#requireLeader(),
    });
    this.#writes = new LeaderWrites({
      ...parts,
      diskSpace: this.#diskSpace,
      storage: () => this.storage,
      requireLeader: () => this.#requireLeader(),
    });
    this.#seriesExpiry = this.#createSeriesExpiry(readers);
    this.#tracking = this.#createTracking();
    this.#splitting = new Splitting({
      ...parts,
      storage: () => this.storage,
      replace: (opened) => this.#continueWith(opened),
    });
    this.#splitProposer = new SplitProposer({ ...parts, storage: () => this.storage, files: this.#files });
    this.#forgetDisk = diskWatch.heed((level) => raft.refuseEntries(level === 2));
    this.#watchDamage();
  }

  /** A tenant that is refused new series cannot wait for readers, any more than a disk without room. */
  #createSeriesExpiry(readers: AwaitedReaders): SeriesExpiry {
    const parts = this.#parts;
    const { raft, policy, series, clock, writeTimeoutMs } = parts;
    const fullNodes = (): readonly FullNode[] => series.fullNodes(raft.status().peers);
    const mayWait = (): boolean => this.#files.hasRoom() && fullNodes().length === 0;
    return new SeriesExpiry({
      ...parts,
      group: raft.group,
      intervalMs: policy.expiryIntervalMs,
      storage: () => this.storage,
      expired: async () => {
        const cutoffs = await parts.expiredSeries(fullNodes());
        return mayWait() ? readers.limit(cutoffs) : cutoffs;
      },
      unreadRows: async (maxTime) =>
        mayWait()
          ? readers.unreadRows(maxTime, this.#writes.ownLog(), new Deadline(clock, writeTimeoutMs))
          : NO_UNREAD_ROWS,
      flush: () => this.#files.flushToFile(),
      remove: (payload, devices) => this.#writes.proposeExpiry(payload, devices, writeTimeoutMs),
    });
  }

  #createTracking(): ChangeTracking {
    return new ChangeTracking({
      ...this.#parts,
      group: this.group,
      storage: () => this.storage,
      leaderLog: () => this.#writes.ownLog(),
      hasRoom: () => this.#diskSpace.acceptsRows,
    });
  }

  prepareChanges(): Promise<void> | undefined {
    return this.#tracking.prepare();
  }

  get storage(): ReplicaStorage {
    return this.#machine.storage;
  }

  get isSplitting(): boolean {
    return this.#machine.isSplitting;
  }

  get members(): readonly NodeId[] {
    return this.#parts.metaState.membersOf(this.group);
  }

  status(): ReplicaStatus {
    const fileBytes = this.storage.files().reduce((bytes, { sizeBytes }) => bytes + sizeBytes, 0);
    const { epoch, checkpointIndex } = this.storage;
    const damagedFiles = this.storage.damagedFiles().length;
    const filesToClean = this.storage.filesToClean().length;
    const feeds = this.raft.status().role === "leader" ? this.#feeds.status() : [];
    return {
      ...replicaStatus(this.raft, checkpointIndex, { fileBytes, damagedFiles }),
      series: this.storage.schema.seriesCount + this.storage.schema.nameWeight,
      ...(epoch > 0 && { epoch }),
      ...(filesToClean > 0 && { filesToClean }),
      ...(feeds.length > 0 && { feeds }),
    };
  }

  async propose(request: GroupRequest, timeoutMs: number): Promise<Applied> {
    switch (request.kind) {
      case RequestKind.FLUSH:
        return this.#files.flushMemtable(timeoutMs);
      case RequestKind.FLUSH_IF_CHANGED:
        return this.#files.flushIfChanged(timeoutMs);
      case RequestKind.COMPARE:
        return this.#files.flushToCompare(timeoutMs);
      case RequestKind.COMPACT:
        this.#requireLeader();
        return this.#files.merge(request.payload[0] === 1);
      case RequestKind.REWRITE:
        this.#requireLeader();
        return rewriteFiles(this.#parts, this.storage, request.payload);
      case RequestKind.NEXT_RANGE:
        return this.#feeds.next(request.payload, timeoutMs);
      case RequestKind.WIDEN:
      case RequestKind.RESTORE:
      case RequestKind.WRITE:
        return this.#writeWhenCaughtUp(request, timeoutMs);
    }
  }

  /** This node may have been offline when the cluster became read-only. Catching up counts toward the timeout. */
  #writeWhenCaughtUp(request: GroupRequest, timeoutMs: number): Promise<Applied> {
    const { clock, metaFreshness, self } = this.#parts;
    const catchingUp = metaFreshness.pending();
    if (catchingUp === undefined) return this.#write(request, timeoutMs);
    const deadline = new Deadline(clock, timeoutMs);
    const stillBehind = (): RingtideError =>
      new RingtideError("NO_LEADER", `node ${self} is still catching up with the meta group: retry the write`);
    return within(catchingUp, clock, timeoutMs, stillBehind).then(() => this.#write(request, deadline.leftMs));
  }

  /** Validates a write completely, then replicates and applies it. */
  async #write(request: GroupRequest, timeoutMs: number): Promise<Applied> {
    const { shares, metaState } = this.#parts;
    if (this.storage.memtableBytes > shares.memtableLimitBytes) {
      throw new RingtideError(
        "OVERLOADED",
        `${groupName(this.group)}: memory for writes is used up until a flush finishes`,
      );
    }
    if (request.kind === RequestKind.RESTORE || request.kind === RequestKind.WIDEN)
      return this.#restoreOrWiden(request, timeoutMs);
    const aliasesCount = request.aliasesCount === true;
    if (aliasesCount && !this.#requireLeader().leaderReady) await this.#untilReady(timeoutMs);
    // A new leader first has to apply what earlier leaders acknowledged.
    const { leaderReady } = this.#requireLeader();
    // A leader that is not ready cannot name the rejected columns of a retried import, or look up device ids.
    const sharesEntry = request.shared !== undefined || isShared(request.payload);
    if (!leaderReady && (isImport(request.payload) || sharesEntry))
      throw new RingtideError("NO_LEADER", `${groupName(this.group)} has a new leader, which is not ready yet`);
    // The coordinator may have been offline when the cluster became read-only. The cluster's own writes are exempt,
    // because they finish a deletion that was decided earlier.
    if (request.session !== CLUSTER_SESSION) requireWritable(metaState);
    this.#requireRoom(sharesEntry ? "rows" : spaceUseOf(request.payload));
    if (sharesEntry) return this.#writeShared(request, timeoutMs);
    const { schema } = this.storage;
    const named = aliasesCount && schema.hasAliases ? withoutAliases(request.payload, schema) : request.payload;
    if (named === request.payload) return this.#checkAndPropose(request, leaderReady, timeoutMs);
    return this.#checkAndPropose({ ...request, payload: named }, leaderReady, timeoutMs).catch((error: unknown) => {
      throw withAliases(error, request.payload, schema);
    });
  }

  /** Both read the replica first, and may then append nothing, so the log would not reveal that they read stale data. */
  async #restoreOrWiden({ kind, payload }: GroupRequest, timeoutMs: number): Promise<Applied> {
    const isRestore = kind === RequestKind.RESTORE;
    this.#requireLeader();
    requireWritable(this.#parts.metaState);
    this.#requireRoom(isRestore ? "rows" : "schema");
    const request = isRestore ? decodeRestore(payload) : (JSON.parse(utf8Text(payload)) as GroupWidening);
    this.#requireSlots(request);
    // A deposed leader may lack the deletion or the series, and would report success.
    await this.raft.readIndex(timeoutMs);
    const applied =
      "parts" in request
        ? await this.#writes.restore(request, timeoutMs)
        : await this.#writes.widen(request, timeoutMs);
    // After a split, the series of the other parts look missing.
    this.#requireSlots(request);
    return applied;
  }

  async #writeShared(request: GroupRequest, timeoutMs: number): Promise<Applied> {
    const shared = request.shared ?? readShared(request);
    this.#requireSlots(shared);
    return this.#writes.proposeShared(shared, timeoutMs);
  }

  async #checkAndPropose(request: GroupRequest, leaderReady: boolean, timeoutMs: number): Promise<Applied> {
    const { clock, metaState } = this.#parts;
    const { encoderVersion } = metaState;
    // Until the cluster has switched, a client may use a newer encoder.
    const payload =
      encoderVersion === NEWEST_ENCODER_VERSION
        ? request.payload
        : await recoded(request.payload, encoderVersion, clock);
    const write = await inTurns(clock, this.storage.check(payload, leaderReady));
    this.#requireSlots(write);
    return this.#writes.propose({ ...request, payload }, write, timeoutMs);
  }

  /** Waits until the entries of earlier leaders are applied. Aliases cannot be resolved before that. */
  async #untilReady(timeoutMs: number): Promise<void> {
    const deadline = new Deadline(this.#parts.clock, timeoutMs);
    for (let status = this.#requireLeader(); !status.leaderReady; status = this.#requireLeader()) {
      if (deadline.isOver)
        throw new RingtideError("NO_LEADER", `${groupName(this.group)} has a new leader, which is not ready yet`);
      await this.#writes.waitUntilApplied({ index: status.lastIndex }, deadline);
    }
  }

  /** A leader without the space for a write tries to hand over its leadership. */
  #requireRoom(use: SpaceUse): void {
    try {
      this.#diskSpace.require(use);
    } catch (error) {
      if (!this.#parts.leadership.handOver()) throw error;
      throw new RingtideError("NOT_LEADER", `${groupName(this.group)} is being handed to a node with more free disk`, {
        details: { leader: this.raft.status().transferTo },
      });
    }
  }

  /** Rejects a write for an earlier epoch now, rather than when it is applied. */
  #requireSlots({ epoch }: Pick<CheckedWrite, "epoch">): void {
    const { storage, isSplitting } = this;
    if (epoch < storage.epoch || (epoch === storage.epoch && isSplitting))
      throw new RingtideError("SLOT_NOT_OWNED", `${groupName(this.group)} has split`);
  }

  #requireLeader(): RaftStatus {
    if (this.raft.stopped !== undefined) throw this.raft.stopped;
    const status = this.raft.status();
    const { role, leader } = status;
    if (role === "leader") return status;
    throw new RingtideError(
      leader === 0 ? "NO_LEADER" : "NOT_LEADER",
      `node ${this.#parts.self} does not lead ${groupName(this.group)}`,
      { details: { leader } },
    );
  }

  tick(): void {
    if (!this.raft.isQuiet) this.raft.tick();
    this.#splitting.tick(this.#machine.split);
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs < this.#nextMaintenanceMs || this.raft.stopped !== undefined) return;
    this.#nextMaintenanceMs = nowMs + MAINTENANCE_INTERVAL_MS;
    this.#truncatePrefix();
    this.#tracking.tick();
    if (this.#isDamaged) this.#noteDamage();
    this.#parts.leadership.tick();
    const { role, leaderReady } = this.raft.status();
    if (role !== "leader") this.#seriesExpiry.forget();
    if (role !== "leader" || this.#machine.isSplitting) return;
    if (leaderReady) this.#seriesExpiry.tick();
    if (leaderReady) this.#tracking.startTask.tick();
    this.#files.tick();
    this.#feeds.tick();
    this.#splitProposer.tick();
  }

  #truncatePrefix(): void {
    const { log, snapshots } = this.#parts;
    const { checkpointIndex } = this.storage;
    const pinnedIndex = snapshots.pinnedIndex(this.group);
    const logBytes = log.sizeBytes();
    this.raft.truncatePrefix(
      firstIndexToKeep(this.raft.status(), checkpointIndex, pinnedIndex, logBytes, this.#retention),
    );
  }

  async relocate(moveFiles: () => Promise<void>): Promise<void> {
    const old = this.storage;
    try {
      await this.#replace(moveFiles, () => old.rest());
    } finally {
      if (this.storage !== old) this.#splitting.retire(old);
    }
  }

  force(termBefore: number): Promise<void> {
    const { log, self } = this.#parts;
    if (this.raft.isSuspended)
      return Promise.reject(
        new RingtideError("OVERLOADED", `${groupName(this.group)} is being moved or replaced here`),
      );
    return this.#replace(() => makeOnlyVoter(log, this.group, self, termBefore));
  }

  /** Closes the replica, lets `install` change its state on disk, and reopens it. */
  #replace(install: () => Promise<void>, release = () => this.storage.close()): Promise<void> {
    if (this.#splitting.isDividing)
      return Promise.reject(new RingtideError("OVERLOADED", `${groupName(this.group)} is splitting on this node`));
    this.#replacing = replaceState(this.raft, this.#parts.clock, { release, install, reopen: () => this.#reopen() });
    return this.#replacing;
  }

  async #reopen(): Promise<RaftCore> {
    const opened = await this.#parts.reopen();
    this.#continueWith(opened);
    return opened.core;
  }

  #continueWith({ storage, configuration }: OpenedStorage): void {
    this.#machine.replace(storage, configuration);
    this.#watchDamage();
  }

  #watchDamage(): void {
    this.#known.clear();
    this.storage.onDamage(() => {
      this.#known.clear();
      this.#noteDamage();
      this.#parts.requestRepair(this.group);
      this.#parts.leadership.tick();
    });
    this.#noteDamage();
    if (this.#isDamaged) this.#parts.requestRepair(this.group);
  }

  #noteDamage(): void {
    this.#isDamaged = this.storage.damagedFiles().length > 0;
    this.#parts.replicaHealth.note(this.group, UnfitReason.DAMAGED, this.#isDamaged);
  }

  async close(): Promise<void> {
    this.#forgetDisk();
    this.#parts.replicaHealth.forget(this.group);
    this.raft.stop(new RingtideError("SHUTTING_DOWN", `${groupName(this.group)} is closed on this node`));
    await Promise.allSettled([this.#replacing]);
    await this.raft.idle();
    await this.storage.close();
    await this.#splitting.close();
    await this.storage.close(); // a split may have opened another one
  }
}
