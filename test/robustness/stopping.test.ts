import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterEach, expect, it } from "vitest";
import { Cluster } from "./support/cluster.ts";

let cluster: Cluster | undefined;
afterEach(() => cluster?.end());

/** Starts a node that cannot stop cleanly: its log syncs hang, and a write is waiting for one. */
async function hangingNode(settings: Readonly<Record<string, string>> = {}) {
  cluster = await Cluster.start({ program: "failpoints", nodes: 1, settings });
  const node = cluster.node(1);
  const session = await connect({ addresses: cluster.addresses, retryTimeoutMs: 1000 });
  await session.execute("INSERT INTO root.a.d(time, s) VALUES (1, 1)");
  await node.order({ hang: ["log.segment.sync"] });
  const write = session.execute("INSERT INTO root.a.d(time, s) VALUES (2, 2)").catch(() => undefined);
  await eventually(
    "the write hangs",
    async () => {
      const [status] = (await cluster?.status())?.nodes ?? [];
      return (status?.oldestPendingSyncMs ?? 0) > 0;
    },
    { limitMs: 10_000 },
  );
  const end = async () => {
    const ending = await node.ended;
    await write;
    await session.close().catch(() => undefined); // the node has ended
    return ending;
  };
  return { node, end };
}

it("a second SIGTERM ends a node that cannot stop cleanly, and no acknowledged write is lost", async () => {
  const { node, end } = await hangingNode();
  process.kill(node.pid, "SIGTERM");
  await eventually("it is stopping", () => Promise.resolve(node.logTail().includes('"message":"stopping"')), {
    limitMs: 10_000,
  });
  // A second signal right after the first one counts as the same request, so repeat it.
  const again = setInterval(() => node.isRunning && process.kill(node.pid, "SIGTERM"), 200);
  const ending = await end().finally(() => clearInterval(again));
  expect(ending).toEqual({ code: 1, signal: null });
  expect(node.logTail()).toContain("asked to stop a second time");

  node.start();
  await cluster?.ready();
  const session = await connect({ addresses: cluster?.addresses ?? [] });
  const result = await session.execute("SELECT s FROM root.a.d WHERE time = 1");
  let rows = 0;
  for await (const batch of result.batches()) rows += batch.rows;
  expect(rows).toBe(1);
  await session.close();
});

it("a node that cannot stop cleanly exits a few seconds after its grace period", async () => {
  const { node, end } = await hangingNode({ shutdown_grace_ms: "100" });
  process.kill(node.pid, "SIGTERM");
  expect(await end()).toEqual({ code: 1, signal: null });
  expect(node.logTail()).toContain("did not stop cleanly within 5200 ms");
});
