import { type DoctorReport, fetchStatus, type OperatorCommand, operate, type PendingReport } from "@ringtide/client";
import { assert, dataGroup, parseAddress } from "@ringtide/common";
import { createMetrics } from "@ringtide/common/node";
import { clientAddress, type SimClusterOptions } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";
import { WriteCheck } from "../src/health/write-check.ts";
import { HealthMetrics } from "../src/monitoring/health-metrics.ts";
import { Readiness, type Serving } from "../src/readiness.ts";

async function started(options: Partial<SimClusterOptions>) {
  const site = await backingUp(options);
  const { cluster, during } = site;
  const access = { net: site.process.net };
  const addressOf = (position: number) => parseAddress(clientAddress(cluster.node(position).name));
  const ask = <T>(command: OperatorCommand, position = 0) => during(operate<T>(addressOf(position), command, access));
  const doctor = async (position = 0) => {
    const { problems, tolerableFailures } = await ask<DoctorReport>({ do: "doctor" }, position);
    return { tolerableFailures, texts: Object.fromEntries(problems.map(({ problem, text }) => [problem, text])) };
  };
  const wait = async (position = 0) => {
    let report = await ask<PendingReport>({ do: "pending" }, position);
    for (let round = 0; round < 120 && report.pending.length > 0; round++)
      report = await ask({ do: "pending" }, position);
    expect(report.pending).toEqual([]);
    return report.tolerableFailures;
  };
  const addNode = async () => {
    const added = cluster.addNode();
    added.renew({ replace: false });
    added.start();
    await cluster.runUntil(() => added.state === "runs", 60_000, "the node has joined");
  };
  const { clock } = site.process;
  // Simulated nodes have no HTTP port, so the test creates what is behind it.
  const nodes = cluster.nodes.map(({ node, config }) => {
    assert(node !== undefined, "the node has started");
    const writes = new WriteCheck(node.cluster, clock, config);
    node.cluster.whileRunning(writes);
    const scrape = async () => {
      const metrics = createMetrics();
      await during(new HealthMetrics(metrics, clock, node.cluster).read());
      return metrics.render();
    };
    return { writes, scrape };
  });
  /** Runs the cluster, and returns every reason for which one of these nodes was not ready for writes meanwhile. */
  const writeProblems = async (positions: readonly number[], forMs: number) => {
    const problems = new Set<string | undefined>();
    for (let ms = 0; ms < forMs; ms += 100) {
      await cluster.run(100);
      for (const position of positions) problems.add(nodes[position]?.writes.problem());
    }
    return Array.from(problems).filter((problem) => problem !== undefined);
  };
  await wait();
  return {
    ...site,
    nodes,
    writeProblems,
    ask,
    doctor,
    wait,
    addNode,
    status: () => during(fetchStatus(addressOf(0), access)),
  };
}

it("a single node that grows to three replicas is under-replicated until it may really fail", async () => {
  const { cluster, ask, doctor, wait, addNode, status, connect } = await started({ nodes: 1 });
  expect((await doctor()).texts).not.toHaveProperty("under-replicated");
  await addNode();
  await addNode();
  await ask({ do: "replicas", replicas: 3 });
  expect(await status()).toMatchObject({ tolerableFailures: 0 });
  expect(await doctor()).toMatchObject({
    tolerableFailures: 0,
    texts: { "under-replicated": expect.stringContaining("1 of 3 replicas up to date") },
  });

  expect(await wait(2)).toBe(1);
  cluster.node(0).kill();
  const survivors = await connect(cluster);
  expect(await survivors.rows()).toHaveLength(12);
  await survivors.sql("DELETE FROM root.a.** WHERE time < 5", "CREATE DATABASE root.b");
  expect(await doctor(1)).toMatchObject({
    tolerableFailures: 0,
    texts: { "under-replicated": expect.stringContaining("2 of 3 replicas up to date: node 1 does not respond") },
  });
});

