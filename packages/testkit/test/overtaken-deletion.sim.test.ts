import type { Session } from "@ringtide/client";
import type { RunningCluster } from "@ringtide/cluster";
import { META_GROUP } from "@ringtide/common";
import { expect, it } from "vitest";
import { SimCluster, type SimNode } from "../src/index.ts";
import { untilNewestVersion } from "../src/sim/plain-cluster.ts";
import { clientAddress } from "../src/sim/sim-config.ts";

const LIMIT_MS = 30_000;

it("UNDO respects a deletion with a lower number that has not reached its group yet", async () => {
  const cluster = new SimCluster({ seed: 1 });
  await cluster.form();
  await untilNewestVersion(cluster, LIMIT_MS);
  await cluster.run(3000);
  const leaderOf = (group: number): SimNode =>
    cluster.nodes.find(({ node }) => node?.cluster.replica(group)?.raft.status().role === "leader") as SimNode;
  const connect = async ({ name }: SimNode): Promise<Session> =>
    (await cluster.runFor(cluster.connect({ addresses: [clientAddress(name)] }), LIMIT_MS)).session;
  const slowNode = leaderOf(META_GROUP);
  const running = slowNode.node?.cluster as RunningCluster;
  const devices = Array.from({ length: 20 }, (_, i) => `root.g.d${i}`);
  const device = devices.find((one) => leaderOf(running.data.placeOf(one).group) !== slowNode) as string;
  const owner = leaderOf(running.data.placeOf(device).group);
  const slow = await connect(slowNode);
  const fastNode = cluster.nodes.find((node) => node !== slowNode && node !== owner) as SimNode;
  const fast = await connect(fastNode);
  await cluster.runFor(fast.execute(`INSERT INTO ${device}(time, s) VALUES (1, 1), (2, 2)`), LIMIT_MS);

  cluster.world.network.cut(slowNode.name, owner.name);
  const intended = slow.execute(`DELETE FROM ${device}.s WHERE time = 1`);
  await cluster.run(50);
  const mistaken = await cluster.runFor(fast.execute(`DELETE FROM ${device}.s`), LIMIT_MS);
  expect(mistaken.notes.join()).toContain("UNDO DELETION 2");
  // The first deletion arrives after UNDO could have listed the trash, and before it writes.
  const disk = fastNode.machine.disk.device;
  const cancelStall = disk.onNext("read", "/trash/", () => disk.stall());
  const undo = fast.execute("UNDO DELETION 2");
  await cluster.run(500);
  cluster.world.network.healAll();
  await cluster.runFor(intended, LIMIT_MS);
  cancelStall();
  disk.heal();
  await cluster.runFor(undo, LIMIT_MS);

  const rows = fast.execute(`SELECT s FROM ${device}`).then((result) => result.toArray());
  expect((await cluster.runFor(rows, LIMIT_MS)).map(({ time }) => Number(time))).toEqual([2]);
});
