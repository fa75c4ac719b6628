import {
  asRingtideError,
  type Clock,
  type Counter,
  Deadline,
  type GroupNumber,
  groupName,
  type Logger,
  type Metrics,
  RingtideError,
  sleep,
  type Ttl,
  within,
} from "@ringtide/common";
import {
  type Expired,
  encodeCompaction,
  type FeedUpdate,
  type FlushCommand,
  NEWEST_DIGEST_VERSION,
  positionsOf,
  type ReplicaStorage,
} from "@ringtide/engine";
import type { ChangeFeed } from "@ringtide/proto";
import { EntryKind, type PeerStatus } from "@ringtide/raft";
import type { RaftLog } from "@ringtide/raftlog";
import type { EncoderVersion } from "@ringtide/tsfile";
import { type Applied, COMPARE_INTERVAL_MS, MERGE_WAIT_MS } from "../base/request.ts";
import type { GroupShares } from "../group/group-host.ts";
import { rotateBytesOf } from "../group/log-retention.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import { confirmHere } from "../group/read-barrier.ts";
import type { DiskWatch } from "../health/disk-watch.ts";
import type { Peers } from "../health/peers.ts";
import type { AwaitedReaders } from "./awaited-readers.ts";
import {
  CompactionPlanner,
  type CompactionPlannerParts,
  type PlannedCompaction,
  type PlannerPolicy,
} from "./compaction-planner.ts";
import { ExpiryTask, type ExportsView } from "./expiry-task.ts";
import { sizeOf } from "./files-to-compact.ts";
import { encodeFlush } from "./flush-entry.ts";
import type { LeaderLog } from "./log-watch.ts";
import type { Removals } from "./removals.ts";

/** The settings that determine when the leader flushes, compacts and deletes expired points. */
export interface FilePolicy extends PlannerPolicy {
  readonly segmentBytes: number;
  readonly logCloseBytes: number;
  readonly expiryIntervalMs: number;
}

export interface FileMaintenanceParts {
  readonly raft: RaftGroup;
  /** Returns the current storage, which a snapshot may replace. */
  readonly storage: () => ReplicaStorage;
  readonly filesInTrash: CompactionPlannerParts["filesInTrash"];
  readonly log: RaftLog;
  readonly policy: FilePolicy;
  readonly shares: Pick<GroupShares, "memtableCloseBytes">;
  readonly diskWatch: DiskWatch;
  readonly peers: Pick<Peers, "diskLevelOf">;
  /** True while the group rejects rows for lack of disk space. */
  readonly isShortOfSpace: () => boolean;
  readonly metaState: {
    readonly encoderVersion: EncoderVersion;
    readonly isSplitting: boolean;
    readonly ttls: readonly Ttl[];
    readonly feeds: readonly ChangeFeed[];
    readonly exports: ExportsView;
    partsOf(group: GroupNumber): readonly unknown[] | undefined;
  };
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly writeTimeoutMs: number;
  readonly leaderLog: () => LeaderLog;
  readonly removals: () => Removals;
  readonly readers: AwaitedReaders;
  /** Returns the expiry cutoffs from a meta state that a majority has confirmed. */
  readonly expired: (hasRoom: boolean) => Promise<readonly Expired[]>;
}

/**
 * An early flush causes extra compaction work. A group with more than this in its memtable therefore rarely flushes for
 * a comparison, however often one is requested.
 */
const CHEAP_BYTES = 1024 * 1024;
const COMPARE_STEP_MS = 100;
/**
 * Disk space is plentiful above this multiple of disk_low_water_bytes. Deleting must start well before rows are
 * rejected, because it rewrites files.
 */
export const PLENTY = 4;
/** A group is idle after this long without a new entry. Groups with shorter pauses should not write small files. */
const IDLE_MS = 60_000;

/**
 * Maintains a group's data files on its leader: flushes memtables, compacts files and deletes expired points. All of
 * this goes through the log, so that all replicas have identical files.
 */
export class FileMaintenance {
  /** True while all replicas have plenty of disk space. */
  readonly hasRoom: () => boolean;
  readonly #parts: FileMaintenanceParts;
  readonly #flushLimit: LogFlushLimit;
  readonly #expiry: ExpiryTask;
  readonly #planner: CompactionPlanner;
  readonly #compactions: Counter;
  readonly #compactedBytes: Counter;
  #flushProposed = false;
  /** The last entry of the log, and when it was first seen. */
  #lastEntry = { index: 0, seenMs: 0 };
  /** The checkpoint at which a compaction was first found due, while it has not been proposed. */
  #dueSinceIndex: number | undefined;
  #nextComparisonMs = 0;
  /** The number of callers that are waiting for a comparison. The next regular flush includes one. */
  #waitingToCompare = 0;
  /** The last FLUSH at which replicas are compared. */
  #lastComparison: Promise<Applied> | undefined;
  #compacting: Promise<unknown> = Promise.resolve();

