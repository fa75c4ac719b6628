import { type Config, META_GROUP, type NodeId, type RingtideError, utf8Text } from "@ringtide/common";
import type { DiskStore } from "../ports/disk/disk-store.ts";
import type { Step } from "../ports/scheduler.ts";
import type { Process } from "../ports/world.ts";
import { SeededRandom } from "../random/seeded-random.ts";
import { callGood } from "./call-good.ts";
import { AnswerCheck } from "./checks/answer-check.ts";
import { ConsensusChecks } from "./checks/consensus-checks.ts";
import { EntryCheck } from "./checks/entry-check.ts";
import { FileChecks } from "./checks/file-checks.ts";
import { LogImage } from "./checks/log-image.ts";
import { NodeObserver } from "./checks/node-observer.ts";
import { checkOlderCopy } from "./checks/older-copy-check.ts";
import { checkRepair } from "./checks/repair-check.ts";
import { checkStore } from "./checks/store-check.ts";
import { watchDisk } from "./checks/watch-disk.ts";
import type { Coverage } from "./coverage.ts";
import { judgeEnd } from "./endings.ts";
import { rotAllFiles, rotOnTwo } from "./faults/disk-faults.ts";
import type { Scene } from "./faults/fault.ts";
import { drawPlan, makeElastic, Nemesis } from "./faults/nemesis.ts";
import { Troubles } from "./faults/troubles.ts";
import { countLogLine } from "./log-events.ts";
import { findDifferences, isSettled } from "./quiet-point.ts";
import { SimCluster } from "./sim-cluster.ts";
import { drawBlockRows, SMALL_SIZES } from "./sim-config.ts";
import type { SimNode } from "./sim-node.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * Events in which groups act on what they have received, so that other nodes may see the result. Checks run after these
 * events. The other events only deliver something.
 */
const ACTS: ReadonlySet<string> = new Set(["turn", "timer", "datasync", "kv sync"]);

/**
 * Time within which a node must answer a request. Nodes have their own time limits, and a write may wait three times:
 * for the meta group to create its storage group, for the node to learn of that, and for the data group.
 */
const ANSWER_LIMIT_MS = 8000;

/** A node that exits on its own is restarted after this time, as a supervisor would do. */
const RESTART_AFTER_MS = 1500;

/**
 * Share of the seeds in which a log is damaged after the cluster has recovered. The damage waits up to `ROT_WITHIN_MS`
 * for a moment with no entries in flight.
 */
const ROT_IN_PEACE_CHANCE = 0.4;
const ROT_WITHIN_MS = 2000;

/**
 * Share of the seeds with so little memory that writes are rejected. The memtables of a group are then limited to twice
 * the flush size.
 */
const SMALL_LIMITS_CHANCE = 0.2;
const SMALL_LIMITS: Partial<Config> = {
  raftLogBufferSize: 4 * KIB,
  memtableCloseBytes: 4 * KIB,
  memtableMemoryPercent: 0,
};

/** Share of the seeds with slow machines. */
const SLOW_MACHINES_CHANCE = 0.25;

/** Share of the seeds with nodes of an earlier version. */
const OLD_PROGRAMS_CHANCE = 0.3;

/** Of every three seeds, the first has nodes that join and leave, and the second has replicas that differ. */
const ELASTIC_EVERY = 3;
/** In every fourth elastic seed, ordinary faults last long enough for nodes to be marked as dead. */
const DEAD_NODES_EVERY = 4 * ELASTIC_EVERY;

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

/** Configuration keys that differ from the defaults. Some of them differ from seed to seed. */
export function drawFlags(random: SeededRandom): Record<string, string> {
  return {
    disk_low_water_bytes: String(4 * MIB),
    disk_reserve_bytes: String(MIB),
    catch_up_timeout_ms: "30000",
    // A simulated connection attempt to a machine without power is simply lost, whereas TCP would retry it.
    connection_timeout_ms: "1500",
    write_operation_timeout_ms: "2500",
    read_operation_timeout_ms: "2500",
    query_timeout_ms: "4000",
    max_number_of_persist_raft_log_files: String(random.pick([1, 3])),
    max_persist_raft_log_number_on_disk: String(random.pick([20, 60, 1000])),
    shutdown_grace_ms: "3000",
    quiesce_after_ms: String(random.pick([0, 1000, 3000])),
    // Longer intervals are just as valid, and take less time to simulate.
    tick_ms: String(random.pick([50, 100])),
    heartbeat_interval_ms: String(random.pick([150, 300])),
    lease_reads: String(random.chance(0.35)),
  };
}

