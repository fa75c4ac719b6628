import { type Clock, groupName, META_GROUP, type NodeId } from "@ringtide/common";
import type { ReplicaStorage } from "@ringtide/engine";
import type { Node } from "@ringtide/server";
import type { DiskStore } from "../../ports/disk/disk-store.ts";
import { DATA_ASIDE, LOG_ASIDE } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { BudgetCheck } from "./budget-check.ts";
import type { ConsensusChecks } from "./consensus-checks.ts";
import type { FileChecks } from "./file-checks.ts";
import type { LogImage } from "./log-image.ts";
import { type LogReader, readRecords } from "./log-parser.ts";
import { type CheckedStatus, isSameStatus, type ReplicaView } from "./replica-view.ts";
import { Violation } from "./violation.ts";

const LOG_DIRECTORIES = [`${DATA_ASIDE}/log/`, `${LOG_ASIDE}/`, "/data/log/"];

type Cluster = Node["cluster"];

type Replica = NonNullable<ReturnType<Cluster["replica"]>>;

/** The state of a replica that the checks examine. */
interface Look {
  readonly status: CheckedStatus;
  readonly checkpointIndex: number;
  readonly storage: ReplicaStorage | undefined;
  readonly logChanges: number;
  readonly configurationChanges: number;
}

/** Checks all replicas of one node after each of its events. */
export class NodeObserver {
  readonly #node: SimNode;
  readonly #image: LogImage;
  readonly #consensus: ConsensusChecks;
  readonly #files: FileChecks;
  readonly #budgets: BudgetCheck;
  readonly #checkpoints = new Map<number, number>();
  /** The origin of every group ever seen in the node's partition table. Kept across restarts. */
  readonly #origins = new Map<number, ReplicaView["origin"]>();
  /** The last observed state of each group. */
  readonly #looks = new Map<number, Look>();
  #meta: { readonly cluster: Cluster; readonly replica: Replica | undefined } | undefined;
  /** Numbers each group's Raft core. A restart or a snapshot creates a new core; a split does not. */
  #cores = new Map<number, { readonly key: object; readonly number: number }>();
  #incarnations = 0;
  /** The last index of each group's log, as its core last reported it, for cores that may vote. */
  readonly #lastIndexes = new Map<number, number>();
  /** The index that each log must still reach after a start. If it does not, the node must notice the loss. */
  readonly #promised = new Map<number, number>();
  /** Number of flushes on this node, for the coverage table. */
  flushes = 0;
  /** How often groups became quiescent on this node. */
  quietTimes = 0;
  readonly #quiet = new Set<number>();

  /** `groups` is the smallest number of data groups that the node may have. */
  constructor(node: SimNode, image: LogImage, consensus: ConsensusChecks, files: FileChecks, groups: number) {
    this.#node = node;
    this.#image = image;
    this.#consensus = consensus;
    this.#files = files;
    this.#budgets = new BudgetCheck(node.name, node.config, groups);
  }

  /** 0 until the node has joined a cluster. */
  get id(): NodeId {
    return this.#image.node;
  }

