/**
 * The nodes' CPU time for the last hour, a count of all points and a value filter, as the history grows: on a live
 * database, and after late rows, deletions and a TTL.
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
import { History, POINTS_PER_ROUND, type Query } from "../support/history.ts";
import { whileWriting } from "../support/live-writer.ts";
import { settle } from "../support/peers/side.ts";
import { checkoutOf } from "../support/release.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { cpuSecondsOfAll, loadAverage } from "../support/usage.ts";
import { PATIENCE_MS, WatchedCluster } from "../support/watched-cluster.ts";

interface Case {
  readonly name: string;
  /** Configuration keys of the nodes. */
  readonly settings?: Readonly<Record<string, string>>;
  /** The rows that it writes are flushed before the queries. */
  change?(history: History, session: Session): Promise<unknown>;
  /** Each device then gets an old row that stays in memory, and a row per second during the queries. */
  readonly isLive?: boolean;
  /** The queries wait for the compactions with this reason. */
  readonly compactedFor?: "late_rows" | "deletions" | "full_merge";
  /** It is set after the compactions, whose files it would keep small. */
  readonly hasTtl?: boolean;
}

/** Shortens the wait for more late rows and deletions, after which their files are compacted. */
const SOON_COMPACTED = { undo_hours: "0", expiry_interval_ms: "1000" };

const CASES: readonly Case[] = [
  { name: "live", change: (history, session) => history.backfill(session), hasTtl: true, isLive: true },
  {
    name: "live-compacted",
    async change(history, session) {
      await history.backfill(session);
      await history.writeOldRow(session);
      await session.execute("FULL MERGE", { timeoutMs: PATIENCE_MS });
    },
    compactedFor: "full_merge",
    hasTtl: true,
  },
  { name: "plain" },
  { name: "backfill", change: (history, session) => history.backfill(session) },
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
  { name: "ttl", hasTtl: true },
];

/** By their key in the JSON result. */
const QUERIES: Readonly<Record<string, { readonly title: string; of(history: History): Query }>> = {
  lastHour: { title: "last hour", of: (history) => history.lastHour() },
  count: { title: "count", of: (history) => history.countOfAll() },
  filter: { title: "filter", of: (history) => history.filter() },
};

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
  readonly history: History;
}

/** CPU times in ms. */
interface Cost {
  readonly firstMs: number;
  /** The median of the rounds after a warm-up. */
  readonly warmMs: number;
}

/** Measures the builds in turns. */
async function measure(
  builds: readonly Prepared[],
  name: string,
  queryOf: (history: History) => Query,
): Promise<Cost[]> {
  const runs = builds.map(({ cluster, history }) => {
    const query = queryOf(history);
    const repeatFor = (leastCpuMs: number) => cpuMsPerCall(cluster.pids, leastCpuMs, () => query(cluster.session));
    return { cluster, repeatFor, firstMs: 0, samples: [] as number[] };
  });
  for (const run of runs) run.firstMs = await run.repeatFor(0);
  for (const { repeatFor } of runs) await repeatFor(2 * cpuMs);
  for (let turn = 0; turn < turns; turn++)
    for (const { repeatFor, samples } of turn % 2 === 0 ? runs : runs.toReversed())
      samples.push(await repeatFor(cpuMs));
  const [own] = runs;
  if (flags.profile !== undefined) await own?.cluster.profile(flags.profile, name, () => own.repeatFor(2 * cpuMs));
  return runs.map(({ firstMs, samples }) => ({ firstMs, warmMs: percentile(samples, 0.5) }));
}

async function load({ cluster, directory }: Build, history: History): Promise<void> {
  const before = cpuSecondsOfAll(cluster.pids);
  await history.load(cluster.session);
  await settle(cluster);
  console.log(`load: ${short(((cpuSecondsOfAll(cluster.pids) - before) * 1e9) / history.points)} ns of CPU per point`);
  await cluster.stop();
  renameSync(directory, `${directory}-loaded`);
}

async function prepare({ cluster, directory }: Build, loaded: History, each: Case): Promise<Prepared> {
  const { settings, change, compactedFor, hasTtl, isLive } = each;
  cpSync(`${directory}-loaded`, directory, { recursive: true });
  if (settings !== undefined) cluster.configure(settings);
  await cluster.start();
  const history = new History(loaded.points, loaded);
  await change?.(history, cluster.session);
  await settle(cluster);
  if (compactedFor !== undefined) {
    await untilCompacted(directory, compactedFor);
    await settle(cluster);
  }
  if (hasTtl === true) await history.setTtl(cluster.session);
  if (isLive === true) await history.writeOldRow(cluster.session);
  return { cluster, history };
}

/** By the key of the query. This build comes first, and then the release. */
type Costs = Record<string, readonly Cost[]>;

async function runCase(builds: readonly Build[], loaded: History, each: Case): Promise<Costs> {
  const prepared: Prepared[] = [];
  for (const build of builds) prepared.push(await prepare(build, loaded, each));
  const costs: Costs = {};
  const measureAll = async (): Promise<void> => {
    for (const [key, { of }] of Object.entries(QUERIES))
      costs[key] = await measure(prepared, `${loaded.points}-${each.name}-${key}`, of);
  };
  const write = () => Promise.all(prepared.map(({ cluster, history }) => history.writeNext(cluster.session)));
  await (each.isLive === true ? whileWriting(write, measureAll) : measureAll());
  for (const { cluster, directory } of builds) {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
  return costs;
}

function printCosts(results: ReadonlyMap<Case, Costs>, phase: keyof Cost, title: string): void {
  const cellOf = ([own, before]: readonly Cost[] = []): string => {
    const ms = own?.[phase] ?? Number.NaN;
    return before === undefined ? short(ms) : `${short(ms)} / ${short(before[phase])} (${short(ms / before[phase])}x)`;
  };
  console.log();
  printColumns([
    [title, ...Object.values(QUERIES).map((query) => query.title)],
    ...Array.from(results, ([{ name }, costs]) => [name, ...Object.keys(QUERIES).map((key) => cellOf(costs[key]))]),
  ]);
}

/** Returns the CPU times in ms, by case. */
async function runSize(points: number): Promise<object> {
  console.log(`\n${points / 1e6} M points, machine load ${loadAverage()}`);
  const history = new History(points);
  const results = new Map<Case, Costs>();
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
  printCosts(results, "firstMs", "first run, CPU ms");
  printCosts(results, "warmMs", "warm, CPU ms");
  const figuresOf = (costs: Costs) =>
    Object.entries(costs).flatMap(([key, [own]]) => [
      [`${key}Ms`, own?.warmMs],
      [`${key}FirstMs`, own?.firstMs],
    ]);
  return Object.fromEntries(Array.from(results, ([{ name }, costs]) => [name, Object.fromEntries(figuresOf(costs))]));
}

const header = printHeader();
console.log(`Ringtide${flags.project === undefined ? "" : ` of ${flags.project}`} with ${nodes} node(s)`);
console.log(`medians of ${turns} round(s)${release === undefined ? "" : `; this build / ${release.title}`}`);
const bySize: Record<number, object> = {};
for (const points of sizes) bySize[points] = await runSize(points);
if (flags.json) console.log(JSON.stringify({ ...header, ...bySize }));
