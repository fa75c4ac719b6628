import { globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { destroyCluster, type LocalClusterState, startCluster, stopCluster } from "@ringtide/cli";
import { HANG_LIMIT_MS, isFull } from "@ringtide/testkit/testing";
import { describe, it } from "vitest";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { caughtUp, rpcAddresses } from "../support/cluster.ts";
import { move, placesOf } from "../support/disks.ts";
import { portsFor } from "../support/ports.ts";
import { sameAgain } from "./support/answers.ts";
import { copyOf, MAX_NODES, releasedDirectories } from "./support/versions.ts";

const AS_IT_WAS_MADE = { nodes: undefined, replicas: undefined, basePort: undefined, flags: {} };

/** `directories.test.ts` opens all directories unchanged. A short run here takes two of each release. */
const CASES = releasedDirectories()
  .filter(({ name }) => !name.endsWith("/two-disks"))
  .flatMap((released) => ["with", "after"].map((when) => ({ ...released, when })))
  .filter(({ name, when }) => isFull || name.endsWith(when === "with" ? "/one-node" : "/nanoseconds"));

function addSecondDirectory(directory: string): void {
  const path = `${directory}/cluster.json`;
  const state = JSON.parse(readFileSync(path, "utf8")) as LocalClusterState;
  writeFileSync(path, JSON.stringify({ ...state, flags: { ...state.flags, data_dirs: "data,disk2" } }));
}

describe.concurrent("the data directory", () => {
  it.for(CASES)("$name keeps every row when a second disk is added $when the upgrade", async (released, context) => {
    const directory = copyOf(released, await portsFor(MAX_NODES, context));
    context.onTestFinished(() => destroyCluster(directory));
    const compare = async (state: LocalClusterState) => {
      await caughtUp(rpcAddresses(state));
      for (const address of rpcAddresses(state)) {
        const session = await connectPinned(address, HANG_LIMIT_MS);
        const found = await sameAgain(session, released.answers, { consistency: "weak" }).finally(() =>
          session.close(),
        );
        context.expect(found).toEqual(released.answers);
      }
    };
    const start = () => startCluster({ directory, ...AS_IT_WAS_MADE });
    if (released.when === "after") {
      await compare(await start());
      await stopCluster(directory);
    }

    addSecondDirectory(directory);
    const state = await start();
    await compare(state);
    for (const node of state.nodes)
      for (const group of (await placesOf(node)).keys())
        await move(node, group, `${dirname(node.dataDirectory)}/disk2`);
    await stopCluster(directory);
    const filesIn = (name: string) => globSync(`node-*/${name}/groups/*/*.tsfile`, { cwd: directory });
    context.expect(filesIn("data")).toEqual([]);
    context.expect(filesIn("disk2")).not.toEqual([]);
    await compare(await start());
  });
});