/** Draws sizes so small that every limit on a size is reached, in some seeds sooner than in others. */
export function drawSizes(random: SeededRandom): Partial<Config> {
  return {
    ...SMALL_SIZES,
    maxRaftLogPersistDataSizePerFile: random.pick([16 * KIB, 64 * KIB, 256 * KIB]),
    memtableCloseBytes: random.pick([4 * KIB, 16 * KIB, 64 * KIB]),
    ...(random.chance(SMALL_LIMITS_CHANCE) ? SMALL_LIMITS : {}),
    logCloseBytes: random.pick([16 * KIB, 64 * KIB]),
    ...random.pick([
      { minNumOfLogsInMem: 1, maxNumOfLogsInMem: 4 },
      { minNumOfLogsInMem: 10, maxNumOfLogsInMem: 40 },
    ]),
  };
}

/** In some seeds, makes machines so slow that applying lags behind committing. */
function drawSlowWorkMs(random: SeededRandom, nodes: number): (number | undefined)[] {
  const areSome = random.chance(SLOW_MACHINES_CHANCE);
  return Array.from({ length: nodes }, () => {
    const workMs = random.between(2, 30);
    return areSome && random.chance(0.5) ? workMs : undefined;
  });
}

/** In some seeds, makes nodes run an earlier release until their next start. Nodes cannot join those of 0.1.0. */
function drawOldPrograms(random: SeededRandom, nodes: readonly SimNode[], isElastic: boolean): number {
  if (!random.chance(OLD_PROGRAMS_CHANCE)) return 0;
  const old = nodes.filter(() => random.chance(0.5));
  const release = isElastic || random.chance(0.5) ? "0.2.0" : "0.1.0";
  for (const node of old) node.release = release;
  return old.length;
}

/** The simulation of one seed: a cluster with all checks and all faults. */
export class Simulation {
  readonly cluster: SimCluster;
  readonly nemesis: Nemesis;
  readonly scene: Scene;
  /** The observer of each machine's current node. */
  readonly #observers = new Map<string, NodeObserver>();
  readonly #allObservers: NodeObserver[] = [];
  readonly #images = new Map<NodeId, LogImage>();
  /** The logs of nodes that have no id yet, by machine. */
  readonly #joining = new Map<string, LogImage>();
  readonly #entries = new EntryCheck();
  readonly #files = new FileChecks();
  /** Nodes join and leave. */
  readonly isElastic: boolean;
  /** Observers of nodes that have served at least once. */
  readonly #served = new Set<NodeObserver>();
  readonly #answers = new Map<SimNode, AnswerCheck>();
  readonly #coverage: Coverage;
  readonly #trace: ((line: string) => void) | undefined;
  readonly #consensus: ConsensusChecks;
  #hasFormed = false;
  #firstLeaders = 0;
  #leaderChangedMs = 0;
  #error: unknown;

