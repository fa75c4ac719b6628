import { type NamedCommand, type OperatorCommandName, type OperatorResponse, operate } from "@ringtide/client";
import type { RunningCluster } from "@ringtide/cluster";
import { assert, type NodeId, parseAddress } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { RECOVERY_LIMIT_MS } from "../plain-cluster.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { clientAddress } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { Writers } from "./writers.ts";

const SHAPES = [
  { nodes: 3, replicas: 3, lost: 2 },
  { nodes: 4, replicas: 3, lost: 2 },
  { nodes: 5, replicas: 3, lost: 3 },
  { nodes: 5, replicas: 5, lost: 3 },
  // The meta group keeps its majority.
  { nodes: 5, replicas: 2, lost: 2 },
] as const;
const OUTAGES = ["power loss", "partition", "pause"] as const;
/** A node that returns without a restart learns of the fence only when it has reconnected to a survivor. */
const RECONNECT_MS = 3000;
const RETURN_MS = 8000;

/** Loses a majority, forces a quorum, and brings the lost nodes back while clients write at every node. */
export async function runFence(context: SeedContext): Promise<number> {
  const run = new FenceRun(context);
  await run.run();
  return run.writers.acknowledged.length;
}

function running({ node, name, failure }: SimNode): RunningCluster {
  assert(node !== undefined, `${name} is not running: ${failure?.message}`);
  return node.cluster;
}

function namesOf(nodes: readonly SimNode[]): string[] {
  return nodes.map(({ name }) => name);
}

class FenceRun {
  readonly cluster: SimCluster;
  readonly coverage: Coverage;
  readonly writers: Writers;
  readonly #random: SeededRandom;
  readonly #say: (line: string) => void;
  readonly #lost: readonly SimNode[];
  readonly #survivors: readonly SimNode[];
  readonly #contacted: SimNode;
  /** A survivor that holds back the cluster version. */
  readonly #older: SimNode | undefined;
  readonly #outage: (typeof OUTAGES)[number];

  constructor({ seed, world, random, coverage, say }: SeedContext) {
    this.coverage = coverage;
    const { nodes, replicas, lost } = random.pick(SHAPES);
    this.cluster = new SimCluster({ seed, world, nodes, flags: { default_replica_num: String(replicas) } });
    this.writers = new Writers(this.cluster, "no write acknowledged after the force is missing");
    this.#random = random;
    this.#say = say;
    const chosen = new Set<SimNode>();
    while (chosen.size < lost) chosen.add(random.pick(this.cluster.nodes));
    this.#lost = [...chosen];
    this.#survivors = this.cluster.nodes.filter((node) => !chosen.has(node));
    this.#contacted = random.pick(this.#survivors);
    this.#outage = random.pick(OUTAGES);
    this.#older = random.chance(0.4) ? random.pick(this.#survivors) : undefined;
  }

