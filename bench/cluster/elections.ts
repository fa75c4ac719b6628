/**
 * Ingests at full speed for several minutes, beside one CPU-bound process per core, and counts elections and leadership
 * transfers. A busy machine is not a fault, so the exit code is 1 if there are any or, with `--release`, if there are
 * more than in that release.
 */
import { cpSync, mkdirSync, statfsSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { StatusReport } from "@ringtide/client";
import { keepBusy } from "../../test/robustness/support/busy-machine.ts";
import { releaseOf } from "../../test/upgrade/support/releases.ts";
import { checkCount } from "../support/count.ts";
import { percentile, printColumns, round, short } from "../support/figures.ts";
import { statusAt } from "../support/groups.ts";
import { printHeader } from "../support/header.ts";
import { generate, Loader } from "../support/load.ts";
import { logLines } from "../support/node-log.ts";
import { type RunningBuild, startCurrent, startRelease } from "../support/running-build.ts";
import { groupsOf } from "../support/workload.ts";

/** After startup, leadership moves to the preferred leaders. That is over when no term has changed for this long. */
const CALM_MS = 8000;
const CALM_WAIT_MS = 120_000;
const POLL_MS = 500;
/** A generous estimate of the data files and log that three nodes accumulate per minute at 12 M points/s. */
const BYTES_PER_MINUTE = 4e9;
const SAMPLE_EVERY = 16;

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    logs: { type: "string" },
    minutes: { type: "string", default: "10" },
    release: { type: "string" },
    "side-by-side": { type: "boolean", default: false },
    set: { type: "string", multiple: true, default: [] },
  },
});
const minutes = Number(flags.minutes);
if (!(minutes > 0)) throw new Error(`--minutes: "${flags.minutes}" is not a number above 0`);
if (flags["side-by-side"] && flags.release === undefined) throw new Error("--side-by-side needs --release");

/** Term and leader of each group. */
type Reigns = ReadonlyMap<string, { readonly term: number; readonly leader: number }>;

function reignsOf({ groups }: StatusReport): Reigns {
  return new Map(groups.map(({ group, term, leader }) => [group, { term, leader }]));
}

function termsOf(reigns: Reigns): number {
  return [...reigns.values()].reduce((sum, { term }) => sum + term, 0);
}

async function untilCalm([address = ""]: readonly string[]): Promise<void> {
  const untilMs = performance.now() + CALM_WAIT_MS;
  let reigns = reignsOf(await statusAt(address));
  for (let sinceMs = performance.now(); performance.now() - sinceMs < CALM_MS; ) {
    await new Promise((wake) => setTimeout(wake, POLL_MS));
    const now = reignsOf(await statusAt(address));
    if (termsOf(now) !== termsOf(reigns) || [...now.values()].some(({ leader }) => leader === 0))
      sinceMs = performance.now();
    reigns = now;
    if (performance.now() > untilMs) throw new Error("leadership did not stabilize before the load");
  }
}

interface LoadFigures {
  readonly points: number;
  readonly pointsPerSecond: number;
  readonly tabletP50Ms: number;
  readonly tabletP99Ms: number;
  readonly longestTabletMs: number;
  readonly longestPauseMs: number;
}

interface Counts {
  /** The increase of all groups' terms. A completed transfer is also an election. */
  readonly elections: number;
  /** The transfers that leaders began. */
  readonly transfers: number;
  /** Also shows a follower that missed its leader, but whose pre-vote failed. */
  readonly leaderChangeLines: number;
}

interface Result extends Counts, LoadFigures {
  readonly name: string;
  readonly cpuBusyPercent: number;
}

async function load(addresses: readonly string[]): Promise<LoadFigures> {
  const loader = await Loader.open("elections", generate(), addresses);
  const startedMs = performance.now();
  const untilMs = startedMs + minutes * 60_000;
  const sampled: number[] = [];
  let longestTabletMs = 0;
  let asked = 0;
  loader.goOn = () => {
    for (const latencyMs of loader.latenciesMs.splice(0)) {
      longestTabletMs = Math.max(longestTabletMs, latencyMs);
      if (asked++ % SAMPLE_EVERY === 0) sampled.push(latencyMs);
    }
    return performance.now() < untilMs;
  };
  for (let pass = 0; performance.now() < untilMs; pass++) await loader.pass(pass);
  const seconds = (performance.now() - startedMs) / 1000;
  await loader.close();
  return {
    points: loader.points,
    pointsPerSecond: Math.round(loader.points / seconds),
    tabletP50Ms: percentile(sampled, 0.5),
    tabletP99Ms: percentile(sampled, 0.99),
    longestTabletMs: round(longestTabletMs),
    longestPauseMs: round(loader.longestPauseMs),
  };
}

