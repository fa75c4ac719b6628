import { asRingtideError, type GroupNumber, groupName, RingtideError, RoomWait } from "@ringtide/common";
import type { FileIdentity, ReplicaStorage } from "@ringtide/engine";
import type { ClusterOptions } from "../base/options.ts";
import { type DiskMove, type DisksStatus, type TrashStatus, trashBytesIn } from "../base/status.ts";
import type { GroupReplica } from "../group/group-replica.ts";
import { leaveLeadership } from "../group/leadership.ts";
import type { Replicas } from "../group/replicas.ts";
import type { DiskWatch } from "../health/disk-watch.ts";
import type { Peers } from "../health/peers.ts";
import { keepingFree } from "../health/transfer-space.ts";
import { hasRoomFor, LOW_WATER_MARGIN, nextMove } from "./balance.ts";
import { type DataDisks, removeOldFolder } from "./data-disks.ts";
import type { DiskGuard } from "./disk-guard.ts";
import { ReplicaCopy } from "./replica-copy.ts";

interface DiskMovesParts {
  readonly options: ClusterOptions;
  readonly disks: DataDisks;
  readonly diskWatch: DiskWatch;
  readonly guard: Pick<DiskGuard, "requireMounted">;
  readonly replicas: Replicas;
  readonly peers: Peers;
  readonly trash: { status(): TrashStatus; makeRoom(directory: string, wantedBytes: number): Promise<number> };
  readonly health: { readonly drains: boolean };
  /** True while the replica's state is being replaced or examined. Those tasks rely on its storage staying the same. */
  readonly isBeingRepaired: (group: GroupNumber) => boolean;
}

type Progress = { -readonly [Key in keyof DiskMove]: DiskMove[Key] };
type DataReplica = GroupReplica & { readonly storage: ReplicaStorage };

const LOOK_MS = 10_000;
/** A replica stays this long after a move or a failed attempt, unless its disk is low. */
const REST_MS = 10 * 60_000;
/** After a failed automatic move, the next one waits this long. */
const RETRY_MS = 60_000;
/** Balancing pauses after an operator's move, so that it does not refill a disk that the operator is emptying. */
const OPERATOR_PAUSE_MS = 60 * 60_000;
/** Flushes and compactions add files during the copy. They get further passes, until little is left. */
const MAX_PASSES = 4;
const LITTLE_BYTES = 8 * 1024 * 1024;
const NOTE_PAUSES = { firstPauseMs: 100, longestPauseMs: 1000 };

