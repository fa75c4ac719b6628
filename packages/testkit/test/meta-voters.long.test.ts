import type { RunningCluster } from "@ringtide/cluster";
import { assert, META_GROUP, type NodeId } from "@ringtide/common";
import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";
import { HealthChecks } from "../src/sim/availability/health-checks.ts";
import { Coverage } from "../src/sim/coverage.ts";
import { untilNewestVersion } from "../src/sim/plain-cluster.ts";
import { SEED } from "../src/testing/index.ts";

const LIMIT_MS = 30_000;

/** Forms a cluster in which each letter of `sites` is a node in the site of that name. */
async function formed(sites: string, flags: Record<string, string> = {}) {
  const cluster = new SimCluster({
    seed: SEED,
    nodes: sites.length,
    location: (position) => sites.charAt(position),
    flags: { default_replica_num: "3", quiesce_after_ms: "1000", ...flags },
  });
  await cluster.form();
  await untilNewestVersion(cluster, LIMIT_MS);
  await cluster.run(3000);
  const operator = new HealthChecks(cluster, new Coverage());
  const at = (id: NodeId): RunningCluster => {
    const { node } = cluster.node(id - 1);
    assert(node !== undefined, `node ${id} runs`);
    return node.cluster;
  };
  const leader = (): NodeId =>
    cluster.nodes.findIndex(({ node }) => node?.cluster.replica(META_GROUP)?.raft.status().role === "leader") + 1;
  const ask = (command: Parameters<HealthChecks["operate"]>[1]) =>
    operator.operate(cluster.node(leader() - 1), command);
  const untilLeads = (id: NodeId) => cluster.runUntil(() => leader() === id, LIMIT_MS, `node ${id} leads`);
  return { cluster, at, leader, ask, untilLeads };
}

it("every node can be made the meta leader, and the voters stay spread", async () => {
  const { cluster, at, leader, ask, untilLeads } = await formed("aaabc");
  for (const node of [2, 3, 4, 1, 5, 2]) {
    await ask({ do: "lead", group: "meta", node });
    await untilLeads(node);
  }
  await cluster.run(3000);
  expect([leader(), at(2).metaVoters]).toEqual([2, [2, 4, 5]]);
});

/** Which of four nodes becomes the learner depends on the order in which they start. */
async function fourNodes(flags?: Record<string, string>) {
  const nodes = await formed("aaaa", flags);
  const voters = nodes.at(1).metaVoters;
  const learner = [1, 2, 3, 4].find((id) => !voters.includes(id));
  assert(learner !== undefined, "one of four nodes is a learner");
  return { ...nodes, voters, learner };
}

it("a learner that is asked to lead gets a vote only once it responds", async () => {
  const { cluster, at, leader, ask, untilLeads, voters, learner } = await fourNodes();
  cluster.node(learner - 1).pause();
  await cluster.run(3000);
  await ask({ do: "lead", group: "meta", node: learner });
  await cluster.run(1000);
  expect(at(leader()).metaVoters).toEqual(voters);
  cluster.node(learner - 1).resume();
  await untilLeads(learner);
});

it("a node that is being removed can lead until its replicas have moved", async () => {
  const { cluster, at, leader, ask, untilLeads, voters, learner } = await fourNodes();
  const staying = at(leader());
  await ask({ do: "pause", isPaused: true });
  await ask({ do: "remove", node: learner });
  await ask({ do: "lead", group: "meta", node: learner });
  await untilLeads(learner);
  await cluster.run(3000);
  expect(leader()).toBe(learner);
  await ask({ do: "pause", isPaused: false });
  await cluster.runUntil(() => staying.members.length === 3, 4 * LIMIT_MS, "the node is removed");
  expect(staying.metaVoters).toEqual(voters);
});

it("a learner replaces a dead voter, so that another voter may fail, and the dead one returns as a learner", async () => {
  const { cluster, at, voters, learner } = await fourNodes({ dead_node_after_ms: "8000" });
  const [dead, second] = voters as [NodeId, NodeId, NodeId];
  cluster.node(dead - 1).losePower();
  await cluster.run(5000);
  expect(at(learner).metaVoters).toEqual(voters);
  await cluster.runUntil(() => at(learner).metaVoters.includes(learner), LIMIT_MS, "the learner has a vote");
  await cluster.run(1000);
  cluster.node(second - 1).losePower();
  await cluster.run(4000);
  const created = at(learner).coordinator.writeMeta(undefined, { kind: "createStorageGroup", path: "root.late" });
  await cluster.runFor(created, LIMIT_MS);

  cluster.node(dead - 1).start();
  const hasCaughtUp = () => cluster.node(dead - 1).node?.cluster.metaState.storageGroups.length === 1;
  await cluster.runUntil(hasCaughtUp, LIMIT_MS, "the returned node has the storage group");
  expect(at(dead).metaVoters).toEqual([1, 2, 3, 4].filter((id) => id !== dead));
});
