import { groupName, META_GROUP, type NodeId, RingtideError } from "@ringtide/common";
import { EntryKind, type RaftCore } from "@ringtide/raft";
import { type Applied, type GroupRequest, RequestKind } from "../base/request.ts";
import type { ReplicaStatus } from "../base/status.ts";
import { makeOnlyVoter } from "../group/force.ts";
import { type GroupHost, groupShares, offerOf, partsOf } from "../group/group-host.ts";
import { type GroupReplica, type ReplicaSnapshot, replaceState, replicaStatus } from "../group/group-replica.ts";
import { Leadership } from "../group/leadership.ts";
import { firstIndexToKeep, type LogRetention, retentionByRoom, rotateBytesOf } from "../group/log-retention.ts";
import { LATER_PRIORITY, openCore } from "../group/open-core.ts";
import { RaftGroup } from "../group/raft-group.ts";
import { DiskSpace } from "../health/disk-watch.ts";
import { decodeMetaCommand, helpsToFreeSpace } from "./command.ts";
import { MetaStore, SMALL_SNAPSHOT } from "./meta-store.ts";
import type { MetaState } from "./state.ts";

const MAINTENANCE_INTERVAL_MS = 1000;
/** A change reaches a checkpoint within this time. */
const CHECKPOINT_INTERVAL_MS = 30_000;

/** This node's replica of the meta group. Every node has one. */
export class MetaGroup implements GroupReplica {
  readonly raft: RaftGroup;
  readonly storage = undefined;
  readonly isSplitting = false;
  readonly snapshot: ReplicaSnapshot;
  readonly #host: GroupHost;
  readonly #store: MetaStore;
  readonly #leadership: Leadership;
  readonly #diskSpace: DiskSpace;
  readonly #retention: LogRetention;
  #nextMaintenanceMs = 0;
  #nextCheckpointMs = 0;

  private constructor(host: GroupHost, store: MetaStore, core: RaftCore) {
    const { options, diskWatch } = host;
    const parts = partsOf(host);
    this.#host = host;
    this.#store = store;
    this.raft = new RaftGroup({
      ...parts,
      refusalGraceBytes: groupShares(options, 1).refusalGraceBytes,
      group: META_GROUP,
      core,
      machine: store,
      snapshotToOffer: () => offerOf(store.checkpointIndex, store.checkpointState),
    });
    this.#leadership = new Leadership({ ...parts, raft: this.raft, metaState: store.state, home: () => 0 });
    this.#diskSpace = new DiskSpace({
      ...parts,
      groupName: groupName(META_GROUP),
      voters: () => this.raft.status().configuration.voters,
    });
    this.#retention = retentionByRoom(options, diskWatch);
    this.snapshot = {
      ...SMALL_SNAPSHOT,
      exporter: store,
      isSmall: true,
      directory: "",
      install: (directory, manifest) =>
        replaceState(this.raft, parts.clock, {
          release: async () => undefined,
          install: () => store.install(directory, manifest),
          reopen: () => coreOf(host, store),
        }),
    };
  }

  static async open(host: GroupHost): Promise<MetaGroup> {
    const { disk, logger } = host.options.ports;
    const store = await MetaStore.open(host.kv, disk, host.record, logger);
    return new MetaGroup(host, store, await coreOf(host, store));
  }

  get state(): MetaState {
    return this.#store.state;
  }

  get members(): readonly NodeId[] {
    return this.state.membersOf(META_GROUP);
  }

  status(): ReplicaStatus {
    return replicaStatus(this.raft, this.#store.checkpointIndex);
  }

  async propose(request: GroupRequest, timeoutMs: number): Promise<Applied> {
    const { kind, session, sequence, payload } = request;
    switch (kind) {
      case RequestKind.WRITE: {
        // A command that cannot be decoded must not enter the log: applying it would stop the group.
        const { command } = decodeMetaCommand(payload);
        if (this.raft.status().role === "leader")
          this.#diskSpace.require(helpsToFreeSpace(command) ? "freeing" : "schema");
        return this.raft.propose({ kind: EntryKind.PHYSICAL_PLAN, session, sequence, payload }, timeoutMs);
      }
      case RequestKind.FLUSH:
      case RequestKind.COMPACT:
      case RequestKind.NEXT_RANGE:
      case RequestKind.RESTORE:
      case RequestKind.WIDEN:
      case RequestKind.REWRITE:
      case RequestKind.COMPARE:
      case RequestKind.FLUSH_IF_CHANGED:
        throw new RingtideError(
          "FRAME_MALFORMED",
          `the meta group has no files: it accepts no request of kind ${kind}`,
        );
    }
  }

  force(termBefore: number): Promise<void> {
    const { log, self, options } = this.#host;
    return replaceState(this.raft, options.ports.clock, {
      release: async () => undefined,
      install: () => makeOnlyVoter(log, META_GROUP, self, termBefore),
      reopen: () => coreOf(this.#host, this.#store),
    });
  }

  tick(): void {
    if (!this.raft.isQuiet) this.raft.tick();
    this.#maintenance();
    this.#leadership.tick();
  }

  /** Starts a checkpoint before it is due. */
  checkpoint(): void {
    this.#store.checkpoint();
  }

  /** Writes a checkpoint when one is due, and truncates the log before it. */
  #maintenance(): void {
    const { log, snapshots, options } = this.#host;
    const nowMs = options.ports.clock.monotonicMs();
    if (nowMs < this.#nextMaintenanceMs) return;
    this.#nextMaintenanceMs = nowMs + MAINTENANCE_INTERVAL_MS;
    const pinsSegments = log.bytesPinnedBy(META_GROUP, this.#store.checkpointIndex + 1) > rotateBytesOf(options);
    if (nowMs >= this.#nextCheckpointMs || pinsSegments || this.#store.lacksAccess) {
      this.#nextCheckpointMs = nowMs + CHECKPOINT_INTERVAL_MS;
      this.#store.checkpoint();
    }
    const { checkpointIndex } = this.#store;
    const pinnedIndex = snapshots.pinnedIndex(META_GROUP);
    const logBytes = log.sizeBytes();
    this.raft.truncatePrefix(
      firstIndexToKeep(this.raft.status(), checkpointIndex, pinnedIndex, logBytes, this.#retention),
    );
  }

  async close(): Promise<void> {
    this.raft.stop(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    await this.raft.idle();
    await this.#store.close();
  }
}

/**
 * Opens the core at the position of the in-memory state, which may be past the checkpoint after a failed snapshot
 * installation.
 */
function coreOf(host: GroupHost, store: MetaStore): Promise<RaftCore> {
  const { options, record, self } = host;
  const { index, term, configuration } = store.applied;
  return openCore(host, META_GROUP, groupShares(options, 1), {
    checkpointIndex: index,
    checkpointTerm: term,
    configuration,
    priority: record.members[0]?.id === self ? 0 : LATER_PRIORITY,
    // All nodes depend on the meta state, so they learn of a commit immediately.
    commitNoticeTicks: 0,
  });
}
