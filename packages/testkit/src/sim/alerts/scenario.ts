import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { AlertSite } from "./alert-site.ts";
import { randomFaults } from "./random-faults.ts";
import { busyNode, lateCommit, longShutdown } from "./scripted-faults.ts";

/** By the last digit of the seed. The other seeds have random faults. */
const SCRIPTS = new Map([
  [2, lateCommit],
  [3, busyNode],
  [4, longShutdown],
]);
/** Nodes join and leave in every n-th seed. */
const ELASTIC_EVERY = 5;
/** Longer intervals than the defaults take less time to simulate. */
const FLAGS = { tick_ms: "100", heartbeat_interval_ms: "300" };

/** Runs a cluster with alert rules under faults, and checks what its receivers get. */
export async function runAlerts({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const script = SCRIPTS.get(seed % 10);
  const nodes = script === busyNode ? 1 : 3;
  const cluster = new SimCluster({
    seed,
    world,
    isSupervised: true,
    nodes,
    flags: { ...FLAGS, default_replica_num: String(nodes) },
  });
  const site = new AlertSite(cluster, random, coverage);
  await site.start();
  if (script === undefined) await randomFaults(site, { say, isElastic: seed % ELASTIC_EVERY === 0 });
  else await script(site);
  return coverage.get("episode compared");
}
