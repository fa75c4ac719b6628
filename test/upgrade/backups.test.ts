import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type LocalClusterState, startCluster } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { restoreCluster, succeeded } from "../support/backups.ts";
import { endTestCluster, rpcAddresses } from "../support/cluster.ts";
import { portsFor } from "../support/ports.ts";
import { runScript, temporaryDirectory } from "../support/scripts.ts";
import { type Answer, sameAgain } from "./support/answers.ts";
import { compactIntoPacks } from "./support/file-formats.ts";
import { BACKUPS, copyOf, MAX_NODES, releasedDirectories } from "./support/versions.ts";

/** Compares the results of a restored cluster, before and after its files are compacted into packs. */
async function expectAnswers(state: LocalClusterState, answers: readonly Answer[]): Promise<void> {
  const session = await connect({ addresses: rpcAddresses(state) });
  try {
    expect(await sameAgain(session, answers)).toEqual(answers);
    expect(await compactIntoPacks(session, state.directory)).toBeGreaterThan(0);
    expect(await sameAgain(session, answers)).toEqual(answers);
  } finally {
    await session.close();
  }
}

/** Returns undefined for a cluster that was formed before 0.3.0. */
function formedAtVersion(directory: string): number | undefined {
  return JSON.parse(readFileSync(`${directory}/node-1/data/identity.json`, "utf8")).formation.formedAtVersion;
}

it.for(releasedDirectories().filter(({ name }) => name.includes("three-nodes")))(
  "$name is upgraded, backed up, and restored with every row",
  async (released) => {
    const store = temporaryDirectory();
    onTestFinished(() => rmSync(store, { recursive: true }));
    const asItWasMade = { nodes: undefined, replicas: undefined, basePort: undefined, flags: {} };
    const directory = copyOf(released, await portsFor(MAX_NODES));
    const formedAt = formedAtVersion(directory);
    const upgraded = await startCluster({ directory, ...asItWasMade });
    onTestFinished(() => endTestCluster(upgraded));
    await succeeded(runScript("backup.sh", ["--to", store, "-h", rpcAddresses(upgraded).join(",")]));
    await endTestCluster(upgraded);
    const restored = await restoreCluster({ nodes: 1, words: ["--from", store], flags: upgraded.flags });
    onTestFinished(() => endTestCluster(restored));
    await expectAnswers(restored, released.answers);
    const { formation } = JSON.parse(readFileSync(`${restored.directory}/node-1/data/identity.json`, "utf8"));
    expect(formation.restoredAtVersion, "a restored cluster is closed like a new one").toBeGreaterThanOrEqual(7);
    expect(formedAtVersion(restored.directory), "clients of IoTDB name series as they did in the old cluster").toBe(
      formedAt,
    );
  },
);

it.for(readdirSync(BACKUPS))("the backup %s passes verify, and restores with every row", async (name) => {
  const words = ["--from", join(BACKUPS, name, "store"), "--key-file", join(BACKUPS, name, "key")];
  await succeeded(runScript("backup.sh", ["verify", "--deep", ...words]));
  const restored = await restoreCluster({ nodes: 1, words });
  onTestFinished(() => endTestCluster(restored));
  const { answers = [] } =
    releasedDirectories().find((one) => one.name === readFileSync(join(BACKUPS, name, "of"), "utf8").trim()) ?? {};
  expect(answers.length).toBeGreaterThan(0);
  await expectAnswers(restored, answers);
});
