import type { RunningCluster } from "@ringtide/cluster";
import { expect, it } from "vitest";
import { type Network, SimCluster } from "../src/index.ts";
import { SeededRandom } from "../src/random/seeded-random.ts";
import { Callers } from "../src/sim/availability/callers.ts";
import { Elections } from "../src/sim/availability/elections.ts";
import { BLOCKED_STALL_MS } from "../src/sim/availability/faults.ts";
import { HealthChecks } from "../src/sim/availability/health-checks.ts";
import { deviceOfEachGroup } from "../src/sim/availability/scenario.ts";
import { checkStalls, type Period } from "../src/sim/availability/service-checks.ts";
import { Coverage } from "../src/sim/coverage.ts";
import { untilNewestVersion } from "../src/sim/plain-cluster.ts";
import { seedAddress } from "../src/sim/sim-config.ts";
import { SEED } from "../src/testing/index.ts";

const LIMIT_MS = 120_000;
const { dataPort, metaPort } = seedAddress("node1");

async function threeNodes(bytesPerMs = 125_000) {
  const flags = { default_replica_num: "3" };
  const cluster = new SimCluster({ seed: SEED, changes: {}, flags, network: { bytesPerMs } });
  const elections = new Elections(cluster);
  await cluster.form();
  await untilNewestVersion(cluster, LIMIT_MS);
  await cluster.run(5000);
  const running = cluster.nodes.flatMap(({ node }) => node?.cluster ?? []);
  const devices = [...deviceOfEachGroup(running[0] as RunningCluster).values()];
  const health = new HealthChecks(cluster, new Coverage());
  const linkProblems = async (position: number): Promise<string[]> => {
    const { problems } = await health.operate(cluster.node(position), { do: "doctor" });
    return problems.filter(({ problem }) => problem === "link-broken").map(({ text, advice }) => `${text}; ${advice}`);
  };
  /** Lets time pass, and returns what the nodes have said about their links meanwhile. */
  const reportsDuring = async (forMs: number, eachSecond?: () => void): Promise<string[]> => {
    const reports = new Set<string>();
    for (let passedMs = 0; passedMs < forMs; passedMs += 100) {
      if (passedMs % 1000 === 0) eachSecond?.();
      await cluster.run(100);
      reports.add(JSON.stringify(running.map(({ peers }) => peers.links.unheard)));
    }
    return [...reports];
  };
  return { cluster, elections, running, devices, linkProblems, reportsDuring };
}

const ALL_HEARD = ["[[],[],[]]"];

it.each<[string, (network: Network, other: string) => void, RegExp]>([
  ["receives no large packets", (network, other) => network.limitMtu(other, "node1", 1400), /large packets.*MTU/],
  ["sends no large packets", (network, other) => network.limitMtu("node1", other, 1400), /large packets.*MTU/],
  ["receives no jumbo frames", (network, other) => network.limitMtu(other, "node1", 8500), /large packets.*MTU/],
  ["has a blocked data port", (network, other) => network.blockPort(other, "node1", dataPort), /40010.*firewall/],
  ["has a blocked meta port", (network, other) => network.blockPort(other, "node1", metaPort), /9003.*firewall/],
  ["reaches no data port", (network, other) => network.blockPort("node1", other, dataPort), /40010.*firewall/],
])("the others keep serving while a node %s, and doctor names the cause", async (_, begin, cause) => {
  const { cluster, elections, running, devices, linkProblems, reportsDuring } = await threeNodes();
  const callers = new Callers(cluster, devices);
  callers.eventTextBytes = 16_000;
  for (const position of [1, 2]) for (const device of devices) callers.addPinned(cluster.node(position), device);
  const call = async (forMs: number): Promise<Period & { readonly reports: string[] }> => {
    const startMs = cluster.world.nowMs;
    const reports = await reportsDuring(forMs, () => {
      for (const caller of callers.all) caller.start();
    });
    return { startMs, endMs: cluster.world.nowMs, reports };
  };
  await call(2000);
  for (const other of ["node2", "node3"]) begin(cluster.world.network, other);
  checkStalls(callers.all, await call(15_000), BLOCKED_STALL_MS, elections);
  expect(running.map(({ isIsolated }) => isIsolated)).toEqual([true, false, false]);

  // Keepalives replace the stuck connections several times, and the new ones carry small messages.
  const settledMs = cluster.world.nowMs;
  expect(await reportsDuring(60_000)).toHaveLength(1);
  checkStalls(callers.all, await call(2000), 200, elections);
  expect(elections.since(settledMs)).toEqual([]);
  expect(await linkProblems(1)).toEqual([expect.stringMatching(cause), expect.stringMatching(cause)]);
  expect(await linkProblems(0)).toEqual([expect.stringMatching(cause), expect.stringMatching(cause)]);

  cluster.world.network.healAll();
  checkStalls(callers.all, await call(4000), 1000, elections);
  expect(await reportsDuring(5000)).toEqual(ALL_HEARD);
  expect(await linkProblems(0)).toEqual([]);
});

it("an idle cluster finds a link that drops large packets", async () => {
  const { cluster, running, linkProblems } = await threeNodes();
  cluster.world.network.limitMtu("node2", "node3", 1400);
  await cluster.run(15_000);
  expect(await linkProblems(0)).toEqual([expect.stringMatching(/nodes 2 and 3.*MTU/)]);
  expect(running.some(({ isIsolated }) => isIsolated)).toBe(false);
});

it.each([
  ["links of 256 kbit/s", 0],
  ["such links and a node that stalls for 700 ms of each second", 700],
])("a backlog of several seconds is no fault, with %s", async (_, stallMs) => {
  const { cluster, devices, reportsDuring } = await threeNodes(32);
  const { session } = await cluster.runFor(cluster.connect(), LIMIT_MS);
  const random = new SeededRandom(SEED);
  const times = Array.from({ length: 15_000 }, (_unused, time) => time);
  const columns = [{ name: "v", type: "DOUBLE", values: times.map(() => random.unit()) }] as const;
  const written = session.insert([{ device: devices[0] as string, times, columns }]);
  const reports = await reportsDuring(30_000, () => {
    cluster.node(2).pause();
    cluster.world.network.owner.after(stallMs, "resume", () => cluster.node(2).resume());
  });
  await cluster.runFor(written, LIMIT_MS);
  expect(reports).toEqual(ALL_HEARD);
});
