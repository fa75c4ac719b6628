import { sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { PlainFaultsOptions } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";

const LOOK_EVERY_MS = 8000;
/** Longer than a node may be silent before it loses its queries. */
const PAUSE_MS = [7000, 14_000] as const;

/** Faults that aim at continuous queries: one wall clock jumps, and nodes pause between the read and the write of a run. */
export class RunnerFaults {
  readonly #cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #options: PlainFaultsOptions;
  /** Always the same, because a majority of wrong clocks is believed. */
  readonly #wrongClock: SimNode;
  #aheadMs = 0;
  #isOver = false;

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
      if (random.chance(0.5)) this.#pauseBeforeWrite(random.pick(this.#cluster.nodes));
      this.start();
    });
  }

  stop(): void {
    this.#isOver = true;
    this.#wrongClock.machine.jumpWall(-this.#aheadMs);
  }

  #setClock(aheadMs: number): void {
    this.#options.say(`wall clock of ${this.#wrongClock.name} is wrong by ${aheadMs} ms`);
    this.#options.coverage.add("clock jump");
    this.#wrongClock.machine.jumpWall(aheadMs - this.#aheadMs);
    this.#aheadMs = aheadMs;
  }

  /** Runs write blocks, and the clients of this simulation write rows. */
  #pauseBeforeWrite({ node, machine: { process }, name }: SimNode): void {
    const data = node?.cluster.data;
    if (data === undefined || process === undefined || Object.hasOwn(data, "write")) return;
    const write = data.write.bind(data);
    data.write = async (what, request) => {
      if (what.kind !== "blocks" || this.#isOver) return write(what, request);
      Reflect.deleteProperty(data, "write");
      this.#options.say(`${name} is paused before the write of a run`);
      this.#options.coverage.add("pause before the write of a run");
      process.pause();
      this.#cluster.world.network.owner.after(this.#random.between(...PAUSE_MS), "goes on", () => process.resume());
      await sleep(process.clock, 0);
      return write(what, request);
    };
  }
}
