import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addressOf } from "@ringtide/cli";
import { fetchStatus, type StatusReport } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { caughtUp, statusOf } from "../../support/cluster.ts";
import { portsFor } from "../../support/ports.ts";
import { asSetup } from "../../support/run/setup-time.ts";
import { atExit } from "./at-exit.ts";
import { directNetwork, type Network } from "./network.ts";
import { createNodes, NodeProcess, type Program, placeNode } from "./node-process.ts";

export interface ClusterOptions {
  readonly program: Program;
  readonly nodes?: number;
  /** Configuration keys of all nodes that differ from the defaults. */
  readonly settings?: Readonly<Record<string, string>>;
  /** Overrides for individual nodes, by node number. */
  readonly settingsOf?: Readonly<Record<number, Readonly<Record<string, string>>>>;
  readonly network?: Network;
  /** A directory that the caller removes. Default: a temporary one, which is removed with the cluster. */
  readonly directory?: string;
}

const READY_MS = 60_000;
const REVIVALS = 3;

/** Several `NodeProcess`es and their network. `end` stops them and removes everything that they created. */
export class Cluster {
  readonly #nodes: NodeProcess[];
  readonly directory: string;
  readonly #network: Network;
  readonly #removeFiles: () => void;
  readonly #settled: () => void;

  private constructor(nodes: readonly NodeProcess[], directory: string, network: Network, removeFiles: () => void) {
    this.#nodes = [...nodes];
    this.directory = directory;
    this.#network = network;
    this.#removeFiles = removeFiles;
    this.#settled = atExit(removeFiles);
  }

  /** Chooses ports and directories. Starts nothing. */
  static async create(options: ClusterOptions): Promise<Cluster> {
    const { program, settings = {}, settingsOf = {}, network = directNetwork } = options;
    const ports = await portsFor(options.nodes ?? 3);
    const directory = options.directory ?? mkdtempSync(join(tmpdir(), "ringtide-robust-"));
    const removeFiles = (): void => {
      if (options.directory === undefined) rmSync(directory, { recursive: true, force: true });
    };
    try {
      await network.open(ports);
    } catch (error) {
      await network.close();
      removeFiles();
      throw error;
    }
    const nodes = createNodes({
      program,
      directory,
      ports,
      network,
      settings: (_, number) => ({ default_replica_num: String(ports.length), ...settings, ...settingsOf[number] }),
    });
    return new Cluster(nodes, directory, network, removeFiles);
  }

  /** Starts a cluster and waits until it serves. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = await Cluster.create(options);
    try {
      for (const node of cluster.nodes) node.start();
      await asSetup(() => cluster.ready());
      return cluster;
    } catch (error) {
      await cluster.end();
      throw error;
    }
  }

  get nodes(): readonly NodeProcess[] {
    return this.#nodes;
  }

  /** Prepares a further node with the settings of the first. Start it with `joins`. */
  async add(settings: Readonly<Record<string, string>> = {}): Promise<NodeProcess> {
    const [ports] = await portsFor(1);
    if (ports === undefined || this.#network.add === undefined) throw new Error("no node can be added to this cluster");
    await this.#network.add();
    const { spec } = this.node(1);
    const number = this.#nodes.length + 1;
    const place = placeNode(`${this.directory}/node-${number}`, this.#network.hostOf(number), ports, settings);
    const command = this.#network.commandOf(number);
    const node = new NodeProcess({ ...spec, ...place, number, command, flags: { ...spec.flags, ...place.flags } });
    this.#nodes.push(node);
    return node;
  }

  get addresses(): string[] {
    return this.nodes.map((node) => node.rpc);
  }

  node(number: number): NodeProcess {
    const found = this.nodes[number - 1];
    if (found === undefined) throw new Error(`there is no node ${number}`);
    return found;
  }

  /** Returns the status from the first node that responds. */
  status(): Promise<StatusReport> {
    return statusOf(this.nodes.filter((node) => node.isRunning).map((node) => node.rpc));
  }

  /** Waits until the given nodes (default: all) serve. Fails immediately if one of their processes has exited. */
  async ready(nodes: readonly NodeProcess[] = this.nodes): Promise<void> {
    let problem = "";
    for (const node of nodes) {
      await eventually(
        "node serves",
        async () => {
          const ended = nodes.find((each) => !each.isRunning);
          if (ended !== undefined) throw new Error(`node ${ended.number} has ended:\n${ended.logTail()}`);
          problem = await problemOf(node);
          return problem === "";
        },
        { limitMs: READY_MS },
      ).catch((error: unknown) => {
        throw new Error(`node ${node.number}: ${problem}; ${String(error)}\n${node.logTail()}`);
      });
    }
  }

  /** Restarts every node that has exited or exits meanwhile, and waits until all nodes serve. */
  async revive(): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      for (const node of this.nodes) if (!node.isRunning) node.start();
      try {
        await this.ready();
        return;
      } catch (error) {
        const hasEnded = this.nodes.some((node) => !node.isRunning);
        if (!hasEnded || attempt === REVIVALS) throw error;
      }
    }
  }

  /** Restarts a node, and waits until it serves and has caught up. */
  async restart(node: NodeProcess): Promise<void> {
    node.start();
    await this.ready([node]);
    await this.caughtUp();
  }

  caughtUp(timeoutMs = READY_MS): Promise<void> {
    return caughtUp(this.addresses, timeoutMs);
  }

  /** Waits until no node reports a full disk. A node keeps reporting one for a few seconds after a failed write. */
  haveRoom(): Promise<void> {
    return eventually(
      "all nodes have room",
      async () => {
        const { nodes } = await this.status();
        return nodes.every(({ diskLevel }) => diskLevel === 0);
      },
      { limitMs: READY_MS },
    );
  }

  /** Names of the groups that a node leads, data groups first. */
  async groupsLedBy(node: number): Promise<string[]> {
    const { groups } = await this.status();
    return groups
      .filter((group) => group.leader === node)
      .map((group) => group.group)
      .sort();
  }

  /** The hit count of each failpoint, summed over all nodes. */
  hits(): ReadonlyMap<string, number> {
    const hits = new Map<string, number>();
    for (const node of this.nodes)
      for (const [name, count] of node.hits()) hits.set(name, (hits.get(name) ?? 0) + count);
    return hits;
  }

  /** Kills every process by its pid, and removes the network and the directory. */
  async end(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    await this.#network.close();
    this.#removeFiles();
    this.#settled();
  }
}

/** Returns why a node does not serve, or an empty string if it does. */
async function problemOf(node: NodeProcess): Promise<string> {
  let status: StatusReport;
  try {
    status = await fetchStatus(addressOf(node.rpc));
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
  for (const { group, leader, replicas } of status.groups) {
    if (leader === 0) return `${group} has no leader`;
    const own = replicas.find((replica) => replica.node === node.number);
    // With more nodes than replicas, a node is not in every group.
    if (own === undefined && status.nodes.length > Number(node.spec.flags["default_replica_num"])) continue;
    if (own?.stopped) return `${group} stopped: ${own.stopped}`;
    if (own?.serves !== true) return `${group} has not caught up`;
  }
  return "";
}
