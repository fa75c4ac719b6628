import type { FormationRecord, NodeAddresses } from "@ringtide/cluster";
import { expect, it } from "vitest";
import { ClusterPlan } from "../../src/meta/cluster-plan.ts";

const at = (port: number): NodeAddresses => ({ host: "h", metaPort: port, dataPort: port + 2, clientPort: port + 4 });

/** Nodes 1 to `count`. Each slot has `replicas` replicas. */
function plan(count: number, replicas: number): ClusterPlan {
  const formation: FormationRecord = {
    clusterUuid: "c",
    clusterName: "test",
    members: Array.from({ length: count }, (_, i) => ({ id: i + 1, uuid: `u${i + 1}`, addresses: at(10 * i + 10) })),
    replicas,
    groupsPerHeader: 1,
    slotStrategy: { name: "device-hash", slotCount: 100, salt: 1 },
    precision: "ms",
  };
  return new ClusterPlan(formation);
}

it("admits a node once, however often it asks, and no other node at its address", () => {
  const cluster = plan(3, 3);
  const add = { kind: "addNode", uuid: "new", addresses: at(90) } as const;
  expect(cluster.execute(add)).toEqual({ ok: true, affected: 4 });
  expect(cluster.execute(add)).toEqual({ ok: true, affected: 4 });
  expect(cluster.execute({ ...add, uuid: "other" })).toMatchObject({ code: "ADDRESS_IN_USE" });
  expect(cluster.nodes.map(({ id }) => id)).toEqual([1, 2, 3, 4]);
});

it("marks no node as dead in maintenance or during a pause, and a late expiry does not end an extension", () => {
  const cluster = plan(5, 3);
  const mark = { kind: "markDead", node: 2 } as const;
  for (const untilMs of [100, 200]) cluster.execute({ kind: "beginMaintenance", node: 2, untilMs });
  cluster.execute({ kind: "endMaintenance", node: 2, ifUntilMs: 100 });
  expect(cluster.execute(mark)).toMatchObject({ affected: 0 });
  cluster.execute({ kind: "endMaintenance", node: 2, ifUntilMs: 200 });
  expect(cluster.execute(mark)).toMatchObject({ affected: 1 });
  cluster.execute({ kind: "pauseMoves", isPaused: true });
  expect(cluster.execute({ ...mark, node: 3 })).toMatchObject({ affected: 0 });
});

it("removes several nodes only with the newer command, and keeps enough for all replicas", () => {
  const cluster = plan(5, 3);
  expect(cluster.execute({ kind: "removeNode", node: 2 })).toEqual({ ok: true, affected: 1 });
  expect(cluster.execute({ kind: "removeNode", node: 2 })).toEqual({ ok: true, affected: 0 });
  expect(cluster.execute({ kind: "removeNode", node: 3 })).toMatchObject({ code: "MOVE_PENDING" });
  expect(cluster.execute({ kind: "removeNode", node: 3, isConcurrent: true })).toEqual({ ok: true, affected: 1 });
  expect(cluster.execute({ kind: "removeNode", node: 4, isConcurrent: true })).toMatchObject({
    code: "CLUSTER_TOO_SMALL",
  });
  expect(plan(3, 3).execute({ kind: "removeNode", node: 1 })).toMatchObject({ code: "CLUSTER_TOO_SMALL" });
});

it("keeps a node's weight when its address changes, and does not store the default", () => {
  const cluster = plan(3, 3);
  cluster.execute({ kind: "setWeight", node: 2, weight: 2.5 });
  cluster.execute({ kind: "setAddresses", node: 2, addresses: at(90) });
  expect(cluster.nodes[1]?.weight).toBe(2.5);
  cluster.execute({ kind: "setWeight", node: 2, weight: 1 });
  expect(cluster.nodes[1]).not.toHaveProperty("weight");
});

it("updates a node's addresses and location, unless another node has the addresses", () => {
  const cluster = plan(3, 3);
  const move = { kind: "setAddresses", node: 2, addresses: at(90) } as const;
  expect(cluster.execute({ ...move, location: "a/1" })).toEqual({ ok: true, affected: 1 });
  expect(cluster.execute({ ...move, location: "a/1" })).toEqual({ ok: true, affected: 0 });
  expect(cluster.nodes[1]).toEqual({ id: 2, uuid: "u2", addresses: at(90), location: "a/1" });
  expect(cluster.execute(move)).toEqual({ ok: true, affected: 1 });
  expect(cluster.nodes[1]).toEqual({ id: 2, uuid: "u2", addresses: at(90) });
  expect(cluster.execute({ ...move, addresses: at(10) })).toMatchObject({ code: "ADDRESS_IN_USE" });
});

it("ignores a split that was decided on another number of groups", () => {
  const cluster = plan(3, 3);
  const ifGroups = cluster.table.groups.length;
  cluster.execute({ kind: "splitGroups", parts: 2, ifGroups: ifGroups - 1 });
  expect(cluster.table.splitting).toHaveLength(0);
  cluster.execute({ kind: "splitGroups", parts: 2, ifGroups });
  expect(cluster.table.splitting).toHaveLength(ifGroups);
});