  constructor(parts: FileMaintenanceParts) {
    const { raft, policy, diskWatch, peers, clock, logger, writeTimeoutMs, expired } = parts;
    const { group } = raft;
    this.#parts = parts;
    const hasRoom = () => {
      const isLow = diskWatch.freeBytes <= PLENTY * policy.diskLowWaterBytes;
      return !isLow && raft.status().peers.every(({ id }) => peers.diskLevelOf(id) === 0);
    };
    this.hasRoom = hasRoom;
    this.#planner = new CompactionPlanner({ ...parts, group, hasRoom, onExpiredGone: () => this.#expiry.lookAgain() });
    this.#compactions = parts.metrics.counter({
      name: "ringtide_compactions_started_total",
      help: "Compactions that this node has started as a group's leader, by reason",
      labels: ["reason"],
    });
    this.#compactedBytes = parts.metrics.counter({
      name: "ringtide_compaction_input_bytes_total",
      help: "Size of the input files of the compactions that this node has started as a group's leader, by reason",
      labels: ["reason"],
    });
    this.#flushLimit = new LogFlushLimit({ logCloseBytes: policy.logCloseBytes, diskWatch, peers, clock });
    this.#expiry = new ExpiryTask({
      group,
      clock,
      logger,
      metrics: parts.metrics,
      expired,
      storage: parts.storage,
      metaState: parts.metaState,
      hasRoom,
      isShortOfSpace: parts.isShortOfSpace,
      intervalMs: policy.expiryIntervalMs,
      leaderLog: parts.leaderLog,
      removals: parts.removals,
      readers: parts.readers,
      writeTimeoutMs,
      rewrite: (files) => this.#planner.noteExpired(files),
    });
  }

  /** Called periodically while this replica leads. */
  tick(): void {
    if (!this.#parts.raft.status().leaderReady) return;
    this.#expiry.tick();
    this.#planner.tick();
    this.#flushWhenFull();
  }

  /**
   * Flushes a memtable that is full, or whose group holds too much of the node's log. That includes a group without
   * rows, whose few entries would pin all later log segments, with the entries of other groups in them.
   */
  #flushWhenFull(): void {
    const { raft, shares, log, logger, diskWatch, writeTimeoutMs } = this.#parts;
    const storage = this.#parts.storage();
    if (this.#flushProposed || storage.isFlushing) return;
    const logBytes = log.bytesFrom(raft.group, storage.checkpointIndex + 1);
    const limitBytes = this.#flushLimit.bytes(raft.status().peers);
    const holdsLog = this.#pinsSegmentsWhileIdle() || logBytes >= limitBytes;
    const isFull = storage.memtableBytes >= shares.memtableCloseBytes || holdsLog;
    // A compaction takes effect with the next flush. A full tier does not justify flushing a small memtable, but the
    // other reasons do. On a nearly full disk, only single-file compactions are started, because they free space.
    const due = this.#planner.due();
    this.#dueSinceIndex = due.length === 0 ? undefined : (this.#dueSinceIndex ?? storage.checkpointIndex);
    // A sync client flushes every few seconds, so under steady writes no memtable may ever be full or empty.
    const isOverdue = storage.checkpointIndex > (this.#dueSinceIndex ?? storage.checkpointIndex);
    const mayCompact =
      isFull || isOverdue || storage.memtableBytes === 0 || due.some(({ reason }) => reason !== "tier");
    const isDue =
      mayCompact && due.length > 0 && (diskWatch.level === 0 || due.every(({ inputs }) => inputs.length === 1));
    // An earlier leader may have proposed a compaction, but not the flush that starts it.
    if (!isFull && !isDue && !storage.needsFlush) return;
    this.#flushProposed = true;
    this.#dueSinceIndex = undefined;
    this.#flushLimit.flushing();
    const merged = isDue ? this.#compact(false, writeTimeoutMs) : Promise.resolve(false);
    merged
      // A comparison would have to wait for a compaction that this flush starts, and for a pending comparison.
      .then(() =>
        this.#waitingToCompare > 0 && !isDue && this.#pendingComparison === undefined
          ? this.#flushComparing(writeTimeoutMs)
          : this.#flush(writeTimeoutMs),
      )
      .catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        logger.warn("could not start a flush", { code, group: groupName(raft.group), reason: message });
      })
      .finally(() => {
        this.#flushProposed = false;
      });
  }

  /** An idle group never fills its memtable, so its last entries would keep the oldest segment and all later ones. */
  #pinsSegmentsWhileIdle(): boolean {
    const { raft, log, storage, clock, policy } = this.#parts;
    const { lastIndex } = raft.status();
    const nowMs = clock.monotonicMs();
    if (lastIndex !== this.#lastEntry.index) this.#lastEntry = { index: lastIndex, seenMs: nowMs };
    if (nowMs - this.#lastEntry.seenMs < IDLE_MS) return false;
    return log.bytesPinnedBy(raft.group, storage().checkpointIndex + 1) > rotateBytesOf(policy);
  }

  /**
   * Flushes the memtable through the log. Resolves when this node's file is durable. The wait is limited, because a
   * flush may be waiting for disk space.
   */
  flushMemtable(timeoutMs: number): Promise<Applied> {
    const { raft, clock } = this.#parts;
    const late = () => new RingtideError("WRITE_TIMEOUT", `${groupName(raft.group)}: the flush has not finished yet`);
    return within(this.flushToFile(), clock, timeoutMs, late);
  }

  /** Like `flushMemtable`, but waits for the file however long it takes. */
  async flushToFile(): Promise<Applied> {
    const applied = await this.#flush(this.#parts.writeTimeoutMs);
    await this.#parts.storage().settled();
    return applied;
  }

  /** Starts compacting the files that are due, or all files. The work continues in the background. */
  async merge(all: boolean): Promise<Applied> {
    const { clock, diskWatch, writeTimeoutMs } = this.#parts;
    // Without disk space, a longer wait would only keep the operator from freeing some.
    const deadline = new Deadline(clock, writeTimeoutMs + (diskWatch.level === 0 ? MERGE_WAIT_MS : 0));
    const applied = await this.flushMemtable(deadline.leftMs);
    return (await this.#compact(all, deadline.leftMs)) ? this.flushMemtable(deadline.leftMs) : applied;
  }

  /**
   * Flushes for a backup, unless all acknowledged writes are in files, which only a leader confirmed by a majority can
   * know. Resolves when the FLUSH entry is applied.
   */
  async flushIfChanged(timeoutMs: number): Promise<Applied> {
    const { raft, clock, storage } = this.#parts;
    const deadline = new Deadline(clock, timeoutMs);
    await confirmHere(raft, clock, timeoutMs, new AbortController().signal);
    const { oldestIndexInMemory, checkpointIndex } = storage();
    if (oldestIndexInMemory === 0 && checkpointIndex > 0) return { index: checkpointIndex, affected: 0 };
    return this.#flush(deadline.leftMs);
  }

  /** Flushes with a feed update. Resolves when the FLUSH entry is applied. All members must support feeds. */
  flushFor(feeds: FeedUpdate, timeoutMs: number): Promise<Applied> {
    return this.#flush(timeoutMs, { feeds });
  }

  /**
   * Flushes, and makes all replicas compute content digests at that log position. Resolves when the FLUSH entry is
   * applied. Compactions continue: the digests cover the files that the log defines at that position, whenever a
   * replica actually compacts them.
   */
  async flushToCompare(timeoutMs: number): Promise<Applied> {
    const { storage, raft, clock } = this.#parts;
    const isDear = () => storage().memtableBytes > CHEAP_BYTES && clock.monotonicMs() < this.#nextComparisonMs;
    const before = this.#lastComparison;
    this.#waitingToCompare++;
    try {
      while (raft.status().role === "leader" && this.#lastComparison === before && isDear())
        await sleep(clock, COMPARE_STEP_MS);
    } finally {
      this.#waitingToCompare--;
    }
    if (this.#lastComparison !== undefined && this.#lastComparison !== before) return this.#lastComparison;
    const pending = this.#pendingComparison;
    if (pending !== undefined && raft.status().role === "leader") return { index: pending, affected: 0 };
    return this.#flushComparing(timeoutMs);
  }

  /** The log index for which this replica is still computing content digests. */
  get #pendingComparison(): number | undefined {
    return this.#parts.storage().contentDigests.find(({ content }) => content === undefined)?.index;
  }

  #flushComparing(timeoutMs: number): Promise<Applied> {
    this.#nextComparisonMs = this.#parts.clock.monotonicMs() + COMPARE_INTERVAL_MS;
    this.#lastComparison = this.#flush(timeoutMs, { contentVersion: 1 });
    return this.#lastComparison;
  }

  #flush(timeoutMs: number, news: Pick<FlushCommand, "feeds" | "contentVersion"> = {}): Promise<Applied> {
    const { metaState } = this.#parts;
    const { encoderVersion } = metaState;
    const payload = encodeFlush({ encoderVersion, digestVersion: NEWEST_DIGEST_VERSION, ...news });
    return this.#propose(EntryKind.FLUSH, payload, timeoutMs);
  }

  /**
   * Proposes to compact the files that are due, or all files. The work starts after the next FLUSH has its checkpoint.
   * Returns false if there is nothing to compact. With `all`, it first waits for running compactions, which may miss
   * the latest deletions, and rejects with OVERLOADED if they take too long.
   */
  #compact(all: boolean, timeoutMs: number): Promise<boolean> {
    if (!all && this.#parts.storage().pendingCompactions > 0) return Promise.resolve(false);
    const deadline = new Deadline(this.#parts.clock, timeoutMs);
    // Serialize the proposals, because a COMPACT has no effect if another one names the same files.
    const compacting = this.#compacting.then(() => this.#proposeCompactions(all, deadline));
    this.#compacting = compacting.catch(() => undefined);
    return compacting;
  }

  async #proposeCompactions(all: boolean, deadline: Deadline): Promise<boolean> {
    const { storage: current, clock, raft } = this.#parts;
    const storage = current();
    const late = () => new RingtideError("OVERLOADED", `${groupName(raft.group)}: another compaction is in progress`);
    if (deadline.isOver) throw late();
    if (storage.pendingCompactions > 0) {
      if (!all) return false;
      // A pending compaction begins only after a FLUSH.
      const done = this.flushToFile().then(() => storage.compacted());
      await within(done, clock, deadline.leftMs, late);
    }
    const due = all ? this.#planner.all() : this.#planner.due();
    // A feed position that is added after the choice must void the compaction.
    const feedPosition = positionsOf(storage.feeds()).at(-1) ?? 0;
    for (const compaction of due) await this.#proposeCompaction(compaction, feedPosition);
    return due.length > 0;
  }

  async #proposeCompaction(compaction: PlannedCompaction, feedPosition: number): Promise<void> {
    const { storage, metaState, logger, raft, writeTimeoutMs } = this.#parts;
    const { reason, inputs } = compaction;
    const files = storage().files();
    const sizeBytes = sizeOf(files.filter((file) => inputs.includes(file.index)));
    const payload = encodeCompaction({ inputs, encoderVersion: metaState.encoderVersion, feedPosition });
    const { index } = await this.#propose(EntryKind.COMPACT, payload, writeTimeoutMs);
    this.#planner.proposed(compaction, sizeBytes);
    this.#compactions.add(1, { reason });
    this.#compactedBytes.add(sizeBytes, { reason });
    logger.info("compaction scheduled", {
      group: groupName(raft.group),
      index,
      reason,
      files: inputs.length,
      sizeBytes,
    });
  }

  #propose(kind: EntryKind, payload: Uint8Array, timeoutMs: number): Promise<Applied> {
    const { raft } = this.#parts;
    return raft.propose({ kind, session: 0, sequence: 0, payload }, timeoutMs);
  }
}

