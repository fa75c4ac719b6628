/**
 * What undo costs. Loads a history and deletes 10,000 short ranges, alternately on this build and on `--release`. Then
 * drops the database of this build, and undoes that.
 */
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { filesIn } from "../support/compactions.ts";
import { printColumns } from "../support/figures.ts";
import { countOf } from "../support/flags.ts";
import { printHeader } from "../support/header.ts";
import { History } from "../support/history.ts";
import { settle } from "../support/peers/side.ts";
import { checkoutOf } from "../support/release.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { cpuSecondsOfAll, diskBytes, peakRssMb } from "../support/usage.ts";
import { WatchedCluster } from "../support/watched-cluster.ts";

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    nodes: { type: "string", default: "1" },
    points: { type: "string", default: "1e8" },
    release: { type: "string" },
    rounds: { type: "string", default: "2" },
  },
});
const history = new History(countOf("points", flags.points));

async function withCluster<T>(
  project: string | undefined,
  use: (cluster: WatchedCluster, directory: string) => Promise<T>,
): Promise<T> {
  let cluster: WatchedCluster | undefined;
  const run = async (scratch: string): Promise<T> => {
    const directory = join(scratch, "cluster");
    cluster = new WatchedCluster({ directory, scratch, nodes: countOf("nodes", flags.nodes), project });
    await cluster.start();
    return use(cluster, directory);
  };
  return inRunDirectory(flags.dir, run, () => cluster?.stop());
}

async function cpuSecondsOf({ pids }: WatchedCluster, work: () => Promise<unknown>): Promise<string> {
  const before = cpuSecondsOfAll(pids);
  await work();
  return (cpuSecondsOfAll(pids) - before).toFixed(1);
}

async function loadAndDelete(cluster: WatchedCluster, directory: string): Promise<readonly string[]> {
  const { session } = cluster;
  const loading = await cpuSecondsOf(cluster, () => history.load(session).then(() => settle(cluster)));
  const bytes = diskBytes(directory, (path) => path.endsWith(".tsfile") || path.includes("/trash/"));
  // With rows in every memtable, a flush would leave a new file.
  for (let device = 0; device < 100; device++)
    await session.execute(`INSERT INTO root.other.d${device}(time, s) VALUES (1, 1)`);
  const files = new Set(filesIn(directory, ".tsfile"));
  const deleting = await cpuSecondsOf(cluster, () => history.deleteRanges(session));
  const added = filesIn(directory, ".tsfile").filter((path) => !files.has(path));
  return [loading, (bytes / 1e6).toFixed(1), deleting, String(added.length)];
}

async function dropAndUndo(cluster: WatchedCluster): Promise<void> {
  const { session } = cluster;
  const print = async (sql: string): Promise<void> => {
    for await (const row of await session.execute(sql)) console.log(`${sql}: ${row.values.join(" | ")}`);
  };
  const undo = async (): Promise<void> => {
    const running = print("UNDO DELETION 1").then(() => true);
    while (!(await Promise.race([running, setTimeout(3000, false)]))) await print("SHOW QUERIES");
  };
  await history.load(session);
  await session.execute("DROP DATABASE root.history");
  await session.execute("FULL MERGE");
  await settle(cluster);
  const peakMb = (): string => Math.max(...cluster.pids.map(peakRssMb)).toFixed(0);
  console.log(`peak resident memory before: ${peakMb()} MiB`);
  console.log(`CPU seconds: ${await cpuSecondsOf(cluster, undo)}`);
  console.log(`peak resident memory afterward: ${peakMb()} MiB`);
  await new History(history.points, history).countOfAll()(session);
}

printHeader();
if (flags.release !== undefined) {
  const { directory: project } = checkoutOf(flags.release);
  const rows = [["", "load, CPU s", "MB", "10,000 deletions, CPU s", "new files"]];
  for (let round = 0; round < countOf("rounds", flags.rounds); round++) {
    rows.push([flags.release, ...(await withCluster(project, loadAndDelete))]);
    rows.push(["this build", ...(await withCluster(undefined, loadAndDelete))]);
  }
  printColumns(rows);
}
await withCluster(undefined, dropAndUndo);
