/**
 * Measures backup and restore in four parts: throughput and memory (speed), the effect on inserts (inserts), throughput
 * and memory with 10x the data (large), and a day of frequent backups (day). `--only` selects one part.
 */
import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { commandOf, killNode, type LocalClusterState, type LocalNode, startCluster, stopCluster } from "@ringtide/cli";
import { measureDay } from "../support/backup-day.ts";
import { percentile, printTable, range, rangeText, short } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";
import { generate, Loader } from "../support/load.ts";
import { logLines } from "../support/node-log.ts";
import { endPlants, Plant } from "../support/plant.ts";
import { Replacement } from "../support/replace-node.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { PROJECT, runScript, type ScriptRun } from "../support/run-script.ts";
import { runBoth } from "../support/turns.ts";
import { cpuMsOfAll, loadAverage } from "../support/usage.ts";

const { values: args } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    turns: { type: "string", default: "3" },
    /** Points in the cluster. The part `large` uses 10x as many. */
    points: { type: "string", default: "100e6" },
    /** One of PARTS. Default: all. */
    only: { type: "string" },
  },
});
const turns = Array.from({ length: Number(args.turns) }, (_, turn) => turn);
const DEVICES = 1000;
const ROWS = Number(args.points) / DEVICES / 10;
const GROUPS = 3;
const STEADY_POINTS_PER_SECOND = 1e6;
const WINDOW_MS = 10_000;
const WARM_MS = 3000;
/** The nice value in conf/systemd/ringtide-backup.service. */
const TIMER_NICE = 10;
const PARTS = ["speed", "inserts", "large", "day"];
if (args.only !== undefined && !PARTS.includes(args.only))
  throw new Error(`--only takes one of ${PARTS.join(", ")}, not '${args.only}'`);
const isAsked = (part: string) => (args.only ?? part) === part;

printHeader();

async function backUp({ addresses }: Plant, store: string, nice = 0) {
  const run = await runScript("backup.sh", ["--to", store, "-h", addresses.join(","), "--json"], nice);
  return { ...run, ...(JSON.parse(run.out) as { sizeBytes: number; sentBytes: number }) };
}

/**
 * Restores three nodes one at a time, so that each has the machine to itself. Then starts the cluster twice and
 * replaces one node.
 */
async function restoreAndReplace(directory: string, store: string) {
  const runs: ScriptRun[] = [];
  let restoredMs = 0;
  const prepare = async (state: LocalClusterState) => {
    for (const node of state.nodes) {
      const keys = Object.entries(commandOf(state, node).flags).flatMap(([key, value]) => [`--${key}`, value]);
      runs.push(await runScript("restore.sh", ["--from", store, "-c", `${PROJECT}/conf`, ...keys]));
    }
    restoredMs = performance.now();
  };
  const plant = await Plant.start(directory, { prepare });
  const firstStartMs = performance.now() - restoredMs;
  await stopCluster(directory);
  const stoppedMs = performance.now();
  const state = await startCluster({
    directory,
    nodes: undefined,
    replicas: undefined,
    basePort: undefined,
    flags: {},
  });
  const startToOrdinary = firstStartMs / (performance.now() - stoppedMs);
  const replicaRate = await replace(state);
  await plant.end();
  return {
    seconds: range(runs.map(({ seconds }) => seconds)).median,
    mostMb: runs[0]?.mostMb ?? 0,
    startToOrdinary,
    replicaRate,
  };
}

/** Replaces a node and returns its snapshot transfer rate in bytes/s, excluding startup and waiting time. */
async function replace({ directory, nodes }: LocalClusterState): Promise<number> {
  const [lost, ...others] = nodes.toReversed() as [LocalNode, ...LocalNode[]];
  await killNode(directory, lost.number);
  for (const path of [lost.dataDirectory, lost.logFile]) rmSync(path, { recursive: true });
  const replacement = new Replacement(lost, others, []);
  const installed = () => logLines(lost.logFile, "snapshot installed").filter(({ group }) => group !== "meta");
  for (const untilMs = performance.now() + 300_000; installed().length < GROUPS; await sleep(200))
    if (performance.now() > untilMs) throw new Error("timed out waiting for the new node's snapshots");
  await replacement.end();
  const sum = (field: string) => installed().reduce((total, line) => total + Number(line[field]), 0);
  return sum("receivedBytes") / (sum("ms") / 1000);
}

