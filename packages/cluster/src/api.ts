import type { NodeId, RequestId } from "@ringtide/common";
import type { OwnSchema } from "@ringtide/engine";
import type { FormationRecord } from "./base/members.ts";
import type { NodeStatus } from "./base/status.ts";
import type { Widening, WideningReport } from "./base/widening.ts";
import type { ClusterChanges } from "./coordinator/cluster-changes.ts";
import type { ConsoleCalls } from "./coordinator/console-calls.ts";
import type { Coordinator } from "./coordinator/coordinator.ts";
import type { DevicePlace } from "./coordinator/data-router.ts";
import type { DeviceWrite, PatternDeletion, Written } from "./coordinator/device-write.ts";
import type { MetaFreshness } from "./coordinator/meta-freshness.ts";
import type { NodeQueries } from "./coordinator/node-queries.ts";
import type { ReadOptions, ReadView } from "./coordinator/read-view.ts";
import type { ClusterTime } from "./health/cluster-time.ts";
import type { MessageBatches } from "./health/message-batches.ts";
import type { SourceContacts } from "./health/source-contacts.ts";
import type { MetaState } from "./meta/state.ts";
import type { StorageGroupChange } from "./meta/storage-groups.ts";
import type { ClusterSubscriptions } from "./subscriptions/cluster-subscriptions.ts";
import type { LeaderTask } from "./tasks/leader-tasks.ts";
import type { ProgressNotes } from "./tasks/progress-notes.ts";
import type { ClusterDeletions } from "./undo/cluster-deletions.ts";

/** The data of the whole cluster. Callers name devices and patterns, and know no groups. */
export interface ClusterData {
  /** Missing storage groups are created first, if that is allowed. */
  write(what: DeviceWrite, request: RequestId | undefined): Promise<Written>;
  /** How long `commit_delay_ms` would hold a small insert that begins now. */
  readonly commitDelayMs: number;
  /** The number of inserts that it holds now. An insert counts once for each of its groups. */
  readonly delayedInserts: number;
  delete(what: PatternDeletion, request: RequestId | undefined): Promise<Written>;
  /** Changes integer series to DOUBLE, each on its own. The caller checks privileges. */
  widen(what: Widening): Promise<WideningReport>;
  /** Calls `ask` again if a group split before the query started on it. */
  read<T>(how: ReadOptions, ask: (view: ReadView) => Promise<T>): Promise<T>;
  placeOf(device: string): DevicePlace;
  /** Returns the schema of this node's replica of the device's group, which may lag, or undefined if it has none. */
  localSchemaOf(device: string): OwnSchema | undefined;
  /** Returns 1. Throws STORAGE_GROUP_EXISTS if a storage group exists at, above or below the path. */
  createStorageGroup(path: string, request: RequestId | undefined, change?: StorageGroupChange): Promise<number>;
  /** Creates the storage group for a device that is in none, as an insert would, optionally with EXPIRE_SERIES. */
  createStorageGroupFor(device: string, expiresSeries?: boolean): Promise<void>;
  flush(): Promise<void>;
  /** Starts compacting data files: those that are due, or all. */
  compactFiles(all: boolean): Promise<void>;
}

/** The interface through which sessions and listeners use the cluster. */
export interface ClusterApi {
  readonly data: ClusterData;
  readonly changes: Omit<ClusterChanges, "readers">;
  readonly deletions: Omit<ClusterDeletions, "calls">;
  readonly subscriptions: Pick<ClusterSubscriptions, "create" | "next">;
  /** This node's copy of the state that all nodes share. */
  readonly metaState: MetaState;
  /** Changes that state, or brings this node's copy up to date. */
  readonly coordinator: Pick<
    Coordinator,
    | "writeMeta"
    | "writeDeadline"
    | "retryCause"
    | "writesWithoutLeader"
    | "catchUpMeta"
    | "catchUpMetaForWrite"
    | "confirmMeta"
    | "hasCurrentMeta"
    | "isAlive"
    | "usage"
  >;
  readonly metaFreshness: Pick<MetaFreshness, "pending" | "hearsMajority" | "isConfirmed">;
  readonly time: Pick<
    ClusterTime,
    "nowMs" | "nowTicks" | "known" | "agreedMs" | "trustedMs" | "isSure" | "clocksAgree" | "doubt"
  >;
  readonly expiry: { readonly defaultTtlMs: number | undefined; readonly createsSeries: boolean };
  readonly queries: NodeQueries;
  readonly consoleCalls: ConsoleCalls;
  readonly self: NodeId;
  readonly record: FormationRecord;
  /** Records the source clusters that sync rows to this node. */
  readonly sourceContacts: Pick<SourceContacts, "heard">;
  readonly messageBatches: Pick<MessageBatches, "begin" | "end">;
  /** Returns the status of every member, or only of some; undefined for a node that does not respond within 1 s. */
  clusterStatus(only?: readonly NodeId[]): Promise<ReadonlyMap<NodeId, NodeStatus | undefined>>;
  clearCaches(): void;
  /** Registers a task that ticks on this node, at least five times per second. */
  whileRunning(task: LeaderTask): void;
  /** Receives the progress of this node's continuous queries. */
  readonly progressNotes: Pick<ProgressNotes, "add">;
}
