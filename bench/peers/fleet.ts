/**
 * The data and the queries of TSBS cpu-only, on Ringtide, VictoriaMetrics and QuestDB in turns. Measures the CPU time of
 * the servers, and checks the results against the generated data. `--load-only` instead compares the load by line
 * protocol, also with InfluxDB and with an earlier release.
 * `--influxql` compares InfluxQL with Ringtide's SQL and with InfluxDB.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { cpuMsPerCall } from "../support/cpu-per-call.ts";
import { percentile, printColumns, short } from "../support/figures.ts";
import { countOf, onlyOf } from "../support/flags.ts";
import { Fleet, MINUTE_MS, START_MS, STEP_MS } from "../support/fleet/data.ts";
import { influxPeer, influxPeerForQueries, measureHostLists, ownSystems } from "../support/fleet/influxql.ts";
import { type Contender, compareLineLoad } from "../support/fleet/line-load.ts";
import { type Load, measureLoad, printFleetLoads, printPeerLoads, type SystemLoad } from "../support/fleet/load.ts";
import { type OwnOptions, ownServer, peerServer } from "../support/fleet/load-servers.ts";
import { askerOf, measureQuery, type Outcome } from "../support/fleet/measure.ts";
import { metricsPeer, peerSystem, questPeer } from "../support/fleet/peer-systems.ts";
import { type FleetQuery, queriesOf } from "../support/fleet/queries.ts";
import type { System } from "../support/fleet/system.ts";
import { fieldsPerHost, generateWorkload, VARIANTS } from "../support/fleet/variants.ts";
import { printHeader } from "../support/header.ts";
import { chosenNames, findInstalled } from "../support/peers/installed.ts";
import { settle } from "../support/peers/side.ts";
import { startWithHttp } from "../support/ready-node.ts";
import { checkoutOf } from "../support/release.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { ServerProcesses } from "../support/server-processes.ts";
import { loadAverage } from "../support/usage.ts";
import { WatchedCluster } from "../support/watched-cluster.ts";

/** By default, a fleet has this many minutes of rows in all, but at most an hour for each host. */
const HOST_MINUTES = 400_000;

const { values: flags } = parseArgs({
  options: {
    "cpu-ms": { type: "string", default: "500" },
    dir: { type: "string", default: ".bench" },
    hosts: { type: "string" },
    influxql: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    keep: { type: "string" },
    lines: { type: "string" },
    "load-only": { type: "boolean", default: false },
    memory: { type: "boolean", default: false },
    "memory-limit": { type: "string" },
    minutes: { type: "string" },
    nodes: { type: "string", default: "1" },
    only: { type: "string" },
    peers: { type: "string" },
    points: { type: "string" },
    profile: { type: "string" },
    project: { type: "string" },
    questdb: { type: "string" },
    release: { type: "string" },
    "release-set": { type: "string", multiple: true },
    senders: { type: "string" },
    set: { type: "string", multiple: true, default: [] },
    turns: { type: "string", default: "3" },
  },
});

const isLoadOnly = flags["load-only"];
if (flags.influxql && isLoadOnly) throw new Error("--influxql and --load-only exclude each other");
for (const flag of ["lines", "memory-limit", "points", "release", "release-set", "senders"] as const)
  if (flags[flag] !== undefined && !isLoadOnly) throw new Error(`--${flag} needs --load-only`);
if (flags["release-set"] !== undefined && flags.release === undefined) throw new Error("--release-set needs --release");
if (flags.points !== undefined && flags.minutes !== undefined)
  throw new Error("--points and --minutes exclude each other");

const countsOf = (flag: string, list: string): number[] => list.split(",").map((text) => countOf(flag, text));
const [nodes = 1, ...otherNodeCounts] = countsOf("nodes", flags.nodes);
if (otherNodeCounts.length > 0 && !isLoadOnly) throw new Error("several values of --nodes need --load-only");
const effort = { turns: countOf("turns", flags.turns), cpuMs: countOf("cpu-ms", flags["cpu-ms"]) };
const givenMinutes = flags.minutes === undefined ? undefined : countOf("minutes", flags.minutes);
const queried = flags.influxql ? [influxPeerForQueries] : [metricsPeer, questPeer(flags.questdb, "nosync")];
const known = isLoadOnly ? [influxPeer, ...queried, questPeer(flags.questdb, "sync")] : queried;
const chosen = flags.peers === "none" ? [] : chosenNames(known, flags.peers);
const installed = findInstalled(known.filter(({ name }) => chosen.includes(name)));
const peers = installed.map(({ peer }) => peer);

/**
 * Starts a system in `directory`, and loads it unless an earlier run has completed the load there. Adds the figures of
 * the load to `loads`.
 */
