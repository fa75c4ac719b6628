import type { ClusterNode } from "@ringtide/cluster";
import { META_GROUP, utf8Bytes } from "@ringtide/common";
import { expect, it } from "vitest";
import { GROUP, newRequest } from "../support/nodes.ts";
import { formSmall, range, timesAt, writeLarge } from "../support/small-logs.ts";
import { addressesOf, simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

/**
 * Writes until every node has truncated the group's log. With many storage groups, the meta group's log is truncated
 * too.
 */
async function fill(nodes: VirtualNodes, rows: number, storageGroups = 1): Promise<void> {
  for (let i = 0; i < storageGroups; i++)
    await nodes
      .node(1)
      .cluster.coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path: `root.sg${i}` });
  for (let time = 0; time < rows; time++) await writeLarge(nodes.node(1), time);
  const isCut = (node: ClusterNode) =>
    (storageGroups > 256 ? [GROUP, META_GROUP] : [GROUP]).every(
      (group) => (node.cluster.replica(group)?.raft.status().firstIndex ?? 0) > 1,
    );
  await nodes.until("all nodes have truncated their logs", () => Array.from(nodes.running.values()).every(isCut));
}

/** Waits until the node has everything that a leader knows to be committed. */
async function hasAll(nodes: VirtualNodes, id: number): Promise<void> {
  const leader = () => Array.from(nodes.running.keys()).find((each) => nodes.replica(each).raft.status().leaderReady);
  await nodes.until("a leader is there", () => leader() !== undefined, 30_000);
  const { commit } = nodes.replica(leader() ?? id).raft.status();
  await nodes.until("the node has everything", () => nodes.replica(id).raft.status().applied >= commit);
}

/** Damages the node's key-value store. rotten-store.faults.test.ts does that to the files of LevelDB. */
function rot(nodes: VirtualNodes, id: number): void {
  nodes
    .machine(id)
    .disk.kvIn(nodes.files(id).path("kv"))
    .damage(utf8Bytes(`group/${GROUP}/`));
}

it("rebuilds a damaged store from the other replicas, and then votes again", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3);
    await fill(nodes, 60, 300);
    await nodes.stop(3);
    rot(nodes, 3);
    for (let time = 60; time < 70; time++) await writeLarge(nodes.node(1), time);

    await nodes.start(3);
    await hasAll(nodes, 3);
    expect(await timesAt(nodes.node(3))).toEqual(range(70));
    expect(nodes.hasInstalledSnapshot(3)).toBe(true);
    expect(nodes.node(3).cluster.metaState.storageGroups).toHaveLength(300);
    await nodes.until("the damaged store is removed", () => !nodes.files(3).exists("kv.damaged"));

    await nodes.stop(2);
    await writeLarge(nodes.node(1), 70);
    await nodes.stop(1);
    await nodes.start(2);
    await writeLarge(nodes.node(3), 71);
    await hasAll(nodes, 3);
    expect(await timesAt(nodes.node(3))).toEqual(range(72));
  }));

it("rebuilds the store of a learner of the meta group, which remains a learner", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 4);
    const meta = () => nodes.node(4).cluster.replica(META_GROUP)?.raft.status();
    const create = (id: number, path: string) =>
      nodes.node(id).cluster.coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path });
    await nodes.until("node 4 is a learner", () => meta()?.configuration.learners.includes(4) === true);
    for (let i = 0; i < 300; i++) await create(1, `root.sg${i}`);
    // Only a snapshot can then tell the node that it no longer votes.
    const { configurationIndex = 0 } = meta() ?? {};
    await nodes.until("the change of voters is truncated", () => (meta()?.firstIndex ?? 0) > configurationIndex);
    await nodes.stop(4);
    nodes.machine(4).disk.kvIn(nodes.files(4).path("kv")).damage(utf8Bytes("meta/"));
    await create(1, "root.meanwhile");

    await nodes.start(4);
    expect(nodes.files(4).exists("kv.damaged")).toBe(true);
    expect(meta()?.configuration).toMatchObject({ voters: [1, 2, 3], learners: [4] });
    await create(4, "root.after");
    expect(nodes.node(4).cluster.metaState.storageGroups).toHaveLength(302);
    await nodes.until("the damaged store is removed", () => !nodes.files(4).exists("kv.damaged"));
  }));

