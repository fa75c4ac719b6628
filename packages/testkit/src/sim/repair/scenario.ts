import { MIN_CLUSTER_VERSION, NEWEST_CLUSTER_VERSION, type ReplicaStatus, replicaIn } from "@ringtide/cluster";
import { assert, type Config } from "@ringtide/common";
import { OLDEST_NODE_RELEASE } from "@ringtide/proto";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { SMALL_SIZES } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { type CrashPlan, caseOf, mayLoseRows, mustHealItself, type RepairCase } from "./cases.ts";
import { CORRECT, FaultyGroup, GROUP, RETAINED_ENTRIES, STEP_LIMIT_MS, stateOf, storageOf } from "./faulty-group.ts";
import { Operator } from "./operator.ts";
import { SpreadCheck } from "./spread-check.ts";
import { StepCrashes } from "./step-crashes.ts";

const SETTINGS: Partial<Config> = {
  ...SMALL_SIZES,
  slotCount: 48,
  compactionFiles: 1000,
  maxRaftLogPersistDataSizePerFile: 2048,
  maxNumberOfPersistRaftLogFiles: 1000,
  maxPersistRaftLogNumberOnDisk: RETAINED_ENTRIES,
  minNumOfLogsInMem: 4,
  maxNumOfLogsInMem: 8,
  // Fewer idle ticks make a case cheaper.
  tickMs: 500,
  heartbeatIntervalMs: 1000,
  electionTimeoutMinMs: 3000,
  electionTimeoutMaxMs: 5000,
};
/** Nodes compare their replicas once per minute. Simulating those waits would be most of a case's cost. */
const COMPARE_EVERY_MS = 6000;
/** How long the operator waits before running `doctor`: longer during a job, or if no command should be needed. */
const PATIENCE_MS = { short: 15_000, long: 120_000 };
const POLL_MS = 1000;
/** A case may need several commands, and a crash may interrupt each. */
const DOCTOR_RUNS = 5;

/** Runs one case of `cases.ts` until the group has recovered. */
export async function runRepair(context: SeedContext): Promise<number> {
  const { faults, crashPlan } = caseOf(context.seed);
  context.describe(`${Object.values(faults).filter(Boolean).join(" ")}, crash after ${crashPlan}`);
  const run = new RepairRun(context, faults);
  await run.run(crashPlan);
  return run.group.points;
}

function statusOf({ node }: SimNode): ReplicaStatus | undefined {
  return replicaIn(node?.cluster.localStatus(), GROUP);
}

class RepairRun {
  readonly cluster: SimCluster;
  readonly coverage: Coverage;
  readonly group: FaultyGroup;
  readonly #faults: RepairCase;
  readonly #isHeld: boolean;
  readonly #say: (line: string) => void;
  readonly #crashes: StepCrashes;
  readonly #spread: SpreadCheck;
  readonly #operator: Operator;
  readonly #scrubbed = new WeakSet<object>();
  /** The nodes that stay stopped for now. */
  #down: readonly SimNode[] = [];

  constructor({ seed, world, random, coverage, say }: SeedContext, faults: RepairCase) {
    this.coverage = coverage;
    this.#isHeld = seed % 4 === 3;
    const cluster = new SimCluster({
      seed,
      world,
      changes: SETTINGS,
      flags: this.#isHeld ? { hold_upgrade_at: OLDEST_NODE_RELEASE } : {},
    });
    this.cluster = cluster;
    this.group = new FaultyGroup(cluster, faults);
    this.#faults = faults;
    this.#say = say;
    this.#crashes = new StepCrashes(cluster, random, (event) => this.#note(event));
    this.#spread = new SpreadCheck(cluster, () => faults.outage !== undefined || this.#crashes.restartMs > 0);
    this.#operator = new Operator(cluster, (node) => this.#spread.accepted.add(stateOf(node)));
    for (const node of cluster.nodes) node.generationIntervalMs = 3_600_000;
  }

  async run(crashPlan: CrashPlan): Promise<void> {
    const { cluster, group } = this;
    await cluster.form();
    const version = this.#isHeld ? MIN_CLUSTER_VERSION : NEWEST_CLUSTER_VERSION;
    const hasVersion = ({ node }: SimNode): boolean => node?.cluster.metaState.clusterVersion === version;
    await cluster.runUntil(() => cluster.nodes.every(hasVersion), STEP_LIMIT_MS, `version ${version} is used`);
    this.#note(`cluster version ${version}`);
    await group.injectFaults();
    this.#down = group.nodesThatAre("down");
    for (const node of cluster.nodes) this.#spread.assume(node, this.#down.includes(node) ? CORRECT : stateOf(node));
    if (this.#faults.wrongness === "alike") this.#spread.accepted.add("wrong");
    this.#note("faults injected");
    this.#crashes.plan = crashPlan;
    this.#compareOften();
    for (const node of group.nodesThatAre("behind")) node.start();
    if (this.#down.length > 0) await this.#endOutage();
    await this.#recover();
    this.#crashes.plan = "no step";
    await this.#checkOutcome();
  }

  #note(event: string): void {
    this.coverage.add(event);
    this.#say(event);
  }

  #compareOften(): void {
    this.cluster.world.network.owner.after(COMPARE_EVERY_MS, "comparison", () => {
      for (const { node } of this.cluster.nodes) node?.cluster.compareSoon();
      this.#compareOften();
    });
  }