function bytesOf(files: readonly FileIdentity[]): number {
  return files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

function hasFiles(replica: GroupReplica): replica is DataReplica {
  return replica.storage !== undefined;
}

/** Moves replicas between the node's data directories, one at a time: on request, and to balance the disks. */
export class DiskMoves {
  readonly #parts: DiskMovesParts;
  readonly #closed = new AbortController();
  readonly #restsUntilMs = new Map<GroupNumber, number>();
  #progress: Progress | undefined;
  #failure: DisksStatus["diskMoveFailure"];
  #running: Promise<void> = Promise.resolve();
  #nextLookMs: number;
  #pausedUntilMs = 0;

  constructor(parts: DiskMovesParts) {
    this.#parts = parts;
    this.#nextLookMs = this.#nowMs + LOOK_MS;
  }

  get #nowMs(): number {
    return this.#parts.options.ports.clock.monotonicMs();
  }

  #replicasIn(directory: string): readonly DataReplica[] {
    const { replicas, disks } = this.#parts;
    return replicas
      .all()
      .filter(hasFiles)
      .filter(({ raft }) => disks.directoryOf(raft.group) === directory);
  }

  status(): DisksStatus {
    const { disks, diskWatch, replicas } = this.#parts;
    const missesFiles = (group: GroupNumber) => (replicas.get(group)?.storage?.damagedFiles().length ?? 0) > 0;
    const lostDisks = disks.lost
      .map(({ directory, groups }) => ({ directory, groups: groups.filter(missesFiles) }))
      .filter(({ groups }) => groups.length > 0);
    return {
      disks: disks.directories.map((directory) => ({
        directory,
        freeBytes: diskWatch.spaceOf(directory)?.freeBytes ?? null,
        totalBytes: diskWatch.spaceOf(directory)?.totalBytes ?? null,
        level: diskWatch.levelOf(directory),
        replicas: this.#replicasIn(directory).map(({ storage }) => ({
          group: storage.group,
          bytes: bytesOf(storage.files()),
        })),
      })),
      ...(this.#progress !== undefined && { diskMove: { ...this.#progress } }),
      ...(this.#failure !== undefined && { diskMoveFailure: this.#failure }),
      ...(lostDisks.length > 0 && { lostDisks }),
    };
  }

  /** Starts a move that an operator requested; see `RunningCluster.moveReplica`. */
  move(group: GroupNumber, to: string): Promise<void> {
    const { disks, replicas, diskWatch, options } = this.#parts;
    this.#closed.signal.throwIfAborted();
    if (!disks.directories.includes(to))
      throw new RingtideError(
        "CONFIG_INVALID_VALUE",
        `${to} is not a data directory of this node, which has ${disks.directories.join(", ")}`,
      );
    const replica = replicas.requireRunning(group);
    if (!hasFiles(replica)) throw new RingtideError("UNSUPPORTED", "the meta group stays in the first data directory");
    if (this.#progress !== undefined)
      throw new RingtideError(
        "OVERLOADED",
        `${groupName(this.#progress.group)} is being moved to ${this.#progress.to}: retry when that move has finished`,
      );
    if (disks.directoryOf(group) === to) return Promise.resolve();
    this.#requireIdle(replica);
    const bytes = bytesOf(replica.storage.files());
    const freeBytes = diskWatch.freeBytesOf(to) + trashBytesIn(this.#parts.trash.status(), to);
    if (!hasRoomFor(freeBytes, bytes, options.diskLowWaterBytes))
      throw new RingtideError(
        "DISK_FULL",
        `${groupName(group)} has ${bytes} bytes, and ${to} has ${freeBytes} free, which would leave too little above disk_low_water_bytes: free some space there, or choose another directory`,
      );
    this.#pausedUntilMs = this.#nowMs + OPERATOR_PAUSE_MS;
    return this.#start(replica, to, false);
  }

  /** Starts an automatic move if one is due. */
  tick(): void {
    const { disks, diskWatch, options, health } = this.#parts;
    const nowMs = this.#nowMs;
    if (disks.directories.length === 1 || this.#progress !== undefined || nowMs < this.#nextLookMs) return;
    this.#nextLookMs = nowMs + LOOK_MS;
    if (health.drains || this.#closed.signal.aborted) return;
    for (const [group, untilMs] of this.#restsUntilMs) if (untilMs <= nowMs) this.#restsUntilMs.delete(group);
    const loads = disks.directories.map((directory) => {
      const isLow = diskWatch.levelOf(directory) > 0;
      const replicas = this.#replicasIn(directory).map((replica) => ({
        group: replica.raft.group,
        bytes: bytesOf(replica.storage.files()),
        mayMove: replica.raft.stopped === undefined && !this.#isBusy(replica) && (isLow || this.#isSettled(replica)),
      }));
      // Relieving a low disk is worth another disk's trash, but balancing is not.
      const trashBytes = diskWatch.level > 0 ? trashBytesIn(this.#parts.trash.status(), directory) : 0;
      return { directory, freeBytes: diskWatch.freeBytesOf(directory) + trashBytes, isLow, replicas };
    });
    const due = nextMove(loads, {
      failed: this.#failure?.group,
      lowWaterBytes: options.diskLowWaterBytes,
      growthBytes: options.memtableCloseBytes,
      onlyRelief: nowMs < this.#pausedUntilMs,
    });
    const replica = due && this.#parts.replicas.get(due.group);
    if (due !== undefined && replica !== undefined && hasFiles(replica)) void this.#start(replica, due.to, true);
  }

  /** Balancing waits for repairs, and for the parts of a split to clean their shared files. A low disk cannot wait. */
  #isSettled({ raft, storage }: DataReplica): boolean {
    const isWhole = storage.damagedFiles().length === 0 && storage.filesToClean().length === 0;
    return isWhole && !this.#restsUntilMs.has(raft.group);
  }

  #isBusy({ raft, isSplitting }: GroupReplica): boolean {
    return isSplitting || raft.isSuspended || this.#parts.isBeingRepaired(raft.group);
  }

  #requireIdle(replica: GroupReplica): void {
    if (replica.raft.stopped !== undefined) throw replica.raft.stopped;
    if (!this.#isBusy(replica)) return;
    throw new RingtideError(
      "OVERLOADED",
      `${groupName(replica.raft.group)} is splitting, receiving a snapshot or being repaired on this node: retry afterward`,
    );
  }

  #start(replica: DataReplica, to: string, isAutomatic: boolean): Promise<void> {
    const { logger } = this.#parts.options.ports;
    const { group } = replica.raft;
    const from = this.#parts.disks.directoryOf(group);
    const progress = { group, from, to, totalBytes: bytesOf(replica.storage.files()), copiedBytes: 0, isAutomatic };
    const fields = { group: groupName(group), from, to };
    const startMs = this.#nowMs;
    this.#progress = progress;
    this.#failure = undefined;
    logger.info("moving a replica to another disk", { ...fields, bytes: progress.totalBytes, isAutomatic });
    const end = (pauseMs: number) => {
      this.#progress = undefined;
      this.#restsUntilMs.set(group, this.#nowMs + REST_MS);
      this.#nextLookMs = this.#nowMs + pauseMs;
    };
    const moved = this.#carryOut(replica, progress);
    this.#running = moved.then(
      () => {
        end(LOOK_MS);
        logger.info("replica moved to another disk", { ...fields, ms: Math.round(this.#nowMs - startMs) });
      },
      (error: unknown) => {
        end(RETRY_MS);
        const { code, message } = asRingtideError(error);
        this.#failure = { group, to, code, message };
        logger.warn("failed to move a replica to another disk", { ...fields, code, reason: message });
      },
    );
    return moved;
  }

  async #carryOut(replica: DataReplica, progress: Progress): Promise<void> {
    const { options, peers, health } = this.#parts;
    const { clock } = options.ports;
    const disk = keepingFree(options.ports.disk, options.diskLowWaterBytes, "disk_low_water_bytes");
    const { raft } = replica;
    const { to } = progress;
    const onCopied = (bytes: number) => {
      progress.copiedBytes += bytes;
      progress.totalBytes = Math.max(progress.totalBytes, progress.copiedBytes);
      if (raft.stopped !== undefined) throw raft.stopped;
    };
    const { signal } = this.#closed;
    const bytesPerSecond = options.snapshotBytesPerSecond;
    const copy = new ReplicaCopy({ ...progress, disk, clock, bytesPerSecond, signal, onCopied });
    try {
      await this.#parts.trash.makeRoom(to, progress.totalBytes + LOW_WATER_MARGIN * options.diskLowWaterBytes);
      await copy.begin();
      for (let pass = 0; pass < MAX_PASSES; pass++) {
        await copy.catchUp(replica.storage);
        const leftBytes = bytesOf(copy.missingOf(replica.storage));
        progress.totalBytes = progress.copiedBytes + leftBytes;
        if (leftBytes <= LITTLE_BYTES) break;
      }
      await leaveLeadership(raft, clock, peers, options.electionMaxMs * 2);
      this.#requireIdle(replica);
      await replica.relocate?.(() => this.#switchOver(copy, replica.storage, progress));
    } catch (error) {
      await this.#remove(copy.discard(), to);
      throw error;
    } finally {
      raft.declineLeadership(health.drains);
    }
  }

  /** Runs while the replica is closed. The record in `identity.json` decides which folder counts after a crash. */
  async #switchOver(copy: ReplicaCopy, storage: ReplicaStorage, { group, from, to }: DiskMove): Promise<void> {
    const { disks, guard, options } = this.#parts;
    const { disk, clock } = options.ports;
    await copy.finish(storage);
    await guard.requireMounted(to);
    // A failed write may still have replaced the record, so the replica must not continue in its old folder.
    await new RoomWait({ clock, ...NOTE_PAUSES }).repeat(() => disks.note([group], to), this.#closed.signal);
    await this.#remove(removeOldFolder(disk, from, group), from);
  }

  async #remove(removal: Promise<void>, directory: string): Promise<void> {
    await removal.catch((error: unknown) => {
      const { code, message } = asRingtideError(error);
      const fields = { code, directory, reason: message };
      this.#parts.options.ports.logger.warn(
        "failed to remove the files of a move; the next start removes them",
        fields,
      );
    });
  }

  /** Call it after the replicas have stopped, so that one that is being moved does not reopen. */
  close(): Promise<void> {
    this.#closed.abort(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    return this.#running;
  }
}
