import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Coverage } from "../coverage.ts";
import type { Nemesis } from "../faults/nemesis.ts";
import { Troubles } from "../faults/troubles.ts";
import { type PlainFaultsOptions, plainNemesis } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { TwoClusters } from "./two-clusters.ts";

const MEAN_GAP_MS = 3000;

/** Injects faults into both clusters, the network between them, and the sync clients. */
export class SyncFaults {
  readonly #clusters: TwoClusters;
  readonly #random: SeededRandom;
  readonly #coverage: Coverage;
  readonly #nemeses: readonly Nemesis[];
  readonly #troubles: Troubles;
  readonly #say: (line: string) => void;
  #isOver = false;
  #repair: () => void = () => undefined;

  constructor(clusters: TwoClusters, random: SeededRandom, options: PlainFaultsOptions) {
    this.#clusters = clusters;
    this.#random = random;
    this.#coverage = options.coverage;
    this.#say = options.say;
    this.#troubles = new Troubles(clusters.target);
    this.#nemeses = [clusters.source, clusters.target].map((cluster) =>
      plainNemesis(cluster, random.fork(), (node, how) => clusters.join(cluster, node, how), options),
    );
  }

  start(): void {
    for (const nemesis of this.#nemeses) nemesis.start();
    this.#next();
  }

  #next(): void {
    const { world } = this.#clusters;
    const gapMs = -Math.log(1 - this.#random.unit()) * MEAN_GAP_MS;
    world.network.owner.after(gapMs, "fault of sync", () => {
      if (this.#isOver) return;
      if (this.#random.chance(0.3)) this.#cutLink();
      else this.#killSender();
      this.#clusters.startSenders();
      this.#next();
    });
  }

  #killSender(): void {
    const sender = this.#random.pick(this.#clusters.senders);
    if (!sender.runs) return;
    this.#say(`the sender of ${sender.node.name} is killed`);
    this.#coverage.add("sender killed");
    sender.kill();
  }

  #cutLink(): void {
    const { source, target, world } = this.#clusters;
    this.#repair();
    const namesOf = ({ nodes }: SimCluster) => nodes.map(({ name }) => name);
    this.#say("source and target are partitioned");
    this.#coverage.add("link cut");
    this.#repair = this.#troubles.part(namesOf(source), namesOf(target));
    const { random, repair } = { random: this.#random, repair: this.#repair };
    world.network.owner.after(random.between(100, 15_000), "link is back", () => repair());
  }

  stop(): void {
    this.#isOver = true;
    this.#repair();
    for (const nemesis of this.#nemeses) {
      nemesis.stop();
      for (const [kind, count] of nemesis.counts) this.#coverage.add(`fault: ${kind}`, count);
    }
  }
}
