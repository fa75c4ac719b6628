import {
  type Clock,
  type Connection,
  type Disk,
  type GroupNumber,
  groupName,
  hexBytes,
  type Logger,
  type NodeId,
  type RingtideError,
} from "@ringtide/common";
import type { FileIdentity, ReplicaStorage, SnapshotManifest } from "@ringtide/engine";
import type { FilePartRequest, HoldSnapshotRequest, OpenSnapshotRequest } from "@ringtide/proto";
import type { GroupDisks } from "../base/group-disks.ts";
import type { IncomingSnapshot } from "../base/status.ts";
import type { SnapshotExporter } from "../group/group-replica.ts";
import { decodeGroupState } from "../group/group-state.ts";
import type { Replicas } from "../group/replicas.ts";
import type { FileRange } from "./file-stream.ts";
import { SnapshotPuller } from "./puller.ts";
import { SnapshotSource } from "./source.ts";

export interface SnapshotsOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly disks: GroupDisks;
  readonly catchUpTimeoutMs: number;
  readonly readTimeoutMs: number;
  readonly snapshotBytesPerSecond: number;
  readonly replicas: Replicas;
  readonly connectionTo: (peer: NodeId) => Connection;
  /** Releases trash if `bytes` do not fit. Returns the free space that incoming snapshots may use. */
  readonly makeRoom: (group: GroupNumber, bytes: number) => Promise<number>;
  /** Applies the rate limit of repairs to the bytes of a replica that is replaced from scratch. */
  readonly passed: (bytes: number, signal: AbortSignal) => Promise<void>;
  /** Called before another node gets a snapshot; see `StateWatch.beforeSnapshot`. */
  readonly beforeGiving: (group: GroupNumber) => Promise<void>;
  /** Whether an operator has ordered this node's replica to be copied even if it has damaged files. */
  readonly allowsDamaged: (group: GroupNumber) => Promise<boolean>;
  readonly quarantine: { keep(group: GroupNumber, exporter: SnapshotExporter): Promise<void> };
  /** Called when a sent file does not match the manifest. */
  readonly onRotten: (group: GroupNumber, name: string) => void;
}

interface BeyondRepair {
  /** True if all files are fetched, including those that the replica already has. */
  readonly isAnew: boolean;
  /** The replica's own log is kept from this index until a snapshot replaces the state. */
  readonly checkpointIndex: number;
  /** Returns false once the state has been replaced, or no longer needs to be. */
  readonly isStill: (storage: ReplicaStorage) => boolean;
}

/** A snapshot is released when its receiver has been silent for this long. The receiver must then request a new one. */
const KEEP_MS = 60_000;
export const RENEW_MS = KEEP_MS / 4;

