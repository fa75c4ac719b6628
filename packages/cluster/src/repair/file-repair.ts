import {
  asRingtideError,
  type Compute,
  type Connection,
  type Counter,
  type Disk,
  type GroupNumber,
  groupName,
  type NodeId,
  RingtideError,
} from "@ringtide/common";
import type { FileIdentity } from "@ringtide/engine";
import type { GroupDisks } from "../base/group-disks.ts";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { GroupReplica } from "../group/group-replica.ts";
import type { Replicas } from "../group/replicas.ts";
import { BlockRepair, type Repaired } from "./block-repair.ts";

export interface FileRepairOptions extends TaskPorts {
  readonly disk: Disk;
  readonly compute: Compute;
  readonly self: NodeId;
  readonly disks: GroupDisks;
  readonly partTimeoutMs: number;
  readonly connectionTo: (peer: NodeId) => Connection;
  readonly replicas: Replicas;
  /** Resolves when the rate limit allows more bytes from other nodes. */
  readonly passed: (bytes: number, signal: AbortSignal) => Promise<void>;
  /** Releases trash if `bytes` do not fit. Returns the free space that repaired files may use. */
  readonly makeRoom: (group: GroupNumber, bytes: number) => Promise<number>;
  /** Called when other replicas have compacted the damaged file, so that only a snapshot from `by` can replace it. */
  readonly onMerged: (group: GroupNumber, by: NodeId) => void;
  /** See `StateWatch.withoutDiffering`. */
  readonly withoutDiffering: (group: GroupNumber, nodes: readonly NodeId[]) => Promise<readonly NodeId[]>;
  /** Returns why the group's last snapshot transfer failed, or undefined while another one is in progress. */
  readonly snapshotTrouble: (group: GroupNumber) => RingtideError | undefined;
}

/** The folder of a data directory for the temporary files of repairs. It is emptied at startup. */
export function repairIn(directory: string): string {
  return `${directory}/repair`;
}

const RETRY_MS = 5000;
const WAY_OUT = "; nodetool repair --accept-loss lists the lost rows and continues without them";
/** The first pause before retrying a file that the replicas cannot repair together. It doubles with each attempt. */
const FIRST_PAUSE_MS = 30_000;
const LONGEST_PAUSE_MS = 600_000;

/**
 * Repairs damaged data files, one at a time, from other replicas, whose files of the same name are identical. Failed
 * repairs are retried later.
 */
export class FileRepair {
  readonly task: PeriodicTask;
  readonly #options: FileRepairOptions;
  readonly #blockRepair: BlockRepair;
  readonly #receivedBytes: Counter;
  readonly #groups = new Set<GroupNumber>();
  /** Files with a block that no replica is known to have intact. */
  readonly #hopeless = new Map<string, { readonly pauseMs: number; readonly nextMs: number }>();
  /** Why the last repair attempt failed, by file name. */
  readonly #troubles = new Map<string, RingtideError>();
  /** How often a snapshot has failed to replace a file, by file name. */
  readonly #failedSnapshots = new Map<string, number>();

