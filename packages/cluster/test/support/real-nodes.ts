import { ClusterNode, type ClusterOptions, type NodeAddresses } from "@ringtide/cluster";
import { createInlineCompute, nullLogger } from "@ringtide/common";
import { createDisk, createMetrics, openLevelKv, systemClock, systemRandom } from "@ringtide/common/node";
import { createNet } from "@ringtide/rpc";
import { freePorts } from "@ringtide/testkit/testing";
import { onTestFinished } from "vitest";
import { nodeOptions } from "./nodes.ts";
import { temporaryDirectory } from "./temporary-directory.ts";

/** The meta port and the data port each need the next port too. */
const PORTS_PER_NODE = 5;

function realPorts(): ClusterOptions["ports"] {
  const [clock, logger, metrics, disk] = [systemClock, nullLogger, createMetrics(), createDisk()];
  const net = createNet({ logger, metrics, clock });
  const compute = createInlineCompute({ disk, clock });
  return { clock, random: systemRandom, disk, openKv: openLevelKv, net, compute, logger, metrics };
}

/** Nodes 1 to n in this process, with real clocks, sockets, files and LevelDB. They are closed when the test ends. */
export class RealNodes {
  readonly running = new Map<number, ClusterNode>();
  readonly #directory = temporaryDirectory();
  readonly #seeds: readonly NodeAddresses[];
  readonly #changes: Partial<ClusterOptions>;

  private constructor(seeds: readonly NodeAddresses[], changes: Partial<ClusterOptions>) {
    this.#seeds = seeds;
    this.#changes = changes;
    onTestFinished(async () => {
      await this.stop(...this.running.keys());
      this.#directory.remove();
    });
  }

  static async form(count: number, changes: Partial<ClusterOptions> = {}): Promise<RealNodes> {
    const first = await freePorts(count * PORTS_PER_NODE);
    const seeds = Array.from({ length: count }, (_, i) => {
      const port = first + i * PORTS_PER_NODE;
      return { host: "127.0.0.1", metaPort: port, dataPort: port + 2, clientPort: port + 4 };
    });
    const nodes = new RealNodes(seeds, changes);
    await Promise.all(seeds.map((_, i) => nodes.start(i + 1)));
    return nodes;
  }

  async start(id: number): Promise<ClusterNode> {
    const addresses = this.#seeds[id - 1] as NodeAddresses;
    const options = { ...nodeOptions(realPorts(), this.directory(id), addresses, this.#seeds), ...this.#changes };
    const node = await ClusterNode.start(options, new AbortController().signal);
    this.running.set(id, node);
    return node;
  }

  async stop(...ids: readonly number[]): Promise<void> {
    const nodes = ids.map((id) => this.node(id));
    for (const id of ids) this.running.delete(id);
    await Promise.all(nodes.map((node) => node.close()));
  }

  node(id: number): ClusterNode {
    const node = this.running.get(id);
    if (node === undefined) throw new Error(`node ${id} does not run`);
    return node;
  }

  /** The data directory of a node. */
  directory(id: number): string {
    return `${this.#directory.path}/node-${id}`;
  }
}