it.each([1, 3])("nothing splits or moves once a cluster of %i that gained a node is at rest", async (nodes) => {
  const { cluster, wait, addNode } = await started({ nodes });
  const placement = () => cluster.node(0).node?.cluster.metaState.table.groups.map(({ members }) => members);
  await addNode();
  await wait();
  const atRest = placement();
  expect(atRest?.flat()).toContain(nodes + 1);
  await cluster.run(20_000);
  expect(placement()).toEqual(atRest);
});

it("only the node that is cut off stops being ready for writes, although the others hold elections", async () => {
  const { cluster, writeProblems, wait } = await started({ nodes: 4 });
  cluster.world.network.partition(["node1"], ["node2", "node3", "node4"]);
  expect(await writeProblems([1, 2, 3], 10_000)).toEqual([]);
  expect(await writeProblems([0], 100)).toEqual(["this node cannot reach a majority of the nodes"]);
  cluster.world.network.healAll();
  await wait();
  expect(await writeProblems([0, 1, 2, 3], 1000)).toEqual([]);
});

it("sites of 3 + 2 + 1 nodes lose each site in turn, while writes and schema changes go on", async () => {
  const sites = ["a", "a", "a", "b", "b", "c"];
  const site = await started({ nodes: 6, location: (position) => sites[position] as string });
  const { cluster, sql, write, rows, wait, writeProblems, doctor } = site;
  const positions = [...sites.keys()];
  const namesOf = (some: readonly number[]) => some.map((position) => cluster.node(position).name);
  await cluster.run(5000);
  for (const [round, name] of ["a", "b", "c"].entries()) {
    expect(await wait()).toBe(1);
    const lost = positions.filter((position) => sites[position] === name);
    const left = positions.filter((position) => sites[position] !== name);
    cluster.world.network.partition(namesOf(lost), namesOf(left));
    expect(await writeProblems(left, 6000)).toEqual([]);
    expect(positions.filter((position) => cluster.node(position).node?.cluster.isIsolated)).toEqual(lost);
    await sql(`CREATE DATABASE root.without_${name}`);
    await write(2 + round);
    expect(await rows()).toHaveLength(12 * (2 + round));
    expect((await doctor(left[0])).texts).not.toHaveProperty("no-leader");
    cluster.world.network.healAll();
  }
});

it("a learner of the meta group counts toward no majority, and gets a vote when it is asked to lead", async () => {
  const { cluster, ask, doctor, status, wait } = await started({ nodes: 4 });
  const meta = async () => {
    const { leader, replicas = [] } = (await status()).groups[0] ?? {};
    return { leader, learners: replicas.filter(({ isLearner }) => isLearner).map(({ node, role }) => [node, role]) };
  };
  expect(await meta()).toEqual({ leader: 1, learners: [[4, "follower"]] });
  await ask({ do: "lead", group: "meta", node: 4 });
  await wait();
  expect(await meta()).toEqual({ leader: 4, learners: [[3, "follower"]] });

  cluster.node(2).kill();
  expect((await doctor(3)).texts["under-replicated"]).not.toContain("meta");
  const { pending } = await ask<PendingReport>({ do: "pending" }, 3);
  expect(pending).toContain("node 3, a learner of the meta group, does not respond");
});

it("a node is not ready for writes while a group on other nodes has no majority", async () => {
  const { cluster, writeProblems } = await started({ flags: { default_replica_num: "1" } });
  cluster.node(2).losePower();
  expect(await writeProblems([0, 1], 3000)).toEqual([
    "data(3,0) has no majority that can write: node 3 is unreachable",
  ]);
});

it("a node is not ready for writes while the disks of the others hang", async () => {
  const { cluster, writeProblems, write } = await started({});
  for (const position of [1, 2]) cluster.node(position).machine.disk.device.stall();
  await expect(write(2)).rejects.toThrow();
  expect((await writeProblems([0], 100)).join()).toContain("node 2 has a stalled disk, node 3 has a stalled disk");
});

