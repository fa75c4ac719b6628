/** The disk space that expired points keep, and the bytes that are rewritten to free it, as a history expires. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { compactionsIn, filesIn } from "../support/compactions.ts";
import { printColumns } from "../support/figures.ts";
import { countOf, onlyOf } from "../support/flags.ts";
import { printHeader } from "../support/header.ts";
import { History } from "../support/history.ts";
import { settle } from "../support/peers/side.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { WatchedCluster } from "../support/watched-cluster.ts";
import { WORKLOAD } from "../support/workload.ts";

interface Case {
  readonly name: string;
  readonly settings: Readonly<Record<string, string>>;
  /** The number of devices that have the TTL. */
  readonly devices: number;
}

const MIB = String(1024 * 1024);
const INTERVAL_MS = 200;
/** Files of one round of tablets each. A small history then has as many files as a large one has under a TTL. */
const MANY_FILES = { memtable_close_bytes: MIB, compaction_max_bytes: MIB };
const CASES: readonly Case[] = [
  { name: "one-ttl", settings: MANY_FILES, devices: WORKLOAD.devices },
  { name: "ttl-for-half", settings: MANY_FILES, devices: WORKLOAD.devices / 2 },
  { name: "one-file", settings: {}, devices: WORKLOAD.devices },
];
/** Shortening the TTL takes the place of waiting. In the end, this share of the history has expired. */
const LAST_SHARE = 0.4;

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    only: { type: "string" },
    points: { type: "string", default: "4e7" },
    steps: { type: "string", default: "23" },
  },
});
const steps = countOf("steps", flags.steps);

function dataBytes(directory: string): number {
  const sizes = filesIn(directory, ".tsfile").map((path) => statSync(path, { throwIfNoEntry: false })?.size ?? 0);
  return sizes.reduce((bytes, size) => bytes + size, 0);
}

function compactedBytes(directory: string): number {
  return compactionsIn(directory, "finished").reduce((bytes, { sizeBytes }) => bytes + Number(sizeBytes), 0);
}

async function measure(cluster: WatchedCluster, directory: string, { settings, devices }: Case): Promise<string[]> {
  const history = new History(countOf("points", flags.points));
  await cluster.start();
  await cluster.stop();
  cluster.configure({ ...settings, undo_hours: "0", expiry_interval_ms: String(INTERVAL_MS) });
  await cluster.start();
  await history.load(cluster.session);
  await settle(cluster);
  const [loadedBytes, compactedBefore] = [dataBytes(directory), compactedBytes(directory)];
  let worst = 0;
  for (let step = 1; step <= steps; step++) {
    const share = (LAST_SHARE * step) / steps;
    await history.expire(cluster.session, share, devices);
    await setTimeout(4 * INTERVAL_MS);
    await settle(cluster);
    const liveBytes = loadedBytes * (1 - (share * devices) / WORKLOAD.devices);
    worst = Math.max(worst, dataBytes(directory) / liveBytes - 1);
  }
  const freedBytes = loadedBytes - dataBytes(directory);
  const rewritten = (compactedBytes(directory) - compactedBefore) / freedBytes;
  await cluster.stop();
  return [(loadedBytes / 1e6).toFixed(1), (freedBytes / 1e6).toFixed(1), worst.toFixed(3), rewritten.toFixed(3)];
}

printHeader();
const rows = [["", "MB loaded", "MB freed", "expired to live, at worst", "rewritten to freed"]];
for (const each of onlyOf(CASES, flags.only)) {
  let cluster: WatchedCluster | undefined;
  const run = async (scratch: string) => {
    const directory = join(scratch, "cluster");
    cluster = new WatchedCluster({ directory, scratch, nodes: 1, project: undefined });
    rows.push([each.name, ...(await measure(cluster, directory, each))]);
  };
  await inRunDirectory(flags.dir, run, () => cluster?.stop());
}
printColumns(rows);
