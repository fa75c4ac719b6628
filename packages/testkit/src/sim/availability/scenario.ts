import type { RunningCluster } from "@ringtide/cluster";
import { type GroupNumber, slotOf } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { RECOVERY_LIMIT_MS, untilNewestVersion } from "../plain-cluster.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { clientAddress } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { Callers } from "./callers.ts";
import { Elections } from "./elections.ts";
import { endFaults, LASTING_FAULTS, type LastingFault, VPN_MTU_BYTES } from "./faults.ts";
import { HealthChecks } from "./health-checks.ts";
import { checkLatency, checkLeadersKnown, checkLeadersStay, checkStalls, type Period } from "./service-checks.ts";

const FAULT_MS = 120_000;
/** By this time after the start of a fault, leaders and latency must have settled. */
const SETTLED_MS = 20_000;
/** Longer than the time for which a recovered node gets no leaderships back. */
const AFTER_FAULT_MS = 45_000;
/** The winner of an election may be slow, or have to hand over. */
const SECOND_FAULT_STALL_MS = 7000;
/** Longer than quiesce_after_ms. */
const IDLE_MS = 7000;
/** The mean pauses between two rounds of calls. Calls take most of the simulation's time, so most pauses are long. */
const PAUSE_MS = { short: 400, medium: 1500, long: 8000 };

/** Holds one fault while callers use every node. */
export async function runAvailability(context: SeedContext): Promise<number> {
  await new AvailabilityRun(context).run();
  return context.coverage.get("call");
}

class AvailabilityRun {
  readonly cluster: SimCluster;
  readonly coverage: Coverage;
  readonly #random: SeededRandom;
  readonly #say: (line: string) => void;
  readonly #elections: Elections;
  readonly #health: HealthChecks;
  readonly #replicas: number;
  readonly #fault: LastingFault;
  readonly #victim: SimNode;
  readonly #other: SimNode;

  constructor({ seed, world, random, coverage, say, describe }: SeedContext) {
    this.coverage = coverage;
    const nodes = random.pick([3, 3, 3, 4, 4, 4, 5, 5, 6, 7, 8, 9]);
    const replicas = nodes >= 5 && random.chance(0.3) ? 5 : 3;
    const sites = 1 + random.below(3);
    const faults = Object.entries(LASTING_FAULTS);
    const [name, fault] = faults[seed % faults.length] as [string, LastingFault];
    this.cluster = new SimCluster({
      seed,
      world,
      nodes,
      changes: {},
      flags: { default_replica_num: String(random.chance(0.2) ? 1 : replicas) },
      location: (position) => `site${random.below(sites)}/rack${position}`,
    });
    this.#random = random;
    this.#say = say;
    this.#elections = new Elections(this.cluster);
    this.#health = new HealthChecks(this.cluster, this.coverage);
    this.#replicas = replicas;
    this.#fault = fault;
    // The first node usually leads the meta group.
    this.#victim = random.chance(0.3) ? this.cluster.node(0) : random.pick(this.cluster.nodes);
    this.#other = random.pick(this.cluster.nodes.filter((node) => node !== this.#victim));
    const place = fault.affects === "link" ? `${this.#victim.name} and ${this.#other.name}` : this.#victim.name;
    describe(`${name} at ${place}, ${nodes} nodes, ${replicas} replicas`);
    this.coverage.add(name);
    this.coverage.add(`${nodes} nodes`);
  }

