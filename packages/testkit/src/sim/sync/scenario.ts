import type { Session } from "@ringtide/client";
import type { RoundReport } from "@ringtide/sync-client";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { BesidesOptions } from "../besides.ts";
import type { Coverage } from "../coverage.ts";
import { RECOVERY_LIMIT_MS, settle, splitGroups, watchLogs } from "../plain-cluster.ts";
import { requireEqualReplicas } from "../quiet-point.ts";
import type { SeedContext } from "../run-seed.ts";
import type { SimCluster } from "../sim-cluster.ts";
import { SMALL_SIZES } from "../sim-config.ts";
import { drawFlags, drawSizes } from "../simulation.ts";
import { archiveDifference, changeArchive, prepareArchive } from "./archive.ts";
import { Corrections } from "./corrections.ts";
import { KeptRows } from "./kept-rows.ts";
import { writeAtSource } from "./source-writer.ts";
import { SyncFaults } from "./sync-faults.ts";
import { becomeEqual, TwoClusters } from "./two-clusters.ts";

const FAULTS_MS = 60_000;
/** Sync clients wait up to a minute between attempts. */
const EQUAL_LIMIT_MS = 180_000;
const REQUEST_TIMEOUT_MS = 10_000;
const WRITERS = 3;
/** Nodes join and leave in every n-th seed, starting with seed 1. */
const ELASTIC_EVERY = 3;

/**
 * Runs a source cluster, its sync clients and a target cluster, and injects faults into all of
 * them. In the end the target must have the source's data plus its own older rows, and the replicas of each cluster
 * must agree.
 */
export async function runSync({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  let rounds = 0;
  const onRound = ({ rows, ranges, rangesAhead }: RoundReport) => {
    rounds++;
    coverage.add("range sent", ranges);
    coverage.add("range sent ahead", rangesAhead);
    coverage.add("row sent", rows);
  };
  // A log entry must be large enough for any block of a file.
  // The TTL of `KeptRows` deletes nothing while it can be undone.
  const changes = { ...drawSizes(random), undoHours: 0.001, raftLogBufferSize: SMALL_SIZES.raftLogBufferSize ?? 0 };
  const isElastic = seed % ELASTIC_EVERY === 1;
  const clusters = new TwoClusters({ seed, world, random, isElastic, flags: drawFlags(random), changes, onRound });
  watchLogs(clusters.source, ({ message }) => {
    if (!message.endsWith("sync targets keep some rows")) return;
    clusters.hasHeldBack = true;
    coverage.add("deletion held back by the source");
  });
  await story(clusters, random, new SyncFaults(clusters, random.fork(), { coverage, say, isElastic }), coverage);
  coverage.add("group that has split at the edge", splitGroups(clusters.source));
  coverage.add("group split at the target", splitGroups(clusters.target));
  return rounds;
}

async function story(
  clusters: TwoClusters,
  random: SeededRandom,
  faults: SyncFaults,
  coverage: Coverage,
): Promise<void> {
  const { source, target, targetPath } = clusters;
  await clusters.form();
  await target.runFor(prepareArchive(await open(target), targetPath), RECOVERY_LIMIT_MS);
  const stop = new AbortController();
  const [kept, corrections] = [new KeptRows(), new Corrections()];
  const client = async (cluster: SimCluster, run: (options: BesidesOptions) => Promise<void>) => {
    const own = random.fork();
    const { session, process } = await cluster.connect();
    await run({ session, random: own, clock: process.clock, stop: stop.signal, timeoutMs: REQUEST_TIMEOUT_MS });
  };
  const work = Promise.all([
    ...Array.from({ length: WRITERS }, () => client(source, (options) => writeAtSource(options, 300))),
    client(source, changeArchive),
    client(source, (options) => kept.write(options)),
    client(source, (options) => corrections.write(options)),
    client(target, (options) => corrections.correct(options, targetPath)),
  ]);
  work.catch(() => undefined); // its errors are handled below
  clusters.startSenders();
  faults.start();
  await source.run(FAULTS_MS);
  faults.stop();
  stop.abort();
  await source.runFor(work, RECOVERY_LIMIT_MS);
  for (const cluster of [source, target]) await settle(cluster);
  clusters.startSenders();
  const sessions = { source: await open(source), target: await open(target) };
  // On a full disk, the oldest rows are deleted before they are sent.
  const isRoomy = coverage.get("fault: disk full") + coverage.get("fault: disk full in a transfer") === 0;
  const missing = async () =>
    (await archiveDifference(sessions, clusters)) ??
    (isRoomy ? kept.missing({ session: sessions.target }, targetPath) : undefined);
  await source.runFor(becomeEqual(clusters, sessions, missing, EQUAL_LIMIT_MS), EQUAL_LIMIT_MS * 2);
  coverage.add("point corrected at the target", corrections.count);
  await source.runFor(corrections.check({ session: sessions.target }, targetPath), REQUEST_TIMEOUT_MS);
  for (const sender of clusters.senders) sender.kill();
  for (const cluster of [source, target])
    await requireEqualReplicas(cluster, cluster === source ? sessions.source : sessions.target);
}

async function open(cluster: SimCluster): Promise<Session> {
  return (await cluster.runFor(cluster.connect(), 60_000)).session;
}
