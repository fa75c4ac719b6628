import { expect, it } from "vitest";
import { Troubles } from "../src/sim/faults/troubles.ts";
import { SimCluster } from "../src/sim/sim-cluster.ts";

it("faults that overlap end one by one, and each undoes only itself", () => {
  const cluster = new SimCluster({ seed: 1 });
  const troubles = new Troubles(cluster);
  const { network } = cluster.world;
  const isCut = () => [
    network.isCut("node1", "node2"),
    network.isCut("node2", "node1"),
    network.isCut("node1", "node3"),
  ];

  const alone = troubles.part(["node1"], ["node2", "node3"]);
  const oneWay = troubles.cut("node1", "node2");
  const lossy = troubles.loseMessages({ dropChance: 0.5 });
  const late = troubles.loseMessages({ reorderChance: 0.3 });
  alone();
  alone();
  expect(isCut()).toEqual([true, false, false]);
  expect(network.messageFaults).toMatchObject({ dropChance: 0.5, reorderChance: 0.3 });
  lossy();
  expect(network.messageFaults).toMatchObject({ dropChance: 0, reorderChance: 0.3 });
  oneWay();
  expect(isCut()).toEqual([false, false, false]);
  late();
  expect(network.messageFaults).toBeUndefined();
});

it("a disk hangs until no fault makes it hang, and is remembered as bad", async () => {
  const cluster = new SimCluster({ seed: 1 });
  const troubles = new Troubles(cluster);
  const node = cluster.node(0);
  const { device } = node.machine.disk;
  expect(troubles.hadBadDisk(node, 0)).toBe(false);
  const [first, second] = [troubles.stallDisk(node), troubles.stallDisk(node)];
  const fails = troubles.failDisk(node, { operation: "write" });
  fails();
  first();
  expect(device.isStalled).toBe(true);
  await cluster.run(1000);
  second();
  expect(device.isStalled).toBe(false);
  expect([999, 1000, 1001].map((sinceMs) => troubles.hadBadDisk(node, sinceMs))).toEqual([true, true, false]);
});
