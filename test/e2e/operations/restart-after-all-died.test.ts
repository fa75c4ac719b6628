import type { LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";

let cluster: LocalClusterState;

beforeAll(async () => {
  cluster = await startTestCluster();
});
afterAll(() => endTestCluster(cluster));

it("after all nodes died, restarting each one returns, and reports if a majority is still missing", async () => {
  const run = async (...args: string[]) => {
    const { code, out, err } = await runScript("local-cluster.sh", [...args, "--dir", cluster.directory, "--json"]);
    expect(code, err).toBe(0);
    return { err, last: JSON.parse(out.trimEnd().split("\n").at(-1) ?? "") as { nodes: { pid: number }[] } };
  };
  const insert = async () => {
    const session = await connect({ addresses: rpcAddresses(cluster) });
    await session.execute("INSERT INTO root.again.d(time, s) VALUES (1, 1)");
    await session.close();
  };
  await insert();
  for (const node of ["1", "2", "3"]) await run("kill", node);

  const first = await run("restart", "1");
  expect(first.err).toMatch(
    /^node 1 is listening, but there is no majority for meta, .*: restart more of the nodes 2, 3\n$/,
  );
  expect(first.last.nodes.map(({ pid }) => pid > 0)).toEqual([true, false, false]);
  expect((await run("restart", "2")).err).toBe("");
  await insert();
  expect((await run("restart", "3")).err).toBe("");
});
