import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { utf8Bytes } from "@ringtide/common";
import { expect, it } from "vitest";
import { replicaOf, writeCommand } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";

const GROUP = 16;
const FEED = 5;

/** Starts a group with a row and a change feed. `next` requests a range on the leader's node. */
async function start() {
  const nodes = new VirtualNodes({ clusterVersion: NEWEST_CLUSTER_VERSION });
  await nodes.during(Promise.all([1, 2, 3].map((id) => nodes.start(id))));
  const clusterOf = (id: number) => (nodes.running.get(id) ?? expect.fail()).cluster;
  const leader = () => [1, 2, 3].find((id) => clusterOf(id).replica(GROUP)?.raft.status().leaderReady === true);
  await nodes.until("the newest version is in use", () =>
    [1, 2, 3].every((id) => clusterOf(id).metaState.clusterVersion === NEWEST_CLUSTER_VERSION),
  );
  await nodes.until("the group has a leader", () => leader() !== undefined);
  const node = nodes.running.get(leader() ?? 0) ?? expect.fail();
  const { coordinator } = node.cluster;
  await nodes.during(
    coordinator.writeMeta(undefined, { kind: "createFeed", id: FEED, name: "c", settings: { kind: "sync" } }),
  );
  const row = { device: "root.a.d", time: 1n, measurements: ["s"], values: [{ kind: "integer", value: 1n } as const] };
  await nodes.during(writeCommand(node, GROUP, { kind: "insertRows", rows: [row] }));
  const next = (note: string) =>
    nodes.during(
      coordinator.nextRange({ group: GROUP, id: FEED, has: undefined, note: utf8Bytes(note), everyMs: 60_000 }),
    );
  return { nodes, node, next };
}

it("logs the note of a sync target only when it has changed", async () => {
  const { node, next } = await start();
  await next("a");
  const { storage } = replicaOf(node, GROUP);
  const before = storage.appliedIndex;
  await next("a");
  await next("a");
  expect(storage.appliedIndex).toBe(before);
  await next("b");
  expect(storage.appliedIndex).toBe(before + 1);
});

it("accepts a note from a client that only observes, and leaves the group to the one that copies it", async () => {
  const { nodes, node, next } = await start();
  await next("a");
  const { coordinator } = (Array.from(nodes.running.values()).find((one) => one !== node) ?? expect.fail()).cluster;
  const ask = (note: string, everyMs: number) =>
    nodes.during(coordinator.nextRange({ group: GROUP, id: FEED, has: undefined, note: utf8Bytes(note), everyMs }));
  const { storage } = replicaOf(node, GROUP);
  const [before] = storage.feeds();
  await ask("b", 0);
  expect(await ask("c", 60_000)).toMatchObject({ state: "elsewhere" });
  expect(storage.feeds()).toEqual([{ ...before, note: utf8Bytes("b") }]);
});
