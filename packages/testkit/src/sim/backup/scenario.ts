import type { Session } from "@ringtide/client";
import { META_GROUP, sleep } from "@ringtide/common";
import { BACKUP_LINKS_MS } from "@ringtide/proto";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { besides } from "../besides.ts";
import { Violation } from "../checks/violation.ts";
import {
  joinCluster,
  type PlainFaultsOptions,
  plainNemesis,
  RECOVERY_LIMIT_MS,
  settle,
  splitGroups,
} from "../plain-cluster.ts";
import type { SeedContext } from "../run-seed.ts";
import type { SimClient } from "../sim-cluster.ts";
import { drawBlockRows } from "../sim-config.ts";
import { drawFlags, drawSizes } from "../simulation.ts";
import { BackupPrograms } from "./backup-programs.ts";
import { BackupSite } from "./backup-site.ts";
import { judgeRestore, pointsOfBackup } from "./judge-restores.ts";
import { PLANT, WrittenPoints } from "./written-points.ts";

const FAULTS_MS = 70_000;
const LIMIT_MS = 120_000;
const CUT_WITHIN_MS = 15_000;
/** Each flush adds a log entry to every group. */
const FLUSHES = 4;
/** For this long, snapshots for replicas that have caught up can still block log truncation. */
const SNAPSHOTS_GONE_MS = 80_000;
/** Nodes join and leave in every n-th seed, starting with seed 1. */
const ELASTIC_EVERY = 2;

/**
 * Runs a cluster, programs that create and prune backups, and a store, and injects faults into all of them. Each backup
 * must contain everything acknowledged before it began. Some are restored as new clusters.
 */
export async function runBackup({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const site = new BackupSite({
    seed,
    world,
    flags: drawFlags(random),
    changes: drawSizes(random),
    blockRows: drawBlockRows(seed),
  });
  site.key = random.chance(0.5) ? random.bytes(32) : undefined;
  await story(site, random, { coverage, say, isElastic: seed % ELASTIC_EVERY === 1 });
  coverage.add("answer of the store lost", site.store.lostAnswers);
  coverage.add("group retried", site.said.filter((line) => line.startsWith("retrying data(")).length);
  coverage.add("pruning ran during a backup", site.said.filter((line) => line.includes("was pruned during")).length);
  return coverage.get("backup created");
}

async function story(site: BackupSite, random: SeededRandom, faults: PlainFaultsOptions): Promise<void> {
  const { cluster } = site;
  const { coverage } = faults;
  const written = new WrittenPoints(() => cluster.world.nowMs);
  await cluster.form();
  const first = await cluster.runFor(cluster.connect(), LIMIT_MS);
  await cluster.runFor(first.session.execute(`SET STORAGE GROUP TO ${PLANT}`), LIMIT_MS);
  const stop = new AbortController();
  const client = async (step: (client: SimClient, random: SeededRandom) => Promise<void>, pauseMs: number) => {
    const [own, connected] = [random.fork(), await cluster.connect()];
    while (!stop.signal.aborted) {
      await step(connected, own);
      await sleep(connected.process.clock, own.between(0, pauseMs));
    }
  };
  const change = ({ session, process }: SimClient, own: SeededRandom) => written.change(session, process.clock, own);
  const other = ({ session, process: { clock } }: SimClient, own: SeededRandom) =>
    besides({ session, clock, random: own, stop: stop.signal, timeoutMs: 10_000 }, otherStatement(own));
  const work = Promise.all([client(change, 400), client(change, 400), client(other, 1000)]);
  work.catch(() => undefined); // its errors are handled below
  const nemesis = plainNemesis(cluster, random.fork(), joinCluster, faults);
  const programs = new BackupPrograms(site, random.fork(), faults);
  await cluster.run(random.between(500, 3000));
  for (const part of [nemesis, programs]) part.start();
  await cluster.run(FAULTS_MS);
  for (const part of [nemesis, programs]) part.stop();
  stop.abort();
  await cluster.runFor(work, RECOVERY_LIMIT_MS);
  await settle(cluster);
  await cluster.run(10_000);
  programs.end();
  if (programs.failure !== undefined) throw programs.failure;
  coverage.add("group that has split", splitGroups(cluster));
  await cluster.run(SNAPSHOTS_GONE_MS);
  await requireHarmlessLinks(site, (await cluster.runFor(cluster.connect(), LIMIT_MS)).session);
  for (const node of cluster.nodes) node.kill();
  const reader = cluster.addClientProcess();
  for (const made of programs.made)
    written.check(await cluster.runFor(pointsOfBackup(site, reader, made), LIMIT_MS), made, `backup ${made.number}`);
  if (programs.made.length > 0) await judgeRestore({ site, written, random, coverage }, random.pick(programs.made));
}

/** Returns a statement that creates or deletes a storage group, or starts a compaction. */
function otherStatement(random: SeededRandom): string {
  const path = `root.passing${random.below(2)}`;
  const kind = random.unit();
  if (kind < 0.1) return "FULL MERGE";
  return kind < 0.35
    ? `DELETE STORAGE GROUP ${path}`
    : `INSERT INTO ${path}.d${random.below(8)}(time, s) VALUES (1, 1)`;
}

/** Checks that the hard links of a slow backup do not block log truncation, and are removed after its program dies. */
async function requireHarmlessLinks(site: BackupSite, session: Session): Promise<void> {
  const { cluster } = site;
  const machine = cluster.world.addMachine("slow");
  const process = machine.start();
  const linked = () => cluster.nodes.flatMap((node) => node.machine.disk.files("/data/backup-links"));
  const replicas = () =>
    cluster.nodes
      .flatMap(({ node }) => node?.cluster.localStatus().replicas ?? [])
      .filter(({ group }) => group !== META_GROUP);
  let failure: unknown;
  site.backUp(process, { store: site.store.open("s3://slow", process), bytesPerSecond: 1 }).catch((error: unknown) => {
    failure = error;
  });
  await cluster.run(5000);
  const reached = new Map(replicas().map(({ group, lastIndex }) => [group, lastIndex]));
  for (let i = 0; i < FLUSHES; i++) await cluster.runFor(session.execute("FLUSH"), LIMIT_MS);
  const uncut = () => replicas().find(({ group, firstIndex = 0 }) => firstIndex <= (reached.get(group) ?? -1) + 1);
  const isCut = await cluster.world.scheduler.runUntil(
    () => uncut() === undefined,
    cluster.world.nowMs + CUT_WITHIN_MS,
  );
  if (failure !== undefined) throw failure;
  if (linked().length === 0) throw new Violation("a backup that runs has links", "no node has one");
  if (!isCut)
    throw new Violation("the links of a backup hold no log", `${uncut()?.name} begins at ${uncut()?.firstIndex}`);
  machine.kill();
  await cluster.run(BACKUP_LINKS_MS + 5000);
  if (linked().length > 0)
    throw new Violation("hard links are released after their program exits", `${linked()[0]?.path} is there`);
}
