import type { Address } from "@ringtide/common";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { Cluster } from "./cluster.ts";
import { LogReader } from "./leaders.ts";
import type { NodeProcess } from "./node-process.ts";

type Settings = Readonly<Record<string, string>>;

/** Nodes with failpoints whose HTTP and MQTT ports are open. */
export class ProtocolCluster {
  readonly cluster: Cluster;
  /** The process that last reported that it has started, for each node. */
  readonly #started = new Map<NodeProcess, number>();

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  static async start(settings: Settings, ofNode2: Settings = {}): Promise<ProtocolCluster> {
    const settingsOf = { 1: await ownPorts(), 2: { ...(await ownPorts()), ...ofNode2 }, 3: await ownPorts() };
    const cluster = await Cluster.create({ program: "failpoints", settings, settingsOf });
    const started = new ProtocolCluster(cluster);
    try {
      await started.start(cluster.nodes);
      await cluster.ready();
      return started;
    } catch (error) {
      await cluster.end();
      throw error;
    }
  }

  /** Starts nodes, and waits until each has logged that it has started. */
  async start(nodes: readonly NodeProcess[], joins = false): Promise<void> {
    const starting = nodes.map(async (node) => {
      node.startWith({ joins });
      const log = new LogReader(node);
      log.newLines(); // from earlier processes
      await eventually(`node ${node.number} has started`, async () => {
        if (!node.isRunning) throw new Error(`node ${node.number} has ended:\n${node.logTail()}`);
        return log.newLines().some((line) => line.includes('"message":"node started"'));
      });
      this.#started.set(node, node.pid);
    });
    await Promise.all(starting);
  }

  async add(): Promise<NodeProcess> {
    const node = await this.cluster.add(await ownPorts());
    await this.start([node], true);
    return node;
  }

  /** The nodes that may get requests, as a load balancer would list them. */
  get serving(): readonly NodeProcess[] {
    return this.cluster.nodes.filter((node) => node.isRunning && this.#started.get(node) === node.pid);
  }
}

export async function ownPorts(): Promise<Settings> {
  return { rpc_port: "0", http_port: String(await freePort()), mqtt_port: String(await freePort()) };
}

export function requiresTls(node: NodeProcess): boolean {
  return node.spec.flags["tls"] === "required";
}

export function httpUrlOf(node: NodeProcess): string {
  const { flags } = node.spec;
  return `${requiresTls(node) ? "https" : "http"}://${flags["cluster_rpc_ip"]}:${flags["http_port"]}`;
}

export function mqttAddressOf({ spec: { flags } }: NodeProcess): Address {
  return { host: flags["cluster_rpc_ip"] ?? "", port: Number(flags["mqtt_port"]) };
}
