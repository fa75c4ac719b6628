import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Coverage } from "../coverage.ts";
import type { FaultKind } from "../faults/fault.ts";
import {
  joinCluster,
  type PlainFaultsOptions,
  plainNemesis,
  RECOVERY_LIMIT_MS,
  recover,
  untilNewestVersion,
  watchLogs,
} from "../plain-cluster.ts";
import { requireEqualReplicas } from "../quiet-point.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { drawBlockRows } from "../sim-config.ts";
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
 * run for every reason.
 */
export async function runExpiry({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const cluster = new SimCluster({
    seed,
    world,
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
  countCompactions(cluster, coverage);
  const plan = { kinds: KINDS, meanGapMs: random.between(6000, 20_000) };
  await story(cluster, random, { coverage, say, plan, isElastic: seed % ELASTIC_EVERY === 0 });
  return coverage.get("series compared");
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
  const nemesis = plainNemesis(cluster, random.fork(), joinCluster, faults);
  nemesis.start();
  await cluster.run(FAULTS_MS);
  await recover(cluster, { nemesis, stop, work, coverage });
  await cluster.runFor(client.finish(), RECOVERY_LIMIT_MS);
  await requireEqualReplicas(cluster, session);
}
