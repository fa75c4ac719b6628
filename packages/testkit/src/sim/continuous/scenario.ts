import { sleep } from "@ringtide/common";
import { EPOCH_MS } from "../../ports/sim-clock.ts";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { FaultKind } from "../faults/fault.ts";
import {
  joinCluster,
  type PlainFaultsOptions,
  plainNemesis,
  RECOVERY_LIMIT_MS,
  settle,
  splitGroups,
  untilNewestVersion,
} from "../plain-cluster.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { drawBlockRows } from "../sim-config.ts";
import { agingWorkload, changingWorkload, flippingWorkload } from "./repair-workloads.ts";
import { RunnerFaults } from "./runner-faults.ts";
import { scheduledRuns } from "./scheduled-runs.ts";
import { type Client, FAULTS_MS, type Workload, type WorkloadContext } from "./workload.ts";

const LIMIT_MS = 120_000;
const REPAIR_LIMIT_MS = 45_000;
const FLAGS = { expiry_interval_ms: "5000" };
/** Nodes join and leave in every n-th seed. */
const ELASTIC_EVERY = 3;
const KINDS: readonly FaultKind[] = [
  ...(["kill", "kill", "kill", "power loss", "power loss of all", "clean restart", "pause"] as const),
  ...(["partition", "one-way partition", "isolated node", "reset connections", "slow link"] as const),
  ...(["leader transfer", "leader transfer"] as const),
];

/** A seed runs one of these, which keeps it short. */
const WORKLOADS = [scheduledRuns, changingWorkload, agingWorkload, changingWorkload, flippingWorkload] as const;
/** A restart makes the changes coarse and repeats repairs, which hides lost ones. These workloads get no random kills. */
const FIRST_CALM_WORKLOAD = 3;

type WorkloadOf = (wallMs: () => number, context: WorkloadContext) => Workload;

/** Runs a cluster with continuous queries under faults, and compares each window of their targets. */
export async function runContinuous({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const cluster = new SimCluster({ seed, world, isSupervised: true, blockRows: drawBlockRows(seed), flags: FLAGS });
  await cluster.form();
  await untilNewestVersion(cluster, LIMIT_MS);
  const workloadOf = WORKLOADS[seed % WORKLOADS.length] as WorkloadOf;
  const workload = workloadOf(() => EPOCH_MS + world.nowMs, { seed, cluster, coverage });
  const isCalm = seed % WORKLOADS.length >= FIRST_CALM_WORKLOAD;
  const plan = { kinds: isCalm ? (["leader transfer"] as const) : KINDS, meanGapMs: random.between(1500, 8000) };
  const faults = { coverage, say, plan, isElastic: seed % ELASTIC_EVERY === 0 && !isCalm };
  const { session: first } = await cluster.runFor(cluster.connect(), LIMIT_MS);
  const endMs = await cluster.runFor(workload.prepare(first), LIMIT_MS);
  await runUnderFaults(cluster, workload, random, faults);
  const queries = () => cluster.nodes[0]?.node?.cluster.metaState.continuousQueries ?? [];
  const isThrough = () => queries().every(({ progress }) => Number(progress.last) >= endMs && !progress.missed);
  if (!(await world.scheduler.runUntil(isThrough, world.nowMs + RECOVERY_LIMIT_MS))) {
    const progress = queries().map(({ order, node, progress }) => [order.name, node, progress]);
    throw new Violation("continuous queries catch up", JSON.stringify(progress));
  }
  coverage.add("group that has split", splitGroups(cluster));
  coverage.add("assignment", Math.max(...queries().map(({ attempt }) => attempt)));
  const { session } = await cluster.runFor(cluster.connect(), LIMIT_MS);
  const check = await cluster.runFor(workload.expect(session, endMs), LIMIT_MS);
  coverage.add("window compared", await untilRepaired(cluster, workload.invariant, check));
  return coverage.get("window compared");
}

async function runUnderFaults(
  cluster: SimCluster,
  { writers, fault }: Workload,
  random: SeededRandom,
  faults: PlainFaultsOptions,
): Promise<void> {
  const stop = new AbortController();
  const nemesis = plainNemesis(cluster, random.fork(), joinCluster, faults);
  const runnerFaults = new RunnerFaults(cluster, random.fork(), faults);
  const connect = async (): Promise<Client> => {
    const own = random.fork();
    const { session, process } = await cluster.connect();
    return { cluster, session, clock: process.clock, random: own, options: faults, runnerFaults };
  };
  const clients = writers.map(async ([pauseMs, write]) => {
    const client = await connect();
    while (!stop.signal.aborted) {
      await write(client);
      await sleep(client.clock, client.random.between(0, pauseMs));
    }
  });
  const work = Promise.all([...clients, fault && connect().then(fault)]);
  work.catch(() => undefined); // its errors are handled below
  const parts = [nemesis, runnerFaults];
  await cluster.run(3000);
  for (const part of parts) part.start();
  await cluster.run(FAULTS_MS);
  for (const part of parts) part.stop();
  stop.abort();
  await cluster.runFor(work, RECOVERY_LIMIT_MS);
  await runnerFaults.end();
  await settle(cluster);
  for (const [kind, count] of nemesis.counts) faults.coverage.add(kind, count);
}

/** `check` describes a wrong result, or returns the number of results. */
async function untilRepaired(
  cluster: SimCluster,
  invariant: string,
  check: () => Promise<string | number>,
): Promise<number> {
  const endMs = cluster.world.nowMs + REPAIR_LIMIT_MS;
  for (;;) {
    const outcome = await cluster.runFor(check(), LIMIT_MS);
    if (typeof outcome === "number") return outcome;
    if (cluster.world.nowMs > endMs) throw new Violation(invariant, outcome);
    await cluster.run(5000);
  }
}
