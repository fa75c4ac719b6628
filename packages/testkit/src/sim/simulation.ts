import { type Config, META_GROUP, type NodeId, type RingtideError } from "@ringtide/common";
import { SeededRandom } from "../random/seeded-random.ts";
import { callGood } from "./call-good.ts";
import { AnswerCheck } from "./checks/answer-check.ts";
import type { Coverage } from "./coverage.ts";
import { isMarkedDamaged } from "./damage-marks.ts";
import { judgeEnd, mayRefuseJoin } from "./endings.ts";
import { rotAllFiles, rotOnTwo } from "./faults/disk-faults.ts";
import { createScene, type Scene } from "./faults/fault.ts";
import { drawPlan, makeElastic, Nemesis } from "./faults/nemesis.ts";
import { countLogLine } from "./log-events.ts";
import { watchLogs } from "./plain-cluster.ts";
import { findDifferences, isSettled } from "./quiet-point.ts";
import type { SeedContext } from "./run-seed.ts";
import { SimCluster } from "./sim-cluster.ts";
import { drawBlockRows, SMALL_SIZES } from "./sim-config.ts";
import type { SimNode } from "./sim-node.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
/** The default of default_replica_num. Each founding node has a replica of this many groups. */
const REPLICAS = 3;

/**
 * Time within which a node must answer a request. Nodes have their own time limits, and a write may wait three times:
 * for the meta group to create its storage group, for the node to learn of that, and for the data group.
 */
const ANSWER_LIMIT_MS = 8000;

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

/** In some seeds, makes nodes run the previous release until their next start. */
function drawOldPrograms(random: SeededRandom, nodes: readonly SimNode[]): number {
  if (!random.chance(OLD_PROGRAMS_CHANCE)) return 0;
  const old = nodes.filter(() => random.chance(0.5));
  for (const node of old) node.startsPreviousRelease = true;
  return old.length;
}

/** The cluster of the default scenario, with all faults. */
export class Simulation {
  readonly cluster: SimCluster;
  readonly nemesis: Nemesis;
  readonly scene: Scene;
  /** Nodes join and leave. */
  readonly isElastic: boolean;
  /** The ids of the nodes that have served at least once. */
  readonly #served = new Set<NodeId>();
  readonly #answers = new Map<SimNode, AnswerCheck>();
  readonly #coverage: Coverage;
  #hasFormed = false;
  #firstLeaders = 0;

