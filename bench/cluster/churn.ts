/** The memory of a node while generations of hosts arrive and expire. */
import { globSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { tabletFromArrays } from "@ringtide/client";
import { printColumns } from "../support/figures.ts";
import { countOf } from "../support/flags.ts";
import { printHeader } from "../support/header.ts";
import { settle } from "../support/peers/side.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { WatchedCluster } from "../support/watched-cluster.ts";

const FIELDS = Array.from({ length: 10 }, (_, i) => `usage_${i}`);
const HOSTS_PER_WRITE = 1000;
const INTERVAL_MS = 500;
/** A first generation of this size loads the code, whose memory would otherwise count as that of series. */
const WARM_UP_HOSTS = 2000;

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    hosts: { type: "string", default: "50000" },
    generations: { type: "string", default: "3" },
    // Line protocol also fills a bounded cache of paths, which expiry does not empty.
    lines: { type: "boolean", default: false },
  },
});
const hosts = countOf("hosts", flags.hosts);

async function writeLines({ nodes }: WatchedCluster, names: readonly string[]): Promise<void> {
  const fields = FIELDS.map((name) => `${name}=1.5`).join();
  const request = { method: "POST", body: names.map((name) => `cpu,host=${name} ${fields} 1`).join("\n") };
  for (;;) {
    const response = await fetch(`http://${nodes[0]?.http}/write?db=fleet&precision=ms`, request);
    const text = await response.text();
    if (response.status === 204) return;
    if (response.status !== 503) throw new Error(`the write failed with ${response.status}: ${text}`);
  }
}

async function writeTablets({ session }: WatchedCluster, names: readonly string[]): Promise<void> {
  const columns = FIELDS.map((name) => ({ name, type: "DOUBLE", values: Float64Array.of(1.5) }) as const);
  const times = Float64Array.of(1);
  await session.insert(names.map((name) => tabletFromArrays({ device: `root.fleet.cpu.${name}`, times, columns })));
}

/** Writes one row of 1970 for each host. */
async function arrive(cluster: WatchedCluster, generation: number, count: number): Promise<void> {
  for (let first = 0; first < count; first += HOSTS_PER_WRITE) {
    const length = Math.min(HOSTS_PER_WRITE, count - first);
    const names = Array.from({ length }, (_, i) => `pod_${generation}_${first + i}`);
    await (flags.lines ? writeLines : writeTablets)(cluster, names);
  }
}

/** Waits until the series and their files are gone. A file keeps a deletion in memory for each removed device. */
async function expire({ session }: WatchedCluster, directory: string): Promise<void> {
  await session.execute("ALTER DATABASE root.fleet WITH TTL=1d, EXPIRE_SERIES=true");
  const hasSeries = async () => (await (await session.execute("SHOW DEVICES root.fleet LIMIT 1")).toArray()).length > 0;
  const hasFiles = () => globSync("**/*.tsfile", { cwd: directory }).length > 0;
  while ((await hasSeries()) || hasFiles()) await setTimeout(INTERVAL_MS);
  await session.execute("UNSET TTL TO root.fleet");
}

async function liveBytes(cluster: WatchedCluster): Promise<number> {
  await settle(cluster);
  return (await cluster.watch("liveBytes", async () => undefined))[0] ?? 0;
}

async function measure(cluster: WatchedCluster, directory: string): Promise<string[][]> {
  await cluster.start();
  await cluster.stop();
  cluster.configure({ undo_hours: "0", expiry_interval_ms: String(INTERVAL_MS) });
  await cluster.start();
  await arrive(cluster, 0, WARM_UP_HOSTS);
  await expire(cluster, directory);
  const rows: string[][] = [];
  let before = await liveBytes(cluster);
  for (let generation = 1; generation <= countOf("generations", flags.generations); generation++) {
    await arrive(cluster, generation, hosts);
    const full = await liveBytes(cluster);
    await expire(cluster, directory);
    const after = await liveBytes(cluster);
    const megabytes = [before, full, after].map((bytes) => (bytes / 1e6).toFixed(1));
    rows.push([String(generation), ...megabytes, ((after - before) / (full - before)).toFixed(3)]);
    before = after;
  }
  await cluster.stop();
  return rows;
}

printHeader();
console.log(`${hosts} hosts of ${FIELDS.length} series in each generation; live memory after garbage collection`);
let cluster: WatchedCluster | undefined;
const run = async (scratch: string) => {
  cluster = new WatchedCluster({ directory: join(scratch, "cluster"), scratch, nodes: 1, project: undefined });
  const head = ["generation", "MB before", "MB with the series", "MB after expiry", "kept to taken"];
  printColumns([head, ...(await measure(cluster, scratch))]);
};
await inRunDirectory(flags.dir, run, () => cluster?.stop());
