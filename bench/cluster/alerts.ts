/** Compares the CPU time of an alert run over a fleet with that of a SELECT of the same aggregates, on one node. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { countOf } from "../support/flags.ts";
import { printHeader } from "../support/header.ts";
import { portOf } from "../support/ready-node.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { cpuMsOfAll } from "../support/usage.ts";
import { WatchedCluster } from "../support/watched-cluster.ts";

/** No instance fires, as in most runs. */
const CASES = [
  { when: "min_value(t) > 90 UNTIL max_value(t) < 85", aggregates: "min_value(t), max_value(t)" },
  { when: "SILENT(*)", aggregates: "count(*)" },
  { when: "max_value(t) > 90 OR max_value(p) > 90", aggregates: "max_value(t), max_value(p)" },
];
const POINTS = 10;
const LINES_PER_WRITE = 2000;
const WARM_UP_RUNS = 2;
const MAX_RATIO = 2;
const CHECK_MS = 5000;

const { values: flags } = parseArgs({
  options: {
    devices: { type: "string", default: "40000" },
    dir: { type: "string", default: ".bench" },
    every: { type: "string", default: "1" },
    runs: { type: "string", default: "9" },
    tags: { type: "boolean", default: false },
  },
});
const devices = countOf("devices", flags.devices);
const everyMs = 1000 * countOf("every", flags.every);
const runs = countOf("runs", flags.runs);

async function load(cluster: WatchedCluster): Promise<void> {
  const url = `http://127.0.0.1:${portOf(cluster, "http")}/write?db=bench&precision=ms`;
  for (let point = POINTS; point > 0; point--) {
    const time = Date.now() - point * 30_000;
    const lines = Array.from({ length: devices }, (_, at) => `m,host=h${at} t=${(at + point) % 80},p=${point} ${time}`);
    for (let from = 0; from < devices; from += LINES_PER_WRITE) {
      const response = await fetch(url, { method: "POST", body: lines.slice(from, from + LINES_PER_WRITE).join("\n") });
      if (!response.ok) throw new Error(await response.text());
    }
  }
  await cluster.untilInFiles();
}

/** Returns the node's median CPU time per period. Rules run at multiples of EVERY, so samples begin just before those. */
async function cpuMsPerRun({ pids }: WatchedCluster, query?: () => Promise<unknown>): Promise<number> {
  const samples: number[] = [];
  for (let run = -WARM_UP_RUNS; run < runs; run++) {
    const before = cpuMsOfAll(pids);
    const startMs = performance.now();
    await query?.();
    if (run >= 0 && performance.now() - startMs > everyMs / MAX_RATIO)
      console.log("warning: runs may not finish in time, which understates the next ratio: raise --every");
    await sleep(everyMs + 10 - ((Date.now() + 50) % everyMs));
    if (run >= 0) samples.push(cpuMsOfAll(pids) - before);
  }
  return samples.sort((a, b) => a - b)[runs >>> 1] as number;
}

async function compare(cluster: WatchedCluster): Promise<void> {
  const { session } = cluster;
  const idleMs = await cpuMsPerRun(cluster);
  console.log(`CPU time over ${devices} devices with ${POINTS} points each, less ${idleMs.toFixed(1)} ms when idle`);
  const by = flags.tags ? "BY TAGS(host)" : "";
  const align = flags.tags ? "TAGS(host)" : "DEVICE";
  for (const { when, aggregates } of CASES) {
    const select = `SELECT ${aggregates} FROM root.bench.** WHERE time > now() - 1h AND time <= now() ALIGN BY ${align}`;
    const query = async () => Array.fromAsync((await session.execute(select)).batches());
    const selectMs = (await cpuMsPerRun(cluster, query)) - idleMs;
    await session.execute(
      `CREATE ALERT a ON root.bench.** ${by} WHEN ${when} OVER 1h EVERY ${everyMs}ms NOTIFY nobody`,
    );
    const alertMs = (await cpuMsPerRun(cluster)) - idleMs;
    const [status] = await (await session.execute("SHOW ALERTS")).toArray();
    if (!status?.values.includes("active")) throw new Error(`the rule does not run: ${status?.values.join(", ")}`);
    await session.execute("DROP ALERT a");
    const ratio = alertMs / selectMs;
    console.log(
      `${align}, ${when}: SELECT ${selectMs.toFixed(0)} ms, alert ${alertMs.toFixed(0)} ms, ratio ${ratio.toFixed(2)}`,
    );
    if (ratio > MAX_RATIO) process.exitCode = 1;
  }
}

/** A fleet is checked for future points about once a minute, so the medians of `compare` exclude that work. */
async function measureCheck({ session, pids }: WatchedCluster): Promise<void> {
  await session.execute("CREATE ALERT a ON root.bench.** WHEN max_value(t) > 90 OVER 1h EVERY 1m NOTIFY nobody");
  for (const run of ["first", "second"]) {
    await sleep(60_000 - ((Date.now() + 50) % 60_000));
    const before = cpuMsOfAll(pids);
    await sleep(CHECK_MS);
    console.log(`${run} run with a check for future points: ${(cpuMsOfAll(pids) - before).toFixed(0)} ms`);
  }
  const [status] = await (await session.execute("SHOW ALERTS")).toArray();
  if (status?.values.join().includes("incomplete")) throw new Error(`the check fails: ${status.values.join(", ")}`);
}

printHeader();
let running: WatchedCluster | undefined;
await inRunDirectory(
  flags.dir,
  async (scratch) => {
    const directory = join(scratch, "ringtide");
    running = new WatchedCluster({ directory, scratch, nodes: 1, project: undefined });
    await running.start();
    const nobody = { webhook: `http://127.0.0.1:${portOf(running, "http")}/ping` };
    writeFileSync(join(directory, "alert-receivers.json"), JSON.stringify({ nobody }));
    await load(running);
    await compare(running);
    await measureCheck(running);
  },
  () => running?.stop(),
);