  constructor(options: FileRepairOptions) {
    this.#options = options;
    this.#blockRepair = new BlockRepair(options);
    this.#receivedBytes = options.metrics.counter({
      name: "ringtide_repair_received_bytes_total",
      help: "Bytes received from other nodes to repair damaged data files",
    });
    this.task = new PeriodicTask(options, {
      name: "repair_files",
      failureMessage: "data file repair failed; retrying",
      intervalMs: RETRY_MS,
      isWanted: () => this.#groups.size > 0,
      run: () => this.#round(),
    });
  }

  async start(): Promise<void> {
    const { disk, disks } = this.#options;
    for (const directory of disks.directories.map(repairIn)) {
      await disk.removeDir(directory);
      await disk.mkdir(directory);
    }
  }

  request(group: GroupNumber): void {
    this.#groups.add(group);
    this.task.runSoon();
  }

  /** Retries immediately and resets the backoff, because an operator may have put a good copy on another node. */
  retry(group: GroupNumber, name: string): void {
    this.#hopeless.delete(name);
    this.#troubles.delete(name);
    this.request(group);
  }

  /** Returns why a damaged file is not repaired yet, or undefined during the first attempt. */
  troubleWith(name: string): RingtideError | undefined {
    return this.#troubles.get(name);
  }

  async #round(): Promise<void> {
    for (const group of [...this.#groups]) {
      const found = this.#options.replicas.get(group);
      const damaged = found?.storage?.damagedFiles() ?? [];
      for (const file of damaged) if (found !== undefined) await this.#repair(group, found, file);
      if ((found?.storage?.damagedFiles().length ?? 0) === 0) this.#groups.delete(group);
    }
    if (this.#groups.size === 0) this.#failedSnapshots.clear();
  }

  async #repair(group: GroupNumber, replica: GroupReplica, identity: FileIdentity): Promise<void> {
    const { clock, logger, self } = this.#options;
    const { name } = identity;
    const before = this.#hopeless.get(name);
    if (before !== undefined && clock.monotonicMs() < before.nextMs) return;
    const what = { group: groupName(group), file: name };
    const peers = replica.members.filter((member) => member !== self);
    const { repaired, mergedBy = [], trouble } = await this.#attempt(group, replica, identity, peers);
    const sources = repaired === undefined ? await this.#options.withoutDiffering(group, mergedBy) : [];
    if (repaired !== undefined) {
      this.#hopeless.delete(name);
      this.#troubles.delete(name);
      this.#receivedBytes.add(repaired.receivedBytes);
      logger.info("data file repaired", { ...what, ...repaired });
    } else if (sources.length > 0) this.#takeSnapshot(group, name, sources);
    else if (trouble !== undefined) this.#troubles.set(name, trouble);
    else {
      const pauseMs = Math.min(LONGEST_PAUSE_MS, before === undefined ? FIRST_PAUSE_MS : 2 * before.pauseMs);
      this.#hopeless.set(name, { pauseMs, nextMs: clock.monotonicMs() + pauseMs });
      this.#troubles.set(name, new RingtideError("DISK_CORRUPT", `part of it is damaged on all replicas${WAY_OUT}`));
      logger.error(`a data file cannot be repaired: part of it is damaged on all replicas${WAY_OUT}`, what);
    }
  }

  /** After a failure, the next of `sources` is asked, because a source may be waiting for a repair itself. */
  #takeSnapshot(group: GroupNumber, name: string, sources: readonly NodeId[]): void {
    const failure = this.#options.snapshotTrouble(group);
    const source = () => sources[(this.#failedSnapshots.get(name) ?? 0) % sources.length] as NodeId;
    if (failure === undefined) this.#troubles.delete(name);
    else {
      // Not DISK_CORRUPT, which would mean that the rows are lost.
      const code = failure.code === "DISK_FULL" ? failure.code : "DISK_NOT_FOUND";
      const text = `node ${source()} has compacted ${name}, and the transfer of its snapshot failed: ${failure.message}`;
      this.#troubles.set(name, new RingtideError(code, text));
      this.#failedSnapshots.set(name, (this.#failedSnapshots.get(name) ?? 0) + 1);
    }
    this.#options.onMerged(group, source());
  }

  /** An empty result means that all peers responded, and none has the missing blocks. */
  async #attempt(
    group: GroupNumber,
    { storage, snapshot }: GroupReplica,
    identity: FileIdentity,
    peers: readonly NodeId[],
  ): Promise<{ readonly repaired?: Repaired; readonly mergedBy?: NodeId[]; readonly trouble?: RingtideError }> {
    const { logger, disks } = this.#options;
    const directory = disks.directoryOf(group);
    const { name, sizeBytes } = identity;
    if (storage === undefined || peers.length === 0)
      return { trouble: new RingtideError("DISK_CORRUPT", `no other node has a replica${WAY_OUT}`) };
    const roomBytes = await this.#options.makeRoom(group, sizeBytes);
    if (sizeBytes > roomBytes)
      return {
        trouble: new RingtideError(
          "DISK_FULL",
          `${name} needs ${sizeBytes} bytes to be repaired, but the disk has ${roomBytes} above disk_reserve_bytes: free some space, and the repair resumes automatically`,
        ),
      };
    const mergedBy: NodeId[] = [];
    let trouble: RingtideError | undefined;
    const onFailure = (peer: NodeId, error: unknown) => {
      const known = asRingtideError(error);
      trouble = known;
      if (known.code === "DISK_NOT_FOUND" && !mergedBy.includes(peer)) mergedBy.push(peer);
      const { code, message } = known;
      logger.warn("failed to fetch a data file from a replica", { code, file: name, from: peer, reason: message });
    };
    const damaged = {
      ...{ group, storage, identity, peers, onFailure, signal: this.task.signal },
      path: `${snapshot.directory}/${name}`,
      newPath: `${repairIn(directory)}/${name}`,
    };
    const repaired = await this.#blockRepair.repair(damaged);
    return { ...(repaired && { repaired }), mergedBy: mergedBy.sort((a, b) => a - b), ...(trouble && { trouble }) };
  }
}
