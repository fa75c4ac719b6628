import { rmSync } from "node:fs";
import type { NodePorts } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { onTestFinished } from "vitest";
import { portsFor } from "./ports.ts";
import { PROJECT, Script, type ScriptOptions, temporaryDirectory } from "./scripts.ts";

interface StartOptions extends ScriptOptions {
  readonly script?: "start-node.sh" | "add-node.sh";
  readonly flags?: Readonly<Record<string, string | number>>;
}

/**
 * Nodes that a test starts individually, to observe them before they serve clients. They are numbered from 0, and are
 * killed when the test ends.
 */
export class Seeds {
  readonly directory = temporaryDirectory();
  readonly #hosts: readonly string[];
  readonly #seeds: number;
  readonly #ports: readonly NodePorts[];
  readonly #started: Script[] = [];

  private constructor(hosts: readonly string[], seeds: number, ports: readonly NodePorts[]) {
    this.#hosts = hosts;
    this.#seeds = seeds;
    this.#ports = ports;
    onTestFinished(async () => {
      for (const node of this.#started) await node.end();
      rmSync(this.directory, { recursive: true });
    });
  }

  /** Reserves ports for one node per host. All hosts must resolve to 127.0.0.1. The first `seeds` nodes are seeds. */
  static async of(hosts: readonly string[], seeds = hosts.length): Promise<Seeds> {
    return new Seeds(hosts, seeds, await portsFor(hosts.length));
  }

  portsOf(node: number): NodePorts {
    const ports = this.#ports[node];
    if (ports === undefined) throw new Error(`there is no node ${node}`);
    return ports;
  }

  start(node: number, { script = "start-node.sh", flags, ...options }: StartOptions = {}): Script {
    const { meta, data, rpc } = this.portsOf(node);
    const seeds = this.#ports
      .slice(0, this.#seeds)
      .map((ports, i) => `${this.#hosts[i]}:${ports.meta}:${ports.data}:${ports.rpc}`);
    const all = {
      home: `${this.directory}/${node}`,
      conf: `${PROJECT}/conf`,
      cluster_rpc_ip: this.#hosts[node],
      internal_meta_port: meta,
      internal_data_port: data,
      cluster_rpc_port: rpc,
      http_port: rpc + 1,
      rpc_port: 0,
      seed_nodes: seeds.join(","),
      default_replica_num: this.#seeds,
      ...flags,
    };
    const args = Object.entries(all).flatMap(([key, value]) => [`--${key}`, `${value}`]);
    const started = new Script(script, args, options);
    this.#started.push(started);
    return started;
  }

  /** Returns the status and body of a page on `http_port`, or "" while the port is closed. */
  async page(node: number, path: string): Promise<string> {
    const answer = await fetch(`http://127.0.0.1:${this.portsOf(node).rpc + 1}${path}`).catch(() => undefined);
    return answer === undefined ? "" : `${answer.status} ${(await answer.text()).trim()}`;
  }

  /** Waits until the response of /ready contains the text. */
  says(node: number, words: string): Promise<void> {
    return eventually(`node ${node} says '${words}'`, async () => (await this.page(node, "/ready")).includes(words));
  }
}

/** Waits until a node has printed the text. Fails immediately if the node has exited. */
export function prints(node: Script, words: string): Promise<void> {
  return eventually(`a node prints '${words}'`, async () => {
    if (node.child.exitCode !== null) throw new Error(`the node has ended: ${node.err}`);
    return `${node.out}${node.err}`.includes(words);
  });
}
