import { type ClusterNode, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { dataGroup, META_GROUP } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { FAST_ELECTIONS, writeCommand } from "../support/nodes.ts";
import { read } from "../support/reads.ts";
import { type Start, simulate } from "../support/virtual-nodes.ts";

const JOINS: Start = { changes: { join: { replace: false } } };

/** The number of data groups that have a replica on each node, by the plan. */
function loads({ cluster }: ClusterNode): Record<number, number> {
  const loads: Record<number, number> = {};
  for (const { members, wanted } of cluster.metaState.table.groups)
    for (const id of wanted ?? members) loads[id] = (loads[id] ?? 0) + 1;
  return loads;
}

/** No group splits or moves, and no node has two replicas more than another. */
function isAtRest(node: ClusterNode): boolean {
  const all = Object.values(loads(node));
  const { groups } = node.cluster.metaState.table;
  return (
    groups.every(({ wanted, parts }) => wanted === undefined && parts === undefined) &&
    Math.max(...all) - Math.min(...all) < 2
  );
}

function series(path: string) {
  return { kind: "createSeries", series: [{ path, type: DataType.DOUBLE, encoding: "", compression: "" }] } as const;
}

it("a node joins, gets replicas, and keeps them over a restart", () =>
  simulate(async (nodes) => {
    await nodes.form(3, FAST_ELECTIONS);
    const first = nodes.node(1);
    await nodes.until(
      "all know the newest version",
      () => first.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION,
    );
    await writeCommand(first, dataGroup(1, 0), series("root.a.b.c"));
    const joined = await nodes.start(4, JOINS);
    expect(joined.cluster.self).toBe(4);
    await nodes.until("replicas have moved", () => loads(first)[4] !== undefined && isAtRest(first));
    expect(first.cluster.metaState.table.groups.length).toBeGreaterThanOrEqual(16);
    const count = 1 + (loads(first)[4] ?? 0);
    const groups = () => joined.cluster.localStatus().replicas;
    await nodes.until("they serve", () => groups().length === count && groups().every(({ serves }) => serves));
    for (const { group, members } of first.cluster.metaState.table.groups)
      for (const [id, node] of nodes.running)
        await nodes.until(
          `node ${id} has its replica of ${group}, or none`,
          () => (node.cluster.replica(group) !== undefined) === members.includes(id),
        );
    const { configuration } = joined.cluster.replica(META_GROUP)?.raft.status() ?? {};
    expect(configuration).toMatchObject({ voters: [1, 2, 3], learners: [4] });

    await nodes.stop(4);
    const again = await nodes.start(4, JOINS);
    await nodes.until("it serves again", () => {
      const { replicas } = again.cluster.localStatus();
      return replicas.length === count && replicas.every(({ serves }) => serves);
    });
  }));

it("a node is removed: its replicas move first, it sends its clients elsewhere, and it stops", () =>
  simulate(async (nodes) => {
    const removed = Promise.withResolvers<Error>();
    await nodes.form(4, { ...FAST_ELECTIONS, replicas: 3, onRemoved: removed.resolve });
    const first = nodes.node(1);
    await nodes.until(
      "all know the newest version",
      () => first.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION,
    );
    await writeCommand(first, dataGroup(4, 0), series("root.a.b.c"));
    await first.cluster.coordinator.writeMeta(undefined, { kind: "removeNode", node: 4 });
    expect(await removed.promise).toMatchObject({ code: "NODE_REMOVED" });
    expect(first.cluster.members.map(({ id }) => id)).toEqual([1, 2, 3]);
    expect(loads(first)).toEqual({ 1: 4, 2: 4, 3: 4 });
    const group = dataGroup(4, 0);
    await nodes.until("the series is where it moved", () =>
      [1, 2, 3].every(
        (id) => nodes.node(id).cluster.replica(group)?.storage?.schema.find("root.a.b", "c") !== undefined,
      ),
    );
    // Clients and senders retry after this code on another node. They would give up after NODE_REMOVED.
    const { coordinator } = nodes.node(4).cluster;
    for (const call of [
      () => coordinator.confirmMeta(),
      () => writeCommand(nodes.node(4), group, series("root.a.b.d")),
      () => read(nodes.clock, nodes.node(4), "strong", 10_000, group),
      () => read(nodes.clock, nodes.node(4), "weak", 10_000, group),
    ])
      await expect(call()).rejects.toMatchObject({ code: "SHUTTING_DOWN" });
    await nodes.stop(4);
    await expect(nodes.start(4)).rejects.toMatchObject({ code: "NODE_REMOVED" });
  }));

it("a node that was down while another joined follows that one as leader", () =>
  simulate(async (nodes) => {
    await nodes.form(3, FAST_ELECTIONS);
    const [one, two] = [nodes.node(1), nodes.node(2)];
    await nodes.until(
      "all know the newest version",
      () => one.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION,
    );
    await nodes.stop(3);
    const four = await nodes.start(4, JOINS);
    // With four replicas, all four nodes vote in the meta group.
    await one.cluster.coordinator.writeMeta(undefined, { kind: "setReplicas", replicas: 4 });
    const statusOf = (node: ClusterNode) => node.cluster.replica(META_GROUP)?.raft.status();
    await nodes.until("the new node has a vote", () => statusOf(one)?.configuration.voters.includes(4) === true);
    const fourLeads = () => {
      for (const node of [one, two])
        if (statusOf(node)?.leaderReady === true) node.cluster.replica(META_GROUP)?.raft.transferLeadership(4);
      return statusOf(four)?.leaderReady === true;
    };
    await nodes.until("the new node leads", fourLeads);
    const three = await nodes.start(3);
    await nodes.until("the node knows the new one", () => three.cluster.metaState.members.length === 4);
    await nodes.until("the node follows it", () => fourLeads() && statusOf(three)?.leader === 4);
    expect(statusOf(three)).toMatchObject({ role: "follower", leader: 4 });
  }));
