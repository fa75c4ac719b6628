import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NodePorts } from "@ringtide/cli";
import { onTestFinished } from "vitest";
import { createNodes, type NodeProcess } from "../../robustness/support/node-process.ts";
import { portsFor } from "../../support/ports.ts";
import { ReleasedPrograms } from "./released-programs.ts";

/** The number of nodes that form the cluster. Further nodes join it. */
export const SEEDS = 3;

/** Creates nodes that can run the release or the current version, in the same directory and with the same flags. */
export function nodesOfRelease(
  released: ReleasedPrograms,
  directory: string,
  ports: readonly NodePorts[],
  conf: string = released.conf,
): NodeProcess[] {
  return createNodes({
    program: "server",
    released,
    directory,
    ports,
    seeds: SEEDS,
    settings: ({ rpc, iotdb, sync }) => ({
      // An operator keeps the configuration files of the earlier version.
      c: conf,
      rpc_port: String(iotdb),
      http_port: String(rpc + 1),
      is_sync_enable: "true",
      sync_server_port: String(sync),
    }),
  });
}

interface ReleasedNodes {
  readonly programs: ReleasedPrograms;
  readonly home: string;
  readonly nodes: readonly NodeProcess[];
}

/** Creates nodes of a release, without starting them. Those after the seeds join. All are removed when the test ends. */
export async function releasedNodes(version: string, count = SEEDS): Promise<ReleasedNodes> {
  const programs = new ReleasedPrograms(version);
  onTestFinished(() => programs.remove());
  const home = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  const ports = await portsFor(count);
  const nodes = nodesOfRelease(programs, home, ports);
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.kill()))));
  return { programs, home, nodes };
}

/** Whether one of the nodes has switched the cluster to this cluster version since it last started. */
export function hasSwitchedTo(version: number, nodes: readonly NodeProcess[]): boolean {
  return nodes.some(({ output }) =>
    output.includes(`"version":${version},"message":"switched to a newer version of the cluster`),
  );
}
