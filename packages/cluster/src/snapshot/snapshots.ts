import {
  ByteRate,
  type Clock,
  type Compute,
  type Connection,
  type Disk,
  type GroupNumber,
  groupName,
  hexBytes,
  type Logger,
  type Metrics,
  type NodeId,
  RingtideError,
} from "@ringtide/common";
import {
  type FileIdentity,
  positionOf,
  type ReplicaStorage,
  replacedBySalvaged,
  type SnapshotManifest,
} from "@ringtide/engine";
import type { BlockDigestsRequest, FilePartRequest, HoldSnapshotRequest, OpenSnapshotRequest } from "@ringtide/proto";
import { LARGEST_BLOCK_BYTES, SMALLEST_BLOCK_BYTES } from "@ringtide/tsfile";
import type { DiskLevel } from "../base/proof-of-life.ts";
import { replacedIn } from "../base/replaced.ts";
import type { IncomingSnapshot } from "../base/status.ts";
import type { GroupReplica } from "../group/group-replica.ts";
import { decodeGroupState } from "../group/group-state.ts";
import type { Replicas } from "../group/replicas.ts";
import { BackupLinks } from "../hard-links/backup-links.ts";
import { RangeLinks } from "../hard-links/range-links.ts";
import type { Fitness } from "../health/fitness.ts";
import { digestsOf } from "../repair/block-digests.ts";
import { FileRepair } from "../repair/file-repair.ts";
import { LostFiles, type SalvagedFile } from "../repair/lost-files.ts";
import { SetAside } from "../repair/set-aside.ts";
import { SnapshotPuller } from "./puller.ts";
import { SnapshotSource } from "./source.ts";

export interface SnapshotsOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly compute: Compute;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly self: NodeId;
  readonly dataDirectory: string;
  readonly catchUpTimeoutMs: number;
  readonly readTimeoutMs: number;
  readonly snapshotBytesPerSecond: number;
  readonly replicas: Replicas;
  readonly fitness: Pick<Fitness, "requireTrue" | "differs">;
  readonly connectionTo: (peer: NodeId) => Connection;
  /** Free space that incoming snapshots may use. */
  readonly roomBytes: () => number;
  readonly diskLevel: () => DiskLevel;
  /** Has another node take over a file that is to replace a damaged one. */
  readonly sendSalvaged: (to: NodeId, spare: SalvagedFile) => Promise<void>;
}

interface BeyondRepair {
  /** Every file comes from the other node, also those that the replica has. */
  readonly isAnew: boolean;
  /** The replica's own log is kept from here on until a snapshot replaces the state. */
  readonly checkpointIndex: number;
  /** False once that has happened, or is not needed any more. */
  readonly isStill: (storage: ReplicaStorage) => boolean;
}

const UPKEEP_INTERVAL_MS = 1000;
/**
 * A snapshot is dropped when its receiver was not heard of for this long. The receiver then has to ask for a new one.
 */
const KEEP_MS = 60_000;
export const RENEW_MS = KEEP_MS / 4;

/**
 * Moves files between this node and others: snapshots out, snapshots in, and single data files that were damaged. Gives
 * files to programs beside the node, and to backups.
 */
export class Snapshots {
  readonly ranges: RangeLinks;
  readonly backups: BackupLinks;
  readonly lost: LostFiles;
  readonly aside: SetAside;
  /** Called before a program gets files of a replica; see `StateWatch.confirm`. */
  confirmState: (group: GroupNumber, timeoutMs: number) => Promise<boolean> = async () => true;
  /** Called before another node gets a snapshot; see `StateWatch.beforeSnapshot`. */
  beforeGiving: (group: GroupNumber) => Promise<void> = async () => undefined;
  readonly #options: SnapshotsOptions;
  readonly #source: SnapshotSource;
  readonly #smallPuller: SnapshotPuller;
  readonly #largePuller: SnapshotPuller;
  readonly #repair: FileRepair;
  readonly #closed = new AbortController();
  /** Limits what comes for repair. Undefined: nothing does. */
  #rate: ByteRate | undefined;
  /** Groups whose state only a snapshot can mend, though their log is complete. */
  readonly #beyondRepair = new Map<GroupNumber, BeyondRepair>();
  #nextUpkeepMs = 0;