/** Sends Raft snapshots of this node's replicas to other nodes, and receives and installs theirs. */
export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #source: SnapshotSource;
  readonly #smallPuller: SnapshotPuller;
  readonly #largePuller: SnapshotPuller;
  /** Groups whose state only a snapshot can repair, although their log is complete. */
  readonly #beyondRepair = new Map<GroupNumber, BeyondRepair>();

  constructor(options: SnapshotsOptions) {
    const { disk, clock, logger, disks, onRotten } = options;
    this.#options = options;
    this.#source = new SnapshotSource({
      disk,
      clock,
      logger,
      disks,
      bytesPerSecond: options.snapshotBytesPerSecond,
      keepMs: KEEP_MS,
      onRotten,
    });
    this.#largePuller = this.#pullerInto("incoming");
    // The meta group's snapshot is one small file that the node needs urgently, so it does not queue behind gigabytes
    // of other groups.
    this.#smallPuller = this.#pullerInto("incoming/meta");
  }

  #pullerInto(folder: string): SnapshotPuller {
    const options = this.#options;
    const { disk, clock, logger, replicas } = options;
    return new SnapshotPuller({
      disk,
      clock,
      logger,
      disks: options.disks,
      folder,
      timeoutMs: options.catchUpTimeoutMs,
      partTimeoutMs: options.readTimeoutMs,
      renewMs: RENEW_MS,
      passed: async (group, bytes, signal) => {
        if (this.#pending(group)?.isAnew === true) await options.passed(bytes, signal);
      },
      connectionTo: options.connectionTo,
      makeRoom: options.makeRoom,
      checkpointOf: (group) => replicas.get(group)?.snapshot.exporter.checkpointIndex ?? 0,
      isNeeded: (group, index) => this.#isNeeded(group, index),
      isUseless: (group, index) => this.#isUseless(group, index),
      present: (manifest, check) =>
        replicas
          .requireRunning(manifest.group)
          .snapshot.present(manifest, { ...check, takesAll: this.#takesAll(manifest) }),
      check: (directory, manifest, check) =>
        replicas.requireRunning(manifest.group).snapshot.check(directory, manifest, {
          ...check,
          takesAll: this.#takesAll(manifest),
        }),
      install: (directory, manifest, checked) => this.#install(directory, manifest, checked),
    });
  }

  #takesAll({ group }: SnapshotManifest): boolean {
    return this.#pending(group)?.isAnew === true;
  }

  #pullerOf(group: GroupNumber): SnapshotPuller {
    return this.#options.replicas.get(group)?.snapshot.isSmall ? this.#smallPuller : this.#largePuller;
  }

  /** Removes the snapshots held before the restart, and finds the files already received. */
  async start(): Promise<void> {
    await this.#source.start();
    await this.#smallPuller.start();
    await this.#largePuller.start();
  }

  get counts(): { readonly out: number; readonly in: number } {
    return { out: this.#source.count, in: this.#smallPuller.count + this.#largePuller.count };
  }

  incoming(group: GroupNumber): IncomingSnapshot | undefined {
    return this.#pullerOf(group).progressOf(group);
  }

  /** True while a snapshot for the replica is being received, or is needed to repair it. */
  isReplacing(group: GroupNumber): boolean {
    return this.#pullerOf(group).isPulling(group) || this.#pending(group) !== undefined;
  }

  /** Serves OpenSnapshot. A snapshot from before the group's last split is not served: it has the data of all parts. */
  async open({ group, fromIndex }: OpenSnapshotRequest): Promise<SnapshotManifest> {
    const allowsDamaged = await this.#options.allowsDamaged(group);
    const { raft, snapshot, storage } = this.#options.replicas.requireRunning(group);
    const manifest = await this.#source.open(group, snapshot.exporter, {
      fromIndex: Math.max(fromIndex, storage?.epoch ?? 0),
      firstIndex: raft.status().firstIndex,
      allowsDamaged,
    });
    // Compare only after opening, because the snapshot may have a newer checkpoint.
    await this.#options.beforeGiving(group);
    return manifest;
  }

  hold({ group, snapshotIndex }: HoldSnapshotRequest): void {
    this.#source.renew(group, snapshotIndex);
  }

  releaseUnused(): void {
    this.#source.releaseUnused();
  }

  /** Serves FilePart for a file of a held snapshot. */
  part({ group, snapshotIndex, name, offset }: FilePartRequest, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    return this.#source.part(group, snapshotIndex, name, offset, signal);
  }

  /** Sends any immutable file. It shares the limits on rate and concurrency with the files of snapshots. */
  send(path: string, range: FileRange, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    return this.#source.send(path, range, signal);
  }

  /** Entries after this index must stay in the group's log. Undefined if no snapshot needs them. */
  pinnedIndex(group: GroupNumber): number | undefined {
    const own = this.#pending(group)?.checkpointIndex;
    const held = this.#source.pinnedIndex(group);
    return own === undefined || held === undefined ? (own ?? held) : Math.min(own, held);
  }

  offered(group: GroupNumber, from: NodeId, index: number): void {
    this.#pullerOf(group).offer(group, from, index);
  }

  /** Why the group's last snapshot transfer failed. */
  pullTrouble(group: GroupNumber): RingtideError | undefined {
    return this.#pullerOf(group).troubleWith(group);
  }

  /**
   * Replaces a replica's wrong state with that of the node `from`. Call it repeatedly until that is done. Without
   * `from`, it only keeps the files already received.
   */
  replaceState(group: GroupNumber, from: NodeId | undefined, { isAnew = false } = {}): void {
    const wrong = this.#options.replicas.get(group)?.storage;
    this.#replace(group, from, (storage) => storage === wrong, isAnew);
  }

  /** Replaces the replica with a snapshot from another node, for as long as it has damaged files. */
  replaceDamaged(group: GroupNumber, from: NodeId): void {
    this.#replace(group, from, (storage) => storage.damagedFiles().length > 0);
  }

  /** Cancels a replacement that `replaceState` started with `isAnew`. */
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

  /** Fetches a snapshot for the replica although its log is complete. */
  #replace(group: GroupNumber, from: NodeId | undefined, isStill: BeyondRepair["isStill"], isAnew = false): void {
    const checkpointIndex = this.#options.replicas.get(group)?.storage?.checkpointIndex ?? 0;
    const pending = this.#pending(group);
    if (pending === undefined || (isAnew && !pending.isAnew))
      this.#beyondRepair.set(group, { checkpointIndex: pending?.checkpointIndex ?? checkpointIndex, isStill, isAnew });
    if (from !== undefined) this.#pullerOf(group).offer(group, from, checkpointIndex);
  }

  /**
   * Whether a snapshot at this index would replace a wrong state, or damaged files that no other replica still has. The
   * replica's own log must continue from the snapshot.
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

  /** Whether the replica already has everything in the snapshot, or this node has no such replica. */
  #isUseless(group: GroupNumber, index: number): boolean {
    const raft = this.#options.replicas.get(group)?.raft;
    if (raft === undefined) return true;
    const isBehind = raft.stopped !== undefined || raft.isSuspended || raft.status().commit < index;
    return !isBehind && !this.#replacesDamage(group, index);
  }

  async #install(directory: string, manifest: SnapshotManifest, checked: readonly FileIdentity[]): Promise<void> {
    const { group } = manifest;
    const state = decodeGroupState(hexBytes(manifest.groupState), `snapshot of ${groupName(group)}`);
    const found = this.#options.replicas.requireRunning(group);
    // The replica's own files may have rows that the snapshot has lost.
    if (manifest.damaged !== undefined) await this.#options.quarantine.keep(group, found.snapshot.exporter);
    // The replica may have caught up from the log meanwhile. The snapshot would then discard acknowledged entries.
    const { index } = manifest;
    if (state === undefined) return;
    if (!found.raft.needsSnapshot(index, state.term) && !this.#replacesDamage(group, index)) return;
    await found.snapshot.install(directory, manifest, checked);
    // This node may hold an older snapshot from when it was the leader. Its log no longer continues from that one.
    this.#source.letGo(group);
  }

  /** Called once per second. */
  tick(): void {
    this.#source.tick();
    this.#smallPuller.tick();
    this.#largePuller.tick();
  }

  async closeIncoming(): Promise<void> {
    await Promise.all([this.#smallPuller.close(), this.#largePuller.close()]);
  }

  closeOutgoing(): Promise<void> {
    return this.#source.close();
  }
}
