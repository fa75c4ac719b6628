import { globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { destroyCluster, type LocalClusterState, startCluster, stopCluster } from "@ringtide/cli";
import { HANG_LIMIT_MS, isFull } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { Load } from "../robustness/support/load.ts";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { rowsAt } from "../robustness/support/verify.ts";
import { caughtUp, rpcAddresses } from "../support/cluster.ts";
import { disksOf, move, nodetoolAt, placesOf } from "../support/disks.ts";
import { portsFor } from "../support/ports.ts";
import { sameAgain } from "./support/answers.ts";
import { releasedNodes } from "./support/released-nodes.ts";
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

it("a node takes a second disk during a rolling upgrade, and moves replicas only after the last upgrade", async () => {
  const { nodes } = await releasedNodes("7e4ced9c");
  const [first, second, third] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  const addresses = nodes.map(({ rpc }) => rpc);
  const at = { number: 1, rpc: first.rpc };
  const added = ({ dataDirectory }: NodeProcess) => `${dataDirectory}2`;
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const load = await Load.start({ addresses, writers: 3, paceMs: 50 });
  onTestFinished(() => load.stop());
  const restart = async (node: NodeProcess, version: "released" | "today") => {
    await node.stop();
    await node.startAs(version, version === "today" ? ["--data_dirs", `${node.dataDirectory},${added(node)}`] : []);
    await caughtUp(addresses);
    await load.goesOn("a restart");
  };

  await restart(first, "today");
  await expect
    .poll(async () => (await nodetoolAt(at, "disks")).out)
    .toMatch(/data2 .*node 2 runs an earlier release.*node 3 runs an earlier release/s);
  expect(await nodetoolAt(at, "move-disk", "data(1,0)", "1", added(first))).toMatchObject({
    code: 1,
    err: expect.stringMatching(/^UNSUPPORTED: replicas can move between disks once all nodes have version/),
  });
  for (const words of [["disks"], ["move-disk", "data(1,0)", "2", added(second)]])
    expect(await nodetoolAt({ rpc: second.rpc }, ...words)).toMatchObject({
      code: 1,
      err: expect.stringMatching(/^UNSUPPORTED: the node at .* runs an earlier release/),
    });

  // No replica is on the second disk yet, so the node can still go back.
  expect((await disksOf(at)).disks.map(({ replicas }) => replicas.length)).toEqual([3, 0]);
  await restart(first, "released");
  for (const node of [first, second, third]) await restart(node, "today");
  await move(at, "data(1,0)", added(first));
  await load.goesOn("the move");
  await load.stop();
  await caughtUp(addresses);
  const session = await connectPinned(first.rpc, HANG_LIMIT_MS);
  onTestFinished(() => session.close());
  for (const writer of load.writers) {
    const { rows } = await rowsAt(session, writer, 1, writer.lastTime + 1, "weak");
    expect(Array.from(writer.acknowledgedTimes(1, writer.lastTime + 1)).filter((time) => !rows.get(time))).toEqual([]);
  }
});
