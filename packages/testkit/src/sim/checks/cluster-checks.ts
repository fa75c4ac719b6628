import type { RunningCluster } from "@ringtide/cluster";
import { assert, type GroupNumber, groupName, type NodeId, utf8Text } from "@ringtide/common";
import type { DiskStore } from "../../ports/disk/disk-store.ts";
import type { Step } from "../../ports/scheduler.ts";
import type { SimLogLine } from "../../ports/sim-logger.ts";
import type { World } from "../../ports/world.ts";
import type { NodePorts, SimNode } from "../sim-node.ts";
import { ConsensusChecks } from "./consensus-checks.ts";
import type { DifferenceCheck } from "./difference-check.ts";
import { EntryCheck } from "./entry-check.ts";
import { FileChecks } from "./file-checks.ts";
import { LogImage } from "./log-image.ts";
import { watchCompactions } from "./merge-check.ts";
import { NodeObserver } from "./node-observer.ts";
import { checkOlderCopy } from "./older-copy-check.ts";
import { checkRepair } from "./repair-check.ts";
import { checkStore } from "./store-check.ts";
import { Violation } from "./violation.ts";
import { watchDisk } from "./watch-disk.ts";

/**
 * Events in which groups act on what they have received, so that other nodes may see the result. Checks run after these
 * events. The other events only deliver something.
 */
const ACTS: ReadonlySet<string> = new Set(["turn", "timer", "datasync", "kv sync"]);

const IDENTITY = "/data/identity.json";

/** Returns the id that a cluster has assigned to the node with this disk. Undefined before it has joined. */
function joinedAs(disk: DiskStore): NodeId | undefined {
  if (disk.tree.find(IDENTITY) === undefined) return undefined;
  const { nodeUuid, known } = JSON.parse(utf8Text(disk.content(IDENTITY))) as {
    readonly nodeUuid: string;
    readonly known?: { readonly nodes: readonly { readonly id: NodeId; readonly uuid: string }[] };
  };
  return known?.nodes.find(({ uuid }) => uuid === nodeUuid)?.id;
}

/** The current node of a machine. */
interface Watched {
  readonly node: SimNode;
  readonly image: LogImage;
  readonly observer: NodeObserver;
  /** The id of the previous node, if its data directory is still on the disk. */
  readonly formerId: NodeId | undefined;
}

/**
 * Checks the invariants of one cluster after every event. The checks cannot be turned off. A test that breaks one of
 * their assumptions on purpose announces the event: see `olderCopies`, `differences` and the `expect` methods.
 */
export class ClusterChecks {
  /** Nodes that run on a stale copy of their disk. Such a copy contradicts their past, so it has a separate check. */
  readonly olderCopies = new Set<SimNode>();
  readonly #world: World;
  readonly #minGroups: number;
  /** By machine name. */
  readonly #watched = new Map<string, Watched>();
  /** Includes the observers of nodes that have been replaced. */
  readonly #observers: NodeObserver[] = [];
  readonly #images = new Map<NodeId, LogImage>();
  readonly #entries = new EntryCheck();
  readonly #files = new FileChecks();
  readonly #consensus = new ConsensusChecks(this.#images, (violation) => this.report(violation));
  /** The nodes that `force-quorum` may leave behind. Undefined unless it has been announced. */
  #lost: readonly Watched[] | undefined;
  #leaderChangedMs = 0;
  #error: unknown;

