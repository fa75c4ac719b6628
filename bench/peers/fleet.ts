/**
 * The data and the queries of TSBS cpu-only, on Ringtide, VictoriaMetrics and QuestDB in turns. Measures the CPU time of
 * the servers, and checks the results against the generated data. `--shapes` varies that data.
 * `--load-only` instead compares the load by line
 * protocol, also with InfluxDB and with an earlier release.
 * `--influxql` compares InfluxQL with Ringtide's SQL and with InfluxDB. `--wordings` compares two ways to write a query,
 * `--held` compares aggregates of held values with `avg`, and `--dashboard` measures latency during writes.
 */

import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { short } from "../support/figures.ts";
import { countOf, onlyOf } from "../support/flags.ts";
import { compareFleetQueries } from "../support/fleet/compare-queries.ts";
import { compareDashboards, dashboardMinutes } from "../support/fleet/dashboard.ts";
import { Fleet } from "../support/fleet/data.ts";
import { compareHeldValues, HISTORY_PARTS } from "../support/fleet/held-values.ts";
import { influxPeer, influxPeerForQueries, inSqlWordings, ownSystem } from "../support/fleet/influxql.ts";
import { type Contender, compareLineLoad } from "../support/fleet/line-load.ts";
import { Writer } from "../support/fleet/live.ts";
import { type Load, measureLoad, printFleetLoads, printPeerLoads, type SystemLoad } from "../support/fleet/load.ts";
import { type OwnOptions, ownServer, peerServer } from "../support/fleet/load-servers.ts";
import { type FleetPeer, metricsPeer, peerSystem, questPeer } from "../support/fleet/peer-systems.ts";
import { LANGUAGES, type Language, queriesOf } from "../support/fleet/queries.ts";
import { INTEGERS, SHAPES, type Shape } from "../support/fleet/shapes.ts";
import type { System } from "../support/fleet/system.ts";
import { MINUTE_MS, STEP_MS } from "../support/fleet/times.ts";
import { fieldsPerHost, generateWorkload, VARIANTS } from "../support/fleet/variants.ts";
import { AVERAGES, LAYOUTS, type Layout, type RunningCluster, Wordings } from "../support/fleet/wordings.ts";
import { printHeader } from "../support/header.ts";
import { gzip } from "../support/peers/http.ts";
import { chosenNames, findInstalled } from "../support/peers/installed.ts";
import { settle } from "../support/peers/side.ts";
import { startWithHttp } from "../support/ready-node.ts";
import { checkoutOf } from "../support/release.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { ServerProcesses } from "../support/server-processes.ts";
import { loadAverage } from "../support/usage.ts";
import { WatchedCluster } from "../support/watched-cluster.ts";

/** By default, a fleet has this many minutes of rows in all, but at most MAX_DEFAULT_MINUTES for each host. */
const HOST_MINUTES = 400_000;
/** Leaves room for the writer's rows in the first window of an hour. */
const MAX_DEFAULT_MINUTES = 50;

const { values: flags } = parseArgs({
  options: {
    "cpu-ms": { type: "string", default: "500" },
    dashboard: { type: "boolean", default: false },
    dir: { type: "string", default: ".bench" },
    flushed: { type: "boolean", default: false },
    gzip: { type: "boolean", default: false },
    held: { type: "boolean", default: false },
    hosts: { type: "string" },
    influxql: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    keep: { type: "string" },
    languages: { type: "string" },
    layouts: { type: "string" },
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
    shapes: { type: "string" },
    turns: { type: "string", default: "3" },
    "warm-up": { type: "string" },
    wordings: { type: "boolean", default: false },
  },
});

const isLoadOnly = flags["load-only"];
const isInfluxQl = flags.influxql || flags.dashboard;
const isLive = !flags.flushed && !flags.dashboard;
/** A later run would not expect the writer's rows in the kept data. */
const hasWriter = isLive && flags.keep === undefined;
gzip.isAccepted = flags.gzip;
const modes = (["load-only", "wordings", "held", "dashboard", "influxql"] as const).filter((mode) => flags[mode]);
if (modes.length > 1) throw new Error(`--${modes.join(" and --")} exclude each other`);
if (flags.layouts !== undefined && !flags.wordings) throw new Error("--layouts needs --wordings");
for (const flag of ["keep", "memory", "profile", "warm-up"] as const)
  if (flags[flag] && (flags.dashboard || flags.wordings || flags.held))
    throw new Error(`--${modes[0]} does not support --${flag}`);
for (const flag of ["lines", "memory-limit", "points", "senders"] as const)
  if (flags[flag] !== undefined && !isLoadOnly) throw new Error(`--${flag} needs --load-only`);
for (const flag of ["languages", "shapes"] as const)
  if (flags[flag] !== undefined && modes.length > 0) throw new Error(`--${modes[0]} does not support --${flag}`);
if (flags["release-set"] !== undefined && flags.release === undefined) throw new Error("--release-set needs --release");
if (flags.points !== undefined && flags.minutes !== undefined)
  throw new Error("--points and --minutes exclude each other");