  constructor({ seed, world, random, coverage, say }: SeedContext) {
    this.#coverage = coverage;
    const nodes = random.chance(0.12) ? 5 : 3;
    const rates = Array.from({ length: nodes }, () => random.between(0.995, 1.005));
    const slowWorkMs = drawSlowWorkMs(new SeededRandom(~seed), nodes);
    coverage.add("machine that applies slowly", slowWorkMs.filter((workMs) => workMs !== undefined).length);
    this.isElastic = seed % ELASTIC_EVERY === 1;
    this.cluster = new SimCluster({
      seed,
      world,
      nodes,
      flags: { ...drawFlags(random), ...(seed % DEAD_NODES_EVERY === 10 && { dead_node_after_ms: "2000" }) },
      changes: drawSizes(random),
      minGroups: this.isElastic ? 1 : REPLICAS,
      blockRows: drawBlockRows(seed),
      machine: (position) => ({
        clockRate: rates[position] ?? 1,
        wallOffsetMs: random.between(-500, 500),
        slowWorkMs: slowWorkMs[position],
      }),
    });
    const old = drawOldPrograms(new SeededRandom(seed ^ 0x0e2c0de2), this.cluster.nodes);
    coverage.add("node of an earlier version", old);
    for (const node of this.cluster.nodes) this.#watch(node);
    watchLogs(this.cluster, (line) => countLogLine(line, coverage));
    this.scene = createScene({
      cluster: this.cluster,
      random: random.fork(),
      join: (node, how) => {
        node.renew(how);
        if (!this.#answers.has(node)) this.#watch(node);
        node.start();
      },
      say,
      count: (name) => coverage.add(name),
    });
    const plan = { ...drawPlan(random), hasDifferences: seed % ELASTIC_EVERY === 2 };
    this.nemesis = new Nemesis(this.scene, this.isElastic ? makeElastic(plan) : plan);
  }

  /** Adds the checks that depend on this scenario's timeouts and faults. */
  #watch(node: SimNode): void {
    const { checks } = this.cluster;
    const answers = new AnswerCheck(ANSWER_LIMIT_MS);
    this.#answers.set(node, answers);
    node.portWrappers.push((ports) =>
      checks.olderCopies.has(node) ? ports : { ...ports, net: answers.watch(ports.net) },
    );
    node.onEnded.push(() => {
      answers.forget();
      if (node.isRemoved) this.#coverage.add("removed node stopped");
    });
    node.onServing.push(() => {
      if (checks.olderCopies.has(node)) return;
      if (node.join !== undefined && !this.#served.has(checks.idOf(node)))
        this.#coverage.add(node.join.replace ? "lost node replaced" : "node joined");
      else if (this.#hasFormed) this.#coverage.add("restart");
      this.#served.add(checks.idOf(node));
    });
    node.onFailure.push((error) => checks.guard(() => this.#judgeEnd(node, error)));
    // Last, because the supervisor changes `node.join`.
    this.cluster.supervise(node);
  }

  #judgeEnd(node: SimNode, error: RingtideError): void {
    const damage = this.scene.damaged.get(node);
    if (error.code === "DATA_DIR_STALE" && this.scene.olderCopies.has(node)) {
      this.#coverage.add("older copy refused");
      return;
    }
    if (error.code === "DISK_CORRUPT" && damage !== undefined && error.message.includes("a vote may be lost")) {
      // The damage coincided with a torn hard state slot. The node asks for a restore from backup, and gets it.
      this.scene.say(`${node.name} gets back what rotted`);
      damage.repair();
      this.#coverage.add("node refused to risk a vote");
    } else if (error.code === "DISK_CORRUPT" && this.scene.strangers.has(node)) this.#coverage.add("stranger refused");
    // A node with an empty disk asks to join, which members with full disks refuse before they recognize its address.
    else if (error.code === "DISK_FULL" && this.scene.strangers.has(node) && mayRefuseJoin(error, this.nemesis.counts))
      this.#coverage.add("stranger refused");
    // The cluster could not admit the node for a while. It is restarted and retries.
    else if (this.cluster.checks.idOf(node) === 0 && mayRefuseJoin(error, this.nemesis.counts))
      this.#coverage.add("join given up");
    // The lost node has been removed by now. The new one joins without replacing it, as the error advises.
    else if (node.join?.replace === true && error.code === "NODE_UNKNOWN" && this.nemesis.counts.has("node leaves"))
      node.join = { replace: false };
    else judgeEnd(node.name, error, this.nemesis.counts, this.#coverage);
  }

  /** Call when the cluster has formed. Starts the faults, and the counts of their consequences. */
  beginFaults(): void {
    this.#hasFormed = true;
    this.#firstLeaders = this.cluster.checks.leaderChanges;
    this.nemesis.start();
  }

  /** True when clients can use up the memory for writes. */
  get hasSmallLimits(): boolean {
    return this.cluster.node(0).config.memtableMemoryPercent === 0;
  }

  /** Ends all faults. Returns whether the cluster came to rest within `limitMs`. */
  async recover(limitMs: number): Promise<boolean> {
    this.nemesis.stop();
    this.scene.say("no more faults");
    const { world, nodes } = this.cluster;
    for (const node of nodes) {
      node.resume();
      if (node.state === "off" || node.state === "failed") node.start();
    }
    const { differences } = this.scene;
    const goneHome = callGood(this.cluster, differences, (line) => this.scene.say(line));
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
        if (isMarkedDamaged(node, group)) return false;
        const { mayVote, applied, commit } = found.raft.status();
        return mayVote && applied === commit && (found.storage?.damagedFiles().length ?? 0) === 0;
      });
      if (isWhole && damage.isGone()) this.scene.damaged.delete(node);
    }
  }

  /** Adds the counts of the run to the coverage. */
  finish(): void {
    for (const [kind, count] of this.nemesis.counts) this.#coverage.add(`fault: ${kind}`, count);
    for (const { refusals } of this.#answers.values()) this.#coverage.add("write refused for lack of memory", refusals);
    const { checks } = this.cluster;
    this.#coverage.merge(checks.counts());
    this.#coverage.add("leader change", checks.leaderChanges - this.#firstLeaders);
  }
}
