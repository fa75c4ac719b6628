/**
 * The data and the queries of TSBS cpu-only, on Ringtide, VictoriaMetrics and QuestDB in turns. Measures the CPU time of
 * the servers, and checks the results against the generated data. `--load-only` instead compares the load by line
 * protocol, also with InfluxDB. `--influxql` compares InfluxQL with Ringtide's SQL and with InfluxDB.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { cpuMsPerCall } from "../support/cpu-per-call.ts";
import { percentile, printColumns, short } from "../support/figures.ts";
import { countOf, onlyOf } from "../support/flags.ts";
import { Fleet, MINUTE_MS, START_MS } from "../support/fleet/data.ts";
import { influxPeer, measureHostLists, ownInfluxSystems } from "../support/fleet/influxql.ts";
import { compareLineLoad } from "../support/fleet/line-load.ts";
import { type Load, measureLoad, printFleetLoads, printPeerLoads, type SystemLoad } from "../support/fleet/load.ts";
import { askerOf, measureQuery, type Outcome } from "../support/fleet/measure.ts";
import { ownSystem } from "../support/fleet/own-system.ts";
import { fleetPeers, peerSystem } from "../support/fleet/peer-systems.ts";
import { type FleetQuery, queriesOf } from "../support/fleet/queries.ts";
import type { System } from "../support/fleet/system.ts";
import { printHeader } from "../support/header.ts";
import { influxdb } from "../support/peers/influxdb.ts";
import { chosenNames, findInstalled } from "../support/peers/installed.ts";
import { settle } from "../support/peers/side.ts";
import { startWithHttp } from "../support/ready-node.ts";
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
    hosts: { type: "string", default: "4000,40000,100000" },
    influxql: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    keep: { type: "string" },
    "load-only": { type: "boolean", default: false },
    memory: { type: "boolean", default: false },
    minutes: { type: "string" },
    nodes: { type: "string", default: "1" },
    only: { type: "string" },
    peers: { type: "string" },
    profile: { type: "string" },
    project: { type: "string" },
    questdb: { type: "string" },
    turns: { type: "string", default: "3" },
  },
});

const nodes = countOf("nodes", flags.nodes);
const effort = { turns: countOf("turns", flags.turns), cpuMs: countOf("cpu-ms", flags["cpu-ms"]) };
const sizes = flags.hosts.split(",").map((text) => {
  const hosts = countOf("hosts", text);
  const usual = Math.min(60, Math.ceil(HOST_MINUTES / hosts));
  const minutes = flags.minutes === undefined ? usual : countOf("minutes", flags.minutes);
  return { hosts, minutes, queries: onlyOf(queriesOf(START_MS + minutes * MINUTE_MS), flags.only) };
});
if (flags.influxql && flags["load-only"]) throw new Error("--influxql and --load-only exclude each other");
const queried = flags.influxql ? [influxPeer] : fleetPeers(flags.questdb);
const known = flags["load-only"] ? [influxdb, ...queried] : queried;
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

async function runSize({ hosts, minutes, queries }: (typeof sizes)[number]): Promise<object> {
  const fleet = new Fleet(hosts, minutes);
  console.log(`\n${hosts} hosts, ${minutes} minutes, ${fleet.points / 1e6} M points, machine load ${loadAverage()}`);
  if (flags["load-only"])
    return compareLineLoad(fleet, peers, { dir: flags.dir, nodes, project: flags.project, turns: effort.turns });
  const ends: (() => Promise<void> | void)[] = [];
  const run = async (scratch: string) => {
    const parent = flags.keep === undefined ? scratch : resolve(flags.keep, `${hosts}x${minutes}`);
    const directory = join(parent, `ringtide-${flags.influxql ? "lines-" : ""}${nodes}`);
    const cluster = new WatchedCluster({ directory, scratch, nodes, project: flags.project });
    ends.push(() => cluster.stop());
    const inSql: System[] = [];
    const startOurs = async () => {
      if (!flags.influxql) return cluster.start().then(() => ownSystem(cluster, fleet));
      const http = await startWithHttp(cluster);
      ends.push(() => http.close());
      const [first, ...others] = ownInfluxSystems(cluster, http, fleet);
      inSql.push(...others);
      return first;
    };
    const loads: SystemLoad[] = [];
    const loadOurs = (system: System) => loadWatched(cluster, () => measureLoad(system, fleet, directory));
    const systems: [System, ...System[]] = [await open(directory, startOurs, loadOurs, loads), ...inSql];
    ownLoads.push({ ...(loads[0] as SystemLoad), title: `${hosts} hosts` });
    for (const peer of queried.filter((each) => peers.includes(each))) {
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

const header = printHeader();
const own = `Ringtide${flags.project === undefined ? "" : ` of ${flags.project}`} with ${nodes} node(s)`;
console.log([own, ...installed.map(({ peer, version }) => `${peer.title} ${version}`)].join(", "));
console.log(`medians of ${effort.turns} round(s); in parentheses, Ringtide's figure divided by the peer's`);
const results: Record<number, object> = {};
for (const size of sizes) results[size.hosts] = await runSize(size);
printFleetLoads(ownLoads);
if (flags.json) console.log(JSON.stringify({ ...header, ...results }));
