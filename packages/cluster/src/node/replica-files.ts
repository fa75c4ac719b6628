import { type GroupNumber, groupName, type NodeId, RingtideError } from "@ringtide/common";
import type { GroupDisks } from "../base/group-disks.ts";
import type { ClusterOptions } from "../base/options.ts";
import type { Replicas } from "../group/replicas.ts";
import { BackupLinks } from "../hard-links/backup-links.ts";
import { RangeLinks, type TrashFinder } from "../hard-links/range-links.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { DiskWatch } from "../health/disk-watch.ts";
import type { ReplicaHealth } from "../health/replica-health.ts";
import { TransferSpace } from "../health/transfer-space.ts";
import { DataFileSource } from "../repair/data-file-source.ts";
import { FileRepair, type FileRepairOptions } from "../repair/file-repair.ts";
import { askOfLosses } from "../repair/losses.ts";
import { LostFiles } from "../repair/lost-files.ts";
import { Quarantine } from "../repair/quarantine.ts";
import { RepairRate } from "../repair/repair-rate.ts";
import { Snapshots } from "../snapshot/snapshots.ts";
import type { Transport } from "../transport/transport.ts";

/** Calls into the parts of a node that are created later. */
export interface StateGuard {
  /** See `Trash.makeRoom`. */
  readonly makeRoom: (directory: string, wantedBytes: number) => Promise<number>;
  readonly trashFor: TrashFinder;
  /** Called before a backup, sync or export gets the files of a replica; see `StateWatch.confirm`. */
  readonly confirmState: (group: GroupNumber, timeoutMs: number) => Promise<boolean>;
  /** Called before another node gets a snapshot; see `StateWatch.beforeSnapshot`. */
  readonly beforeGiving: (group: GroupNumber) => Promise<void>;
  readonly withoutDiffering: FileRepairOptions["withoutDiffering"];
  /** See `Jobs.allowsDamaged`. */
  readonly allowsDamaged: (group: GroupNumber) => Promise<boolean>;
}

interface ReplicaFilesParts {
  readonly options: ClusterOptions;
  readonly self: NodeId;
  readonly time: ClusterTime;
  readonly replicas: Replicas;
  readonly replicaHealth: ReplicaHealth;
  readonly transport: Pick<Transport, "bulkConnection">;
  readonly disks: GroupDisks;
  readonly diskWatch: DiskWatch;
}

const MAINTENANCE_INTERVAL_MS = 1000;

/** Creates, starts, ticks and closes the parts of a node that transfer, repair or hard-link the files of replicas. */
export class ReplicaFiles {
  readonly space: TransferSpace;
  readonly snapshots: Snapshots;
  readonly rangeLinks: RangeLinks;
  readonly backupLinks: BackupLinks;
  readonly quarantine: Quarantine;
  readonly repairRate: RepairRate;
  readonly fileRepair: FileRepair;
  readonly lostFiles: LostFiles;
  readonly source: DataFileSource;
  readonly #parts: ReplicaFilesParts;
  readonly #closed = new AbortController();
  #nextMaintenanceMs = 0;

  constructor(parts: ReplicaFilesParts, guard: StateGuard) {
    const { confirmState, beforeGiving, allowsDamaged, withoutDiffering } = guard;
    this.#parts = parts;
    const { options, self, replicas, replicaHealth, transport, disks, diskWatch } = parts;
    const { dataDirectory, catchUpTimeoutMs, readTimeoutMs, snapshotBytesPerSecond, diskReserveBytes } = options;
    const { disk, clock, compute, logger, metrics } = options.ports;
    this.space = new TransferSpace({
      disk,
      clock,
      disks,
      diskWatch,
      reserveBytes: diskReserveBytes,
      hasReplica: (group) => replicas.get(group) !== undefined,
      makeRoom: guard.makeRoom,
    });
    const makeRoom = (group: GroupNumber, bytes: number) => this.space.makeRoom(group, bytes);
    const diskLevel = () => diskWatch.level;
    const connectionTo = (peer: NodeId) => transport.bulkConnection(peer);
    const passed = (bytes: number, signal: AbortSignal) => this.repairRate.passed(bytes, signal);
    const onRotten = (group: GroupNumber, name: string) => this.#verify(group, name);
    const leastRoomBytes = () => diskWatch.freeBytes - diskReserveBytes;
    const storage = { disk, disks, clock, logger, diskLevel };
    const links = { ...storage, replicas, replicaHealth, confirmState, roomBytes: leastRoomBytes };
    this.rangeLinks = new RangeLinks(links, guard.trashFor);
    this.backupLinks = new BackupLinks({ ...links, snapshotBytesPerSecond, onRotten });
    this.quarantine = new Quarantine({ ...storage, metrics, dataDirectory, time: parts.time });
    this.repairRate = new RepairRate(clock);
    const transfer = { disk: this.space.disk, disks, clock, logger, replicas, connectionTo, makeRoom, passed };
    const limits = { catchUpTimeoutMs, readTimeoutMs, snapshotBytesPerSecond };
    const snapshots = new Snapshots({
      ...transfer,
      ...limits,
      beforeGiving,
      allowsDamaged,
      quarantine: this.quarantine,
      onRotten,
    });
    this.snapshots = snapshots;
    const repair = { ...transfer, self, compute, partTimeoutMs: readTimeoutMs };
    this.fileRepair = new FileRepair({
      ...repair,
      metrics,
      withoutDiffering,
      // The damaged data is no longer in any log.
      onMerged: (group, by) => snapshots.replaceDamaged(group, by),
      snapshotTrouble: (group) => (snapshots.incoming(group) === undefined ? snapshots.pullTrouble(group) : undefined),
    });
    this.lostFiles = new LostFiles({
      ...repair,
      give: async (to, spare) => void (await askOfLosses(connectionTo(to), { do: "take", spare })),
    });
    this.source = new DataFileSource({ self, compute, replicas, snapshots });
  }

  async start(): Promise<void> {
    for (const part of [this.snapshots, this.fileRepair, this.rangeLinks, this.quarantine]) await part.start();
  }

  /** Verifies a replica's data file after a link to it turned out to be damaged. Damage triggers a repair. */
  #verify(group: GroupNumber, name: string): void {
    const { options, replicas } = this.#parts;
    const { logger } = options.ports;
    replicas
      .get(group)
      ?.storage?.verify(this.#closed.signal, { name })
      .catch((error: unknown) => {
        logger.warn("a data file could not be verified", { group: groupName(group), name, reason: String(error) });
      });
  }

  tick(): void {
    const nowMs = this.#parts.options.ports.clock.monotonicMs();
    if (nowMs < this.#nextMaintenanceMs) return;
    this.#nextMaintenanceMs = nowMs + MAINTENANCE_INTERVAL_MS;
    for (const part of [this.fileRepair.task, this.snapshots, this.rangeLinks, this.backupLinks, this.quarantine.task])
      part.tick();
  }

  async close(): Promise<void> {
    this.#closed.abort(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    await this.snapshots.closeIncoming();
    await this.fileRepair.task.close();
    await this.lostFiles.close();
    await this.snapshots.closeOutgoing();
    for (const part of [this.rangeLinks, this.backupLinks, this.quarantine.task]) await part.close();
  }
}
