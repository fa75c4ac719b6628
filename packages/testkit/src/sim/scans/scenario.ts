import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { FaultKind } from "../faults/fault.ts";
import {
  joinCluster,
  type PlainFaultsOptions,
  plainNemesis,
  RECOVERY_LIMIT_MS,
  recover,
  untilNewestVersion,
} from "../plain-cluster.ts";
import { requireEqualReplicas } from "../quiet-point.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { drawBlockRows } from "../sim-config.ts";
import { ScanClient } from "./scan-client.ts";
import { SimScanThreads } from "./scan-threads.ts";

const FAULTS_MS = 20_000;
const KINDS: readonly FaultKind[] = ["kill", "power loss", "partition", "leader transfer"];

/** Runs a cluster under faults while its aggregates run as tasks, beside writes, flushes and compactions. */
export async function runScans({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const cluster = new SimCluster({
    seed,
    world,
    isSupervised: true,
    blockRows: drawBlockRows(seed, [64, 256]),
    changes: { minGroupsPerNode: 1, compactionFiles: random.pick([3, 8]) },
    // Slow reads let flushes and compactions end while a scan is being planned.
    machine: () => ({ disk: { latency: { readMs: random.pick([0.1, 2]) } } }),
  });
  const plan = { kinds: KINDS, meanGapMs: random.between(6000, 20_000) };
  await story(cluster, random, { coverage, say, plan, isElastic: false });
  return coverage.get("aggregate checked");
}

async function story(cluster: SimCluster, random: SeededRandom, faults: PlainFaultsOptions): Promise<void> {
  const { coverage } = faults;
  const threads = new SimScanThreads(cluster, random.fork(), coverage);
  await cluster.form();
  await untilNewestVersion(cluster, RECOVERY_LIMIT_MS);
  const { session, process } = await cluster.runFor(cluster.connect(), RECOVERY_LIMIT_MS);
  const clearCaches = () => {
    for (const { node } of cluster.nodes) node?.cluster.clearCaches();
  };
  const client = new ScanClient({ session, clock: process.clock, random: random.fork(), coverage, clearCaches });
  await cluster.runFor(client.prepare(), RECOVERY_LIMIT_MS);
  const stop = new AbortController();
  const work = client.run(stop.signal);
  work.catch(() => undefined); // its errors are handled below
  const nemesis = plainNemesis(cluster, random.fork(), joinCluster, faults);
  nemesis.start();
  threads.hasFaults = true;
  await cluster.run(FAULTS_MS);
  threads.hasFaults = false;
  await recover(cluster, { nemesis, stop, work, coverage });
  if (threads.violations[0] !== undefined) throw threads.violations[0];
  await cluster.runFor(client.finish(), RECOVERY_LIMIT_MS);
  await requireReleasedMemory(cluster);
  await requireEqualReplicas(cluster, session);
}

async function requireReleasedMemory({ nodes, world }: SimCluster): Promise<void> {
  const held = () => nodes.map(({ node }) => node?.queryMemory.usedBytes ?? 0);
  if (!(await world.scheduler.runUntil(() => held().every((bytes) => bytes === 0), world.nowMs + RECOVERY_LIMIT_MS)))
    throw new Violation("queries release their memory", `the nodes still count ${held().join(", ")} bytes`);
}
