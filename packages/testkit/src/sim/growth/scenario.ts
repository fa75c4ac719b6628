import { RingtideError, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { withDeadline } from "../../workload/deadline.ts";
import type { BesidesOptions } from "../besides.ts";
import { Violation } from "../checks/violation.ts";
import { CountedRows } from "../counted-rows.ts";
import type { Coverage } from "../coverage.ts";
import type { FaultKind } from "../faults/fault.ts";
import { splitsToCome } from "../placement.ts";
import {
  joinCluster,
  type PlainFaultsOptions,
  plainNemesis,
  RECOVERY_LIMIT_MS,
  recover,
  settle,
  untilNewestVersion,
  watchLogs,
} from "../plain-cluster.ts";
import { requireEqualReplicas } from "../quiet-point.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";

const KIB = 1024;
const SPLIT_BYTES = 96 * KIB;
const DEVICES = 96;
const FAULTS_MS = 120_000;
/** Between disk_reserve_bytes and disk_low_water_bytes, by their defaults. */
const LOW_DISK_BYTES = 600 * KIB * KIB;
/** Long enough for the groups to outgrow SPLIT_BYTES. */
const LOW_DISK_MS = 80_000;
/** Longer than it takes to find that groups are large, twice, and to clean the files in between. */
const SPLITS_END_MS = 180_000;
const TIMEOUT_MS = 5000;
const KINDS: readonly FaultKind[] = ["kill", "power loss", "power loss of all", "partition", "leader transfer"];

/**
 * Runs a cluster under faults while its groups outgrow group_split_bytes. In every second seed, a disk is low for a
 * while.
 */
export async function runGrowth({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const cluster = new SimCluster({
    seed,
    world,
    isSupervised: true,
    changes: {
      groupSplitBytes: SPLIT_BYTES,
      memtableCloseBytes: 16 * KIB,
      compactionFiles: 100,
      // At the lower rate, cleaning lasts longer than the interval at which sizes are checked.
      compactionBytesPerSecond: random.pick([12 * KIB, 1024 * KIB]),
    },
  });
  const plan = { kinds: KINDS, meanGapMs: random.between(15_000, 40_000) };
  await story(cluster, random, seed % 2 === 0, { coverage, say, plan, isElastic: false });
  return coverage.get("large row written");
}

async function story(
  cluster: SimCluster,
  random: SeededRandom,
  hasLowDisk: boolean,
  faults: PlainFaultsOptions,
): Promise<void> {
  const { coverage } = faults;
  await cluster.form();
  await untilNewestVersion(cluster, RECOVERY_LIMIT_MS);
  const violations = watchSplits(cluster, coverage);
  if (hasLowDisk) lowerDisk(cluster, random.pick(cluster.nodes));
  const { session, process } = await cluster.runFor(cluster.connect(), RECOVERY_LIMIT_MS);
  const stop = new AbortController();
  const client = { session, clock: process.clock, stop: stop.signal, timeoutMs: TIMEOUT_MS };
  const counted = new CountedRows({ ...client, random: random.fork(), splitsToCome: () => splitsToCome(cluster) });
  const work = Promise.all([counted.run(), writeLargeRows({ ...client, random: random.fork() }, coverage)]);
  work.catch(() => undefined); // its errors are handled below
  const nemesis = plainNemesis(cluster, random.fork(), joinCluster, faults);
  nemesis.start();
  await cluster.run(FAULTS_MS);
  await recover(cluster, { nemesis, stop, work, coverage });
  for (let ms = 0; ms < SPLITS_END_MS && violations.length === 0 && !areMostSmall(cluster); ms += 1000)
    await cluster.run(1000);
  if (violations[0] !== undefined) throw violations[0];
  if (!areMostSmall(cluster)) throw new Violation("large groups split", "most groups still exceed group_split_bytes");
  await settle(cluster);
  await cluster.runFor(counted.last(), RECOVERY_LIMIT_MS);
  await requireEqualReplicas(cluster, session);
}

function lowerDisk({ world }: SimCluster, { machine: { disk } }: SimNode): void {
  const { totalBytes } = disk;
  disk.totalBytes = LOW_DISK_BYTES;
  world.network.owner.after(LOW_DISK_MS, "disk space is freed", () => {
    disk.totalBytes = totalBytes;
  });
}

/** Writes text that does not compress, about 6 KiB per second. */
async function writeLargeRows(options: BesidesOptions, coverage: Coverage): Promise<void> {
  const { session, clock, random, stop, timeoutMs } = options;
  for (let time = 1; !stop.aborted; time++) {
    const text = Array.from({ length: 200 }, () => random.unit().toString(36).slice(2)).join("");
    const sql = `INSERT INTO root.large.d${time % DEVICES}(time, v) VALUES (${time}, '${text}')`;
    try {
      await withDeadline(clock, timeoutMs, (signal) => session.execute(sql, { signal }));
      coverage.add("large row written");
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
    }
    await sleep(clock, 250);
  }
}

function dataReplicas({ node }: SimNode) {
  return node?.cluster.localStatus().replicas.filter(({ name }) => name.startsWith("data")) ?? [];
}

function areMostSmall(cluster: SimCluster): boolean {
  const replicas = dataReplicas(cluster.node(0));
  const large = replicas.filter(({ fileBytes = 0 }) => fileBytes > SPLIT_BYTES);
  return splitsToCome(cluster) === 0 && large.length * 2 <= replicas.length;
}

/** Checks the nodes whenever a split is planned. Returns the list to which violations are added. */
function watchSplits(cluster: SimCluster, coverage: Coverage): readonly Violation[] {
  const violations: Violation[] = [];
  watchLogs(cluster, ({ message }) => {
    if (message.startsWith("groups exceed group_split_bytes")) coverage.add("split by size postponed");
    if (message !== "groups split by size") return;
    coverage.add("split by size");
    for (const node of cluster.nodes) {
      if (node.machine.disk.totalBytes === LOW_DISK_BYTES)
        violations.push(new Violation("no split by size on a low disk", `the disk of ${node.name} is low`));
      const unclean = dataReplicas(node).find(({ filesToClean }) => filesToClean !== undefined);
      if (unclean !== undefined)
        violations.push(
          new Violation("only a group's own data counts", `${unclean.name} on ${node.name} still has shared files`),
        );
    }
  });
  return violations;
}
