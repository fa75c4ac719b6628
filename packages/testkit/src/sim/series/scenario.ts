import type { RoundReport } from "@ringtide/sync-client";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import type { FaultKind } from "../faults/fault.ts";
import { Troubles } from "../faults/troubles.ts";
import { type PlainFaultsOptions, RECOVERY_LIMIT_MS, settle, untilNewestVersion, watchLogs } from "../plain-cluster.ts";
import { checkTenantCounts, requireEqualReplicas } from "../quiet-point.ts";
import type { SeedContext } from "../run-seed.ts";
import type { SimCluster } from "../sim-cluster.ts";
import { SMALL_SIZES } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { SyncFaults } from "../sync/sync-faults.ts";
import { TwoClusters } from "../sync/two-clusters.ts";
import { ChurningClient, DEVICE_COUNT } from "./churning-client.ts";

const FAULTS_MS = 60_000;
const RECOUNT_MS = 1000;
/** Sync clients wait up to a minute between attempts, and a device stays until the target has its rows. */
const EXPIRED_LIMIT_MS = 180_000;
/** Long enough for sync clients to send the deletions, if expiry had recorded any. */
const SYNC_AFTER_MS = 10_000;
/** Nodes join and leave in every n-th seed. */
const ELASTIC_EVERY = 4;
const KINDS: readonly FaultKind[] = ["kill", "power loss", "power loss of all", "partition", "leader transfer"];

/**
 * Runs a cluster under faults while its devices expire and return, and syncs it to a cluster without a TTL. In some
 * seeds, a node of either cluster has too low a max_series.
 */
export async function runSeries({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const onRound = ({ heldBack }: RoundReport) => coverage.add("deletion held back", heldBack ?? 0);
  const changes = { ...SMALL_SIZES, expiryIntervalMs: 500 };
  const clusters = new TwoClusters({ seed, world, random, isElastic: true, flags: {}, changes, onRound });
  const { source, target: targetCluster } = clusters;
  if (seed % 2 === 0) setMaxSeries(source.node(0), DEVICE_COUNT - 4);
  if (seed % 3 === 0) setMaxSeries(targetCluster.node(0), DEVICE_COUNT / 2);
  const plan = { kinds: KINDS, meanGapMs: random.between(10_000, 30_000) };
  await story(clusters, random, { coverage, say, plan, isElastic: seed % ELASTIC_EVERY === 3 });
  return coverage.get("live row read");
}

/** Sets the limit of the running node, and of its later starts. */
function setMaxSeries({ config, node }: SimNode, maxSeries: number): void {
  Object.assign(config, { maxSeries });
  node?.cluster.changeLimits({ maxSeries });
}

function countRemovals(cluster: SimCluster, coverage: Coverage): void {
  watchLogs(cluster, (line) => {
    if (line.message === "expired series removed") coverage.add("series expired", Number(line.fields["series"]));
  });
}

async function story(clusters: TwoClusters, random: SeededRandom, options: PlainFaultsOptions): Promise<void> {
  const { source, target: targetCluster } = clusters;
  const { coverage } = options;
  countRemovals(source, coverage);
  await clusters.form();
  await untilNewestVersion(source, RECOVERY_LIMIT_MS);
  const { session, process } = await source.runFor(source.connect(), RECOVERY_LIMIT_MS);
  const client = new ChurningClient({ session, clock: process.clock, random: random.fork(), coverage });
  await source.runFor(client.prepare(), RECOVERY_LIMIT_MS);
  clusters.startSenders();
  const hasFeed = ({ node }: SimNode) => node?.cluster.metaState.feeds.length === 1;
  await source.runUntil(() => source.nodes.every(hasFeed), RECOVERY_LIMIT_MS, "the sync target is registered");
  // Slow commits leave rows and flushes in the log that the leader has not seen when it proposes a removal.
  new Troubles(source).delayAll(random.pick([20, 60, 100]));
  const stop = new AbortController();
  const work = client.run(stop.signal);
  work.catch(() => undefined); // its errors are handled below
  const faults = new SyncFaults(clusters, random.fork(), options);
  faults.start();
  for (let ms = 0; ms < FAULTS_MS; ms += RECOUNT_MS) {
    await source.run(RECOUNT_MS);
    for (const cluster of [source, targetCluster]) checkTenantCounts(cluster);
  }
  faults.stop();
  stop.abort();
  for (const cluster of [source, targetCluster]) await settle(cluster);
  await source.runFor(work, RECOVERY_LIMIT_MS);
  for (const node of targetCluster.nodes) setMaxSeries(node, 2 * DEVICE_COUNT);
  await awaitExpiry(clusters, client);
  await source.run(SYNC_AFTER_MS);
  if (coverage.get("deletion held back") > 0)
    throw new Violation("expiry of series is not synced", "a sync client had to hold back a deletion");
  const target = await targetCluster.runFor(targetCluster.connect(), RECOVERY_LIMIT_MS);
  await targetCluster.runFor(client.checkCopy(target.session, clusters.targetPath), RECOVERY_LIMIT_MS);
  for (const sender of clusters.senders) sender.kill();
  await requireEqualReplicas(source, session);
}

async function awaitExpiry(clusters: TwoClusters, client: ChurningClient): Promise<void> {
  const { source, world } = clusters;
  const untilMs = world.nowMs + EXPIRED_LIMIT_MS;
  for (;;) {
    clusters.startSenders();
    const remaining = await source.runFor(client.remainingSeries(), RECOVERY_LIMIT_MS);
    if (remaining === undefined) return;
    if (world.nowMs > untilMs) throw new Violation("series without points expire", remaining);
    await source.run(2000);
  }
}
