/**
 * The nodes' CPU time for the last hour and for a count of all points, as the history grows and after late rows,
 * deletions and a TTL.
 */
import { cpSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { Session } from "@ringtide/client";
import { untilCompacted } from "../support/compactions.ts";
import { cpuMsPerCall } from "../support/cpu-per-call.ts";
import { percentile, printColumns, short } from "../support/figures.ts";
import { countOf, onlyOf } from "../support/flags.ts";
import { printHeader } from "../support/header.ts";
import { countOfAll, History, POINTS_PER_ROUND, type PointsAt, type Query } from "../support/history.ts";
import { settle } from "../support/peers/side.ts";
import { checkoutOf } from "../support/release.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { cpuSecondsOfAll, loadAverage } from "../support/usage.ts";
import { WatchedCluster } from "../support/watched-cluster.ts";

interface Case {
  readonly name: string;
  /** Configuration keys of the nodes. */
  readonly settings?: Readonly<Record<string, string>>;
  change?(history: History, session: Session): Promise<PointsAt>;
  /** The queries wait for the compactions with this reason. */
  readonly compactedFor?: "late_rows" | "deletions";
}

/** Shortens the wait for more late rows and deletions, after which their files are compacted. */
const SOON_COMPACTED = { undo_hours: "0", expiry_interval_ms: "1000" };

const PLAIN: Case = { name: "plain" };
const CASES: readonly Case[] = [
  PLAIN,
  { name: "half-cache", settings: { cache_memory_percent: "10" } },
  { name: "late-rows", change: (history, session) => history.writeLateRows(session) },
  { name: "deletions", change: (history, session) => history.deleteRanges(session) },
  {
    name: "late-rows-compacted",
    compactedFor: "late_rows",
    settings: SOON_COMPACTED,
    change: (history, session) => history.writeLateRows(session),
  },
  {
    name: "deletions-compacted",
    compactedFor: "deletions",
    settings: SOON_COMPACTED,
    change: (history, session) => history.deleteRanges(session),
  },
  { name: "ttl", change: (history, session) => history.setTtl(session) },
];

const { values: flags } = parseArgs({
  options: {
    "cpu-ms": { type: "string", default: "500" },
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    nodes: { type: "string", default: "1" },
    only: { type: "string" },
    points: { type: "string", default: "1e8,1e9" },
    profile: { type: "string" },
    project: { type: "string" },
    release: { type: "string" },
    turns: { type: "string", default: "3" },
  },
});

const nodes = countOf("nodes", flags.nodes);
const turns = countOf("turns", flags.turns);
const cpuMs = countOf("cpu-ms", flags["cpu-ms"]);
const cases = onlyOf(CASES, flags.only);
const sizes = flags.points.split(",").map((text) => countOf("points", text));
if (sizes.some((points) => points % POINTS_PER_ROUND !== 0))
  throw new Error(`--points: each size must be a multiple of ${POINTS_PER_ROUND}`);

const release = flags.release === undefined ? undefined : checkoutOf(flags.release);

/** This build, or the release. */
interface Build {
  readonly cluster: WatchedCluster;
  readonly directory: string;
}

/** A running build with the changes of a case. */
interface Prepared {
  readonly cluster: WatchedCluster;
  readonly pointsAt: PointsAt;
}

/** Measures the builds in turns, and returns the median CPU time of each in ms. */
async function measure(
  builds: readonly Prepared[],
  name: string,
  queryOf: (pointsAt: PointsAt) => Query,
): Promise<number[]> {
  const runs = builds.map(({ cluster, pointsAt }) => {
    const query = queryOf(pointsAt);
    const repeatFor = (leastCpuMs: number) => cpuMsPerCall(cluster.pids, leastCpuMs, () => query(cluster.session));
    return { cluster, repeatFor, samples: [] as number[] };
  });
  for (const { repeatFor } of runs) await repeatFor(2 * cpuMs);
  for (let turn = 0; turn < turns; turn++)
    for (const { repeatFor, samples } of turn % 2 === 0 ? runs : runs.toReversed())
      samples.push(await repeatFor(cpuMs));
  const [own] = runs;
  if (flags.profile !== undefined) await own?.cluster.profile(flags.profile, name, () => own.repeatFor(2 * cpuMs));
  return runs.map(({ samples }) => percentile(samples, 0.5));
}

async function load({ cluster, directory }: Build, history: History): Promise<void> {
  const before = cpuSecondsOfAll(cluster.pids);
  await history.load(cluster.session);
  await settle(cluster);
  console.log(`load: ${short(((cpuSecondsOfAll(cluster.pids) - before) * 1e9) / history.points)} ns of CPU per point`);
  await cluster.stop();
  renameSync(directory, `${directory}-loaded`);
}

async function prepare({ cluster, directory }: Build, history: History, each: Case): Promise<Prepared> {
  const { settings, change, compactedFor } = each;
  cpSync(`${directory}-loaded`, directory, { recursive: true });
  if (settings !== undefined) cluster.configure(settings);
  await cluster.start();
  const pointsAt = (await change?.(history, cluster.session)) ?? (() => history.points);
  await settle(cluster);
  if (compactedFor !== undefined) {
    await untilCompacted(directory, compactedFor);
    await settle(cluster);
  }
  return { cluster, pointsAt };
}

/** Returns the CPU times of the last hour and of the count, followed by those of the release. */
async function runCase(builds: readonly Build[], history: History, each: Case): Promise<number[]> {
  const prepared: Prepared[] = [];
  for (const build of builds) prepared.push(await prepare(build, history, each));
  const lastHour = await measure(prepared, `${history.points}-${each.name}-last-hour`, () => history.lastHour());
  const count = await measure(prepared, `${history.points}-${each.name}-count`, countOfAll);
  for (const { cluster, directory } of builds) {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
  return lastHour.flatMap((ms, build) => [ms, count[build] as number]);
}

/** Returns the CPU times in ms, by case. */
async function runSize(points: number): Promise<object> {
  console.log(`\n${points / 1e6} M points, machine load ${loadAverage()}`);
  const history = new History(points);
  const results = new Map<Case, readonly number[]>();
  const builds: Build[] = [];
  const run = async (scratch: string) => {
    for (const project of release === undefined ? [flags.project] : [flags.project, release.directory]) {
      const directory = join(scratch, `cluster-${builds.length}`);
      builds.push({ cluster: new WatchedCluster({ directory, scratch, nodes, project }), directory });
    }
    // A new cluster chooses free ports, so the other one must be running to keep its own.
    for (const { cluster } of builds) await cluster.start();
    for (const build of builds) await load(build, history);
    for (const each of cases) results.set(each, await runCase(builds, history, each));
  };
  await inRunDirectory(flags.dir, run, async () => {
    for (const { cluster } of builds) await cluster.stop();
  });
  const queries = ["last hour", "count"];
  const cellOf = (each: Case, ms: number, query: number) => {
    const plainMs = each === PLAIN ? undefined : results.get(PLAIN)?.[query];
    const baseMs = release === undefined ? plainMs : results.get(each)?.[query + queries.length];
    return baseMs === undefined ? short(ms) : `${short(ms)} (${short(ms / baseMs)}x)`;
  };
  printColumns([
    ["CPU ms per query", ...queries, ...(release === undefined ? [] : queries.map((name) => `${name}, release`))],
    ...[...results].map(([each, times]) => [each.name, ...times.map((ms, query) => cellOf(each, ms, query))]),
  ]);
  return Object.fromEntries([...results].map(([{ name }, [lastHourMs, countMs]]) => [name, { lastHourMs, countMs }]));
}

const header = printHeader();
console.log(`Ringtide${flags.project === undefined ? "" : ` of ${flags.project}`} with ${nodes} node(s)`);
console.log(`medians of ${turns} round(s); in parentheses, relative to ${release?.title ?? "the plain case"}`);
const bySize: Record<number, object> = {};
for (const points of sizes) bySize[points] = await runSize(points);
if (flags.json) console.log(JSON.stringify({ ...header, ...bySize }));
