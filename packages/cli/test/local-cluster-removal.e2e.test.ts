import { existsSync, rmSync } from "node:fs";
import { operate, parseAddress } from "@ringtide/client";
import { eventually, freePorts } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { killNode, type LocalClusterState, removeNode, restartNode, startCluster, stopCluster } from "../src/index.ts";
import { statusOf } from "../src/local-cluster/owner-connection.ts";
import { isNodeRunning } from "../src/local-cluster/processes.ts";
import { nodeOf } from "../src/local-cluster/state.ts";
import { directory } from "./local-state.ts";
import { PORTS_PER_NODE } from "./test-node.ts";

async function created(nodes: number, replicas: number) {
  const options = {
    directory: directory(),
    nodes,
    replicas,
    basePort: await freePorts(nodes * PORTS_PER_NODE),
    flags: {},
  };
  const state = await startCluster(options);
  const notes: string[] = [];
  /** Stops the cluster, repeats the first command, and returns the numbers of the nodes that run. */
  const startAgain = async (): Promise<readonly number[]> => {
    await stopCluster(state.directory);
    const started = await startCluster({ ...options, note: (text) => void notes.push(text) });
    expect(started.nodes.every(isNodeRunning)).toBe(true);
    return started.nodes.map(({ number }) => number);
  };
  return { state, notes, startAgain };
}

/** Removes a node as nodetool does, of which the launcher knows nothing. */
async function removeBehindLauncher(state: LocalClusterState, node: number, asked: number): Promise<void> {
  const at = nodeOf(state, asked);
  await operate(parseAddress(at.rpc), { do: "remove", node });
  await eventually(`node ${node} has left`, async () => (await statusOf(at)).nodes.every((one) => one.node !== node));
}

it("starts without nodes that were removed while they ran or were down", async () => {
  const { state, notes, startAgain } = await created(5, 3);
  await killNode(state.directory, 4);
  await removeBehindLauncher(state, 4, 2);
  await removeBehindLauncher(state, 1, 2);
  await stopCluster(state.directory);
  const kept = nodeOf(state, 1).dataDirectory;
  expect(await startAgain()).toEqual([2, 3, 5]);
  expect(notes).toEqual([expect.stringMatching(/^node 1 was removed/), expect.stringMatching(/^node 4 was removed/)]);
  expect(await startAgain()).toEqual([2, 3, 5]);
  await expect(restartNode(state.directory, 1)).rejects.toMatchObject({ code: "NODE_REMOVED" });
  expect(existsSync(kept)).toBe(true);
  await removeNode(state.directory, 1);
  expect(existsSync(kept)).toBe(false);
});

it("starts without a fenced node, and without a removed one whose directory is gone", async () => {
  const { state, notes, startAgain } = await created(3, 3);
  const survivor = parseAddress(nodeOf(state, 3).rpc);
  await killNode(state.directory, 1);
  await operate(survivor, { do: "forceQuorum", lost: [1], isTrial: false });
  await operate(survivor, { do: "replicas", replicas: 1 });
  await removeBehindLauncher(state, 2, 3);
  await stopCluster(state.directory);
  rmSync(nodeOf(state, 2).dataDirectory, { recursive: true });
  expect(await startAgain()).toEqual([3]);
  expect(notes[0]).toContain("may contain rows that the cluster lacks");
});

it("does not start without a member whose directory is gone", async () => {
  const { state, startAgain } = await created(3, 3);
  await stopCluster(state.directory);
  rmSync(nodeOf(state, 2).dataDirectory, { recursive: true });
  await expect(startAgain()).rejects.toThrow(/node 2 exited.*ALREADY_FORMED/s);
});