  constructor(options: SnapshotsOptions) {
    const { disk, clock, logger, dataDirectory, readTimeoutMs } = options;
    this.#options = options;
    this.ranges = new RangeLinks({
      ...options,
      directory: `${dataDirectory}/sync-client`,
      confirmState: (group, timeoutMs) => this.confirmState(group, timeoutMs),
    });
    this.backups = new BackupLinks({
      ...options,
      directory: `${dataDirectory}/backup-links`,
      confirmState: (group, timeoutMs) => this.confirmState(group, timeoutMs),
      onRotten: (group, name) => this.#verify(group, name),
    });
    this.aside = new SetAside({ ...options, directory: `${dataDirectory}/aside` });
    this.#source = new SnapshotSource({
      disk,
      clock,
      logger,
      directory: `${dataDirectory}/snapshots`,
      bytesPerSecond: options.snapshotBytesPerSecond,
      keepMs: KEEP_MS,
      onRotten: (group, name) => this.#verify(group, name),
    });
    const incoming = `${dataDirectory}/incoming`;
    this.#largePuller = this.#pullerInto(incoming);
    // For the meta group, whose snapshot is one small file. The node needs its state, so it does not wait for gigabytes
    // of other groups.
    this.#smallPuller = this.#pullerInto(`${incoming}/meta`);
    const blockRepair = {
      ...options,
      directory: `${dataDirectory}/repair`,
      partTimeoutMs: readTimeoutMs,
      passed: (bytes: number, signal: AbortSignal) => this.#passed(bytes, signal),
    };
    this.#repair = new FileRepair({
      ...blockRepair,
      // The damaged data is in no log any more.
      onMerged: (group, by) => this.#replace(group, by, (storage) => storage.damagedFiles().length > 0),
      snapshotTrouble: (group) => (this.incoming(group) === undefined ? this.pullTrouble(group) : undefined),
    });
    this.lost = new LostFiles({ ...blockRepair, give: options.sendSalvaged });
  }

  #pullerInto(directory: string): SnapshotPuller {
    const options = this.#options;
    const { disk, clock, logger } = options;
    return new SnapshotPuller({
      disk,
      clock,
      logger,
      directory,
      replacedGroups: `${replacedIn(options.dataDirectory)}/groups`,
      timeoutMs: options.catchUpTimeoutMs,
      partTimeoutMs: options.readTimeoutMs,
      renewMs: RENEW_MS,
      passed: async (group, bytes, signal) => {
        if (this.#pending(group)?.isAnew === true) await this.#passed(bytes, signal);
      },
      connectionTo: options.connectionTo,
      roomBytes: options.roomBytes,
      checkpointOf: (group) => options.replicas.get(group)?.snapshot.exporter.checkpointIndex ?? 0,
      isNeeded: (group, index) => this.#isNeeded(group, index),
      isUseless: (group, index) => this.#isUseless(group, index),
      present: (manifest, check) =>
        this.#require(manifest.group).snapshot.present(manifest, { ...check, takesAll: this.#takesAll(manifest) }),
      check: (directory, manifest, check) =>
        this.#require(manifest.group).snapshot.check(directory, manifest, {
          ...check,
          takesAll: this.#takesAll(manifest),
        }),
      install: (directory, manifest, checked) => this.#install(directory, manifest, checked),
    });
  }

  #takesAll({ group }: SnapshotManifest): boolean {
    return this.#pending(group)?.isAnew === true;
  }

  async #passed(bytes: number, signal: AbortSignal): Promise<void> {
    await this.#rate?.passed(bytes, signal);
  }

  /** The most that may come in a second to repair or replace replicas. Undefined: as much as can. */
  limit(bytesPerSecond: number | undefined): void {
    this.#rate = bytesPerSecond === undefined ? undefined : new ByteRate(this.#options.clock, bytesPerSecond);
  }

  #pullerOf(group: GroupNumber): SnapshotPuller {
    return this.#options.replicas.get(group)?.snapshot.isSmall ? this.#smallPuller : this.#largePuller;
  }

  /** Removes snapshots that were held before the restart, and finds the files that had been received. */
  async start(): Promise<void> {
    await this.#source.start();
    await this.#smallPuller.start();
    await this.#largePuller.start();
    await this.#repair.start();
    await this.ranges.start();
    await this.backups.start();
    await this.aside.start();
  }

  /** Number of snapshots that go to other nodes, and of those that come to this one. */
  get counts(): { readonly out: number; readonly in: number } {
    return { out: this.#source.count, in: this.#smallPuller.count + this.#largePuller.count };
  }

  /** How far the snapshot is that this node receives for the group. */
  incoming(group: GroupNumber): IncomingSnapshot | undefined {
    return this.#pullerOf(group).progressOf(group);
  }

  #require(group: GroupNumber): GroupReplica {
    const found = this.#options.replicas.require(group);
    if (found.raft.stopped !== undefined) throw found.raft.stopped;
    return found;
  }

  /**
   * Serves OpenSnapshot. A snapshot from before the group's last split is not given any more: it has the data of all
   * parts.
   */
  async open({ group, fromIndex }: OpenSnapshotRequest): Promise<SnapshotManifest> {
    const { raft, snapshot, storage } = this.#require(group);
    const manifest = await this.#source.open(group, snapshot.exporter, {
      fromIndex: Math.max(fromIndex, storage?.epoch ?? 0),
      firstIndex: raft.status().firstIndex,
    });
    // Not before: the snapshot may have a newer checkpoint.
    await this.beforeGiving(group);
    return manifest;
  }

  /** Serves HoldSnapshot. */
  hold({ group, snapshotIndex }: HoldSnapshotRequest): void {
    this.#source.renew(group, snapshotIndex);
  }

  /**
   * Serves FilePart: sends a file of a held snapshot, or a data file of the open replica. Of a damaged one, only parts of
   * a certain length.
   */
  part(request: FilePartRequest, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const { group, snapshotIndex, name, offset, length } = request;
    if (snapshotIndex !== 0) return this.#source.part(group, snapshotIndex, name, offset, signal);
    if (replacedBySalvaged(name) !== undefined)
      return this.#source.send(`${this.#require(group).snapshot.directory}/${name}`, { offset }, signal);
    const { path, storage } = this.#dataFile(group, name);
    if (length > 0) return this.#source.send(path, { offset, length }, signal);
    if (storage.damagedFiles().some((file) => file.name === name))
      throw new RingtideError("DISK_CORRUPT", `${name} is damaged on node ${this.#options.self} too`);
    return this.#source.send(path, { offset }, signal);
  }

  /** Serves BlockDigests. */
  async *blockDigests(
    { group, name, blockBytes }: BlockDigestsRequest,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const { path, sizeBytes } = this.#dataFile(group, name);
    if (blockBytes < SMALLEST_BLOCK_BYTES || blockBytes > LARGEST_BLOCK_BYTES)
      throw new RingtideError("FRAME_MALFORMED", `nobody mends ${name} in blocks of ${blockBytes} bytes`);
    for await (const digests of digestsOf(this.#options.compute, { path, sizeBytes, blockBytes }, signal))
      yield new Uint8Array(digests.buffer);
  }

  /** DISK_NOT_FOUND when the open replica has no such data file any more, and NO_CHECKPOINT when not yet. */
  #dataFile(group: GroupNumber, name: string) {
    const { storage, snapshot } = this.#require(group);
    const { self } = this.#options;
    const file = storage?.files().find((one) => one.name === name);
    if (storage === undefined || file === undefined) {
      const isGone = positionOf(name) <= (storage?.checkpointIndex ?? 0);
      throw new RingtideError(
        isGone ? "DISK_NOT_FOUND" : "NO_CHECKPOINT",
        `node ${self} has no file ${name} ${isGone ? "any more" : "yet"}`,
      );
    }
    return { storage, sizeBytes: file.sizeBytes, path: `${snapshot.directory}/${name}` };
  }

  /** Entries after this index must stay in the group's log. Undefined: no snapshot needs them. */
  pinnedIndex(group: GroupNumber): number | undefined {
    const own = this.#pending(group)?.checkpointIndex;
    const held = this.#source.pinnedIndex(group);
    return own === undefined || held === undefined ? (own ?? held) : Math.min(own, held);
  }

  offered(group: GroupNumber, from: NodeId, index: number): void {
    this.#pullerOf(group).offer(group, from, index);
  }

  /** A data file of the group was found damaged. */
  damaged(group: GroupNumber): void {
    this.#repair.request(group);
  }

  /**
   * Checks the replica's own data file after its copy in a snapshot turned out damaged. If it is damaged too, it is
   * repaired.
   */
  #verify(group: GroupNumber, name: string): void {
    const { logger, replicas } = this.#options;
    replicas
      .get(group)
      ?.storage?.verify(this.#closed.signal, { name })
      .catch((error: unknown) => {
        logger.warn("a data file could not be verified", { group: groupName(group), name, reason: String(error) });
      });
  }

  /** Asks the others for a damaged data file again now, whatever they have said before. */
  retryRepair(group: GroupNumber, name: string): void {
    this.#repair.retry(group, name);
  }

  /** Why a damaged data file is not repaired yet. Undefined while that is tried for the first time. */
  troubleWith(name: string): RingtideError | undefined {
    return this.#repair.troubleWith(name);
  }

  /** Why the last snapshot for the group did not come through. */
  pullTrouble(group: GroupNumber): RingtideError | undefined {
    return this.#pullerOf(group).troubleWith(group);
  }

  /**
   * Gets the replica the state of another one, which is right where its own is wrong. Call it again until that is done.
   * Without a node to get it from, what has come already is kept.
   */
  replaceState(group: GroupNumber, from: NodeId | undefined, { isAnew = false } = {}): void {
    const wrong = this.#options.replicas.get(group)?.storage;
    this.#replace(group, from, (storage) => storage === wrong, isAnew);
  }

  /** The replica keeps the state that it has, though `replaceState` was called with `isAnew`. */
  keepState(group: GroupNumber): void {
    if (this.#pending(group)?.isAnew !== true) return;
    this.#beyondRepair.delete(group);
    this.#pullerOf(group).giveUp(group);
  }

  #pending(group: GroupNumber): BeyondRepair | undefined {
    const pending = this.#beyondRepair.get(group);
    const storage = this.#options.replicas.get(group)?.storage;
    if (pending === undefined || (storage !== undefined && pending.isStill(storage))) return pending;
    this.#beyondRepair.delete(group);
    return undefined;
  }

  /** Gets the replica a snapshot although its log is complete. */
  #replace(group: GroupNumber, from: NodeId | undefined, isStill: BeyondRepair["isStill"], isAnew = false): void {
    const checkpointIndex = this.#options.replicas.get(group)?.storage?.checkpointIndex ?? 0;
    const pending = this.#pending(group);
    if (pending === undefined || (isAnew && !pending.isAnew))
      this.#beyondRepair.set(group, { checkpointIndex: pending?.checkpointIndex ?? checkpointIndex, isStill, isAnew });
    if (from !== undefined) this.#pullerOf(group).offer(group, from, checkpointIndex);
  }

  /**
   * True for a snapshot that replaces damaged files which no replica has any more, or a wrong state. The replica's own log
   * has to continue from this snapshot.
   */
  #replacesDamage(group: GroupNumber, index: number): boolean {
    const raft = this.#options.replicas.get(group)?.raft;
    return this.#pending(group) !== undefined && raft !== undefined && index + 1 >= raft.status().firstIndex;
  }

  #isNeeded(group: GroupNumber, index: number): boolean {
    const raft = this.#options.replicas.get(group)?.raft;
    if (raft === undefined || raft.stopped !== undefined || raft.isSuspended) return false;
    return raft.status().commit < index || this.#replacesDamage(group, index);
  }

  /** True when the replica has everything that the snapshot would bring, or when this node has no such replica. */
  #isUseless(group: GroupNumber, index: number): boolean {
    const raft = this.#options.replicas.get(group)?.raft;
    if (raft === undefined) return true;
    const isBehind = raft.stopped !== undefined || raft.isSuspended || raft.status().commit < index;
    return !isBehind && !this.#replacesDamage(group, index);
  }

  async #install(directory: string, manifest: SnapshotManifest, checked: readonly FileIdentity[]): Promise<void> {
    const { group } = manifest;
    const state = decodeGroupState(hexBytes(manifest.groupState), `snapshot of ${groupName(group)}`);
    const found = this.#require(group);
    // The replica may have caught up by its log meanwhile. A snapshot would then throw away entries that it
    // acknowledged.
    const { index } = manifest;
    if (state === undefined) return;
    if (!found.raft.needsSnapshot(index, state.term) && !this.#replacesDamage(group, index)) return;
    await found.snapshot.install(directory, manifest, checked);
    // This node may hold an older snapshot, from when it was the leader. Its log no longer continues from that.
    this.#source.letGo(group);
  }

  /** Called on each tick of the node. */
  tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#nextUpkeepMs) return;
    this.#nextUpkeepMs = nowMs + UPKEEP_INTERVAL_MS;
    this.#repair.tick();
    this.#source.tick();
    this.#smallPuller.tick();
    this.#largePuller.tick();
    this.ranges.tick();
    this.backups.tick();
    this.aside.tick();
  }

  async close(): Promise<void> {
    this.#closed.abort(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    await Promise.all([this.#smallPuller.close(), this.#largePuller.close()]);
    await this.#repair.close();
    await this.lost.close();
    await this.#source.close();
    await this.ranges.close();
    await this.backups.close();
    await this.aside.close();
  }
}
