import type { RunningCluster, Written } from "@ringtide/cluster";
import { hasCode, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { PlainFaultsOptions } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";

/** Name prefix of the queries that repair each window several times, so that a late write would undo a newer one. */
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
        this.pauseBeforeWrite(random.pick(runners), `root.${OVERLAPPING}`);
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

  /** Pauses the node before its next write to a database, until it has lost its queries. */
  pauseBeforeWrite(node: SimNode, target: string, onPause?: () => void): void {
    const { process } = node.machine;
    const { world } = this.#cluster;
    beforeWrite(node, target, async (write) => {
      if (this.#isOver || process === undefined) return write();
      this.#options.say(`${node.name} is paused before the write of a run`);
      this.#options.coverage.add("pause before the write of a run");
      process.pause();
      onPause?.();
      const pauseMs = this.#random.between(...PAUSE_MS);
      this.#goOnAtMs = Math.max(this.#goOnAtMs, world.nowMs + pauseMs);
      world.network.owner.after(pauseMs, "goes on", () => process.resume());
      try {
        await sleep(process.clock, 0);
        return await write();
      } catch (error) {
        if (hasCode(error, "OUTCOME_UNKNOWN")) this.#options.coverage.add("late write refused");
        throw error;
      }
    });
  }
}

/** Lets `act` send the node's next write to a database, in place of whatever was waiting for another write. */
export function beforeWrite(
  { node }: SimNode,
  target: string,
  act: (write: () => Promise<Written>) => Promise<Written>,
): void {
  const data = node?.cluster.data;
  if (data === undefined) return;
  Reflect.deleteProperty(data, "write");
  const write = data.write.bind(data);
  data.write = (what, request) => {
    if (!insertsInto(what, target)) return write(what, request);
    Reflect.deleteProperty(data, "write");
    return act(() => write(what, request));
  };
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
