import type { RunningCluster } from "@ringtide/cluster";
import { META_GROUP } from "@ringtide/common";
import { expect, it } from "vitest";
import { type Network, SimCluster } from "../src/index.ts";
import { Traffic } from "../src/scale/traffic.ts";
import { Callers } from "../src/sim/availability/callers.ts";
import { Elections } from "../src/sim/availability/elections.ts";
import { HealthChecks } from "../src/sim/availability/health-checks.ts";
import { deviceOfEachGroup } from "../src/sim/availability/scenario.ts";
import { checkStalls } from "../src/sim/availability/service-checks.ts";
import { Coverage } from "../src/sim/coverage.ts";
import { untilNewestVersion } from "../src/sim/plain-cluster.ts";
import { isSettled } from "../src/sim/quiet-point.ts";
import { seedAddress } from "../src/sim/sim-config.ts";
import { amount, SEED } from "../src/testing/index.ts";

const NODES = 7;
const LIMIT_MS = 120_000;
const { dataPort, metaPort } = seedAddress("node7");

/** Node 7 shares no data group with nodes 3 and 4. */
function sevenNodes(seed = SEED): SimCluster {
  const flags = { default_replica_num: "3", quiesce_after_ms: "1000" };
  return new SimCluster({ seed, nodes: NODES, changes: {}, flags });
}

async function form(cluster: SimCluster): Promise<void> {
  await cluster.form();
  await untilNewestVersion(cluster, LIMIT_MS);
  await cluster.run(5000);
}

function running({ nodes }: SimCluster): RunningCluster[] {
  return nodes.flatMap(({ node }) => node?.cluster ?? []);
}

/** Lets time pass, and returns the nodes that some node has listed in its heartbeats meanwhile. */
async function listedDuring(cluster: SimCluster, list: "unheard" | "broken", forMs: number): Promise<number[]> {
  const listed = new Set<number>();
  for (let passedMs = 0; passedMs < forMs; passedMs += 50) {
    await cluster.run(50);
    for (const { peers } of running(cluster))
      for (const report of Object.values(peers.links.report)) for (const node of report[list]) listed.add(node);
  }
  return [...listed];
}

function block(network: Network, from: string, to: string, port: number): void {
  network.blockPort(from, to, port);
  network.blockPort(from, to, port + 1);
}

it.each<[string, (network: Network) => void, string[]]>([
  ["one direction", (network) => network.cut("node7", "node3"), ["meta", "data"]],
  ["the data port", (network) => block(network, "node7", "node3", dataPort), ["data"]],
  ["the meta port", (network) => block(network, "node3", "node7", metaPort), ["meta"]],
])("nodes without a common group keep serving when %s between them is blocked", async (_, begin, ports) => {
  // The fault begins at different points between two heartbeats.
  for (let round = 0; round < amount(1, 9); round++) {
    const cluster = sevenNodes(SEED + round);
    const elections = new Elections(cluster);
    await form(cluster);
    const last = running(cluster)[6] as RunningCluster;
    expect(last.replica(META_GROUP)?.raft.status().configuration.voters).not.toEqual(expect.arrayContaining([3, 7]));
    const devices = [...deviceOfEachGroup(last).values()];
    const callers = new Callers(cluster, devices);
    for (const position of [2, 6]) callers.addPinned(cluster.node(position), devices[0] as string);
    const call = async (forMs: number) => {
      for (const caller of callers.all) caller.start();
      await cluster.run(forMs);
    };
    await call(2000 + 100 * round);
    const startMs = cluster.world.nowMs;
    begin(cluster.world.network);
    for (let calls = 0; calls < 8; calls++) await call(600);
    checkStalls(callers.all, { startMs, endMs: cluster.world.nowMs }, 3500, elections);
    expect(last.peers.links.broken.map(({ port }) => port)).toEqual(ports);
    const { findings } = await new HealthChecks(cluster, new Coverage()).check(cluster.node(4), callers.all);
    expect(findings).toContain("link-broken");
  }
});

it("all nodes notice a silent node, and none considers its link broken", async () => {
  const cluster = sevenNodes();
  await form(cluster);
  for (let round = 0; round < amount(5, 30); round++) {
    cluster.node(6).pause();
    expect(await listedDuring(cluster, "broken", 1400)).toEqual([]);
    expect(running(cluster).flatMap(({ self, peers }) => (peers.reaches(7, "data") ? [self] : []))).toEqual([7]);
    expect(await listedDuring(cluster, "broken", 1000)).toEqual([]);
    cluster.node(6).resume();
    expect(await listedDuring(cluster, "broken", 3000 + 100 * round)).toEqual([]);
  }
});

it("while a node is down, the others open no new connections to each other", async () => {
  const cluster = sevenNodes();
  const traffic = new Traffic(cluster);
  await form(cluster);
  cluster.node(6).losePower();
  await cluster.run(5000);
  expect((await traffic.during(() => cluster.run(4000))).connections).toBe(0);
});

it("the rate follows the shared groups, and no change makes a node unheard", async () => {
  const cluster = sevenNodes();
  const traffic = new Traffic(cluster);
  const heartbeatsPerPeerAndSecond = async () => {
    do expect(await listedDuring(cluster, "unheard", 5000)).toEqual([]);
    while (!isSettled(cluster));
    expect(await listedDuring(cluster, "unheard", 5000)).toEqual([]);
    return (await traffic.during(() => cluster.run(1800))).heartbeats / 1.8 / (NODES * (NODES - 1));
  };
  await cluster.form();
  await untilNewestVersion(cluster, LIMIT_MS);
  await cluster.run(1000);
  const sparse = await heartbeatsPerPeerAndSecond();
  expect(sparse).toBeLessThan(10);

  const operator = new HealthChecks(cluster, new Coverage());
  await operator.operate(cluster.node(0), { do: "replicas", replicas: 5 });
  const shared = await heartbeatsPerPeerAndSecond();
  expect(shared).toBeGreaterThan(sparse + 0.5);
  await operator.operate(cluster.node(0), { do: "replicas", replicas: 2 });
  expect(await heartbeatsPerPeerAndSecond()).toBeLessThan(shared - 0.5);
});
