import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { portsFor } from "../../support/ports.ts";
import { ReleasedPrograms } from "./released-programs.ts";
import { SEEDS, UpgradableNode } from "./upgradable-node.ts";

interface ReleasedNodes {
  readonly programs: ReleasedPrograms;
  readonly home: string;
  readonly nodes: readonly UpgradableNode[];
}

/** Creates nodes of a release, without starting them. Those after the seeds join. All are removed when the test ends. */
export async function releasedNodes(version: string, count = SEEDS): Promise<ReleasedNodes> {
  const programs = new ReleasedPrograms(version);
  onTestFinished(() => programs.remove());
  const home = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  const ports = await portsFor(count);
  const nodes = ports.map((_, i) => new UpgradableNode(i + 1, home, ports, programs));
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.stop("SIGKILL")))));
  return { programs, home, nodes };
}