  /** Call when the process has ended. From now on, only the part of the log that cannot be lost counts. */
  ended(): void {
    this.#cores.clear();
    this.#checkpoints.clear();
    this.#looks.clear();
    this.#consensus.ended(this.id);
    this.#budgets.ended();
    const { disk } = this.#node.machine;
    readImage(disk, this.#image, (path) => disk.durable(path), withoutVotes(this.#image));
    for (const [group, lastIndex] of this.#lastIndexes)
      this.#promised.set(group, Math.min(lastIndex, this.#image.lastProven(group)));
    this.#lastIndexes.clear();
  }

  /** Call when the process serves again, after checking its log. */
  started(): void {
    const { machine } = this.#node;
    const { disk } = machine;
    readImage(disk, this.#image, (path) => disk.content(path), this.#image);
    // Check the recovered log now, before a leader can change it. That includes parts that the node's meta state does
    // not list again yet.
    this.observe();
    const { node } = this.#node;
    const clock = machine.process?.clock;
    if (node === undefined || clock === undefined) return;
    for (const group of this.#promised.keys()) this.#observeGroup(group, node.cluster.replica(group), clock);
  }

  observe(): void {
    const cluster = this.#node.node?.cluster;
    const clock = this.#node.machine.process?.clock;
    if (cluster === undefined || clock === undefined) {
      // A stopping node still runs but is not observed, so the state of its leases is unknown.
      this.#consensus.leases.ended(this.id);
      return;
    }
    if (this.#meta?.cluster !== cluster) this.#meta = { cluster, replica: cluster.replica(META_GROUP) };
    this.#observeGroup(META_GROUP, this.#meta.replica, clock);
    for (const { group, origin } of cluster.metaState.table.groups) {
      const found = cluster.replica(group);
      if (found === undefined) this.#consensus.absent(this.id, group);
      this.#origins.set(group, origin);
      this.#observeGroup(group, found, clock, origin);
    }
    // After a restart, parts can run before the node's meta state lists them again.
    for (const [group, origin] of this.#origins)
      if (cluster.metaState.table.plan(group) === undefined)
        this.#observeGroup(group, cluster.replica(group), clock, origin);
  }

  #observeGroup(group: number, found: Replica | undefined, clock: Clock, origin?: ReplicaView["origin"]): void {
    if (this.#image.abandoned.has(group)) return;
    if (found === undefined || found.raft.stopped !== undefined || found.raft.isSuspended) {
      this.#consensus.leases.forget(this.id, group);
      this.#looks.delete(group);
      this.#cores.delete(group);
      return;
    }
    const { raft, storage } = found;
    const status = raft.status();
    this.#budgets.observe(group, status, storage?.memtableBytes ?? 0);
    const { checkpointIndex } = found.snapshot.exporter;
    if (!this.#isNew(group, status, checkpointIndex, storage)) return;
    this.#consensus.reads.watch(this.id, group, raft);
    if (storage !== undefined) this.#consensus.requests.watch(storage);
    if (!status.mayVote && !this.#node.machine.disk.hasRotted && this.#consensus.wasAlwaysMember(this.id, group))
      throw new Violation("no loss of trust without damage", `node ${this.id}, ${groupName(group)}, may not vote`);
    this.#checkPromised(group, status, checkpointIndex);
    this.#consensus.observe({
      node: this.id,
      group,
      incarnation: this.#incarnation(group, raft),
      status,
      checkpointIndex,
      clock,
      origin,
      hasRotted:
        this.#node.machine.disk.hasRotted || this.#node.machine.disk.hasLostRecords || this.#node.hasDamagedFiles,
      hasDiffered: this.#files.differences.had(this.id, group),
    });
    if (!status.quiet) this.#quiet.delete(group);
    else if (!this.#quiet.has(group)) {
      this.#quiet.add(group);
      this.quietTimes++;
    }
    if (storage === undefined) return;
    const before = this.#checkpoints.get(group);
    if (before === checkpointIndex) return;
    if (before !== undefined) this.flushes++;
    this.#checkpoints.set(group, checkpointIndex);
    this.#files.observe(this.id, group, storage);
  }

  /** False if nothing has changed since the last observation, so the checks could find nothing new. */
  #isNew(group: number, status: CheckedStatus, checkpointIndex: number, storage: ReplicaStorage | undefined): boolean {
    const logChanges = this.#image.changeCount(group);
    const configurationChanges = this.#consensus.configurations.changeCount;
    const last = this.#looks.get(group);
    if (
      last !== undefined &&
      isSameStatus(last.status, status) &&
      last.checkpointIndex === checkpointIndex &&
      last.storage === storage &&
      last.logChanges === logChanges &&
      last.configurationChanges === configurationChanges
    )
      return false;
    this.#looks.set(group, { status, checkpointIndex, storage, logChanges, configurationChanges });
    return true;
  }

  /** Checks that a log shorter than promised does not vote, unless files hold the entries that it lost. */
  #checkPromised(group: number, { lastIndex, mayVote }: CheckedStatus, checkpointIndex: number): void {
    const promised = this.#promised.get(group) ?? 0;
    this.#promised.delete(group);
    const isShorter = mayVote && Math.max(lastIndex, checkpointIndex) < promised;
    // Entries that followed an overwritten entry were never committed.
    if (isShorter && !this.#consensus.isOvertaken(this.id, group, checkpointIndex))
      throw new Violation(
        "no vote by a log that lost entries",
        `node ${this.id}, ${groupName(group)}: ${promised} was durable, the log ends at ${lastIndex}`,
      );
    if (mayVote) this.#lastIndexes.set(group, lastIndex);
    else this.#lastIndexes.delete(group);
  }

  #incarnation(group: number, key: object): number {
    const known = this.#cores.get(group);
    if (known?.key === key) return known.number;
    const number = ++this.#incarnations;
    this.#cores.set(group, { key, number });
    return number;
  }
}

/**
 * A reader that ignores terms and votes. The synced ones are already known, and the others are not binding even if they
 * reached the disk.
 */
function withoutVotes(image: LogImage): LogReader {
  return {
    entry: (group, entry) => image.entry(group, entry),
    hardState: () => undefined,
    mark: (path, position) => image.mark(path, position),
  };
}

/** Reads the log of a disk into the image, through `reader`. Everything that `bytesOf` returns counts as durable. */
function readImage(disk: DiskStore, image: LogImage, bytesOf: (path: string) => Uint8Array, reader: LogReader): void {
  image.lostMemory();
  // A disk that was set aside keeps its data and takes precedence over the empty disk in its place.
  const files = LOG_DIRECTORIES.map((directory) => disk.files(directory)).find(({ length }) => length > 0) ?? [];
  for (const { path } of files) {
    if (!path.endsWith(".log")) continue;
    readRecords(bytesOf(path), path, 0, reader);
    image.beginSync(path)();
  }
}