  async #endOutage(): Promise<void> {
    const { outage } = this.#faults;
    const isDead = outage === "dead" || outage === "returns briefly";
    if (outage === "returns briefly") await this.#returnBriefly();
    if (isDead) {
      await this.#recover();
      const { plan } = this.#crashes;
      this.#crashes.plan = "no step";
      await this.group.truncateLogs();
      this.#crashes.plan = plan;
    } else {
      const hasHealed = await this.#heals();
      // The cluster refuses a replacement while a repair may need the old node.
      if (outage === "replaced" && !hasHealed && this.#faults.conditions.includes("damaged")) await this.#recover();
    }
    this.#note(`node ${outage}`);
    for (const node of this.#down) {
      if (outage === "replaced") {
        node.renew({ replace: true, node: this.cluster.checks.idOf(node) });
        this.cluster.supervise(node);
        this.#spread.assume(node, undefined);
      } else if (isDead) this.#spread.assumeBehind(node);
      node.start();
    }
    this.#down = [];
  }

  async #returnBriefly(): Promise<void> {
    await this.#heals();
    const { plan } = this.#crashes;
    this.#crashes.plan = "no step";
    for (const node of this.#down) node.start();
    // It dies right after a wrong replica has been outvoted, if one is.
    const isOutvoted = ({ node }: SimNode): boolean => node?.cluster.snapshots.isReplacing(GROUP) === true;
    const isNoticed = (): boolean => this.group.nodesThatAre("wrong").some(isOutvoted);
    const { world } = this.cluster;
    await world.scheduler.runUntil(isNoticed, world.nowMs + PATIENCE_MS.short);
    for (const node of this.#down) node.kill();
    this.#crashes.plan = plan;
  }

  async #recover(): Promise<void> {
    const operator = this.#operator;
    for (let round = 0; ; round++) {
      if (this.#faults.wrongness === "stored") await operator.attempt(operator.verify(true));
      if (await this.#heals(mustHealItself(this.#faults))) return;
      if (round === DOCTOR_RUNS)
        throw new Violation(
          "the group heals, or doctor names a command that works",
          [this.#problem(), ...new Set(operator.transcript)].join("; "),
        );
      this.#note("doctor consulted");
      await operator.followDoctor();
    }
  }

  /** Returns whether the replicas that are not down recover on their own. */
  async #heals(isExpected = false): Promise<boolean> {
    const { world } = this.cluster;
    const beganMs = world.nowMs;
    const waitedMs = (): number => world.nowMs - Math.max(beganMs, this.#crashes.restartMs);
    const hasJob = (): boolean => this.cluster.nodes.some(({ node }) => node?.cluster.jobs.isRunningHere);
    while (waitedMs() < (isExpected || hasJob() ? PATIENCE_MS.long : PATIENCE_MS.short)) {
      this.#scrub();
      await this.cluster.run(POLL_MS);
      this.#spread.check();
      if (this.#problem() === undefined) return true;
    }
    return false;
  }

  /** Stands in for the scrub, which takes days. A replica forgets its damage when it is reopened. */
  #scrub(): void {
    for (const storage of this.cluster.nodes.map(storageOf)) {
      if (storage === undefined || this.#scrubbed.has(storage)) continue;
      this.#scrubbed.add(storage);
      storage.verify(new AbortController().signal).catch(() => this.#scrubbed.delete(storage));
    }
  }

  #problem(): string | undefined {
    const nodes = this.cluster.nodes.filter((node) => !this.#down.includes(node));
    if (new Set(nodes.map(stateOf)).size > 1) return `the states are ${nodes.map(stateOf).join()}`;
    const digests = new Set<string | undefined>();
    for (const node of nodes) {
      const status = statusOf(node);
      const storage = storageOf(node);
      if (status?.serves !== true || storage === undefined) return `${node.name} does not serve`;
      if (!this.#scrubbed.has(storage) || storage.damagedFiles().length > 0) return `${node.name} is damaged`;
      if (status.differs !== undefined) return `${node.name} is ${status.differs}`;
      if (status.isSuspect) return `${node.name} is suspect`;
      if (node.node?.cluster.jobs.isRunningHere) return `${node.name} has not finished its job`;
      if (!status.voters?.includes(node.node?.cluster.self ?? 0)) return `${node.name} is not a voter`;
      digests.add(storage.stateDigests.at(-1)?.digest);
    }
    return digests.size > 1 ? "the state digests differ" : undefined;
  }

  async #checkOutcome(): Promise<void> {
    const { cluster, group } = this;
    const { hasDecided, hasAcceptedLoss, transcript } = this.#operator;
    if (hasDecided && mustHealItself(this.#faults))
      throw new Violation("a correct majority needs no operator", transcript.join("; "));
    if (hasAcceptedLoss && !mayLoseRows(this.#faults))
      throw new Violation("rows with an intact copy are not lost", transcript.join("; "));
    await group.writeFile();
    const verify = async () => (await this.#operator.verify(true)).groups.flatMap(({ replicas }) => replicas);
    let verified = await verify();
    // The first call on a connection from before a power loss fails.
    if (verified.some(({ state }) => state === "unknown")) verified = await verify();
    if (verified.some(({ state }) => state !== "agrees"))
      throw new Violation("repaired replicas have equal content", JSON.stringify(verified));
    for (const node of cluster.nodes) {
      assert(node.node !== undefined, `${node.name} is running`);
      if (!(await cluster.runFor(node.node.cluster.confirmState(GROUP, 5000), STEP_LIMIT_MS)))
        throw new Violation("a repaired replica supplies backups", node.name);
      const points = (storageOf(node)?.files() ?? []).reduce((sum, file) => sum + file.points, 0);
      if (points !== group.points && !hasAcceptedLoss)
        throw new Violation("no point is lost", `${node.name} has ${points} of ${group.points}`);
    }
    this.#note(hasDecided ? "healed by a command" : "healed automatically");
    if (hasAcceptedLoss) this.#note("loss accepted");
    if (stateOf(cluster.node(0)) !== CORRECT) this.#note("wrong state prevailed, as announced");
  }
}
