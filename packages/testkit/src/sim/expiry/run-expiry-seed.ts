import { SeededRandom } from "../../random/seeded-random.ts";
import { Coverage } from "../coverage.ts";
import type { FaultKind } from "../faults/fault.ts";
import {
  type PlainFaultsOptions,
  plainNemesis,
  RECOVERY_LIMIT_MS,
  settle,
  traceWorld,
  untilNewestVersion,
  watchLogs,
} from "../plain-cluster.ts";
import { requireEqualReplicas } from "../quiet-point.ts";
import { failureOf, resultOf, type SeedFailure, type SeedOptions, type SeedResult } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { drawBlockRows } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { AgingClient } from "./aging-client.ts";

const KIB = 1024;
const FAULTS_MS = 90_000;
/** Nodes join and leave in every n-th seed. */
const ELASTIC_EVERY = 4;
/** Ballast outweighs the dead points and late rows of its groups, which then cause no compactions. */
const BALLAST_SHARE = 0.5;
const KINDS: readonly FaultKind[] = ["kill", "power loss", "power loss of all", "partition", "leader transfer"];

/**
 * Runs a cluster under faults while a client writes late rows, deletes, and lowers and raises TTLs, so that compactions
 * run for every reason. Never rejects: any error is returned as the failure.
 */
export async function runExpirySeed(seed: number, options: SeedOptions = {}): Promise<SeedResult> {
  const random = new SeededRandom(seed);
  const coverage = new Coverage();
  const cluster = new SimCluster({
    seed,
    isSupervised: true,
    blockRows: drawBlockRows(seed, [128, 1024]),
    flags: { expiry_interval_ms: String(random.pick([1000, 1000, 5000])) },
    changes: {
      minGroupsPerNode: 1,
      // A shortened TTL deletes nothing while it can be undone.
      undoHours: seed % 4 === 0 ? 0.001 : 0,
      compactionFiles: random.pick([3, 8]),
      compactionMaxBytes: random.pick([3 * KIB, 8 * KIB, 1024 * KIB]),
    },
  });
  traceWorld(cluster, options.trace);
  countCompactions(cluster, coverage);
  const say = (line: string) => options.trace?.(`--- ${line}`);
  const plan = { kinds: KINDS, meanGapMs: random.between(6000, 20_000) };
  let failure: SeedFailure | undefined;
  try {
    await story(cluster, random, { coverage, say, plan, isElastic: seed % ELASTIC_EVERY === 0 });
  } catch (error) {
    failure = failureOf(seed, error);
  }
  const operations = coverage.get("series compared");
  return resultOf(cluster, coverage, { seed, operations, failure });
}

function countCompactions(cluster: SimCluster, coverage: Coverage): void {
  watchLogs(cluster, (line) => {
    if (line.message === "compaction scheduled") coverage.add(`compaction: ${line.fields["reason"]}`);
  });
}

async function story(cluster: SimCluster, random: SeededRandom, faults: PlainFaultsOptions): Promise<void> {
  const { coverage } = faults;
  await cluster.form();
  await untilNewestVersion(cluster, RECOVERY_LIMIT_MS);
  const { session, process } = await cluster.runFor(cluster.connect(), RECOVERY_LIMIT_MS);
  const client = new AgingClient({ session, clock: process.clock, random: random.fork(), coverage });
  await cluster.runFor(client.prepare(), RECOVERY_LIMIT_MS);
  if (random.unit() < BALLAST_SHARE) await cluster.runFor(client.addBallast(), RECOVERY_LIMIT_MS);
  const stop = new AbortController();
  const work = client.run(stop.signal);
  work.catch(() => undefined); // its errors are handled below
  const join = (node: SimNode, how: { readonly replace: boolean }) => {
    node.renew(how);
    node.start();
  };
  const nemesis = plainNemesis(cluster, random.fork(), join, faults);
  nemesis.start();
  await cluster.run(FAULTS_MS);
  nemesis.stop();
  stop.abort();
  await settle(cluster);
  await cluster.runFor(work, RECOVERY_LIMIT_MS);
  for (const [kind, count] of nemesis.counts) coverage.add(kind, count);
  await cluster.runFor(client.finish(), RECOVERY_LIMIT_MS);
  await requireEqualReplicas(cluster, session);
}
