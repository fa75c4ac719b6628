import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Nemesis } from "../faults/nemesis.ts";
import { type PlainFaultsOptions, plainNemesis } from "../plain-cluster.ts";
import type { ExportSite } from "./export-site.ts";

const MEAN_GAP_MS = 3000;
/** Longer than a SyncTool's lease, so the other one takes over and both are active when the first resumes. */
const LONGEST_PAUSE_MS = 40_000;

/** Injects faults into the cluster, the collectors, the SyncTools and the store. */
export class ExportFaults {
  readonly #site: ExportSite;
  readonly #random: SeededRandom;
  readonly #options: PlainFaultsOptions;
  readonly #nemesis: Nemesis;
  #isOver = false;

  constructor(site: ExportSite, random: SeededRandom, options: PlainFaultsOptions) {
    this.#site = site;
    this.#random = random;
    this.#options = options;
    this.#nemesis = plainNemesis(site.cluster, random.fork(), (node, how) => site.join(node, how), options);
  }

  start(): void {
    this.#site.store.lossChance = this.#random.pick([0, 0.02, 0.1]);
    this.#nemesis.start();
    this.#next();
  }

  #next(): void {
    this.#after(-Math.log(1 - this.#random.unit()) * MEAN_GAP_MS, () => {
      if (this.#isOver) return;
      const faults = [this.#killCollector, this.#killTool, this.#pauseTool, this.#loseStore];
      const name = this.#random.pick(faults).call(this);
      if (name !== undefined) {
        this.#options.say(name);
        this.#options.coverage.add(name);
      }
      this.#after(this.#random.between(0, 3000), () => this.#site.startCollectors());
      this.#next();
    });
  }

  #killCollector(): string | undefined {
    const { machine } = this.#random.pick(this.#site.cluster.nodes);
    if (machine.beside === undefined) return undefined;
    machine.killBeside();
    return "collector killed";
  }

  #killTool(): string | undefined {
    const position = this.#random.below(2);
    const machine = this.#site.toolMachines[position];
    if (machine?.process === undefined) return undefined;
    machine.kill();
    this.#after(this.#random.between(0, 3000), () => this.#site.startTool(position));
    return "SyncTool killed";
  }

  #pauseTool(): string | undefined {
    const { process } = this.#random.pick(this.#site.toolMachines);
    if (process === undefined || process.owner.isPaused) return undefined;
    process.pause();
    this.#after(this.#random.between(100, LONGEST_PAUSE_MS), () => process.resume());
    return "SyncTool paused";
  }

  #loseStore(): string {
    const { store } = this.#site;
    store.refusal = this.#random.pick(["NET_UNREACHABLE", "DISK_FULL"] as const);
    this.#after(this.#random.between(100, 4000), () => {
      store.refusal = undefined;
    });
    return "store away";
  }

  #after(delayMs: number, act: () => void): void {
    this.#site.cluster.world.network.owner.after(delayMs, "fault of the export", act);
  }

  /** Stops injecting faults. Paused SyncTools still resume later, after another one has taken over. */
  stop(): void {
    this.#isOver = true;
    this.#site.store.lossChance = 0;
    this.#nemesis.stop();
    for (const [kind, count] of this.#nemesis.counts) this.#options.coverage.add(`fault: ${kind}`, count);
  }
}
