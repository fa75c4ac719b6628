import { readFileSync, rmSync } from "node:fs";
import { addressOf, destroyCluster, type LocalClusterState, type LocalNode } from "@ringtide/cli";
import type { ConnectOptions } from "@ringtide/client";
import { succeeded } from "./backups.ts";
import { portsFor } from "./ports.ts";
import { asSetup } from "./run/setup-time.ts";
import { type Finished, PROJECT, runScript, type ScriptOptions, temporaryDirectory } from "./scripts.ts";
import { Sql } from "./sql.ts";

/** A cluster of real processes that `local-cluster.sh` manages. Nodes are numbered from 1. */
export class LocalCluster {
  readonly checkout: string;
  #directory: string | undefined;

  /** Without a directory, the cluster gets a temporary one when it starts. `checkout` selects the release. */
  constructor(directory?: string, checkout: string = PROJECT) {
    this.checkout = checkout;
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
    await asSetup(() => this.control("start", "--nodes", String(nodes), "--base-port", String(ports?.meta), ...keys));
  }

  /** Runs a command of `local-cluster.sh`, such as `kill 2`. */
  async control(...args: readonly string[]): Promise<void> {
    await this.script("local-cluster.sh", ...args, "--dir", this.directory);
  }

  /** Runs a script of `sbin` with exactly these arguments. Throws unless it exits with 0. */
  async script(name: string, ...args: readonly string[]): Promise<void> {
    await succeeded(runScript(name, args, { checkout: this.checkout }));
  }

  /** Opens a session for the rest of the test. */
  connect(options: Partial<ConnectOptions> = {}): Promise<Sql> {
    return Sql.connect({ addresses: this.addresses, ...options });
  }

  /** Runs a script of `sbin` with the address of node 1. */
  run(script: string, args: readonly string[], options?: ScriptOptions): Promise<Finished> {
    const { host, port } = addressOf(this.node(1).rpc);
    return runScript(script, ["-h", host, "-p", String(port), ...args], { checkout: this.checkout, ...options });
  }

  async destroy(): Promise<void> {
    await destroyCluster(this.directory);
    rmSync(this.directory, { recursive: true, force: true });
  }
}
