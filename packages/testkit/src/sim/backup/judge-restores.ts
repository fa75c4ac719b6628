import { Repository, readPart } from "@ringtide/backup";
import type { Session } from "@ringtide/client";
import { isPrefixPath, PathPattern } from "@ringtide/common";
import { blockBatch, MAX_TIME, MIN_TIME, timeAt, valueAt } from "@ringtide/tsfile";
import type { Process } from "../../ports/world.ts";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { settle } from "../plain-cluster.ts";
import { requireEqualReplicas } from "../quiet-point.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { Made } from "./backup-programs.ts";
import type { BackupSite } from "./backup-site.ts";
import { PLANT, type Points, pointKey, pointsOf, type WrittenPoints } from "./written-points.ts";

const LIMIT_MS = 120_000;

/** Returns the points that `restore.sh --into` would write from a backup. */
export async function pointsOfBackup(site: BackupSite, process: Process, { store, number }: Made): Promise<Points> {
  const repository = await Repository.open(site.optionsOf(process, store));
  const backup = await repository.choose(number);
  const points = new Map<string, number>();
  const part = { path: PLANT, from: MIN_TIME, to: MAX_TIME, workDirectory: "/work", disk: process.disk };
  await process.disk.mkdir(part.workDirectory);
  for await (const piece of readPart({ ...part, repository, backup, acceptsLoss: false })) {
    if (piece.kind !== "rows") continue;
    const { rows, times, columns } = blockBatch(piece.block);
    for (let row = 0; row < rows; row++)
      if (times !== undefined && columns[0] !== undefined)
        points.set(pointKey(piece.device, timeAt(times, row)), Number(valueAt(columns[0], row)));
  }
  return points;
}

interface Judging {
  readonly site: BackupSite;
  readonly written: WrittenPoints;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
}

/**
 * Restores a backup on a random number of machines, which lose power during the restore. The new cluster must contain
 * the backup's data and must work.
 */
export async function judgeRestore({ site, written, random, coverage }: Judging, made: Made): Promise<void> {
  const cluster = site.newCluster(random.pick([1, 2, 3, 5]));
  for (const node of cluster.nodes) {
    for (let isDone = false; !isDone; ) {
      let failure: unknown;
      const work = site.restore(node, made).then(
        () => (isDone = true),
        (error: unknown) => (failure = error),
      );
      if (random.chance(0.5)) await cluster.run(random.between(0, 150));
      else await cluster.runFor(work, LIMIT_MS);
      if (failure !== undefined) throw failure;
      if (!isDone) coverage.add("restore cut off");
      node.machine.losePower();
    }
  }
  await cluster.form();
  const { session } = await cluster.runFor(cluster.connect(), LIMIT_MS);
  written.check(await cluster.runFor(pointsOf(session), LIMIT_MS), made, `backup ${made.number}, restored`);
  await settle(cluster);
  await requireDrops(cluster, session);
  await requireEqualReplicas(cluster, session);
  coverage.add("backup restored");
  for (const node of cluster.nodes) node.kill();
}

/** Checks that every series has a storage group, and that the data groups do not mistake a new drop for a duplicate. */
async function requireDrops(cluster: SimCluster, session: Session): Promise<void> {
  const firstColumn = async (statement: string) => {
    const rows = await cluster.runFor(
      session.execute(statement).then((result) => result.toArray()),
      LIMIT_MS,
    );
    return rows.map(({ values }) => String(values[0]));
  };
  const devicesInReplicas = () =>
    cluster.nodes.flatMap(({ node }) =>
      (node?.cluster.localStatus().replicas ?? []).flatMap(({ group }) =>
        Array.from(node?.cluster.replica(group)?.storage?.schema.matchDevices(new PathPattern("root")) ?? []),
      ),
    );
  const requireOwned = async (when: string) => {
    const storageGroups = await firstColumn("SHOW STORAGE GROUP");
    const stray = devicesInReplicas().find((device) => !storageGroups.some((path) => isPrefixPath(path, device)));
    if (stray !== undefined) throw new Violation("each restored series has a storage group", `${stray}, ${when}`);
  };
  await requireOwned("after the start");
  await firstColumn(`DELETE STORAGE GROUP ${PLANT}`);
  const areDropped = () => cluster.nodes.every(({ node }) => node?.cluster.metaState.drops.length === 0);
  await cluster.runUntil(areDropped, LIMIT_MS, "the storage group is dropped");
  await cluster.run(2000);
  await requireOwned("after a drop");
}