async function open(
  directory: string,
  start: () => Promise<System>,
  load: (system: System) => Promise<Load>,
  loads: SystemLoad[],
): Promise<System> {
  const marker = join(directory, "loaded.json");
  const isLoaded = existsSync(marker);
  if (!isLoaded) rmSync(directory, { recursive: true, force: true });
  const system = await start();
  if (isLoaded) await settle(system);
  else writeFileSync(marker, JSON.stringify(await load(system)));
  loads.push({ ...JSON.parse(readFileSync(marker, "utf8")), title: system.title });
  console.log(`${system.title}: loaded${isLoaded ? " by an earlier run" : ""}`);
  return system;
}

async function loadWatched(cluster: WatchedCluster, load: () => Promise<Load>): Promise<Load> {
  let figures: Load | undefined;
  const pauses = await cluster.watch("pauses", async () => {
    figures = await load();
  });
  const longest = (key: "realMs" | "cpuMs") => short(Math.max(...pauses.map((pause) => pause[key])));
  console.log(`longest event loop pause of the load: ${longest("realMs")} ms (in CPU time ${longest("cpuMs")} ms)`);
  return figures as Load;
}

/** The median CPU time. For a peer, also the median of Ringtide's time divided by the peer's in each round. */
function cellOf(outcome: Outcome, ours: Outcome | undefined): string {
  if (typeof outcome === "string") return outcome;
  const median = short(percentile(outcome, 0.5));
  if (ours === undefined || typeof ours === "string") return median;
  const ratios = outcome.map((cpuMs, turn) => (ours[turn] as number) / cpuMs);
  return `${median} (${short(percentile(ratios, 0.5))}x)`;
}

/** Returns the median CPU time in ms, by query and system. */
async function compare(
  cluster: WatchedCluster,
  systems: readonly [System, ...System[]],
  fleet: Fleet,
  queries: readonly FleetQuery[],
): Promise<object> {
  const medians: Record<string, object> = {};
  const rows = [["CPU ms per query", ...systems.map(({ title }) => title), ...(flags.memory ? ["Ringtide, MB"] : [])]];
  for (const query of queries) {
    const outcomes = await measureQuery(systems, fleet, query, effort);
    const row = [query.name, ...outcomes.map((outcome, i) => cellOf(outcome, i === 0 ? undefined : outcomes[0]))];
    rows.push(row);
    medians[query.name] = Object.fromEntries(
      outcomes.map((each, i) => [systems[i]?.title, typeof each === "string" ? each : percentile(each, 0.5)]),
    );
    if (outcomes.includes("FAILED")) process.exitCode = 1;
    if (outcomes[0] === "FAILED") continue;
    // Both slow the nodes down, so they have their own runs.
    const ask = askerOf(systems[0], fleet, query);
    if (flags.profile !== undefined)
      await cluster.profile(flags.profile, `${fleet.hosts}-${query.name}`, () =>
        cpuMsPerCall(cluster.pids, 2 * effort.cpuMs, ask),
      );
    if (flags.memory && query.hostCount === undefined)
      row.push(short(Math.max(...(await cluster.watch("memory", ask))) / 1e6));
  }
  console.log();
  printColumns(rows);
  return medians;
}

/** Ringtide's load at each size. */
const ownLoads: SystemLoad[] = [];

async function compareQueries(hosts: number): Promise<object> {
  const minutes = givenMinutes ?? Math.min(60, Math.ceil(HOST_MINUTES / hosts));
  const queries = onlyOf(queriesOf(START_MS + minutes * MINUTE_MS), flags.only);
  const fleet = new Fleet(hosts, minutes);
  console.log(`\n${hosts} hosts, ${minutes} minutes, ${fleet.points / 1e6} M points, machine load ${loadAverage()}`);
  const ends: (() => Promise<void> | void)[] = [];
  const run = async (scratch: string) => {
    const parent = flags.keep === undefined ? scratch : resolve(flags.keep, `${hosts}x${minutes}-ten-tags`);
    const directory = join(parent, `ringtide-${nodes}`);
    const cluster = new WatchedCluster({ directory, scratch, nodes, project: flags.project, settings: flags.set });
    ends.push(() => cluster.stop());
    const inSql: System[] = [];
    const startOurs = async () => {
      const http = await startWithHttp(cluster);
      ends.push(() => http.close());
      const [first, ...others] = ownSystems(cluster, http, fleet, flags.influxql);
      inSql.push(...others);
      return first;
    };
    const loads: SystemLoad[] = [];
    const loadOurs = (system: System) => loadWatched(cluster, () => measureLoad(system, fleet, directory));
    const systems: [System, ...System[]] = [await open(directory, startOurs, loadOurs, loads), ...inSql];
    ownLoads.push({ ...(loads[0] as SystemLoad), title: `${hosts} hosts` });
    for (const peer of peers) {
      const processes = new ServerProcesses();
      ends.push(() => processes.end("SIGTERM"));
      const start = async () => {
        const database = await peer.start(join(parent, peer.name), processes);
        ends.push(() => database.close());
        return peerSystem(peer, database, processes.pids, fleet);
      };
      const own = join(parent, peer.name);
      systems.push(await open(own, start, (system) => measureLoad(system, fleet, own), loads));
    }
    printPeerLoads(loads);
    await measureHostLists(systems, fleet);
    const load = Object.fromEntries(loads.map(({ title, ...figures }) => [title, figures]));
    return { load, queries: await compare(cluster, systems, fleet, queries) };
  };
  return inRunDirectory(flags.dir, run, async () => {
    for (const end of ends.toReversed()) await end();
  });
}

