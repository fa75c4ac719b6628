/**
 * Measures what a node costs a small machine: while it is idle, and while each of 200 MQTT connections publishes one
 * value per second. The node gets a loop device of its own, whose counters show what reaches the disk. That needs root.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { SmallDisk } from "../../test/robustness/support/small-disk.ts";
import { countOf } from "../support/flags.ts";
import { printHeader } from "../support/header.ts";
import { Sensors } from "../support/protocols/sensors.ts";
import { countPointsIn, portOf } from "../support/ready-node.ts";
import { checkoutOf } from "../support/release.ts";
import { printRounds, type Round } from "../support/rounds.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { cpuSecondsOfAll, rssMb } from "../support/usage.ts";
import { type ClusterOptions, WatchedCluster } from "../support/watched-cluster.ts";

const LABELS = {
  idleMb: "idle: resident memory, MiB",
  idleCorePercent: "idle: % of a core",
  idleGbPerDay: "idle: GB written per day",
  mb: "MQTT: resident memory, MiB",
  corePercent: "MQTT: % of a core",
  gbPerDay: "MQTT: GB written per day",
  flushesPerSecond: "MQTT: device flushes per second",
  valuesPerSecond: "MQTT: values acknowledged per second",
} as const;

type Figures = Round<keyof typeof LABELS>;

/** The image is sparse. It is large enough for the node never to consider the disk nearly full. */
const DISK_MIB = 16_384;
const WARM_UP_MS = 5000;
const SECONDS_PER_DAY = 86_400;
/** The layout of /sys/block/DEVICE/stat, where a sector always has 512 bytes. */
const STAT = { sectorsWritten: 6, flushes: 15, sectorBytes: 512 };

const { values: flags } = parseArgs({
  options: {
    connections: { type: "string", default: "200" },
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    release: { type: "string" },
    "release-set": { type: "string", multiple: true, default: [] },
    seconds: { type: "string", default: "30" },
    set: { type: "string", multiple: true, default: [] },
    turns: { type: "string", default: "1" },
  },
});
const connections = countOf("connections", flags.connections);
const measureMs = 1000 * countOf("seconds", flags.seconds);
const turns = countOf("turns", flags.turns);
if (flags["release-set"].length > 0 && flags.release === undefined) throw new Error("--release-set needs --release");
if (process.getuid?.() !== 0) throw new Error("this benchmark mounts a loop device, so it must run as root");

interface Usage {
  readonly mb: number;
  readonly corePercent: number;
  readonly gbPerDay: number;
  readonly flushesPerSecond: number;
  readonly valuesPerSecond: number;
}

/** `write_bytes` in /proc would not do: it counts a whole cached folio for each small write. */
async function measureUsage(pids: readonly number[], disk: SmallDisk, sensors?: Sensors): Promise<Usage> {
  const mounts = readFileSync("/proc/mounts", "utf8").split("\n");
  const device = mounts.map((line) => line.split(" ")).find(([, directory]) => directory === disk.directory)?.[0];
  if (device === undefined) throw new Error(`${disk.directory} is not in /proc/mounts`);
  const read = (): Record<"seconds" | "cpu" | "bytes" | "flushes" | "values", number> => {
    // Dirty pages count for the period in which they were written.
    execFileSync("sync", ["--file-system", disk.directory]);
    const stat = readFileSync(`/sys/block/${basename(device)}/stat`, "utf8")
      .trim()
      .split(/\s+/);
    return {
      seconds: performance.now() / 1000,
      cpu: cpuSecondsOfAll(pids),
      bytes: Number(stat[STAT.sectorsWritten]) * STAT.sectorBytes,
      flushes: Number(stat[STAT.flushes]),
      values: sensors?.acknowledged ?? 0,
    };
  };
  await setTimeout(WARM_UP_MS);
  const before = read();
  await setTimeout(measureMs);
  const after = read();
  const rateOf = (key: keyof typeof before): number => (after[key] - before[key]) / (after.seconds - before.seconds);
  return {
    mb: Math.max(...pids.map(rssMb)),
    corePercent: 100 * rateOf("cpu"),
    gbPerDay: (rateOf("bytes") * SECONDS_PER_DAY) / 1e9,
    flushesPerSecond: rateOf("flushes"),
    valuesPerSecond: rateOf("values"),
  };
}

type Build = Pick<ClusterOptions, "project" | "settings">;

function runRound(build: Build): Promise<Figures> {
  let disk: SmallDisk | undefined;
  let cluster: WatchedCluster | undefined;
  let sensors: Sensors | undefined;
  const run = async (scratch: string): Promise<Figures> => {
    disk = await SmallDisk.mount("ext4", DISK_MIB);
    cluster = new WatchedCluster({ ...build, directory: join(disk.directory, "ringtide"), scratch, nodes: 1 });
    // The first start after a change of the sources fills the compile cache, which would count as idle memory.
    await cluster.start();
    await cluster.stop();
    await cluster.start();
    const idle = await measureUsage(cluster.pids, disk);
    sensors = await Sensors.start(portOf(cluster, "mqtt"), connections);
    const busy = await measureUsage(cluster.pids, disk, sensors);
    const sent = await sensors.finish();
    const found = await countPointsIn(cluster, "mqtt");
    if (found !== sent) throw new Error(`${sent} points were acknowledged, but ${found} are stored`);
    return { idleMb: idle.mb, idleCorePercent: idle.corePercent, idleGbPerDay: idle.gbPerDay, ...busy };
  };
  return inRunDirectory(flags.dir, run, async () => {
    sensors?.close();
    await cluster?.stop();
    await disk?.unmount();
  });
}

const header = printHeader();
const columns: (Build & { readonly title: string; readonly rounds: Figures[] })[] = [
  { title: "Ringtide", project: undefined, settings: flags.set, rounds: [] },
];
if (flags.release !== undefined) {
  const { title, directory } = checkoutOf(flags.release);
  columns.push({ title, project: directory, settings: flags["release-set"], rounds: [] });
}
for (const { title, settings } of columns) console.log(`settings of ${title}: ${settings?.join(", ") || "defaults"}`);
for (let turn = 0; turn < turns; turn++)
  for (const column of turn % 2 === 0 ? columns : columns.toReversed()) column.rounds.push(await runRound(column));
const results = printRounds(`${connections} connections`, LABELS, columns, columns.length - 1);
if (flags.json) console.log(JSON.stringify({ ...header, ...results }));
