import type { ExecuteOptions } from "@ringtide/client";
import type { RunningCluster } from "@ringtide/cluster";
import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";
import { untilNewestVersion, watchLogs } from "../src/sim/plain-cluster.ts";
import { LONG_DEVICE, LONG_READ_FLAGS, readLong, writeStableRows } from "../src/sim/reads/long-reads.ts";
import { clientAddress } from "../src/sim/sim-config.ts";
import type { SimNode } from "../src/sim/sim-node.ts";

const LIMIT_MS = 120_000;

/** Four nodes, and a session at the one that has no replica of the rows. */
async function scene() {
  const cluster = new SimCluster({ seed: 60, nodes: 4, flags: { default_replica_num: "3", ...LONG_READ_FLAGS } });
  await cluster.form();
  await untilNewestVersion(cluster, LIMIT_MS);
  const { nodes: members = [] } = cluster.node(0).node?.cluster.data.placeOf(LONG_DEVICE) ?? {};
  const replicas = cluster.nodes.filter(({ node }) => members.includes(node?.cluster.self ?? 0));
  const asked = cluster.nodes.find((node) => !replicas.includes(node)) as SimNode;
  const writer = await cluster.runFor(cluster.connect(), LIMIT_MS);
  await cluster.runFor(writeStableRows(writer.session), LIMIT_MS);
  const { session } = await cluster.runFor(cluster.connect({ addresses: [clientAddress(asked.name)] }), LIMIT_MS);
  await cluster.run(2000);
  const resumed: unknown[] = [];
  watchLogs(
    cluster,
    ({ message, fields }) => void (message.startsWith("read resumed") && resumed.push(fields["from"])),
  );
  /** Reads the rows, and injects the fault once the result has begun and has filled the buffers. */
  const read = async (fault: (serving: SimNode) => unknown, options: ExecuteOptions) => {
    const paused = Promise.withResolvers<void>();
    const how = { isDescending: false, isLimited: false, isByDevice: false };
    const served = readLong(session, how, () => paused.promise, options);
    await cluster.run(1000);
    const serving = replicas.find(({ node }) => node?.cluster.coordinator.reader.running.size === 1) as SimNode;
    const id = serving.node?.cluster.self;
    await fault(serving);
    // A stopping node would finish the read if the client went on at once.
    await cluster.runUntil(() => serving.state !== "stopping", LIMIT_MS, "the node has ended");
    paused.resolve();
    return { id, serving, served: await cluster.runFor(served, LIMIT_MS) };
  };
  return { cluster, asked, replicas, resumed, read };
}

it("a read continues at its level when its replica is killed, stopped, or loses power", async () => {
  const { cluster, resumed, read } = await scene();
  for (const [fault, consistency, expected] of [
    ["kill", "strong", "leader"],
    ["stop", "mid", "leader"],
    ["losePower", "strong", "leader"],
    ["kill", "weak", "replica"],
  ] as const) {
    const { id, serving, served } = await read((node) => node[fault](), { consistency });
    expect([fault, served, resumed.splice(0)]).toEqual([fault, expected, [id]]);
    await cluster.run(15_000);
    serving.start();
    await cluster.run(15_000);
  }
});

it("a read leaves a frozen replica long before the read timeout", async () => {
  const { resumed, read } = await scene();
  const { id, served } = await read((node) => node.pause(), { consistency: "strong", timeoutMs: 9000 });
  expect([served, resumed]).toEqual(["leader", [id]]);
});

it("without a majority, a read at mid continues and reports the fallback, and one at strong fails", async () => {
  const { cluster, replicas, read } = await scene();
  const killMajority = (serving: SimNode) => {
    for (const node of [serving, replicas.find((other) => other !== serving)]) node?.kill();
  };
  expect((await read(killMajority, { consistency: "mid" })).served).toBe("replica");
  for (const node of replicas) if (node.node === undefined) node.start();
  await cluster.run(15_000);
  await expect(read(killMajority, { consistency: "strong", timeoutMs: 10_000 })).rejects.toMatchObject({
    code: "CONSISTENCY_UNAVAILABLE",
    message: expect.stringContaining("cannot be resumed"),
  });
});

it("a read outlasts a split of its group, but cannot be resumed after one", async () => {
  const { cluster, asked, resumed, read } = await scene();
  const own = asked.node?.cluster as RunningCluster;
  const { coordinator, metaState } = own;
  const split = async () => {
    const groups = 2 * metaState.table.groups.length;
    await cluster.runFor(coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 }), LIMIT_MS);
    await cluster.runUntil(() => metaState.table.groups.length === groups, LIMIT_MS, "all groups have split");
    await cluster.run(5000);
  };
  expect([(await read(split, { consistency: "strong" })).served, resumed]).toEqual(["leader", []]);
  for (const consistency of ["strong", "weak"] as const) {
    const splitAndKill = async (serving: SimNode) => {
      await split();
      serving.kill();
    };
    await expect(read(splitAndKill, { consistency })).rejects.toMatchObject({
      code: "SLOT_NOT_OWNED",
      message: expect.stringContaining("cannot be resumed"),
    });
    for (const node of cluster.nodes) if (node.node === undefined) node.start();
    await cluster.run(15_000);
  }
});