/** Counts since the cluster started. The logs are complete even if a busy node misses a status request. */
function countsOf({ logFiles }: RunningBuild): Counts {
  const changes = logFiles.flatMap((file) => logLines(file, '"leader changed"'));
  const terms = new Map<unknown, number>();
  for (const { group, term } of changes) terms.set(group, Math.max(terms.get(group) ?? 0, Number(term)));
  if (terms.size === 0) throw new Error("the nodes' logs show no leader; the benchmark needs the log level info");
  return {
    elections: [...terms.values()].reduce((sum, term) => sum + term, 0),
    transfers: logFiles.flatMap((file) => logLines(file, "leadership")).filter((line) => "to" in line).length,
    leaderChangeLines: changes.length,
  };
}

function idleMsPerCore(): number {
  const cores = cpus();
  return cores.reduce((sum, { times }) => sum + times.idle, 0) / cores.length;
}

function checkRoom(directory: string): void {
  mkdirSync(directory, { recursive: true });
  const { bavail, frsize } = statfsSync(directory);
  if (bavail * frsize < BYTES_PER_MINUTE * minutes)
    throw new Error(
      `${minutes} minutes need up to ${(BYTES_PER_MINUTE * minutes) / 1e9} GB, but ${directory} has ${Math.round((bavail * frsize) / 1e9)} GB free: choose another --dir or fewer --minutes`,
    );
}

async function measure(build: RunningBuild): Promise<Result> {
  const before = countsOf(build);
  const idleBeforeMs = idleMsPerCore();
  const startedMs = performance.now();
  const figures = await load(build.addresses);
  const idleShare = (idleMsPerCore() - idleBeforeMs) / (performance.now() - startedMs);
  const after = countsOf(build);
  const result: Result = {
    name: build.name,
    elections: after.elections - before.elections,
    transfers: after.transfers - before.transfers,
    leaderChangeLines: after.leaderChangeLines - before.leaderChangeLines,
    cpuBusyPercent: round(100 * (1 - idleShare)),
    ...figures,
  };
  console.log(`${build.name}: ${result.elections} elections, ${result.transfers} transfers; counting the points`);
  await checkCount(build.addresses, groupsOf("elections"), figures.points);
  return result;
}

type Start = () => Promise<RunningBuild>;

async function measureTogether(starts: readonly Start[]): Promise<Result[]> {
  const builds: RunningBuild[] = [];
  try {
    for (const start of starts) builds.push(await start());
    await Promise.all(builds.map(({ addresses }) => untilCalm(addresses)));
    console.log(`${new Date().toISOString()} the load on ${builds.map(({ name }) => name).join(" and ")} begins`);
    const endBusy = keepBusy(availableParallelism(), minutes * 60_000);
    return await Promise.all(builds.map(measure)).finally(endBusy);
  } finally {
    for (const build of builds) {
      if (flags.logs !== undefined)
        for (const [i, file] of build.logFiles.entries())
          cpSync(file, join(flags.logs, build.name, `node-${i + 1}.log`));
      await build.end();
    }
  }
}

function printResults(results: readonly Result[]): void {
  const row = (label: string, figureOf: (result: Result) => number): string[] => [
    label,
    ...results.map(figureOf).map(short),
  ];
  printColumns([
    [`${minutes} minutes`, ...results.map(({ name }) => name)],
    row("elections (total term increase)", ({ elections }) => elections),
    row("leadership transfers", ({ transfers }) => transfers),
    row("leader changes in the nodes' logs", ({ leaderChangeLines }) => leaderChangeLines),
    row("ingest, M points/s", ({ pointsPerSecond }) => pointsPerSecond / 1e6),
    row("tablet p50, ms", ({ tabletP50Ms }) => tabletP50Ms),
    row("tablet p99, ms", ({ tabletP99Ms }) => tabletP99Ms),
    row("slowest tablet, ms", ({ longestTabletMs }) => longestTabletMs),
    row("longest write stall, ms", ({ longestPauseMs }) => longestPauseMs),
    row("CPU use of the machine, %", ({ cpuBusyPercent }) => cpuBusyPercent),
  ]);
}

async function run(): Promise<void> {
  const header = printHeader();
  const { release } = flags;
  const limit = release === undefined ? "0" : `those of ${releaseOf(release).number}`;
  checkRoom(flags.dir);
  if (flags.logs !== undefined) mkdirSync(flags.logs, { recursive: true });
  const starts: Start[] = [() => startCurrent(flags)];
  if (release !== undefined) starts.push(() => startRelease(release, flags));
  const turns = flags["side-by-side"] ? [starts] : starts.map((start) => [start]);
  const results: Result[] = [];
  for (const turn of turns) results.push(...(await measureTogether(turn)));
  printResults(results);
  const [current, released] = results as [Result, Result?];
  const hasFailed =
    released === undefined
      ? current.elections + current.transfers + current.leaderChangeLines > 0
      : current.elections > released.elections || current.transfers > released.transfers;
  console.log(hasFailed ? `FAILED: the counts exceed ${limit}` : `elections and transfers do not exceed ${limit}`);
  if (hasFailed) process.exitCode = 1;
  if (flags.json) console.log(JSON.stringify({ ...header, minutes, builds: results }));
}

await run();
