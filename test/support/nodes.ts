/** Nodes that a test starts one by one, to observe them before they serve clients. */
import { rmSync } from "node:fs";
import { isLoopback } from "@ringtide/common";
import { onTestFinished } from "vitest";
import { createNodes, type NodeProcess } from "../robustness/support/node-process.ts";
import { ACROSS_MACHINES } from "../robustness/support/settings.ts";
import { portsFor } from "./ports.ts";
import { PROJECT, temporaryDirectory } from "./scripts.ts";

/**
 * Creates one node per host, without starting it. They run through `start-node.sh`, and are killed when the test ends.
 * All hosts must resolve to 127.0.0.1. The first `seeds` nodes form the cluster, and the others join it.
 */
export async function nodesOn<const Hosts extends readonly string[]>(
  hosts: Hosts,
  seeds: number = hosts.length,
): Promise<{ readonly directory: string; readonly nodes: { [Index in keyof Hosts]: NodeProcess } }> {
  const directory = temporaryDirectory();
  // A node cannot know that a name will resolve to loopback.
  const hasNames = hosts.some((host) => !isLoopback(host));
  const nodes = createNodes({
    program: "script",
    directory,
    ports: await portsFor(hosts.length),
    hosts,
    seeds,
    settings: ({ rpc }) => ({
      conf: `${PROJECT}/conf`,
      http_port: String(rpc + 1),
      rpc_port: "0",
      default_replica_num: String(seeds),
      ...(hasNames && { internal_secret: ACROSS_MACHINES.internal_secret }),
    }),
  });
  onTestFinished(async () => {
    for (const node of nodes) await node.kill();
    rmSync(directory, { recursive: true });
  });
  return { directory, nodes: nodes as { [Index in keyof Hosts]: NodeProcess } };
}
