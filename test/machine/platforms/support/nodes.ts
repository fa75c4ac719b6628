import { join } from "node:path";
import type { NodePorts } from "@ringtide/cli";
import type { Settings } from "../../../robustness/support/node-process.ts";
import { flagsOf } from "../../../smoke/support/programs.ts";
import { portsFor } from "../../../support/ports.ts";
import type { Installation } from "./installation.ts";
import type { Program } from "./program.ts";

const HOST = "127.0.0.1";

/** What a node logs when it has received data files from another replica. */
export const FETCHED = { snapshot: "snapshot installed", blocks: "data file repaired" };

/** A node that runs from an unpacked archive, with the shipped configuration. */
export class ArchiveNode {
  /** A Linux path. */
  readonly home: string;
  readonly ports: NodePorts;
  readonly #installation: Installation;
  readonly #settings: Settings;
  readonly #programs: Program[] = [];

  constructor(installation: Installation, ports: NodePorts, settings: Settings) {
    this.home = installation.newDirectory();
    this.ports = ports;
    this.#installation = installation;
    this.#settings = settings;
  }

  /** A Linux path. */
  get dataDirectory(): string {
    return join(this.home, "data");
  }
  get rpc(): string {
    return `${HOST}:${this.ports.rpc}`;
  }
  get http(): string {
    return `${HOST}:${this.ports.rpc + 1}`;
  }
  /** The node as an entry of `seed_nodes`. */
  get seed(): string {
    return seedOf(this.ports);
  }

  get flags(): string[] {
    const { meta, data, rpc } = this.ports;
    return flagsOf({
      ...{ home: this.#installation.pathOf(this.home), http_port: rpc + 1, rpc_port: 0 },
      ...{ internal_meta_port: meta, internal_data_port: data, cluster_rpc_port: rpc },
      ...this.#settings,
    });
  }

  /** The most recent start. */
  get program(): Program {
    const program = this.#programs.at(-1);
    if (program === undefined) throw new Error(`the node at ${this.rpc} was never started`);
    return program;
  }

  /** The output of all starts. */
  get log(): string {
    return this.#programs.map(({ output }) => output).join("");
  }

  /** Starts the node, and waits until it accepts clients. */
  start(script: "start-node" | "add-node" = "start-node"): Promise<void> {
    this.#programs.push(this.#installation.start(script, this.flags));
    return this.program.prints("ready: clients on");
  }

  async kill(): Promise<void> {
    await this.#programs.at(-1)?.kill();
  }
}

const seedOf = ({ meta, data, rpc }: NodePorts): string => `${HOST}:${meta}:${data}:${rpc}`;

/** Creates one node per installation, without starting them. They form a cluster in which each has all replicas. */
export async function clusterOf<const Installations extends readonly Installation[]>(
  installations: Installations,
  settings: Settings = {},
): Promise<{ [Index in keyof Installations]: ArchiveNode }> {
  const ports = await portsFor(installations.length);
  const all = { seed_nodes: ports.map(seedOf).join(), default_replica_num: String(ports.length), ...settings };
  const nodes = installations.map((installation, i) => new ArchiveNode(installation, ports[i] as NodePorts, all));
  return nodes as { [Index in keyof Installations]: ArchiveNode };
}
