import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { Namespaces } from "../../robustness/support/namespaces.ts";
import { createNodes, type NodeProcess, type Settings } from "../../robustness/support/node-process.ts";
import { portsFor } from "../../support/ports.ts";
import { SEEDS } from "./released-nodes.ts";
import { ReleasedPrograms } from "./released-programs.ts";
import { PREVIOUS } from "./releases.ts";

/**
 * Creates nodes of the previous release in network namespaces of their own, without starting them. The test's process
 * is one more machine. The last node is no seed, and joins.
 */
export async function nodesOnSeparateMachines(
  settingsOf: (hosts: readonly string[]) => Promise<Settings>,
): Promise<{ readonly members: readonly NodeProcess[]; readonly joining: NodeProcess }> {
  const released = new ReleasedPrograms(PREVIOUS.commit);
  onTestFinished(() => released.remove());
  const directory = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const ports = await portsFor(SEEDS + 1);
  const network = new Namespaces();
  onTestFinished(() => network.close());
  await network.open(ports);
  const own = await settingsOf(ports.map((_, i) => network.hostOf(i + 1)));
  const nodes = createNodes({
    program: "server",
    released,
    directory,
    ports,
    network,
    seeds: SEEDS,
    settings: () => ({ c: released.conf, rpc_port: "0", http_port: "0", ...own }),
  });
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.kill()))));
  return { members: nodes.slice(0, SEEDS), joining: nodes[SEEDS] as NodeProcess };
}
