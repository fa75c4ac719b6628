import { addressOf, killNode, type LocalClusterState } from "@ringtide/cli";
import { connect, tabletFromArrays } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterEach, expect, it } from "vitest";
import { endTestCluster, startTestCluster, statusOf } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";
import { greet, syncConnection } from "../../support/sync-client.ts";

let state: LocalClusterState | undefined;
afterEach(async () => {
  await endTestCluster(state);
  state = undefined;
});

it("nodetool force-quorum lets one node of three continue alone, and first reports what may be lost", async () => {
  state = await startTestCluster();
  const [first, ...others] = state.nodes;
  if (first === undefined) throw new Error("no node");
  const times = Array.from({ length: 100 }, (_, i) => i);
  const devices = Array.from({ length: 12 }, (_, i) => `root.plant.d${i}`);
  const columns = [{ name: "v", type: "DOUBLE", values: times }] as const;
  const before = await connect({ addresses: [first.rpc] });
  for (const device of devices) await before.insert(tabletFromArrays({ device, times, columns }));
  await before.close();
  const [host, port] = first.rpc.split(":") as [string, string];
  const force = (...args: readonly string[]) =>
    runScript("nodetool.sh", ["-h", host, "-p", port, "force-quorum", ...args]);
  expect(await force()).toMatchObject({ code: 0, out: "every group can elect a leader: there is nothing to force\n" });

  const factory = syncConnection(addressOf(first.sync ?? ""));
  await greet(factory, { clusterName: "factory7" });
  factory.close();
  for (const { number } of others) await killNode(state.directory, number);
  const alone = /^4 groups without a majority:\n {2}meta continues from .* of node 1, without nodes 2, 3\n/;
  await eventually("the node notices that it is alone", async () => alone.test((await force()).out), {
    limitMs: 30_000,
  });
  expect(await force()).toMatchObject({
    code: 1,
    out: expect.stringMatching(/synced from factory7 may be lost.*--verify.*--resend/),
  });
  expect((await statusOf([first.rpc])).groups.every(({ leader }) => leader === 0)).toBe(true);

  expect(await force("--yes")).toMatchObject({ code: 0, out: expect.stringContaining("Never start nodes 2, 3 again") });
  const session = await connect({ addresses: [first.rpc] });
  for (const device of devices) {
    await session.insert(tabletFromArrays({ device, times: [1000], columns: [{ ...columns[0], values: [1] }] }));
    const result = await session.execute(`SELECT count(v) FROM ${device}`, { consistency: "strong" });
    expect((await result.toArray()).map(({ values }) => values.map(Number))).toEqual([[101]]);
  }
  await session.close();

  // The lost nodes can be removed like any others.
  const nodetool = (...args: readonly string[]) => runScript("nodetool.sh", ["-h", host, "-p", port, ...args]);
  expect((await nodetool("replicas", "1")).code).toBe(0);
  for (const id of ["2", "3"])
    expect(await nodetool("remove", id)).toMatchObject({ code: 0, out: expect.stringMatching(/^removed/) });
  expect((await statusOf([first.rpc])).nodes.map(({ node }) => node)).toEqual([1]);
});