it("a node is not ready for writes while a group stays without a leader, although all nodes are up", async () => {
  const { cluster, writeProblems } = await started({});
  for (const position of [1, 2])
    cluster.node(position).node?.cluster.replica(dataGroup(1, 0))?.raft.fail(new Error("a bug"));
  cluster.node(0).node?.cluster.replica(dataGroup(1, 0))?.raft.stepDown();
  expect(await writeProblems([0], 5000)).toEqual([]);
  expect((await writeProblems([0], 3000)).join()).toContain("has not reached a leader of data(1,0)");
});

it.each(["cut", "cutBoth"] as const)(
  "every node reports a broken link, and stays ready for writes: %s",
  async (how) => {
    const { cluster, doctor, nodes, writeProblems, wait } = await started({});
    cluster.world.network[how]("node1", "node2");
    expect(await writeProblems([0, 1, 2], 10_000)).toEqual([]);
    for (const position of [0, 1, 2])
      expect(await doctor(position)).toMatchObject({
        tolerableFailures: 0,
        texts: { "link-broken": expect.stringContaining("between nodes 1 and 2") },
      });
    expect(await nodes[0]?.scrape()).toContain('ringtide_link_broken{peer="2"} 1\nringtide_link_broken{peer="3"} 0');
    cluster.world.network.healAll();
    expect(await wait()).toBe(1);
  },
);

it("doctor and the metrics name a node with a slow network", async () => {
  const { cluster, ask, doctor, nodes } = await started({});
  for (const other of ["node1", "node2"]) cluster.world.network.delay("node3", other, 200);
  await cluster.run(20_000);
  const { remarks } = await ask<DoctorReport>({ do: "doctor" });
  expect(remarks?.[0]?.text).toContain("the network of node 3 is slow");
  expect((await doctor()).texts, "a distant node does not change the exit code").not.toHaveProperty("node-slow");
  expect(await nodes[2]?.scrape()).toContain('ringtide_node_slow{cause="network"} 1');
});

it("a new cluster with five replicas in sites of 3 + 2 + 1 nodes moves them until any site may fail", async () => {
  const location = (position: number) => "aaabbc".charAt(position);
  const { cluster, nodes, wait, status } = await started({ nodes: 6, location, flags: { default_replica_num: "5" } });
  await cluster.run(10_000);
  await wait();
  const { sites } = await status();
  expect(sites?.map(({ wouldStop }) => wouldStop)).toEqual([[], [], []]);
  expect(await nodes[0]?.scrape()).toContain('ringtide_site_dependent_groups{site="b"} 0');
});

it("a dead node is reported until it is replaced and removed, and the node that takes over stays ready", async () => {
  const { cluster, process, nodes, ask, doctor, wait, addNode } = await started({
    flags: { dead_node_after_ms: "1000" },
  });
  cluster.node(2).losePower();
  await cluster.run(6000);
  expect((await doctor()).texts["node-dead"]).toContain("node 3 is dead: there is no spare node");
  expect(await nodes[0]?.scrape()).toContain('ringtide_member_dead{member="3"} 1');
  await expect(ask({ do: "maintenance", node: 9, forMs: 1000 })).rejects.toMatchObject({ code: "NODE_UNKNOWN" });
  await expect(ask({ do: "maintenance", node: 3, forMs: 1e10 })).rejects.toThrow("at most 30 days");

  await addNode();
  const added = cluster.node(3).node?.cluster;
  const readiness = new Readiness(process.clock);
  readiness.serves({ cluster: added } as Serving);
  const isReceiving = (): boolean => added?.replica(dataGroup(1, 0))?.status().serves === false;
  await cluster.runUntil(isReceiving, 30_000, "a replica is moving");
  expect(readiness.problem()).toBeUndefined();
  expect(await wait()).toBe(1);
  const { texts } = await doctor();
  expect(texts["node-dead"]).toBe("node 3 is dead: all its replicas have been replaced");
  expect(texts).not.toHaveProperty("under-replicated");
  await ask({ do: "remove", node: 3 });
  await wait();
  expect((await doctor()).texts).not.toHaveProperty("node-dead");
});