interface LogFlushLimitParts {
  readonly logCloseBytes: number;
  readonly diskWatch: Pick<DiskWatch, "level">;
  readonly peers: Pick<Peers, "diskLevelOf">;
  readonly clock: Clock;
}

/** The limit on a nearly full disk, where truncating the log is worth a small file. */
const LOW_DISK_LOG_FLUSH_BYTES = 1024 * 1024;
/**
 * When only a follower's disk is nearly full, small flushes happen at most this often, because the leader still accepts
 * rows. In between, the limit is `logCloseBytes` / FOR_FOLLOWER_SHARE.
 */
const FOR_FOLLOWER_INTERVAL_MS = 60_000;
const FOR_FOLLOWER_SHARE = 8;

/**
 * Determines how much of the node's log a group may hold before its leader flushes. A follower with a nearly full disk
 * cannot flush on its own, so the disk level in its heartbeats serves as a request. The leader must react early: once
 * the follower rejects commands, it also rejects the FLUSH that follows them.
 */
export class LogFlushLimit {
  readonly #parts: LogFlushLimitParts;
  #flushedAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: LogFlushLimitParts) {
    this.#parts = parts;
  }

  bytes(followers: readonly Pick<PeerStatus, "id" | "recentActive">[]): number {
    const { logCloseBytes, diskWatch, peers, clock } = this.#parts;
    if (diskWatch.level > 0) return LOW_DISK_LOG_FLUSH_BYTES;
    // The last heartbeat of an offline node says nothing about its disk now.
    if (!followers.some(({ id, recentActive }) => recentActive && peers.diskLevelOf(id) > 0)) return logCloseBytes;
    const isDue = clock.monotonicMs() - this.#flushedAtMs >= FOR_FOLLOWER_INTERVAL_MS;
    return isDue ? LOW_DISK_LOG_FLUSH_BYTES : logCloseBytes / FOR_FOLLOWER_SHARE;
  }

  /** Called at every flush. */
  flushing(): void {
    this.#flushedAtMs = this.#parts.clock.monotonicMs();
  }
}