const countsOf = (flag: string, list: string): number[] => list.split(",").map((text) => countOf(flag, text));
const [nodes = 1, ...otherNodeCounts] = countsOf("nodes", flags.nodes);
if (otherNodeCounts.length > 0 && (flags.wordings || flags.held))
  throw new Error(`--${modes[0]} does not support several values of --nodes`);
if (new Set([nodes, ...otherNodeCounts]).size <= otherNodeCounts.length) throw new Error("--nodes repeats a value");
const shapes = flags.shapes === "all" ? SHAPES : onlyOf(SHAPES, flags.shapes ?? INTEGERS.name, "shapes");
if (!hasWriter && shapes.some(({ expiredBeforeMs }) => expiredBeforeMs !== undefined))
  throw new Error("the shape ttl does not support --flushed and --keep");
const languages = languagesOf(flags.languages ?? (isInfluxQl ? "influxql" : "sql"));
const effort = { turns: countOf("turns", flags.turns), cpuMs: countOf("cpu-ms", flags["cpu-ms"]) };
const givenMinutes = flags.minutes === undefined ? undefined : countOf("minutes", flags.minutes);
const warmUp = flags["warm-up"] === undefined ? undefined : countOf("warm-up", flags["warm-up"]);

function languagesOf(list: string): readonly [Language, ...Language[]] {
  const names = list.split(",") as [Language, ...Language[]];
  const unknown = names.find((name) => !LANGUAGES.includes(name));
  if (unknown !== undefined) throw new Error(`--languages: "${unknown}" is not one of ${LANGUAGES.join(", ")}`);
  return names;
}

function knownPeers(): readonly FleetPeer[] {
  const queried = [metricsPeer, questPeer(flags.questdb, "nosync")];
  if (isLoadOnly) return [influxPeer, ...queried, questPeer(flags.questdb, "sync")];
  if (flags.wordings || flags.held) return [];
  if (flags.dashboard) return [influxPeerForQueries];
  return flags.influxql ? [influxPeerForQueries, ...queried] : queried;
}

const known = knownPeers();
const peerList = flags.peers ?? (flags.influxql ? influxPeer.name : undefined);
const chosen = peerList === "none" ? [] : chosenNames(known, peerList);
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

/** Ringtide's load at each size. */
const ownLoads: SystemLoad[] = [];

/** Functions that stop what a run has started. */
type Ends = (() => Promise<void> | void)[];

function withEnds(run: (scratch: string, ends: Ends) => Promise<object>): Promise<object> {
  const ends: Ends = [];
  const endAll = async (): Promise<void> => {
    for (const end of ends.toReversed()) await end();
  };
  return inRunDirectory(flags.dir, (scratch) => run(scratch, ends), endAll);
}

interface Build {
  readonly role: System["role"];
  readonly cluster: WatchedCluster;
  readonly directory: string;
  start(): Promise<RunningCluster>;
}

/** Returns this build at each cluster size, followed by the release if there is one. */
function buildsIn(parent: string, scratch: string, ends: Ends): readonly [Build, ...Build[]] {
  const build = (title: string, role: Build["role"], name: string, options: OwnOptions): Build => {
    const directory = join(parent, `${name}-${options.nodes}`);
    const cluster = new WatchedCluster({ ...options, directory, scratch });
    ends.push(() => cluster.stop());
    const start = async (): Promise<RunningCluster> => {
      const http = await startWithHttp(cluster);
      ends.push(() => http.close());
      return { title, cluster, http };
    };
    return { role, cluster, directory, start };
  };
  const own = { project: flags.project, settings: flags.set };
  const builds: [Build, ...Build[]] = [
    build("Ringtide", "own", "ringtide", { ...own, nodes }),
    ...otherNodeCounts.map((count) => build(`${count} nodes`, "cluster", "ringtide", { ...own, nodes: count })),
  ];
  if (flags.release === undefined) return builds;
  const { title, directory } = checkoutOf(flags.release);
  const options = { nodes, project: directory, settings: flags["release-set"] ?? [] };
  return [...builds, build(title, "release", basename(directory), options)];
}

function generateFleet(hosts: number, minutes: number, shape: Shape = INTEGERS): Fleet {
  console.log(`\n${shape.name}: ${hosts} hosts, ${minutes} minutes, machine load ${loadAverage()}`);
  return new Fleet(hosts, minutes, shape);
}

