import { type Clock, groupName, type NodeId, RoomWait } from "@ringtide/common";
import type { FileCheck, FileIdentity, ReplicaStorage, SnapshotManifest } from "@ringtide/engine";
import type { RaftCore } from "@ringtide/raft";
import type { Applied, GroupRequest } from "../base/request.ts";
import type { ReplicaStatus } from "../base/status.ts";
import type { RaftGroup } from "./raft-group.ts";

/** A node's replica of one group. The meta group and the data groups both implement it. */
export interface GroupReplica {
  readonly raft: RaftGroup;
  readonly members: readonly NodeId[];
  /** The storage engine. Undefined for the meta group, which keeps its state in memory. */
  readonly storage: ReplicaStorage | undefined;
  /** The group has split, and this replica has not carried out the split yet. */
  readonly isSplitting: boolean;
  readonly snapshot: ReplicaSnapshot;
  /** Called by the node's periodic timer. */
  tick(): void;
  /** Serves a request to the group's leader. Any other replica rejects with NOT_LEADER or NO_LEADER. */
  propose(request: GroupRequest, timeoutMs: number): Promise<Applied>;
  status(): ReplicaStatus;
  /** On the leader of a data group: resolves when its changes can be read. */
  prepareChanges?(): Promise<void> | undefined;
  /** Makes this node the group's only voter; see `makeOnlyVoter`. */
  force(termBefore: number): Promise<void>;
  /**
   * Stops the replica's writes, lets `moveFiles` move its folder, and reopens it. Reads that have begun continue on the
   * old files. The meta group has no files to move.
   */
  relocate?(moveFiles: () => Promise<void>): Promise<void>;
  /** Stops the replica. Its state stays on disk. */
  close(): Promise<void>;
}

export interface SnapshotExporter {
  readonly checkpointIndex: number;
  /** Writes a snapshot at `checkpointIndex` or later into the directory. */
  exportSnapshot(directory: string, options?: { readonly allowsDamaged: boolean }): Promise<SnapshotManifest>;
}

export interface SnapshotInstaller {
  /** Returns the names of the manifest's files that the replica already has and need not fetch. */
  present(manifest: SnapshotManifest, check: FileCheck): Promise<ReadonlySet<string>>;
  /** Verifies the fetched files. Rejects with DISK_CORRUPT, naming the file, if one does not match the manifest. */
  check(directory: string, manifest: SnapshotManifest, check: FileCheck): Promise<readonly FileIdentity[]>;
  /** Replaces the replica's state atomically. `checked` is the result of `check`. */
  install(directory: string, manifest: SnapshotManifest, checked: readonly FileIdentity[]): Promise<void>;
}

export interface ReplicaSnapshot extends SnapshotInstaller {
  readonly exporter: SnapshotExporter;
  /** The snapshot is one small file, and must not queue behind the gigabytes of other groups. */
  readonly isSmall: boolean;
  /** The directory of the replica's data files. */
  readonly directory: string;
}

/** The files and key-value records of a replica that is not open. */
export interface StoredReplica extends SnapshotInstaller {
  /** 0 before the first checkpoint. */
  checkpointIndex(): Promise<number>;
}

export function replicaStatus(
  group: RaftGroup,
  checkpointIndex: number,
  files: Pick<ReplicaStatus, "fileBytes" | "damagedFiles"> = { fileBytes: 0 },
): ReplicaStatus {
  const status = group.status();
  return {
    group: group.group,
    name: groupName(group.group),
    role: status.role,
    leader: status.leader,
    term: status.term,
    commitIndex: status.commit,
    appliedIndex: status.applied,
    lastIndex: status.lastIndex,
    durableIndex: status.durableIndex,
    checkpointIndex,
    firstIndex: status.firstIndex,
    leaderChanges: group.leaderChanges,
    ...(group.droppedEntries > 0 && { droppedEntries: group.droppedEntries }),
    lastTerm: group.lastTerm,
    voters: status.configuration.voters,
    votersOutgoing: status.configuration.votersOutgoing,
    mayVote: status.mayVote,
    ...files,
    serves: group.serves,
    stopped: group.stopped === undefined ? "" : `${group.stopped.code}: ${group.stopped.message}`,
  };
}

const REOPEN_PAUSES = { firstPauseMs: 1000, longestPauseMs: 1000 };

interface Replacement {
  /** Closes everything that uses the old state. */
  readonly release: () => Promise<void>;
  readonly install: () => Promise<void>;
  /** Opens the state that is now on disk, whether old or new. */
  readonly reopen: () => Promise<RaftCore>;
}

/**
 * Replaces a replica's state. The replica is out of service meanwhile, and then continues as after a restart. If the
 * installation fails, this rejects and the replica continues with its old state. If neither state can be opened, the
 * replica stops.
 */
export async function replaceState(
  raft: RaftGroup,
  clock: Clock,
  { release, install, reopen }: Replacement,
): Promise<void> {
  await raft.suspend();
  try {
    await release();
    const [installed] = await Promise.allSettled([install()]);
    const reopenUnlessStopped = () => (raft.stopped === undefined ? reopen() : Promise.reject(raft.stopped));
    raft.resume(await new RoomWait({ clock, ...REOPEN_PAUSES }).repeat(reopenUnlessStopped));
    if (installed.status === "rejected") throw installed.reason;
  } catch (error) {
    if (raft.isSuspended) raft.fail(error);
    throw error;
  }
}
