import { META_GROUP } from "@ringtide/common";
import { expect, it } from "vitest";
import { BodyWrite } from "../src/lines/body.ts";
import { ExportFile } from "../src/lines/export-file.ts";
import { nameCacheOf } from "../src/lines/name-cache.ts";
import { RecentLines } from "../src/lines/recent-lines.ts";
import { BatchWriter } from "../src/rows/batch-writer.ts";
import { publish, TestNode } from "./mqtt/support.ts";

/** Writes to the database `db`, and returns the messages of the refused values. */
type Write = (lines: string) => Promise<readonly string[]>;

async function* chunksOf(lines: string): AsyncGenerator<Uint8Array> {
  yield new TextEncoder().encode(`${lines}\n`);
}

/** Like an HTTP port, this has a host of its own. */
async function logIn(node: TestNode): Promise<Write> {
  const host = { ...node.host };
  const serving = host.serving();
  const principal = await node.run(
    serving.sessions.logIn({ user: "root", password: "root", from: "", endpoint: "http" }),
  );
  const writer = new BatchWriter(host, "line");
  const parts = { host, cache: nameCacheOf(host), recentLines: () => new RecentLines(), writer };
  return async (lines) => {
    const body = new BodyWrite(parts, { node: serving, principal, logInMs: 0 }, new ExportFile("db", ""), "ms");
    return (await body.run(chunksOf(lines))).first.map(({ message }) => message);
  };
}

it("MQTT and HTTP share one name cache, and the same line goes to the database of each", async () => {
  const node = await TestNode.start();
  const write = await logIn(node);
  const client = await node.connect();
  await client.ask(publish("t", "m v=1 1700000001000"));
  expect(nameCacheOf({ ...node.host }).usedBytes).toBeGreaterThan(0);
  for (const value of [2, 4]) {
    await node.run(write(`m v=${value} ${value}`));
    await client.ask(publish("t", `m v=${value + 1} 170000000${value}000`));
  }
  expect(await node.values("root")).toEqual({ "db.m.v": [2, 4], "mqtt.m.v": [1, 3, 5] });
});

it("a node that knows only the sibling of a new database accepts lines for it, and only those", async () => {
  const node = await TestNode.start(3);
  const write = await logIn(node);
  const { network } = node.cluster.world;
  const [lagging, ...others] = node.cluster.nodes;
  const leader = () => others.find((one) => one.node?.cluster.replica(META_GROUP)?.raft.status().leaderReady);
  const isolate = (): void => {
    for (const { name } of others) network.cutBoth(name, lagging?.name ?? "");
  };
  await node.sql("CREATE DATABASE root.db.old");
  isolate();
  await node.until(() => leader() !== undefined);
  network.healAll();
  expect(await node.run(write("old v=1 1"))).toEqual([]);
  await node.cluster.run(1000);

  isolate();
  await node.run(Promise.resolve(leader()?.node?.cluster.data.createStorageGroup("root.db.new", undefined)));
  const written = write("new v=2 1\noutside v=3 1");
  await node.cluster.run(50);
  expect(lagging?.node?.cluster.metaState.storageGroups).toEqual(["root.db.old"]);
  network.healAll();
  expect(await node.run(written)).toEqual([expect.stringContaining("root.db.outside is not in any")]);
  expect(await node.values("root.db")).toEqual({ "old.v": [1], "new.v": [2] });
});