  async run(): Promise<void> {
    const { cluster } = this;
    await this.#form();
    const callers = await this.#connect();
    const usual = await this.#call(callers, 3000, PAUSE_MS.short);
    checkLeadersKnown(cluster.nodes.map(runningOn));
    await this.#holdFault(callers, usual);
    if (this.#random.chance(0.5)) await this.#loseTolerableNodes(callers);
    else await this.#recover(callers);
    await this.#untilHealthy();
    const { session } = await cluster.runFor(cluster.connect(), RECOVERY_LIMIT_MS);
    await cluster.runFor(callers.checkRows(session), RECOVERY_LIMIT_MS);
    for (const { calls } of callers.all) this.coverage.add("call", calls.length);
  }

  /** Forms the cluster, and waits until its replicas and leaders have moved to match the locations. */
  async #form(): Promise<void> {
    const { cluster } = this;
    await cluster.form();
    await untilNewestVersion(cluster, RECOVERY_LIMIT_MS);
    const { metaState } = runningOn(this.#victim);
    if (metaState.plan.replicas !== this.#replicas) {
      await this.#health.operate(this.#other, { do: "replicas", replicas: this.#replicas });
      this.coverage.add("replication factor raised");
    }
    await this.#untilHealthy();
    let index = 0;
    while (index !== metaState.appliedIndex) {
      index = metaState.appliedIndex;
      await cluster.run(IDLE_MS);
    }
    this.#health.checkPlacement(this.#victim, this.#replicas);
  }

  async #untilHealthy(): Promise<void> {
    const { cluster } = this;
    const limitMs = cluster.world.nowMs + RECOVERY_LIMIT_MS;
    await cluster.runUntil(
      () => cluster.nodes.every(({ state }) => state === "runs"),
      RECOVERY_LIMIT_MS,
      "nodes start",
    );
    for (;;) {
      const { findings, tolerableFailures } = await this.#health.check(this.#random.pick(cluster.nodes));
      if (findings.length === 0 && tolerableFailures === (this.#replicas - 1) / 2) return;
      if (cluster.world.nowMs > limitMs)
        throw new Violation(
          "all is well again after the faults",
          `doctor reports [${findings.join(", ")}], and that ${tolerableFailures} nodes may fail`,
        );
    }
  }

  get #workingNodes(): readonly SimNode[] {
    return this.cluster.nodes.filter((node) => this.#fault.affects !== "node" || node !== this.#victim);
  }

  /** `doctor` must name a broken link or a slow node if there is one, and only then. */
  async #diagnose(callers: Callers): Promise<number> {
    const { findings, tolerableFailures } = await this.#health.check(
      this.#random.pick(this.#workingNodes),
      callers.all,
    );
    const { affects, sparesHeartbeats = false } = this.#fault;
    const isRight =
      findings.includes("link-broken") === (affects === "link" || sparesHeartbeats) &&
      findings.includes("node-slow") === (affects === "speed");
    if (!isRight) throw new Violation("doctor names the fault", `it reports [${findings.join(", ")}]`);
    return tolerableFailures;
  }

  /** Takes `doctor` at its word: during the fault, as many further nodes lose power as it allows. */
  async #loseTolerableNodes(callers: Callers): Promise<void> {
    const failures = await this.#diagnose(callers);
    for (let lost = 0; lost < failures; lost++) {
      const node = this.#random.pick(this.#workingNodes.filter(({ state }) => state === "runs"));
      this.#say(`${node.name} loses power`);
      node.losePower();
    }
    if (failures > 0) {
      this.coverage.add("tolerable nodes lost");
      const period = await this.#call(callers, 2 * SECOND_FAULT_STALL_MS, PAUSE_MS.medium);
      const left = this.#workingNodes.filter(({ state }) => state === "runs");
      const served = callers.all.filter(({ node }) => node === undefined || left.includes(node));
      checkStalls(served, period, SECOND_FAULT_STALL_MS, this.#elections);
    }
    endFaults(this.cluster);
  }