  async run(): Promise<void> {
    const { cluster, writers } = this;
    await this.#form();
    const lostIds = this.#lost.map((node) => running(node).self);
    for (const node of cluster.nodes) writers.start(node);
    await cluster.run(this.#random.between(0, 1000));
    this.#loseNodes();
    await cluster.run(this.#random.between(0, 5000));
    await this.#force(lostIds);
    const forcedMs = cluster.world.nowMs;
    if (this.#random.chance(0.5)) {
      this.#note("survivors lost power");
      if (this.#older !== undefined) this.#older.startsPreviousRelease = true;
      await this.#restart(this.#survivors);
    }
    await cluster.run(this.#random.between(0, 3000));
    const fencedMs = cluster.world.nowMs + (this.#outage === "power loss" ? 0 : RECONNECT_MS);
    await this.#returnNodes();
    await writers.stop();
    const requireRows = async (): Promise<void> => {
      const rows = writers.acknowledged.filter(
        ({ node, sentMs }) => sentMs >= (this.#lost.includes(node) ? fencedMs : forcedMs),
      );
      for (const node of this.#survivors) await writers.requireRows(node, rows);
    };
    await requireRows();
    this.#requireStopped();
    if (this.#older !== undefined) await this.#restart([this.#older]);
    await writers.writeEveryDevice(this.#contacted);
    await (this.#random.chance(0.7) ? this.#remove(lostIds) : this.#replace(lostIds));
    await requireRows();
  }

  #note(event: string): void {
    this.coverage.add(event);
    this.#say(event);
  }

  async #form(): Promise<void> {
    const { cluster } = this;
    if (this.#older !== undefined) {
      this.#older.startsPreviousRelease = true;
      this.#note("older cluster version");
    }
    await cluster.form();
    await this.writers.writeEveryDevice(this.#contacted);
    if (!this.#random.chance(0.3)) return;
    const { coordinator, metaState } = running(this.#contacted);
    await cluster.runFor(coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 }), RECOVERY_LIMIT_MS);
    const haveSplit = (): boolean => metaState.table.groups.every(({ epoch }) => epoch !== undefined);
    await cluster.runUntil(haveSplit, RECOVERY_LIMIT_MS, "the groups split");
    // Losing the majority during a split is a documented limit of force-quorum.
    await cluster.run(2000);
    this.#note("groups split");
  }

  #loseNodes(): void {
    this.#note(this.#outage);
    if (this.#outage === "partition")
      this.cluster.world.network.partition(namesOf(this.#lost), namesOf(this.#survivors));
    else if (this.#outage === "pause") for (const node of this.#lost) node.pause();
    else for (const node of this.#lost) node.losePower();
  }

  #operate<Name extends OperatorCommandName>(command: NamedCommand<Name>): Promise<OperatorResponse<Name>> {
    const { net } = this.cluster.addClientProcess();
    const address = parseAddress(clientAddress(this.#contacted.name));
    return this.cluster.runFor(operate(address, command, { net }), RECOVERY_LIMIT_MS);
  }

  async #force(lost: readonly NodeId[]): Promise<void> {
    const isNamed = this.#random.chance(0.5);
    this.#note(isNamed ? "forced with --lost" : "forced without --lost");
    // Without names, the command finds a lost node only after the leaders of its groups have stepped down.
    if (!isNamed) await this.cluster.run(4000);
    this.cluster.checks.expectForcedQuorum(this.#lost);
    const command = { do: "forceQuorum", ...(isNamed && { lost }) } as const;
    const { withoutSurvivor = [] } = await this.#operate({ ...command, isTrial: true });
    const acceptsLoss = withoutSurvivor.length > 0;
    await this.#operate({ ...command, isTrial: false, acceptsLoss });
    if (acceptsLoss) this.#note("group recreated");
  }

  async #restart(nodes: readonly SimNode[]): Promise<void> {
    for (const node of nodes) node.losePower();
    for (const node of nodes) node.start();
    const allRun = (): boolean => nodes.every(({ state }) => state === "runs");
    await this.cluster.runUntil(allRun, RECOVERY_LIMIT_MS, "the survivors start");
  }

  /** The lost nodes reach only one survivor, which must be enough. */
  async #returnNodes(): Promise<void> {
    const reached = this.#random.pick(this.#survivors);
    this.#note(reached === this.#contacted ? "returned to the contacted node" : "returned to another survivor");
    const others = this.#survivors.filter((node) => node !== reached);
    this.cluster.world.network.partition(namesOf(this.#lost), namesOf(others));
    this.#connectLostTo(reached);
    for (const node of this.#lost) {
      if (this.#outage === "power loss") node.start();
      else node.resume();
    }
    await this.cluster.run(RETURN_MS);
    for (const node of others) this.#connectLostTo(node);
  }

  #connectLostTo(survivor: SimNode): void {
    const { network } = this.cluster.world;
    for (const { name } of this.#lost) {
      network.heal(name, survivor.name);
      network.heal(survivor.name, name);
    }
  }

  #requireStopped(): void {
    for (const { name, state, failure } of this.#lost)
      if (failure?.code !== "NODE_REMOVED" || !failure.message.includes("force-quorum"))
        throw new Violation("a fenced node stops and says why", `${name}: ${state}, ${failure?.message ?? "no error"}`);
  }

  async #remove(lost: readonly NodeId[]): Promise<void> {
    this.#note("lost nodes removed");
    const { replicas } = running(this.#contacted).metaState.plan;
    await this.#operate({ do: "replicas", replicas: Math.min(replicas, this.#survivors.length) });
    for (const node of lost) {
      await this.#operate({ do: "remove", node });
      await this.#untilGone(node);
    }
  }

  async #replace(lost: readonly NodeId[]): Promise<void> {
    this.#note("lost nodes replaced");
    for (const node of this.#lost) {
      node.renew({ replace: true });
      node.start();
    }
    for (const node of lost) await this.#untilGone(node);
  }

  #untilGone(node: NodeId): Promise<void> {
    const cluster = running(this.#contacted);
    return this.cluster.runUntil(() => cluster.isRemoved(node), RECOVERY_LIMIT_MS, `node ${node} leaves`);
  }
}
