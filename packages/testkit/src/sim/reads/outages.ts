import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Coverage } from "../coverage.ts";
import { Troubles } from "../faults/troubles.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";

/** After a change, nodes have reconnected and heard each other's heartbeats within this time. */
export const NOTICED_MS = 5000;

type Fault = (node: SimNode, others: readonly SimNode[]) => Promise<void>;

/** Injects faults one at a time, so that it is always known which nodes can reach a majority. */
export class Outages {
  /** When a fault last began or ended. */
  changedMs = 0;
  readonly #cluster: SimCluster;
  readonly #random: SeededRandom;
  readonly #coverage: Coverage;
  readonly #say: (line: string) => void;
  readonly #troubles: Troubles;
  /** Until when each node could not reach a majority. The key `undefined` stands for all nodes at once. */
  readonly #lostUntilMs = new Map<SimNode | undefined, number>();

  constructor(cluster: SimCluster, random: SeededRandom, coverage: Coverage, say: (line: string) => void) {
    this.#cluster = cluster;
    this.#random = random;
    this.#coverage = coverage;
    this.#say = say;
    this.#troubles = new Troubles(cluster);
  }

  /** Returns the nodes that `from` can reach, always including itself. Without `from`: all nodes that respond. */
  reachedFrom(from: SimNode | undefined): readonly SimNode[] {
    const { nodes, world } = this.#cluster;
    const isCut = ({ name }: SimNode) => from !== undefined && world.network.isCut(from.name, name);
    return nodes.filter((node) => node === from || (node.state === "runs" && !node.isPaused && !isCut(node)));
  }

  /** True if `from` could not reach a majority at some time since `sinceMs`. Without `from`: if no node could. */
  lackedMajority(from: SimNode | undefined, sinceMs: number): boolean {
    return (this.#lostUntilMs.get(from) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  }

  /** Runs one fault to its end, followed by a few seconds without faults. */
  async next(): Promise<void> {
    const random = this.#random;
    const { nodes } = this.#cluster;
    const [name, fault] = random.pick<readonly [string, Fault]>([
      ["pause", (node) => this.#pause(node)],
      ["pause", (node) => this.#pause(node)],
      ["kill", (node) => this.#kill([node], random.between(200, 8000))],
      ["slow links", (node, others) => this.#slowLinks(node, others)],
      ["isolated node", (node, others) => this.#isolate(node, others, random.between(2000, 10_000))],
      ["majority lost", (node, others) => this.#loseMajority(node, others)],
    ]);
    const victim = random.pick(nodes);
    this.#say(`${name}: ${victim.name}`);
    this.#coverage.add(name);
    const others = nodes.filter((node) => node !== victim);
    await fault(victim, others);
    await this.#hold(random.between(2500, 5000));
  }

  /** Records which nodes can reach a majority now, and keeps this state for a while. */
  async #hold(forMs: number): Promise<void> {
    const { nodes, world } = this.#cluster;
    const hasMajority = (node: SimNode) => this.reachedFrom(node).length * 2 > nodes.length;
    const lost: (SimNode | undefined)[] = nodes.filter((node) => !hasMajority(node));
    if (!this.reachedFrom(undefined).some(hasMajority)) lost.push(undefined);
    this.changedMs = world.nowMs;
    for (const node of lost) this.#lostUntilMs.set(node, world.nowMs + forMs);
    await this.#cluster.run(forMs);
  }

  async #pause(node: SimNode): Promise<void> {
    node.pause();
    await this.#hold(this.#random.between(300, 8000));
    node.resume();
  }

  async #kill(nodes: readonly SimNode[], forMs: number): Promise<void> {
    for (const node of nodes) node.kill();
    await this.#hold(forMs);
    for (const node of nodes) node.start();
  }

  async #slowLinks(node: SimNode, others: readonly SimNode[]): Promise<void> {
    const extraMs = this.#random.between(100, 1500);
    const undos = others.map(({ name }) => this.#troubles.delay(name, node.name, extraMs));
    await this.#hold(this.#random.between(2000, 8000));
    for (const undo of undos) undo();
  }

  async #isolate(node: SimNode, others: readonly SimNode[], forMs: number): Promise<void> {
    const names = others.map(({ name }) => name);
    const undo = this.#troubles.part([node.name], names);
    await this.#hold(forMs);
    undo();
  }

  /** Makes one node miss writes, then kills the majority. Of five nodes, two remain and can reach each other. */
  async #loseMajority(behind: SimNode, others: readonly SimNode[]): Promise<void> {
    const current = this.#random.pick(others);
    const killed = others.filter((node) => node !== current);
    await this.#isolate(behind, others, this.#random.between(2000, 4000));
    const undo = others.length > 2 ? undefined : this.#troubles.part([behind.name], [current.name]);
    await this.#kill(killed, NOTICED_MS + this.#random.between(2000, 4000));
    undo?.();
  }
}