  async #connect(): Promise<Callers> {
    const { cluster } = this;
    const victim = runningOn(this.#victim);
    const devices = deviceOfEachGroup(victim);
    const callers = new Callers(cluster, [...devices.values()]);
    if (this.#fault.sparesHeartbeats) callers.eventTextBytes = 2 * VPN_MTU_BYTES;
    // Events cross the fault: the victim writes to a group that it follows, and all others to one that it leads.
    const deviceWhereVictimIs = (role: string): string => {
      const [, device] =
        [...devices].find(([group]) => victim.replica(group)?.raft.status().role === role) ??
        this.#random.pick([...devices]);
      return device;
    };
    for (const { name } of [this.#victim, this.#other]) {
      const connecting = cluster.connect({ addresses: [clientAddress(name)] });
      callers.addLibrary(await cluster.runFor(connecting, RECOVERY_LIMIT_MS), deviceWhereVictimIs("leader"));
    }
    // The library creates the series.
    await this.#call(callers, 500, PAUSE_MS.short);
    await cluster.runFor(victim.data.flush(), RECOVERY_LIMIT_MS);
    for (const node of cluster.nodes)
      callers.addPinned(node, deviceWhereVictimIs(node === this.#victim ? "follower" : "leader"));
    return callers;
  }

  /** Starts rounds of calls for `forMs`. */
  async #call(callers: Callers, forMs: number, pauseMs: number): Promise<Period> {
    const { world } = this.cluster;
    const startMs = world.nowMs;
    while (world.nowMs < startMs + forMs) {
      for (const caller of callers.all) caller.start();
      await this.cluster.run(pauseMs * this.#random.between(0.5, 1.5));
    }
    return { startMs, endMs: world.nowMs };
  }

  async #holdFault(callers: Callers, usual: Period): Promise<void> {
    const { cluster } = this;
    const { affects, stallMs, begin } = this.#fault;
    if (this.#random.chance(0.25)) {
      await cluster.run(IDLE_MS);
      this.coverage.add("fault in an idle cluster");
    } else {
      // The fault begins while calls are in flight.
      for (const caller of callers.all) caller.start();
      await cluster.run(this.#random.between(0.1, 5));
    }
    const startMs = cluster.world.nowMs;
    this.#say("the fault begins");
    begin({ cluster, random: this.#random, victim: this.#victim, other: this.#other });
    await this.#call(callers, 3000, PAUSE_MS.short);
    await this.#call(callers, SETTLED_MS - 3000, PAUSE_MS.medium);
    const settled = await this.#call(callers, 3000, PAUSE_MS.short);
    await this.#health.check(this.#random.pick(this.#workingNodes), callers.all);
    const late = await this.#call(callers, startMs + FAULT_MS - settled.endMs, PAUSE_MS.long);

    const served = callers.all.filter(({ node }) => affects !== "node" || node !== this.#victim);
    const longestMs = checkStalls(served, { startMs, endMs: late.endMs }, stallMs, this.#elections);
    this.coverage.add(`longest stall of a seed below ${Math.floor(longestMs / 1000) + 1} s`);
    if (affects !== "all") {
      const fast = served.filter(({ node }) => affects !== "speed" || (node !== undefined && node !== this.#victim));
      checkLatency(fast, usual, settled);
      checkLatency(fast, usual, late);
    }
    const faulty = affects === "link" ? [this.#victim.name, this.#other.name] : [this.#victim.name];
    if (affects === "node" && this.#fault.sparesHeartbeats) {
      // The first node to notice sees only its own link broken. It may hand over, and then gets its groups back once.
      checkLeadersStay(this.#elections, startMs + AFTER_FAULT_MS, []);
    } else {
      checkLeadersStay(this.#elections, startMs, affects === "all" ? [] : faulty);
      checkLeadersStay(this.#elections, settled.startMs, []);
    }
    await this.#diagnose(callers);
  }

  /** The return of a node or a link must not disturb the callers at the other nodes either. */
  async #recover(callers: Callers): Promise<void> {
    this.#say("the fault ends");
    endFaults(this.cluster);
    const period = await this.#call(callers, AFTER_FAULT_MS, 2 * PAUSE_MS.medium);
    const served = callers.all.filter(({ node }) => node !== this.#victim);
    checkStalls(served, period, this.#fault.stallMs, this.#elections);
  }
}

function runningOn({ node, name }: SimNode): RunningCluster {
  if (node === undefined) throw new Error(`${name} is not running`);
  return node.cluster;
}

export function deviceOfEachGroup({
  metaState: { table, formation },
}: RunningCluster): ReadonlyMap<GroupNumber, string> {
  const devices = new Map<GroupNumber, string>();
  for (let number = 0; devices.size < table.groups.length; number++) {
    const device = `root.plant.d${number}`;
    devices.set(table.groupOfSlot(slotOf(device, formation.slotStrategy)), device);
  }
  return devices;
}
