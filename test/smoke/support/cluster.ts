import { readFileSync, rmSync } from "node:fs";
import { addressOf, destroyCluster, type LocalClusterState, type LocalNode } from "@ringtide/cli";
import type { ConnectOptions } from "@ringtide/client";
import { portsFor } from "../../support/ports.ts";
import { type Finished, runScript, type ScriptOptions, temporaryDirectory } from "../../support/scripts.ts";
import { flagsOf, outputOf } from "./programs.ts";
import { Sql } from "./sql.ts";

/** A cluster of real processes that `local-cluster.sh` manages. Nodes are numbered from 1. */
export class Cluster {
  #directory: string | undefined;

  /** Without a directory, the cluster gets a temporary one when it starts. */
  constructor(directory?: string) {
    this.#directory = directory;
  }

  get directory(): string {
    this.#directory ??= temporaryDirectory();
    return this.#directory;
  }

  get state(): LocalClusterState {
    return JSON.parse(readFileSync(`${this.directory}/cluster.json`, "utf8")) as LocalClusterState;
  }

  get addresses(): string[] {
    return this.state.nodes.map(({ rpc }) => rpc);
  }

  node(number: number): LocalNode {
    const node = this.state.nodes.find((one) => one.number === number);
    if (node === undefined) throw new Error(`the cluster has no node ${number}`);
    return node;
  }

  /** Starts a new cluster, with the same settings on every node. */
  async create(nodes: number, settings: Readonly<Record<string, string>> = {}): Promise<void> {
    const [ports] = await portsFor(nodes);
    const keys = Object.entries(settings).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
    await this.control("start", ...flagsOf({ nodes, "base-port": String(ports?.meta) }), ...keys);
  }

  /** Runs a command of `local-cluster.sh`, such as `kill 2`. */
  async control(...args: readonly string[]): Promise<void> {
    await outputOf("local-cluster.sh", [...args, "--dir", this.directory]);
  }

  /** Opens a session for the rest of the test. */
  connect(options: Partial<ConnectOptions> = {}): Promise<Sql> {
    return Sql.connect({ addresses: this.addresses, ...options });
  }

  /** Runs a script of `sbin` with the address of node 1. */
  run(script: string, args: readonly string[], options?: ScriptOptions): Promise<Finished> {
    const { host, port } = addressOf(this.node(1).rpc);
    return runScript(script, ["-h", host, "-p", String(port), ...args], options);
  }

  async destroy(): Promise<void> {
    await destroyCluster(this.directory);
    rmSync(this.directory, { recursive: true, force: true });
  }
}
