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
const SOON_COMPACTED = { expiry_interval_ms: "1000" };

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

/** Returns the median CPU time of a query in ms. */
async function measure(cluster: WatchedCluster, name: string, query: Query): Promise<number> {
  const repeatFor = (leastCpuMs: number) => cpuMsPerCall(cluster.pids, leastCpuMs, () => query(cluster.session));
  await repeatFor(2 * cpuMs);
  const samples: number[] = [];
  for (let turn = 0; turn < turns; turn++) samples.push(await repeatFor(cpuMs));
  if (flags.profile !== undefined) await cluster.profile(flags.profile, name, () => repeatFor(2 * cpuMs));
  return percentile(samples, 0.5);
}

async function load(cluster: WatchedCluster, history: History): Promise<void> {
  await cluster.start();
  const before = cpuSecondsOfAll(cluster.pids);
  await history.load(cluster.session);
  await settle(cluster);
  console.log(`load: ${short(((cpuSecondsOfAll(cluster.pids) - before) * 1e9) / history.points)} ns of CPU per point`);
  await cluster.stop();
}

/** Returns the CPU times of the last hour and of the count. */
async function runCase(cluster: WatchedCluster, directory: string, history: History, each: Case): Promise<number[]> {
  const { name, settings, change, compactedFor } = each;
  if (settings !== undefined) cluster.configure(settings);
  await cluster.start();
  const pointsAt = (await change?.(history, cluster.session)) ?? (() => history.points);
  await settle(cluster);
  if (compactedFor !== undefined) {
    await untilCompacted(directory, compactedFor);
    await settle(cluster);
  }
  const times = [
    await measure(cluster, `${history.points}-${name}-last-hour`, history.lastHour()),
    await measure(cluster, `${history.points}-${name}-count`, countOfAll(pointsAt)),
  ];
  await cluster.stop();
  return times;
}

/** Returns the CPU times in ms, by case. */
async function runSize(points: number): Promise<object> {
  console.log(`\n${points / 1e6} M points, machine load ${loadAverage()}`);
  const history = new History(points);
  const results = new Map<Case, readonly number[]>();
  let cluster: WatchedCluster | undefined;
  const run = async (scratch: string) => {
    const [directory, loaded] = [join(scratch, "cluster"), join(scratch, "loaded")];
    cluster = new WatchedCluster({ directory, scratch, nodes, project: flags.project });
    await load(cluster, history);
    renameSync(directory, loaded);
    for (const each of cases) {
      cpSync(loaded, directory, { recursive: true });
      results.set(each, await runCase(cluster, directory, history, each));
      rmSync(directory, { recursive: true });
    }
  };
  await inRunDirectory(flags.dir, run, () => cluster?.stop());
  const cellOf = (each: Case, ms: number, query: number) => {
    const plainMs = each === PLAIN ? undefined : results.get(PLAIN)?.[query];
    return plainMs === undefined ? short(ms) : `${short(ms)} (${short(ms / plainMs)}x)`;
  };
  printColumns([
    ["CPU ms per query", "last hour", "count"],
    ...[...results].map(([each, times]) => [each.name, ...times.map((ms, query) => cellOf(each, ms, query))]),
  ]);
  return Object.fromEntries([...results].map(([{ name }, [lastHourMs, countMs]]) => [name, { lastHourMs, countMs }]));
}

const header = printHeader();
console.log(`Ringtide${flags.project === undefined ? "" : ` of ${flags.project}`} with ${nodes} node(s)`);
console.log(`medians of ${turns} round(s); in parentheses, relative to the plain case`);
const bySize: Record<number, object> = {};
for (const points of sizes) bySize[points] = await runSize(points);
if (flags.json) console.log(JSON.stringify({ ...header, ...bySize }));
