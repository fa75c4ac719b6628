import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type SyncReport } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { beginCopy, TARGET } from "../../support/copy-client.ts";
import { runScript } from "../../support/scripts.ts";
import { greet, syncConnection } from "../../support/sync-client.ts";

let state: LocalClusterState;
beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
});
afterAll(() => endTestCluster(state));

async function nodetool(...args: readonly string[]) {
  const { host, port } = addressOf(state.nodes[0]?.rpc ?? "");
  return runScript("nodetool.sh", ["-h", host, "-p", String(port), "sync", ...args]);
}

async function report(): Promise<SyncReport> {
  return JSON.parse((await nodetool("--json")).out) as SyncReport;
}

it("lists, pauses and forgets sync targets and sources while no sync client is running", async () => {
  expect(await nodetool()).toMatchObject({
    code: 0,
    out: "this cluster has no sync targets or sources\n",
  });
  await beginCopy(state.nodes[0]?.dataDirectory ?? "");
  const session = await connect({ addresses: [state.nodes[0]?.rpc ?? ""] });
  await session.execute("INSERT INTO root.a.d(time, s) VALUES (1, 1)");
  await session.close();
  const connection = syncConnection(addressOf(state.nodes[0]?.sync ?? ""));
  const beforeGreetingMs = performance.now();
  await greet(connection, { targetPath: "root.edge" });
  connection.close();

  const { copies, sources } = await report();
  expect(copies).toMatchObject([
    { name: "centre", settings: TARGET, state: "waits", bytesBehind: expect.any(Number) as number },
  ]);
  expect(copies[0]?.bytesBehind).toBeGreaterThan(0);
  expect(sources).toMatchObject([{ clusterName: "edge", targetPath: "root.edge", bytesPerSecond: 0 }]);
  expect(sources[0]?.secondsSilent).toBeLessThanOrEqual(Math.ceil((performance.now() - beforeGreetingMs) / 1000));

  expect(await nodetool("--pause", "centre")).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^centre is paused: /),
  });
  expect((await report()).copies).toMatchObject([{ state: "paused" }]);
  expect((await nodetool("--resume", "centre")).out).toBe("sync to centre resumed\n");
  expect((await nodetool("--acknowledge", "centre")).out).toBe(
    "centre has lost nothing since the last acknowledgment\n",
  );
  expect((await nodetool("--forget", "nobody")).err).toMatch(
    /^CONFIG_INVALID_VALUE: there is no sync target or source cluster 'nobody'/,
  );
  expect((await nodetool("--forget", "edge")).out).toBe(
    "edge is removed from the list of sources until it reconnects\n",
  );
  expect((await nodetool("--forget", "centre")).out).toMatch(/^centre is no longer a sync target/);
  expect(await report()).toEqual({ copies: [], troubles: [], sources: [] });
});
