import { type ClusterNode, type ClusterOptions, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { dataGroup, META_GROUP } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import { afterEach, expect, it } from "vitest";
import { Elastic } from "../support/elastic.ts";
import { eventually, writeCommand } from "../support/nodes.ts";

const clusters: Elastic[] = [];
afterEach(async () => {
  for (const cluster of clusters.splice(0)) await cluster.end();
});

async function form(seeds: number, later: number, changes: Partial<ClusterOptions> = {}): Promise<Elastic> {
  const cluster = await Elastic.form(seeds, later, changes);
  clusters.push(cluster);
  return cluster;
}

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

it("a node joins, gets replicas, and keeps them over a restart", { timeout: 60_000 }, async () => {
  const cluster = await form(3, 1);
  const first = cluster.node(1);
  await eventually(
    "all know the newest version",
    () => first.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION,
  );
  await writeCommand(first, dataGroup(1, 0), series("root.a.b.c"));
  const joined = await cluster.start(4);
  expect(joined.cluster.self).toBe(4);
  await eventually("replicas have moved", () => loads(first)[4] !== undefined && isAtRest(first));
  expect(first.cluster.metaState.table.groups.length).toBeGreaterThanOrEqual(16);
  const count = 1 + (loads(first)[4] ?? 0);
  const groups = () => joined.cluster.localStatus().replicas;
  await eventually("they serve", () => groups().length === count && groups().every(({ serves }) => serves));
  for (const { group, members } of first.cluster.metaState.table.groups)
    for (const [id, node] of cluster.running)
      await eventually(
        `node ${id} has its replica of ${group}, or none`,
        () => (node.cluster.replica(group) !== undefined) === members.includes(id),
      );
  const { voters } = joined.cluster.replica(META_GROUP)?.raft.status().configuration ?? { voters: [] };
  expect([...voters].sort()).toEqual([1, 2, 3, 4]);

  await cluster.stop(4);
  const again = await cluster.start(4);
  await eventually("it serves again", () => {
    const { replicas } = again.cluster.localStatus();
    return replicas.length === count && replicas.every(({ serves }) => serves);
  });
});

it("a node is removed: its replicas move first, and it stops", { timeout: 60_000 }, async () => {
  const removed = Promise.withResolvers<Error>();
  const cluster = await form(4, 0, { replicas: 3, onRemoved: removed.resolve });
  const first = cluster.node(1);
  await eventually(
    "all know the newest version",
    () => first.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION,
  );
  await writeCommand(first, dataGroup(4, 0), series("root.a.b.c"));
  await first.cluster.coordinator.writeMeta(undefined, { kind: "removeNode", node: 4 });
  expect(await removed.promise).toMatchObject({ code: "NODE_REMOVED" });
  expect(first.cluster.members.map(({ id }) => id)).toEqual([1, 2, 3]);
  expect(loads(first)).toEqual({ 1: 4, 2: 4, 3: 4 });
  const group = dataGroup(4, 0);
  await eventually("the series is where it moved", () =>
    [1, 2, 3].every(
      (id) => cluster.node(id).cluster.replica(group)?.storage?.schema.find("root.a.b", "c") !== undefined,
    ),
  );
  await cluster.stop(4);
  await expect(cluster.start(4)).rejects.toMatchObject({ code: "NODE_REMOVED" });
});

it("a node that was away while another joined follows that one as leader", { timeout: 60_000 }, async () => {
  const cluster = await form(3, 1);
  const [one, two] = [cluster.node(1), cluster.node(2)];
  await eventually(
    "all know the newest version",
    () => one.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION,
  );
  await cluster.stop(3);
  const four = await cluster.start(4);
  const statusOf = (node: ClusterNode) => node.cluster.replica(META_GROUP)?.raft.status();
  await eventually("the new node has a vote", () => statusOf(one)?.configuration.voters.includes(4) === true);
  const fourLeads = () => {
    for (const node of [one, two])
      if (statusOf(node)?.leaderReady === true) node.cluster.replica(META_GROUP)?.raft.transferLeadership(4);
    return statusOf(four)?.leaderReady === true;
  };
  await eventually("the new node leads", fourLeads);
  const three = await cluster.start(3);
  await eventually("the node knows the new one", () => three.cluster.metaState.members.length === 4);
  // On a busy machine a follower misses heartbeats, and knows no leader for a moment.
  await eventually("the node follows it", () => fourLeads() && statusOf(three)?.leader === 4);
  expect(statusOf(three)).toMatchObject({ role: "follower", leader: 4 });
});