  constructor(seed: number, random: SeededRandom, coverage: Coverage, trace: ((line: string) => void) | undefined) {
    this.#coverage = coverage;
    this.#trace = trace;
    const nodes = random.chance(0.12) ? 5 : 3;
    const rates = Array.from({ length: nodes }, () => random.between(0.995, 1.005));
    const slowWorkMs = drawSlowWorkMs(new SeededRandom(~seed), nodes);
    coverage.add("machine that applies slowly", slowWorkMs.filter((workMs) => workMs !== undefined).length);
    this.cluster = new SimCluster({
      seed,
      nodes,
      flags: { ...drawFlags(random), ...(seed % DEAD_NODES_EVERY === 10 && { dead_node_after_ms: "2000" }) },
      changes: drawSizes(random),
      blockRows: drawBlockRows(seed),
      machine: (position) => ({
        clockRate: rates[position] ?? 1,
        wallOffsetMs: random.between(-500, 500),
        slowWorkMs: slowWorkMs[position],
      }),
    });
    this.isElastic = seed % ELASTIC_EVERY === 1;
    const old = drawOldPrograms(new SeededRandom(seed ^ 0x0e2c0de2), this.cluster.nodes, this.isElastic);
    coverage.add("node of an earlier version", old);
    const { scheduler, logs } = this.cluster.world;
    this.#consensus = new ConsensusChecks(this.#images, (violation) => this.#note(violation));
    for (const [i, node] of this.cluster.nodes.entries()) this.#watch(node, i + 1);
    scheduler.onStep = (step) => this.#onStep(step);
    logs.onLine = (line) => {
      countLogLine(line, coverage);
      const writer = this.cluster.nodes.find(({ name }) => name === line.process);
      this.#keep(() => checkStore(line, writer?.machine.disk));
      if (writer !== undefined) checkRepair(line, writer).catch((error: unknown) => this.#note(error));
      this.#keep(() => this.#files.differences.look(line, this.#observers.get(line.process)?.id ?? 0));
      this.#trace?.(`${line.process} says ${line.level}: ${line.message} ${JSON.stringify(line.fields)}`);
    };
    this.scene = {
      cluster: this.cluster,
      random: random.fork(),
      damaged: new Map(),
      strangers: new Set(),
      olderCopies: new Set(),
      troubles: new Troubles(this.cluster),
      join: (node, how) => {
        node.renew(how);
        this.#watch(node, 0);
        node.start();
      },
      differences: this.#files.differences,
      say: (line) => this.say(line),
      count: (name) => coverage.add(name),
      look: (node) => this.#keep(() => this.#observers.get(node.name)?.observe()),
      accuse: (violation) => this.#note(violation),
    };
    const plan = { ...drawPlan(random), hasDifferences: seed % ELASTIC_EVERY === 2 };
    this.nemesis = new Nemesis(this.scene, this.isElastic ? makeElastic(plan) : plan);
  }

  /** Observes a node from its first start on an empty disk. `id` is 0 if the node gets its id by joining. */
  #watch(node: SimNode, id: NodeId): void {
    const answers = this.#answers.get(node) ?? new AnswerCheck(ANSWER_LIMIT_MS);
    this.#answers.set(node, answers);
    const image = new LogImage(id, this.#entries);
    if (id === 0) this.#joining.set(node.name, image);
    else this.#images.set(id, image);
    const groups = this.isElastic ? 1 : node.config.defaultReplicaNum;
    const observer = new NodeObserver(node, image, this.#consensus, this.#files, groups);
    this.#observers.set(node.name, observer);
    this.#allObservers.push(observer);
    const isOlder = () => this.scene.olderCopies.has(node);
    // A stale copy contradicts what its node did before, so it has a separate check.
    node.portsOf = (process) => (isOlder() ? process : { ...process, ...watched(process) });
    const watched = (process: Process) => ({
      net: answers.watch(process.net),
      disk: watchDisk(process.disk, image, {
        onLogRead: () => {
          if (node.state === "runs") this.#consensus.catchUps.diskReads++;
        },
        onDeletion: (group) => this.#keep(() => this.#consensus.deleted(image.node, group)),
        onViolation: (violation) => this.#note(violation),
      }),
    });
    node.onEnded = () => {
      answers.forget();
      if (node.isRemoved) this.#coverage.add("removed node stopped");
      if (!isOlder()) this.#keep(() => observer.ended());
    };
    node.onServing = () => {
      if (isOlder()) return;
      if (this.#joining.has(node.name)) this.#identify(node);
      if (node.join !== undefined && !this.#served.has(observer))
        this.#coverage.add(node.join.replace ? "lost node replaced" : "node joined");
      else if (this.#hasFormed) this.#coverage.add("restart");
      this.#served.add(observer);
      // If the disk is emptied again, the cluster must reject the node instead of replacing it once more.
      if (node.join?.replace === true) node.join = { replace: false };
      this.#keep(() => observer.started());
    };
    node.onFailure = (error) => {
      this.#keep(() => this.#judgeEnd(node, error));
      this.cluster.world.network.owner.after(RESTART_AFTER_MS, "supervisor", () => {
        if (node.state === "failed" && !node.isRemoved) node.start();
      });
    };
  }

  /** Records the id of a node that has joined, before it acts in any group. */
  #identify({ name, machine }: SimNode): void {
    const image = this.#joining.get(name);
    const id = joinedAs(machine.disk);
    if (image === undefined || id === undefined) return;
    this.#joining.delete(name);
    image.node = id;
    this.#images.set(id, image);
    this.#consensus.joined(id);
  }

  #judgeEnd(node: SimNode, error: RingtideError): void {
    const damage = this.scene.damaged.get(node);
    if (error.code === "DATA_DIR_STALE" && this.scene.olderCopies.has(node)) {
      this.#coverage.add("older copy refused");
      return;
    }
    if (error.code === "DISK_CORRUPT" && damage !== undefined && error.message.includes("a vote may be lost")) {
      // The damage coincided with a torn hard state slot. The node asks for a restore from backup, and gets it.
      this.say(`${node.name} gets back what rotted`);
      damage.repair();
      this.#coverage.add("node refused to risk a vote");
    } else if (error.code === "DISK_CORRUPT" && this.scene.strangers.has(node)) this.#coverage.add("stranger refused");
    // The cluster could not admit the node for a while. It is restarted and retries.
    else if (this.#joining.has(node.name) && error.spec.retryable) this.#coverage.add("join given up");
    // The lost node has been removed by now. The new one joins without replacing it, as the error advises.
    else if (node.join?.replace === true && error.code === "NODE_UNKNOWN" && this.nemesis.counts.has("node leaves"))
      node.join = { replace: false };
    else judgeEnd(node.name, error, this.nemesis.counts, this.#coverage);
  }

  #keep(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#note(error);
    }
  }

  /** Keeps an error found outside of an event. The next event ends the run with it. */
  #note(error: unknown): void {
    this.#error ??= error;
  }

  /** Call when the cluster has formed. Starts the faults, and the counts of their consequences. */
  beginFaults(): void {
    this.#hasFormed = true;
    this.#firstLeaders = this.#consensus.leaderChanges;
    this.nemesis.start();
  }

  /** True when clients can use up the memory for writes. */
  get hasSmallLimits(): boolean {
    return this.cluster.node(0).config.memtableMemoryPercent === 0;
  }

  /** Time since any group got a new leader. */
  get sinceLeaderChangeMs(): number {
    return this.cluster.world.nowMs - this.#leaderChangedMs;
  }

  /** Runs the checks that need the final partition table. */
  checkRequests(): void {
    const table = this.cluster.nodes[0]?.node?.cluster.metaState.table;
    this.#consensus.requests.check((group) => table?.plan(group)?.origin);
  }

  say(line: string): void {
    this.#trace?.(`--- ${line}`);
  }

  #onStep({ owner, label, atMs }: Step): void {
    this.#trace?.(`${atMs.toFixed(3)} ${owner.name} ${label}`);
    if (this.#error !== undefined) throw this.#error;
    if (!ACTS.has(label)) return;
    if (this.#joining.has(owner.name)) for (const node of this.cluster.nodes) this.#identify(node);
    const { leaderChanges } = this.#consensus;
    const older = Array.from(this.scene.olderCopies).find(({ name }) => name === owner.name);
    if (older === undefined) this.#observers.get(owner.name)?.observe();
    else checkOlderCopy(older);
    if (this.#consensus.leaderChanges > leaderChanges) this.#leaderChangedMs = atMs;
  }

  /** Ends all faults. Returns whether the cluster came to rest within `limitMs`. */
  async recover(limitMs: number): Promise<boolean> {
    this.nemesis.stop();
    this.say("no more faults");
    const { world, nodes } = this.cluster;
    for (const node of nodes) {
      node.resume();
      if (node.state === "off" || node.state === "failed") node.start();
    }
    const { differences } = this.#files;
    const goneHome = callGood(this.cluster, differences, (line) => this.say(line));
    const settled = await world.scheduler.runUntil(() => this.#hasSettled(), world.nowMs + limitMs);
    if (settled) await findDifferences(this.cluster, differences);
    goneHome();
    this.scene.damaged.clear();
    return settled;
  }

  /**
   * In some seeds, damages the log of one node after the cluster has recovered. The leaders stay the same and must find
   * out that the replica has lost entries. Returns whether a log was damaged.
   */
  async rotInPeace(): Promise<boolean> {
    if (!this.scene.random.chance(ROT_IN_PEACE_CHANCE)) return false;
    const { world } = this.cluster;
    return world.scheduler.runUntil(() => this.nemesis.begin("rotten log"), world.nowMs + ROT_WITHIN_MS);
  }

  /** In some seeds, damages all data files of one node after the cluster has recovered. Returns whether it did. */
  rotFilesInPeace(): boolean {
    const { random } = this.scene;
    if (!random.chance(ROT_IN_PEACE_CHANCE)) return false;
    rotAllFiles(this.scene, random.pick(this.cluster.nodes));
    this.#coverage.add("all files of a node damaged");
    return true;
  }

  /** Damages one data file on two nodes. */
  rotOnTwoNodes(): void {
    if (rotOnTwo(this.scene)) this.#coverage.add("file damaged on two nodes");
  }

  /** Called after each event, but examines the cluster only every 200 ms. */
  #hasSettled(): boolean {
    const { nowMs } = this.cluster.world;
    if (nowMs < this.#nextLookMs) return false;
    this.#nextLookMs = nowMs + 200;
    return isSettled(this.cluster);
  }
  #nextLookMs = 0;

  /** Runs for a while under faults, and then checks answers and damage. */
  async run(forMs: number): Promise<void> {
    await this.cluster.run(forMs);
    for (const [node, answers] of this.#answers)
      if (node.state === "runs" && !node.isPaused) answers.look(node.name, forMs);
    this.#lookAtDamage();
  }

  /** Forgets damage that has been repaired in the meantime. */
  #lookAtDamage(): void {
    for (const [node, damage] of this.scene.damaged) {
      const cluster = node.node?.cluster;
      if (cluster === undefined) continue;
      const groups = [META_GROUP, ...cluster.metaState.table.groups.map(({ group }) => group)];
      const isWhole = groups.every((group) => {
        const found = cluster.replica(group);
        if (found === undefined) return true;
        const { mayVote, applied, commit } = found.raft.status();
        return mayVote && applied === commit && (found.storage?.damagedFiles().length ?? 0) === 0;
      });
      if (isWhole && damage.isGone()) this.scene.damaged.delete(node);
    }
  }

  /** Adds the counts of the run to the coverage. */
  finish(): void {
    for (const [kind, count] of this.nemesis.counts) this.#coverage.add(`fault: ${kind}`, count);
    for (const observer of this.#allObservers) this.#coverage.add("memtable flushed", observer.flushes);
    this.#coverage.add("state digest confirmed", this.#files.agreements);
    for (const observer of this.#allObservers) this.#coverage.add("group became quiescent", observer.quietTimes);
    for (const { refusals } of this.#answers.values()) this.#coverage.add("write refused for lack of memory", refusals);
    const { leaderChanges, catchUps, configurations } = this.#consensus;
    this.#coverage.add("leader change", leaderChanges - this.#firstLeaders);
    this.#coverage.add("catch-up from the log on disk", catchUps.fromDisk);
    this.#coverage.add("catch-up from memory", catchUps.fromMemory);
    this.#coverage.add("members changed", configurations.counts.simple);
    this.#coverage.add("members changed through a joint configuration", configurations.counts.joint);
  }
}