  constructor(world: World, minGroups: number) {
    this.#world = world;
    this.#minGroups = minGroups;
    world.scheduler.onStep.push((step) => this.#onStep(step));
    world.logs.onLine.push((line) => this.#onLine(line));
  }

  /** Observes a machine from its first start. `id` is 0 if its node gets an id by joining. */
  watch(node: SimNode, id: NodeId): void {
    this.#begin(node, id);
    node.portWrappers.push((ports) => (this.olderCopies.has(node) ? ports : this.#wrap(node, ports)));
    node.onRenewed.push(() => this.expectNewNode(node));
    node.onEnded.push(() => {
      if (!this.olderCopies.has(node)) this.guard(() => this.#of(node).observer.ended());
    });
    node.onServing.push(() => {
      if (this.olderCopies.has(node) || node.node === undefined) return;
      this.#identify(this.#of(node));
      this.#watchForcing(node.node.cluster);
      this.guard(() => this.#of(node).observer.started());
    });
  }

  /** Takes the announcements of replicas that are made to differ from the others. */
  get differences(): DifferenceCheck {
    return this.#files.differences;
  }

  /** Announces that the machine will join as a new node at its next start. `SimNode.renew` does this itself. */
  expectNewNode(node: SimNode): void {
    this.olderCopies.delete(node);
    this.#begin(node, 0);
  }

  /** Announces `force-quorum`. The groups that it forces may lose the entries that only these nodes have. */
  expectForcedQuorum(lost: readonly SimNode[]): void {
    this.#lost = lost.map((node) => this.#of(node));
  }

  /** 0 until the node has joined. */
  idOf(node: SimNode): NodeId {
    return this.#of(node).image.node;
  }

  /** Checks what a node has done so far, before a fault makes it do something else at the same moment. */
  observe(node: SimNode): void {
    this.guard(() => this.#of(node).observer.observe());
  }

  /** Records a violation where throwing would reach the node's own code. The next event ends the run with it. */
  report(error: unknown): void {
    this.#error ??= error;
  }

  /** Runs a check, and reports what it throws. */
  guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.report(error);
    }
  }

  #throwIfViolated(): void {
    if (this.#error !== undefined) throw this.#error;
  }

  /** Checks that no request took effect twice. Needs the final partition table, so call it when the cluster is idle. */
  checkRequests(): void {
    const running = this.#watched.values().find(({ node }) => node.node !== undefined);
    const table = running?.node.node?.cluster.metaState.table;
    this.#consensus.requests.check((group) => table?.plan(group)?.origin);
  }

  /** The number of terms that have had a leader, in all groups. */
  get leaderChanges(): number {
    return this.#consensus.leaderChanges;
  }

  get sinceLeaderChangeMs(): number {
    return this.#world.nowMs - this.#leaderChangedMs;
  }

  /** Returns the events that the checks have counted, for the coverage table. */
  counts(): Record<string, number> {
    const { catchUps, configurations } = this.#consensus;
    return {
      "memtable flushed": this.#observers.reduce((sum, { flushes }) => sum + flushes, 0),
      "group became quiescent": this.#observers.reduce((sum, { quietTimes }) => sum + quietTimes, 0),
      "state digest confirmed": this.#files.agreements,
      "catch-up from the log on disk": catchUps.fromDisk,
      "catch-up from memory": catchUps.fromMemory,
      "members changed": configurations.counts.simple,
      "members changed through a joint configuration": configurations.counts.joint,
    };
  }

  #of({ name }: SimNode): Watched {
    const watched = this.#watched.get(name);
    assert(watched !== undefined, `${name} belongs to another cluster`);
    return watched;
  }

  #begin(node: SimNode, id: NodeId): void {
    const image = new LogImage(id, this.#entries);
    if (id !== 0) this.#images.set(id, image);
    const observer = new NodeObserver(node, image, this.#consensus, this.#files, this.#minGroups);
    this.#observers.push(observer);
    this.#watched.set(node.name, { node, image, observer, formerId: joinedAs(node.machine.disk) });
  }

  /** Records the id of a node that has joined, before it acts in any group. */
  #identify({ node, image, formerId }: Watched): void {
    if (image.node !== 0) return;
    const id = joinedAs(node.machine.disk);
    if (id === undefined || id === formerId) return;
    image.node = id;
    this.#images.set(id, image);
    this.#consensus.joined(id);
  }

  #wrap(node: SimNode, ports: NodePorts): NodePorts {
    const { image } = this.#of(node);
    const onViolation = (violation: unknown): void => this.report(violation);
    const disk = watchDisk(ports.disk, image, {
      onLogRead: () => {
        if (node.state === "runs") this.#consensus.catchUps.diskReads++;
      },
      onDeletion: (group, path) => {
        // A move between two disks of the node removes only one of two copies.
        if (node.foldersOf(group).some((folder) => folder !== path)) return;
        this.guard(() => this.#consensus.deleted(image.node, group));
        this.differences.deleted(image.node, group);
      },
      onViolation,
    });
    return { ...ports, disk, compute: watchCompactions(ports.compute, node, onViolation) };
  }

  /** Only the command knows which groups it forces, and on which node. */
  #watchForcing(cluster: RunningCluster): void {
    const force = cluster.forceHere.bind(cluster);
    const recreate = cluster.recreateHere.bind(cluster);
    cluster.forceHere = (group, termBefore) => {
      this.guard(() => this.#forced(cluster.self, group));
      return force(group, termBefore);
    };
    cluster.recreateHere = (group) => {
      this.#consensus.recreated(group);
      return recreate(group);
    };
  }

  #forced(survivor: NodeId, group: GroupNumber): void {
    if (this.#lost === undefined)
      throw new Violation(
        "no quorum is forced unannounced",
        `node ${survivor} forces ${groupName(group)}: call cluster.checks.expectForcedQuorum first`,
      );
    const lost = this.#lost.map(({ image }) => image.node);
    for (const { image } of this.#lost) image.abandoned.add(group);
    const keptIndex = this.#consensus.forced(survivor, group, lost);
    this.#entries.forgetAfter(group, keptIndex);
    this.#files.forget(group, lost);
  }

  #onStep({ owner, label, atMs }: Step): void {
    this.#throwIfViolated();
    const watched = ACTS.has(label) ? this.#watched.get(owner.name) : undefined;
    if (watched === undefined) return;
    this.#identify(watched);
    const { leaderChanges } = this;
    // Reported instead of thrown, so that a caller that tolerates errors cannot lose a violation.
    if (this.olderCopies.has(watched.node)) this.guard(() => checkOlderCopy(watched.node));
    else this.guard(() => watched.observer.observe());
    if (this.leaderChanges > leaderChanges) this.#leaderChangedMs = atMs;
    this.#throwIfViolated();
  }

  #onLine(line: SimLogLine): void {
    const watched = this.#watched.get(line.process);
    if (watched === undefined) return;
    // A periodic task logs a failed assertion and retries, which would hide the bug from the other checks.
    if (line.fields["task"] !== undefined && line.fields["code"] === "INTERNAL") this.report(line.fields["error"]);
    this.guard(() => checkStore(line, watched.node.machine.disk));
    this.guard(() => this.differences.look(line, watched.image.node));
    checkRepair(line, watched.node).catch((error: unknown) => this.report(error));
  }
}