/** The systems of `--load-only`. The baseline is the release, or else the first system. */
function contendersOf(): { readonly contenders: readonly Contender[]; readonly baseline: Contender } {
  const limit = flags["memory-limit"];
  const memoryLimitBytes = limit === undefined ? undefined : countOf("memory-limit", limit) * 2 ** 20;
  const ringtide = (title: string, options: OwnOptions): Contender => {
    if (memoryLimitBytes !== undefined && options.nodes > 1) throw new Error("--memory-limit needs --nodes 1");
    return { title, create: (scratch) => ownServer(scratch, { ...options, memoryLimitBytes }) };
  };
  const contenders: Contender[] = [nodes, ...otherNodeCounts].map((count, i) => ({
    ...ringtide(i === 0 ? "Ringtide" : `Ringtide, ${count} nodes`, {
      nodes: count,
      project: flags.project,
      settings: flags.set,
    }),
    profileDirectory: flags.profile,
  }));
  let baseline = contenders[0] as Contender;
  if (flags.release !== undefined) {
    const { title, directory } = checkoutOf(flags.release);
    const settings = flags["release-set"] ?? [];
    console.log(`settings of ${title}: ${settings.join(", ") || "defaults"}`);
    baseline = ringtide(title, { nodes, project: directory, settings });
    contenders.push(baseline);
  }
  for (const peer of peers) {
    console.log(`${peer.title}: an acknowledged write is ${peer.acknowledged}`);
    contenders.push({ title: peer.title, create: (scratch) => peerServer(scratch, peer) });
  }
  return { contenders, baseline };
}

/** Returns the medians by variant and size. For cpu-only, the key is just the number of hosts. */
async function compareLoads(): Promise<Record<string, object>> {
  const variants = flags.only === "all" ? VARIANTS : onlyOf(VARIANTS, flags.only ?? "cpu-only");
  const senders = countOf("senders", flags.senders ?? "4");
  const lines = countOf("lines", flags.lines ?? "5000");
  const { contenders, baseline } = contendersOf();
  if (flags.profile !== undefined) console.log("the profiler adds to the CPU time and memory of this checkout");
  const results: Record<string, object> = {};
  for (const variant of variants)
    for (const hosts of flags.hosts === undefined ? [variant.hosts] : countsOf("hosts", flags.hosts)) {
      const { name } = variant;
      const points = flags.points === undefined ? variant.points : countOf("points", flags.points);
      const steps =
        givenMinutes === undefined
          ? Math.ceil(points / hosts / fieldsPerHost(variant))
          : (givenMinutes * MINUTE_MS) / STEP_MS;
      const workload = generateWorkload(variant, hosts, steps, lines);
      const size = `${hosts} hosts, ${short((steps * STEP_MS) / MINUTE_MS)} minutes, ${workload.points / 1e6} M points`;
      console.log(`\n${name}: ${size}, ${senders} senders, ${lines} lines per body, machine load ${loadAverage()}`);
      const options = { name, dir: flags.dir, turns: effort.turns, senders, baseline };
      results[name === "cpu-only" ? hosts : `${name}-${hosts}`] = await compareLineLoad(workload, contenders, options);
    }
  return results;
}

async function compareFleets(): Promise<Record<string, object>> {
  console.log("in parentheses, Ringtide's figure divided by the peer's");
  const results: Record<string, object> = {};
  for (const hosts of countsOf("hosts", flags.hosts ?? "4000,40000,100000"))
    results[hosts] = await compareQueries(hosts);
  printFleetLoads(ownLoads);
  return results;
}

const header = printHeader();
const own = `Ringtide${flags.project === undefined ? "" : ` of ${flags.project}`} with ${nodes} node(s)`;
console.log([own, ...installed.map(({ peer, version }) => `${peer.title} ${version}`)].join("; "));
console.log(`medians of ${effort.turns} round(s)\nsettings of Ringtide: ${flags.set.join(", ") || "defaults"}`);
const results = await (isLoadOnly ? compareLoads() : compareFleets());
if (flags.json) console.log(JSON.stringify({ ...header, ...results }));