function compareQueries(hosts: number, shape: Shape): Promise<object> {
  const minutes = givenMinutes ?? Math.min(MAX_DEFAULT_MINUTES, Math.ceil(HOST_MINUTES / hosts));
  const loaded = generateFleet(hosts, minutes, shape);
  const queries = onlyOf(queriesOf(loaded, languages[0]), flags.only);
  // A longer fleet begins with the rows of a shorter one.
  const fleet = flags.dashboard ? new Fleet(hosts, minutes + dashboardMinutes(effort.turns)) : loaded;
  return withEnds(async (scratch, ends) => {
    const parent = flags.keep === undefined ? scratch : resolve(flags.keep, `${hosts}x${minutes}-${shape.name}`);
    const [{ cluster, directory, start }, ...otherBuilds] = buildsIn(parent, scratch, ends);
    const inSql: System[] = [];
    const startOurs = async (): Promise<System> => {
      const { http } = await start();
      const system = ownSystem(cluster, http, fleet);
      if (flags.influxql && flags.release === undefined) inSql.push(...inSqlWordings(system, http));
      return isInfluxQl ? { ...system, title: "Ringtide, InfluxQL" } : system;
    };
    const loads: SystemLoad[] = [];
    const loadOurs = (system: System) => loadWatched(cluster, () => measureLoad(system, loaded, directory, isLive));
    const systems: [System, ...System[]] = [await open(directory, startOurs, loadOurs, loads), ...inSql];
    ownLoads.push({
      ...(loads[0] as SystemLoad),
      title: shape === INTEGERS ? `${hosts} hosts` : `${hosts}, ${shape.name}`,
    });
    const add = async (own: string, startOther: () => Promise<System>): Promise<void> => {
      systems.push(await open(own, startOther, (system) => measureLoad(system, loaded, own, isLive), loads));
    };
    for (const build of otherBuilds)
      await add(build.directory, async () => {
        const { title, http } = await build.start();
        return { ...ownSystem(build.cluster, http, fleet), title: `Ringtide ${title}`, role: build.role };
      });
    for (const peer of peers) {
      const processes = new ServerProcesses();
      ends.push(() => processes.end("SIGTERM"));
      await add(join(parent, peer.name), async () => {
        const database = await peer.start(join(parent, peer.name), processes);
        ends.push(() => database.close());
        return peerSystem(peer, database, processes.pids, fleet);
      });
    }
    if (flags.dashboard) return { dashboard: await compareDashboards(systems, fleet, loaded.endMs, effort.turns) };
    printPeerLoads(loads);
    const load = Object.fromEntries(loads.map(({ title, ...figures }) => [title, figures]));
    const live = `live: ${hasWriter ? "a writer of rows and hosts, " : ""}a TTL, and recent and late rows after the last flush`;
    console.log(`\nstate: ${isLive ? live : "flushed"}`);
    console.log(flags.gzip ? "the client accepts gzip" : "responses are not compressed");
    const options = {
      effort,
      warmUp,
      languages,
      writer: hasWriter ? new Writer(systems, fleet) : undefined,
      profileDirectory: flags.profile,
      measuresMemory: flags.memory,
    };
    return { load, queries: await compareFleetQueries(cluster, systems, fleet, queries, options) };
  });
}

function compareHeld(hosts: number): Promise<object> {
  const fleet = generateFleet(hosts, HISTORY_PARTS * (givenMinutes ?? 10));
  return withEnds((scratch, ends) =>
    compareHeldValues(fleet, (name) => buildsIn(join(scratch, name), scratch, ends)[0].start(), effort),
  );
}

/** Returns the medians by layout. */
async function compareWordings(hosts: number): Promise<object> {
  const averages = onlyOf(AVERAGES, flags.only);
  const layouts = (flags.layouts ?? "flushed").split(",") as Layout[];
  const unknown = layouts.find((layout) => !LAYOUTS.includes(layout));
  if (unknown !== undefined) throw new Error(`--layouts: "${unknown}" is not one of ${LAYOUTS.join(", ")}`);
  const fleet = generateFleet(hosts, givenMinutes ?? 10);
  const results: Record<string, object> = {};
  for (const layout of layouts)
    results[layout] = await withEnds(async (scratch, ends) => {
      console.log(`\nlayout: ${layout}`);
      const builds: RunningCluster[] = [];
      for (const { start } of buildsIn(scratch, scratch, ends)) builds.push(await start());
      const wordings = new Wordings(fleet, layout);
      await wordings.load(builds);
      return await wordings.compare(builds, averages, effort);
    });
  return results;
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
  if (!flags.wordings && !flags.held && !flags.dashboard)
    console.log("in parentheses, Ringtide's figure divided by that of the column");
  const results: Record<string, object> = {};
  const sizes = flags.wordings ? "40000" : flags.dashboard ? "1000" : flags.held ? "4000" : "4000,40000,100000";
  for (const hosts of countsOf("hosts", flags.hosts ?? sizes))
    if (flags.wordings) results[hosts] = await compareWordings(hosts);
    else if (flags.held) results[hosts] = await compareHeld(hosts);
    else
      for (const shape of shapes)
        results[shape === INTEGERS ? hosts : `${shape.name}-${hosts}`] = await compareQueries(hosts, shape);
  printFleetLoads(ownLoads);
  return results;
}

const header = printHeader();
const own = `Ringtide${flags.project === undefined ? "" : ` of ${flags.project}`} with ${nodes} node(s)`;
console.log([own, ...installed.map(({ peer, version }) => `${peer.title} ${version}`)].join("; "));
console.log(`medians of ${effort.turns} round(s)\nsettings of Ringtide: ${flags.set.join(", ") || "defaults"}`);
const results = await (isLoadOnly ? compareLoads() : compareFleets());
if (flags.json) console.log(JSON.stringify({ ...header, ...results }));
