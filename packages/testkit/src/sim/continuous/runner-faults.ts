import type { RunningCluster } from "@ringtide/cluster";
import { hasCode, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { PlainFaultsOptions } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";

/** Name prefix of the queries that compute each window several times, where a late write would undo a newer one. */
const OVERLAPPING = "again";
const LOOK_EVERY_MS = 8000;
const LATE_WRITE_MS = 3000;
/** Longer than a node may be silent before it loses its queries. */
const PAUSE_MS = [7000, 20_000] as const;

/** Injects faults aimed at continuous queries: one wall clock jumps, and nodes pause between a run's read and write. */
export class RunnerFaults {
  readonly #cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #options: PlainFaultsOptions;
  /** Always the same node, because the cluster would trust a majority of wrong clocks. */
  readonly #wrongClock: SimNode;
  #aheadMs = 0;
  #isOver = false;
  /** When the last pause ends. */
  #goOnAtMs = 0;

  constructor(cluster: SimCluster, random: SeededRandom, options: PlainFaultsOptions) {
    this.#cluster = cluster;
    this.#random = random;
    this.#options = options;
    this.#wrongClock = random.pick(cluster.nodes);
  }

  start(): void {
    const random = this.#random;
    this.#cluster.world.network.owner.after(random.between(0, 2 * LOOK_EVERY_MS), "fault of a runner", () => {
      if (this.#isOver) return;
      if (random.chance(0.6)) this.#setClock(Math.round(random.between(-1, 1) * random.pick([20_000, 3_600_000])));
      const runners = this.#cluster.nodes.filter(runsOverlapping);
      if (this.#cluster.world.nowMs > this.#goOnAtMs && runners.length > 0)
        this.#pauseBeforeWrite(random.pick(runners));
      this.start();
    });
  }

  stop(): void {
    this.#isOver = true;
    this.#wrongClock.machine.jumpWall(-this.#aheadMs);
  }

  /** Waits until the late writes have had their chance to do harm. */
  async end(): Promise<void> {
    await this.#cluster.run(Math.max(0, this.#goOnAtMs - this.#cluster.world.nowMs) + LATE_WRITE_MS);
  }

  #setClock(aheadMs: number): void {
    this.#options.say(`wall clock of ${this.#wrongClock.name} is wrong by ${aheadMs} ms`);
    this.#options.coverage.add("clock jump");
    this.#wrongClock.machine.jumpWall(aheadMs - this.#aheadMs);
    this.#aheadMs = aheadMs;
  }

  #pauseBeforeWrite({ node, machine: { process }, name }: SimNode): void {
    const data = node?.cluster.data;
    if (data === undefined || process === undefined || Object.hasOwn(data, "write")) return;
    const { world } = this.#cluster;
    const write = data.write.bind(data);
    data.write = async (what, request) => {
      if (!insertsInto(what, `root.${OVERLAPPING}`) || this.#isOver) return write(what, request);
      Reflect.deleteProperty(data, "write");
      this.#options.say(`${name} is paused before the write of a run`);
      this.#options.coverage.add("pause before the write of a run");
      process.pause();
      this.#goOnAtMs = world.nowMs + this.#random.between(...PAUSE_MS);
      world.network.owner.after(this.#goOnAtMs - world.nowMs, "goes on", () => process.resume());
      try {
        await sleep(process.clock, 0);
        return await write(what, request);
      } catch (error) {
        if (hasCode(error, "OUTCOME_UNKNOWN")) this.#options.coverage.add("late write refused");
        throw error;
      }
    };
  }
}

function runsOverlapping({ node }: SimNode): boolean {
  const queries = node?.cluster.metaState.continuousQueries ?? [];
  return queries.some((query) => query.node === node?.cluster.self && query.order.name.startsWith(OVERLAPPING));
}

/** A run writes a few rows as a batch, and more as blocks. */
export function insertsInto(write: Parameters<RunningCluster["data"]["write"]>[0], prefix: string): boolean {
  if (write.kind === "batch") return write.batch.devices.some((device) => device.startsWith(prefix));
  return write.kind === "blocks" && write.blocks.some(({ device }) => device.startsWith(prefix));
}
