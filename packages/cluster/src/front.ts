import type { NodeId, RequestId } from "@ringtide/common";
import type { FormationRecord } from "./base/members.ts";
import type { NodeStatus } from "./base/status.ts";
import type { Coordinator } from "./coordinator/coordinator.ts";
import type { DevicePlace } from "./coordinator/data-router.ts";
import type { DeviceWrite, PatternDeletion, Written } from "./coordinator/device-write.ts";
import type { MetaFreshness } from "./coordinator/meta-freshness.ts";
import type { NodeQueries } from "./coordinator/node-queries.ts";
import type { ReadOptions, ReadView } from "./coordinator/read-view.ts";
import type { ClusterTime } from "./health/cluster-time.ts";
import type { SourceContacts } from "./health/source-contacts.ts";
import type { MetaState } from "./meta/state.ts";
import type { StorageGroupChange } from "./meta/storage-groups.ts";
import type { LeaderTask } from "./tasks/leader-tasks.ts";
import type { ProgressNotes } from "./tasks/progress-notes.ts";

/** The data of the whole cluster. Callers name devices and patterns, and know no groups. */
export interface ClusterData {
  /** Missing storage groups are created first, if that is allowed. */
  write(what: DeviceWrite, request: RequestId | undefined): Promise<Written>;
  delete(what: PatternDeletion, request: RequestId | undefined): Promise<Written>;
  /** Calls `ask` again when a group has split before the query began there. */
  read<T>(how: ReadOptions, ask: (view: ReadView) => Promise<T>): Promise<T>;
  placeOf(device: string): DevicePlace;
  /** Returns 1. STORAGE_GROUP_EXISTS when there is one at, above or below the path. */
  createStorageGroup(path: string, request: RequestId | undefined, change?: StorageGroupChange): Promise<number>;
  /** For a device that lies in none, as an insert does. */
  createStorageGroupFor(device: string): Promise<void>;
  /** Closes all memtables. */
  flush(): Promise<void>;
  /** Starts merging data files: those that are due, or all. */
  compactFiles(all: boolean): Promise<void>;
}

/** What sessions and doors see of the cluster. */
export interface ClusterFront {
  readonly data: ClusterData;
  /** The state that all nodes share, as this node has it. */
  readonly metaState: MetaState;
  /** Changes that state, or brings this node's copy up to date. */
  readonly coordinator: Pick<
    Coordinator,
    "writeMeta" | "writeDeadline" | "catchUpMeta" | "catchUpMetaForWrite" | "isAlive"
  >;
  readonly metaFreshness: Pick<MetaFreshness, "pending" | "hearsMajority">;
  readonly time: Pick<ClusterTime, "nowTicks" | "known" | "agreedMs" | "isSure">;
  readonly expiry: { readonly defaultTtlMs: number | undefined };
  readonly queries: NodeQueries;
  readonly self: NodeId;
  readonly record: FormationRecord;
  /** Doors tell it of the clusters that send rows to this node. */
  readonly sourceContacts: Pick<SourceContacts, "heard">;
  /** Undefined for a node that does not answer within a second. */
  clusterStatus(): Promise<ReadonlyMap<NodeId, NodeStatus | undefined>>;
  /** Clears the caches of this node. */
  clearCaches(): void;
  /** From now on, the task ticks while this node leads the meta group. */
  whileLeading(task: LeaderTask): void;
  /** From now on, the task ticks on this node: five times a second, or more often. */
  whileRunning(task: LeaderTask): void;
  /** Takes what the continuous queries of this node have done. */
  readonly progressNotes: Pick<ProgressNotes, "add">;
}
