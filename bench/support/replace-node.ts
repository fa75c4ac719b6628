import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { addressOf, type LocalNode } from "@ringtide/cli";

const PROJECT = resolve(import.meta.dirname, "../..");

/**
 * Starts an empty node to replace one whose directory is lost, as an operator would. The cluster launcher does not
 * track this process, so the caller must call `end`.
 */
export class Replacement {
  readonly #child: ChildProcess;
  readonly #kill = () => this.#child.kill("SIGKILL");

  constructor(lost: LocalNode, others: readonly LocalNode[], settings: readonly string[]) {
    const home = dirname(lost.logFile);
    mkdirSync(home, { recursive: true });
    const { host, port } = addressOf(lost.rpc);
    const flags = {
      conf: `${PROJECT}/conf`,
      home,
      cluster_rpc_ip: host,
      internal_meta_port: addressOf(lost.meta).port,
      internal_data_port: addressOf(lost.data).port,
      cluster_rpc_port: port,
      http_port: port + 1,
      seed_nodes: others.map(({ meta, data, rpc }) => `${meta}:${addressOf(data).port}:${addressOf(rpc).port}`).join(),
      default_replica_num: 3,
      data_dirs: lost.dataDirectory,
      ...Object.fromEntries(settings.map((pair) => pair.split("=", 2) as [string, string])),
    };
    const args = Object.entries(flags).flatMap(([key, value]) => [`--${key}`, `${value}`]);
    const out = openSync(lost.logFile, "a");
    this.#child = spawn(`${PROJECT}/sbin/add-node.sh`, [...args, "--replace"], { stdio: ["ignore", out, out] });
    closeSync(out);
    process.once("exit", this.#kill);
  }

  async end(): Promise<void> {
    process.off("exit", this.#kill);
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = once(this.#child, "exit");
    this.#kill();
    await ended;
  }
}
