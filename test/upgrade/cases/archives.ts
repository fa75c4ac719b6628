import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { type Finished, runScript } from "../../support/scripts.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

function create({ rpc }: NodeProcess, home: string): Promise<Finished> {
  const task = ["-t", "root.archives", "-m", "2", "--archive", "-d", `file://${home}/archive`];
  return runScript("synctool-helper.sh", ["-h", rpc, "create", ...task]);
}

/** An archive is refused, and no ordinary task is created instead, until the last node is upgraded. */
export const archives: UpgradeCase = {
  name: "archives",
  release: "0.4.0",
  upgradedNodes: 2,
  async whileMixed({ cluster, first, last }) {
    expect((await create(first, cluster.home)).err).toMatch(/^UNSUPPORTED: an export can be an archive once all nodes/);
    expect((await create(last, cluster.home)).err).toMatch(/^UNSUPPORTED: the node runs an earlier release/);
  },
  async after({ cluster, last }) {
    await expect.poll(async () => (await create(last, cluster.home)).out).toContain("FULL_AND_CONTINUOUS, archive");
  },
};
