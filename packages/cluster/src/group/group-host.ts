import type { GroupNumber, Kv, NodeId } from "@ringtide/common";
import type { RaftLog } from "@ringtide/raftlog";
import type { FormationRecord } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import type { DiskWatch } from "../health/disk-watch.ts";
import type { Peers } from "../health/peers.ts";
import type { ReplicaHealth } from "../health/replica-health.ts";
import type { Transport } from "../transport/transport.ts";
import type { GroupState } from "./group-state.ts";
import type { SnapshotOffer } from "./raft-group-options.ts";
import type { TurnQueue } from "./turn-queue.ts";

/** The services that a node provides to each of its replicas. */
export interface GroupHost {
  readonly options: ClusterOptions;
  readonly record: FormationRecord;
  readonly self: NodeId;
  readonly kv: Kv;
  readonly log: RaftLog;
  readonly turns: TurnQueue;
  readonly diskWatch: DiskWatch;
  readonly transport: Transport;
  readonly peers: Peers;
  readonly replicaHealth: ReplicaHealth;
  readonly snapshots: SnapshotNeeds;
}

/** The interface through which replicas use the node's snapshot transfers. */
export interface SnapshotNeeds {
  /** A leader offers a snapshot at `index` or later, because its log does not reach back far enough for this replica. */
  offered(group: GroupNumber, from: NodeId, index: number): void;
  /** Returns the index after which a snapshot needs the group's log, or undefined if no snapshot does. */
  pinnedIndex(group: GroupNumber): number | undefined;
}

/** The options of RaftGroup and Leadership that are the same for all groups of a node. */
export function partsOf({ options, snapshots, ...host }: GroupHost) {
  const { self, log, turns, diskWatch, transport, peers, replicaHealth } = host;
  const { clock, logger } = options.ports;
  const { onFatal, electionMaxMs } = options;
  const onSnapshotOffer = snapshots.offered.bind(snapshots);
  return {
    ...{ clock, logger, onFatal, electionMaxMs, onSnapshotOffer },
    ...{ self, log, turns, diskWatch, transport, peers, replicaHealth },
  };
}

/** Returns the checkpoint to offer to a follower whose next entries have been truncated, if there is one. */
export function offerOf(index: number, state: GroupState | undefined): SnapshotOffer | undefined {
  return index === 0 || state === undefined ? undefined : { index, ...state };
}

/** One data group's share of the node's budgets. */
export interface GroupShares {
  /** Bytes of entries in flight to one peer. All groups share the queue to a peer, which holds twice their sum. */
  readonly inflightBytes: number;
  /** Bytes of applied entries that stay in memory for followers. */
  readonly logMemoryBytes: number;
  /** A memtable of this size is flushed. */
  readonly memtableCloseBytes: number;
  /** A leader rejects rows while its memtables hold more than this. */
  readonly memtableLimitBytes: number;
  /** Bytes of commands that a follower still accepts when its disk is nearly full; see EntryAdmission. */
  readonly refusalGraceBytes: number;
}

/** The allowance for writes in flight is the disk reserve divided by this. */
const REFUSAL_GRACE_SHARE = 5;
/** Flushing smaller files would cost more than the freed memory is worth. */
const MIN_FLUSH_BYTES = 1024 * 1024;

/** A node's budgets for all its data groups together. */
export type GroupBudgets = Pick<
  ClusterOptions,
  "maxEntryBytes" | "memtableCloseBytes" | "memtableBudgetBytes" | "logCacheBytes" | "diskReserveBytes"
>;

/** Series take at most this part of the memtable budget. More would make flushes too small. */
const MAX_SERIES_SHARE = 1 / 2;

/** Returns a live view of a data group's shares, which shrink when the node gets more replicas or series. */
export function currentShares(budgets: GroupBudgets, groups: () => number, seriesBytes: () => number): GroupShares {
  let count = 0;
  let taken = 0;
  let shares = groupShares(budgets, 1);
  // Cached, because the shares are read for every entry and message.
  const now = () => {
    if (groups() !== count || seriesBytes() !== taken) {
      count = groups();
      taken = seriesBytes();
      const whole = budgets.memtableBudgetBytes;
      const memtableBudgetBytes = whole - Math.min(taken, whole * MAX_SERIES_SHARE);
      shares = groupShares({ ...budgets, memtableBudgetBytes }, Math.max(1, count));
    }
    return shares;
  };
  return {
    get inflightBytes() {
      return now().inflightBytes;
    },
    get logMemoryBytes() {
      return now().logMemoryBytes;
    },
    get memtableCloseBytes() {
      return now().memtableCloseBytes;
    },
    get memtableLimitBytes() {
      return now().memtableLimitBytes;
    },
    get refusalGraceBytes() {
      return now().refusalGraceBytes;
    },
  };
}

/** `groups` is the number of data groups of which the node has a replica. */
export function groupShares(budgets: GroupBudgets, groups: number): GroupShares {
  const memtableBytes = budgets.memtableBudgetBytes / groups;
  const flushBytes = Math.min(budgets.memtableCloseBytes, Math.max(memtableBytes / 2, MIN_FLUSH_BYTES));
  return {
    inflightBytes: Math.ceil((budgets.maxEntryBytes * 2) / groups),
    logMemoryBytes: budgets.logCacheBytes / groups,
    memtableCloseBytes: flushBytes,
    memtableLimitBytes: Math.max(flushBytes * 2, memtableBytes),
    refusalGraceBytes: budgets.diskReserveBytes / REFUSAL_GRACE_SHARE / groups,
  };
}
