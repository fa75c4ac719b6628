import { addressOf, killNode, restartNode } from "@ringtide/cli";
import { connect, fetchStatus, type StatusReport } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { caughtUp, endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { type Finished, runScript } from "../../support/scripts.ts";
import { Writer } from "../../support/writers.ts";

/** Enough for most groups to have one. */
const WRITERS = 6;
/** A failover takes up to 3.5 s, and longer if an election is repeated or the machine is busy. */
const PAUSE_BOUND_MS = 10_000;

function dataGroupsOf({ groups }: StatusReport): StatusReport["groups"] {
  return groups.filter(({ group }) => group !== "meta");
}

async function expectRows(address: string, writers: readonly Writer[]): Promise<void> {
  const session = await connect({ addresses: [address], ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  for (const { device, acknowledged } of writers) {
    // A weak read uses the node's own replica if it has one.
    const rows = await (await session.execute(`SELECT v FROM ${device}`, { consistency: "weak" })).toArray();
    expect(
      rows.map(({ time, values }) => [Number(time), values[0]]),
      `${device} at ${address}`,
    ).toEqual([...acknowledged]);
  }
}

it("five nodes lose two under writes without an operator, and rebalance when both return", async () => {
  const state = await startTestCluster({ nodes: 5, replicas: 3, flags: { dead_node_after_ms: "5000" } });
  onTestFinished(() => endTestCluster(state));
  const addresses = rpcAddresses(state);
  const survivor = addresses[4] as string;
  const nodetool = (...args: readonly string[]): Promise<Finished> =>
    runScript("nodetool.sh", ["-h", survivor, ...args]);
  const writers = Array.from({ length: WRITERS }, (_, i) => new Writer(`root.plant.d${i}`, addresses, 2));
  for (const writer of writers) await writer.start();
  await eventually("rows are written", () => writers.every(({ acknowledged }) => acknowledged.size > 0));
  const report = (what: string, sinceMs: number): void => {
    const pauseMs = Math.max(...writers.map((writer) => writer.takePause()));
    console.log(`${what} after ${Math.round(performance.now() - sinceMs)} ms; longest pause ${Math.round(pauseMs)} ms`);
    expect(pauseMs, what).toBeLessThan(PAUSE_BOUND_MS);
  };

  for (const node of [1, 2]) {
    const killedMs = performance.now();
    await killNode(state.directory, node);
    const replaced = `node ${node} is dead: all its replicas have been replaced`;
    expect(await nodetool("wait", "--timeout", "90s")).toMatchObject({
      code: 0,
      out: expect.stringContaining(replaced),
    });
    const status = await fetchStatus(addressOf(survivor));
    for (const { group, replicas } of dataGroupsOf(status))
      expect(
        replicas.map(({ serves }) => serves),
        group,
      ).toEqual([true, true, true]);
    expect(status.tolerableFailures).toBe(1);
    report(`node ${node} replaced`, killedMs);
  }
  expect(await nodetool("doctor")).toMatchObject({
    code: 1,
    out: expect.stringContaining("node-dead: node 2 is dead"),
  });

  for (const node of [1, 2]) await restartNode(state.directory, node);
  const returnedMs = performance.now();
  await eventually("every node has three replicas", async () => {
    const { nodes, notices } = await fetchStatus(addressOf(survivor));
    return notices === undefined && nodes.every(({ replicas }) => replicas === 3);
  });
  expect(await nodetool("wait", "--timeout", "90s")).toMatchObject({ code: 0 });
  report("rebalanced", returnedMs);

  for (const writer of writers) await writer.stop();
  await caughtUp(addresses);
  for (const address of addresses) await expectRows(address, writers);
  console.log(`${writers.reduce((sum, { acknowledged }) => sum + acknowledged.size, 0)} rows at each of 5 nodes`);
});
