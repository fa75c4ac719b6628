import { type ClusterNode, type ClusterOptions, forceQuorum, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { dataGroup, sealedJson } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { readIdentity } from "../../src/formation/identity.ts";
import { FAST_ELECTIONS, writeCommand } from "../support/nodes.ts";
import { addressesOf, simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const FENCED = { code: "NODE_REMOVED", message: expect.stringContaining("is fenced: it was declared lost") };

/** Returns the list that collects the reasons why nodes stop by themselves. */
async function form(nodes: VirtualNodes, count = 3): Promise<string[]> {
  const stops: string[] = [];
  const onStop = (error: Error): void => void stops.push(error.message);
  await nodes.form(count, { ...FAST_ELECTIONS, onFatal: onStop, onRemoved: onStop });
  const { metaState } = nodes.node(1).cluster;
  await nodes.until("the newest version is used", () => metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
  await nodes.pass(1000);
  return stops;
}

/** Starts node `id` on its own machine, which now has the address that node `at` had at first. */
function startAt(nodes: VirtualNodes, id: number, at: number, changes?: Partial<ClusterOptions>): Promise<ClusterNode> {
  nodes.world.network.assignName(`n${at}`, nodes.machine(id).name);
  return nodes.start(id, { changes: { ...changes, addresses: addressesOf(at) } });
}

async function writeToAllGroups(node: ClusterNode): Promise<void> {
  for (const home of [1, 2, 3]) {
    const path = `root.a.d${home}.s${node.cluster.self}`;
    const series = [{ path, type: DataType.DOUBLE, encoding: "", compression: "" }];
    await writeCommand(node, dataGroup(home, 0), { kind: "createSeries", series });
  }
}

function plannedHosts({ cluster }: ClusterNode): readonly string[] {
  return cluster.metaState.members.map(({ addresses }) => addresses.host);
}

it("a node that starts at the address of a stopped peer serves, and is not taken for that peer", () =>
  simulate(async (nodes) => {
    const stops = await form(nodes);
    for (const id of [2, 3]) nodes.kill(id);
    nodes.world.network.assignName("n2", "n3");
    await startAt(nodes, 2, 3);
    await nodes.pass(10_000);
    expect(stops).toEqual([]);
    for (const node of nodes.all) {
      await writeToAllGroups(node);
      expect((await node.cluster.clusterStatus()).get(3)).toBeUndefined();
      expect(node.cluster.localStatus().wrongAddresses).toEqual([{ node: 3, address: "n3:1000", found: "node 2" }]);
    }
    // A replacement for node 3 at the free address must not displace node 2.
    await expect(startAt(nodes, 4, 2, { join: { replace: true } })).rejects.toMatchObject({ code: "NODE_UNKNOWN" });
    await startAt(nodes, 3, 2);
    await nodes.pass(10_000);
    expect(plannedHosts(nodes.node(3))).toEqual(["n1", "n3", "n2"]);
    expect(nodes.all.flatMap(({ cluster }) => cluster.localStatus().wrongAddresses ?? [])).toEqual([]);
  }));

it("three nodes that are killed and return with rotated addresses serve within seconds", () =>
  simulate(async (nodes) => {
    const stops = await form(nodes);
    for (const id of [1, 2, 3]) nodes.kill(id);
    await Promise.all([1, 2, 3].map((id) => startAt(nodes, id, (id % 3) + 1)));
    const startMs = nodes.world.nowMs;
    for (const node of nodes.all) await writeToAllGroups(node);
    expect(nodes.world.nowMs - startMs).toBeLessThan(3000);
    await nodes.pass(10_000);
    expect(stops).toEqual([]);
    for (const node of nodes.all) expect(plannedHosts(node)).toEqual(["n2", "n3", "n1"]);
  }));

it("nodes whose host names all lead to the wrong machine serve, and use the names again once they are correct", () =>
  simulate(async (nodes) => {
    const stops = await form(nodes);
    for (const id of [1, 2, 3]) nodes.kill(id);
    for (const id of [1, 2, 3]) nodes.world.network.assignName(`n${id}`, `n${(id % 3) + 1}`);
    await Promise.all([1, 2, 3].map((id) => nodes.start(id)));
    await nodes.pass(10_000);
    expect(stops).toEqual([]);
    for (const node of nodes.all) await writeToAllGroups(node);
    expect(nodes.node(1).cluster.localStatus().wrongAddresses).toEqual([
      { node: 2, address: "n2:1000", found: "node 3" },
      { node: 3, address: "n3:1000", found: "node 1" },
    ]);
    for (const id of [1, 2, 3]) nodes.world.network.assignName(`n${id}`, `n${id}`);
    await nodes.pass(5000);
    for (const { cluster } of nodes.all) {
      expect(cluster.members.map(({ addresses }) => addresses.host)).toEqual(["n1", "n2", "n3"]);
      expect(cluster.localStatus().wrongAddresses).toBeUndefined();
    }
  }));

it("a node that was lost while its host name was stale is replaced under that name", () =>
  simulate(async (nodes) => {
    await form(nodes);
    for (const id of [1, 2, 3]) nodes.kill(id);
    for (const id of [1, 2, 3]) nodes.world.network.assignName(`n${id}`, `n${(id % 3) + 1}`);
    await Promise.all([1, 2, 3].map((id) => nodes.start(id)));
    await nodes.pass(10_000);
    nodes.kill(3);
    for (const id of [1, 2, 3]) nodes.world.network.assignName(`n${id}`, `n${id}`);
    await nodes.pass(5000);
    await startAt(nodes, 4, 3, { join: { replace: true } });
    const notLost = nodes.node(4).cluster.members.filter(({ isLost }) => isLost !== true);
    expect(notLost.map(({ id }) => id)).toEqual([1, 2, 4]);
  }));

it.each([
  ["another member", undefined, "node 2"],
  ["another cluster", {}, "a node of another cluster"],
  ["a cluster with another name", { clusterName: "other" }, "a node of another cluster"],
  ["a cluster with another secret", { internalSecret: "other".repeat(7) }, "a node with another internal_secret"],
])("a peer whose host name leads to %s is unreachable until the name is correct", (_, foreign, found) =>
  simulate(async (nodes) => {
    const stops = await form(nodes);
    if (foreign !== undefined) await nodes.start(4, { changes: { ...foreign, seeds: [addressesOf(4)], replicas: 1 } });
    nodes.world.network.assignName("n3", foreign === undefined ? "n2" : "n4");
    nodes.kill(3);
    await nodes.pass(100);
    const { cluster } = nodes.node(1);
    expect((await cluster.clusterStatus()).get(3)?.node).toBeUndefined();
    await writeToAllGroups(nodes.node(1));
    await nodes.start(3, { changes: { join: { replace: false } } });
    await nodes.pass(10_000);
    expect(cluster.localStatus().wrongAddresses).toEqual([{ node: 3, address: "n3:1000", found }]);
    nodes.world.network.assignName("n3", "n3");
    await nodes.pass(5000);
    expect((await cluster.clusterStatus()).get(3)?.node).toBe(3);
    expect(stops).toEqual([]);
  }),
);

it.each(["fenced", "removed"])("a %s node at a peer's address cannot fence a member", (how) =>
  simulate(async (nodes) => {
    const stops = await form(nodes, 4);
    const one = nodes.node(1).cluster;
    nodes.world.network.partition(["n4"], ["n1", "n2", "n3"]);
    await nodes.pass(3000);
    await forceQuorum(nodes.node(4).cluster, { isTrial: false, acceptsLoss: true });
    if (how === "fenced") await forceQuorum(one, { isTrial: false, lost: [4] });
    else await one.coordinator.writeMeta(undefined, { kind: "removeNode", node: 4 });
    await nodes.until("node 4 is out", () => one.metaState.members.every(({ id, isLost }) => id !== 4 || isLost));
    await nodes.pass(3000);
    nodes.world.network.assignName("n3", "n4");
    nodes.kill(3);
    nodes.world.network.healAll();
    await nodes.pass(10_000);
    expect(stops).toEqual([]);
    nodes.kill(1);
    await nodes.start(1);
  }),
);

describe("a fence that release 0.5.0 recorded, without evidence", () => {
  async function recordFence(nodes: VirtualNodes, id: number): Promise<void> {
    nodes.kill(id);
    const { disk } = nodes.machine(id).start();
    const identity = await readIdentity(disk, nodes.directory(id));
    const fenced = { ...identity, isRemoved: true, isFenced: true };
    await disk.replaceFile(`${nodes.directory(id)}/identity.json`, sealedJson(fenced));
  }

  it("is lifted if no member has it, also when all nodes have one and have moved", () =>
    simulate(async (nodes) => {
      await form(nodes);
      for (const id of [1, 2, 3]) await recordFence(nodes, id);
      await Promise.all([1, 2, 3].map((id) => startAt(nodes, id, (id % 3) + 1)));
      await writeToAllGroups(nodes.node(2));
      for (const id of [1, 2, 3]) nodes.kill(id);
      expect((await startAt(nodes, 2, 3)).cluster.self).toBe(2);
    }));

  it("stays while the only survivor is down, and for good once the survivor has confirmed it", () =>
    simulate(async (nodes) => {
      await form(nodes);
      for (const id of [2, 3]) await recordFence(nodes, id);
      await nodes.pass(3000);
      await forceQuorum(nodes.node(1).cluster, { isTrial: false });
      nodes.kill(1);
      await Promise.all([2, 3].map((id) => expect(nodes.start(id)).rejects.toThrow(/is fenced.* from node 1\./)));
      await nodes.start(1);
      nodes.files(2).write("lift-fence", new Uint8Array(0));
      await expect(nodes.start(2)).rejects.toMatchObject(FENCED);
      nodes.kill(1);
      await expect(nodes.start(2)).rejects.toMatchObject(FENCED);
    }));

  it("is lifted without the response of a member that the cluster has given up since", () =>
    simulate(async (nodes) => {
      await form(nodes, 5);
      nodes.kill(4);
      await recordFence(nodes, 5);
      await nodes.node(1).cluster.coordinator.writeMeta(undefined, { kind: "markLost", node: 4 });
      expect((await nodes.start(5)).cluster.self).toBe(5);
    }));

  it("is lifted without the response of a silent member if the operator asks for it", () =>
    simulate(async (nodes) => {
      await form(nodes);
      nodes.kill(3);
      await recordFence(nodes, 2);
      nodes.files(2).write("lift-fence", new Uint8Array(0));
      await writeToAllGroups(await nodes.start(2));
      const { disk } = nodes.machine(2).startBeside();
      expect(await disk.stat(`${nodes.directory(2)}/lift-fence`)).toBeUndefined();
    }));
});