it("rebuilds two damaged stores of three from the third, without a leader", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3);
    await fill(nodes, 60);
    await nodes.stop(1, 2, 3);
    rot(nodes, 1);
    rot(nodes, 2);
    await Promise.all([1, 2, 3].map((id) => nodes.start(id)));
    await hasAll(nodes, 3);
    await writeLarge(nodes.node(1), 60);
    for (const id of [1, 2]) {
      await hasAll(nodes, id);
      expect(await timesAt(nodes.node(id))).toEqual(range(61));
      expect(nodes.hasInstalledSnapshot(id)).toBe(true);
    }
  }));

it("rebuilds a damaged store after the nodes have rotated their addresses", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3);
    await fill(nodes, 60);
    await nodes.stop(1, 2, 3);
    rot(nodes, 1);
    rot(nodes, 2);
    const starts = [1, 2, 3].map((id) => {
      const addresses = addressesOf((id % 3) + 1);
      nodes.world.network.assignName(addresses.host, nodes.machine(id).name);
      return nodes.start(id, { changes: { addresses } });
    });
    await Promise.all(starts);
    await hasAll(nodes, 2);
    expect(await timesAt(nodes.node(2))).toEqual(range(60));
  }));

it("logs that it waits for the other nodes while they are down, and can be stopped", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3);
    await fill(nodes, 60);
    await nodes.stop(1, 2, 3);
    rot(nodes, 3);
    const waits = () => nodes.logged("waiting for other replicas");
    const stopping = new AbortController();
    const waiting = nodes.start(3, { signal: stopping.signal }).catch((error: unknown) => error);
    await nodes.until("it says what it waits for", () => waits().length > 0);
    expect(String(waits()[0]?.fields["reasons"])).toMatch(/data\(1,0\) from node 1: NET_UNREACHABLE/);
    stopping.abort(new Error("enough"));
    expect(String(await waiting)).toContain("enough");
    await Promise.all([nodes.start(1), nodes.start(2), nodes.start(3)]);
    await hasAll(nodes, 3);
    expect(await timesAt(nodes.node(3))).toEqual(range(60));
    expect(nodes.hasInstalledSnapshot(3)).toBe(true);
  }));

it.each(["removeNode", "markLost"] as const)("stops waiting for the other nodes if they refuse it after %s", (kind) =>
  simulate(async (nodes) => {
    await formSmall(nodes, 4);
    const { coordinator, metaState } = nodes.node(1).cluster;
    for (let i = 0; i < 300; i++)
      await coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path: `root.sg${i}` });
    const firstIndex = () => nodes.node(3).cluster.replica(META_GROUP)?.raft.status().firstIndex ?? 0;
    await nodes.until("the meta group's log is truncated", () => firstIndex() > 1);
    await nodes.stop(3);
    nodes.machine(3).disk.kvIn(nodes.files(3).path("kv")).damage(utf8Bytes("meta/"));
    await coordinator.writeMeta(undefined, { kind, node: 3 });
    const isGone = () => metaState.members.every(({ id, isLost }) => id !== 3 || isLost);
    await nodes.until("the node is no longer a member", isGone, 120_000);
    await nodes.stop(1, 2, 4);

    let failure: unknown;
    nodes.start(3).catch((error: unknown) => {
      failure = error;
    });
    await nodes.until("it waits", () => nodes.logged("waiting for other replicas").length > 0);
    await nodes.start(1);
    await nodes.until("it stops", () => failure !== undefined);
    expect(failure).toMatchObject({ code: "NODE_REMOVED" });

    await nodes.stop(1);
    failure = undefined;
    nodes.start(3).catch((error: unknown) => {
      failure = error;
    });
    await nodes.until("it stops without reaching a member", () => failure !== undefined);
    expect(failure).toMatchObject({ code: "NODE_REMOVED" });
  }),
);

it("treats a store that ends before the log begins as a damaged one", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3);
    const store = nodes.machine(3).disk.kvIn(nodes.files(3).path("kv"));
    await nodes.stop(3);
    const old = store.entries();
    await nodes.start(3);
    await fill(nodes, 60);
    await nodes.stop(3);
    const bytesOf = (key: string) => Buffer.from(key, "latin1");
    const deletes = store.entries().map(([key]) => ({ op: "delete", key: bytesOf(key) }) as const);
    const puts = old.map(([key, value]) => ({ op: "put", key: bytesOf(key), value }) as const);
    store.apply([...deletes, ...puts], true, nodes.world.nowMs);
    await nodes.start(3);
    await hasAll(nodes, 3);
    expect(await timesAt(nodes.node(3))).toEqual(range(60));
    expect(nodes.hasInstalledSnapshot(3)).toBe(true);
  }));