async function ofSize(plant: Plant, directory: string) {
  const store = `${directory}/store`;
  const all = [];
  for (const _ of turns) {
    rmSync(store, { recursive: true, force: true });
    const backup = await backUp(plant, store);
    const verify = await runScript("backup.sh", ["verify", "--deep", "--from", store]);
    all.push({ backup, verify, restore: await restoreAndReplace(`${directory}/restored`, store) });
  }
  const { sizeBytes = 0 } = all[0]?.backup ?? {};
  const mb = (bytesPerSecond: number) => bytesPerSecond / 1e6;
  printTable([
    [`with ${short(sizeBytes / 1e6)} MB`, "min / median / max"],
    ["replication to a new node, MB/s", rangeText(all.map(({ restore }) => mb(restore.replicaRate)))],
    [
      "first backup rate, relative to replication",
      rangeText(all.map(({ backup, restore }) => sizeBytes / backup.seconds / restore.replicaRate)),
    ],
    [
      "restore rate per node, relative to replication",
      rangeText(all.map(({ restore }) => sizeBytes / restore.seconds / restore.replicaRate)),
    ],
    [
      "first start after restore, relative to a normal start",
      rangeText(all.map(({ restore }) => restore.startToOrdinary)),
    ],
    ["peak memory of backup, MiB", rangeText(all.map(({ backup }) => backup.mostMb))],
    ["peak memory of verify --deep, MiB", rangeText(all.map(({ verify }) => verify.mostMb))],
    ["peak memory of restore, MiB", rangeText(all.map(({ restore }) => restore.mostMb))],
  ]);
  return store;
}

/** Compares insert latency and node CPU usage at a steady ingest rate, with and without `work` running. */
async function steady(plant: Plant, name: string, work: () => Promise<unknown>): Promise<void> {
  const loader = await Loader.open("ingest", generate(), plant.addresses);
  loader.pointsPerSecond = STEADY_POINTS_PER_SECOND;
  let goesOn = true;
  loader.goOn = () => goesOn;
  const writing = (async () => {
    for (let pass = 0; goesOn; pass++) await loader.pass(pass);
  })();
  const pids = plant.state.nodes.map(({ pid }) => pid);
  const during = async (act: () => Promise<unknown>) => {
    await sleep(WARM_MS);
    const [first, cpuMs, sinceMs] = [loader.latenciesMs.length, cpuMsOfAll(pids), performance.now()];
    await act();
    const cpuShare = (cpuMsOfAll(pids) - cpuMs) / (performance.now() - sinceMs);
    return { cpuShare, p99Ms: percentile(loader.latenciesMs.slice(first), 0.99) };
  };
  const pairs = [];
  for (const turn of turns) pairs.push(await runBoth(turn, { ours: work, theirs: () => sleep(WINDOW_MS) }, during));
  goesOn = false;
  await writing;
  await loader.close();
  printTable([
    [
      `${name}: insert p99, relative to baseline`,
      rangeText(pairs.map(({ ours, theirs }) => ours.p99Ms / theirs.p99Ms)),
    ],
    [
      `${name}: node CPU usage, relative to baseline`,
      rangeText(pairs.map(({ ours, theirs }) => ours.cpuShare / theirs.cpuShare)),
    ],
    [
      "baseline: p99, ms; CPU, cores",
      `${rangeText(pairs.map(({ theirs }) => theirs.p99Ms))}; ${rangeText(pairs.map(({ theirs }) => theirs.cpuShare))}`,
    ],
  ]);
}

async function besideInserts(plant: Plant, directory: string): Promise<void> {
  const store = `${directory}/beside`;
  const first = () => {
    rmSync(store, { recursive: true, force: true });
    return backUp(plant, store, TIMER_NICE);
  };
  const inWindow = (work: Promise<unknown>) => Promise.all([work, sleep(WINDOW_MS)]);
  await steady(plant, "first backup", first);
  await steady(plant, "one later backup in 10 s", () => inWindow(backUp(plant, store, TIMER_NICE)));
  await steady(plant, "one FLUSH in 10 s, no backup", () => inWindow(plant.flush()));
}

async function plantOf(directory: string, rows: number): Promise<Plant> {
  const plant = await Plant.start(`${directory}/plant`);
  await plant.write(DEVICES, rows);
  await plant.rest();
  return plant;
}

async function run(directory: string): Promise<void> {
  if (isAsked("speed") || isAsked("inserts")) {
    const plant = await plantOf(directory, ROWS);
    if (isAsked("speed")) {
      const store = await ofSize(plant, directory);
      await plant.write(DEVICES, ROWS / 100);
      const { sentBytes, sizeBytes } = await backUp(plant, store);
      printTable([["second backup after 1% new rows, % of bytes sent", short((100 * sentBytes) / sizeBytes)]]);
    }
    if (isAsked("inserts")) await besideInserts(plant, directory);
    await plant.end();
  }
  if (isAsked("large")) {
    const plant = await plantOf(directory, 10 * ROWS);
    await ofSize(plant, directory);
    await plant.end();
  }
  if (isAsked("day")) await measureDay(`${directory}/day`);
  printTable([["machine load at the end", loadAverage()]]);
}

await inRunDirectory(args.dir, run, endPlants);
