/**
 * Measures sync from a one-node to a three-node cluster: backlog throughput, the effect on source writes, and the bytes
 * per point at several periods.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { parseArgs } from "node:util";
import { addressOf, destroyCluster, type LocalClusterState, startCluster } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { Link } from "../../test/support/link.ts";
import { PROJECT } from "../../test/support/scripts.ts";
import { closedLoop, type LoopResult } from "../support/closed-loop.ts";
import { percentile, printTable, round } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";
import { generate, Loader } from "../support/load.ts";
import { endPlants, Plant } from "../support/plant.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { cpuSecondsOfAll, diskBytes, loadAverage, rssMb } from "../support/usage.ts";
import { SERIES_NAMES } from "../support/workload.ts";

const { values: args } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    turns: { type: "string", default: "3" },
    seconds: { type: "string", default: "20" },
    json: { type: "boolean", default: false },
  },
});
const turns = Number(args.turns);
const measureMs = Number(args.seconds) * 1000;

const header = printHeader();
const states: LocalClusterState[] = [];
const end = async () => {
  for (const { directory } of states.splice(0)) await destroyCluster(directory);
  await endPlants();
};
const median = (samples: readonly number[]) => percentile(samples, 0.5);

async function start(directory: string, name: string, nodes: number): Promise<LocalClusterState> {
  const state = await startCluster({
    ...{ directory: `${directory}/${name}`, nodes, replicas: nodes, basePort: undefined },
    flags: { cluster_name: name },
  });
  states.push(state);
  return state;
}

const addressesOf = ({ nodes }: LocalClusterState) => nodes.map(({ rpc }) => rpc);
const cpuOf = ({ nodes }: LocalClusterState) => cpuSecondsOfAll(nodes.map(({ pid }) => pid));

function startSender(source: LocalClusterState, port: number, ...flags: readonly string[]): ChildProcess {
  const own = ["--home", source.directory, "--data_dirs", source.nodes[0]?.dataDirectory ?? ""];
  const target = ["--server_ip", "127.0.0.1", "--server_port", String(port), "--target_path", "root.far"];
  return spawn(`${PROJECT}/sbin/start-sync-client.sh`, [...own, ...target, ...flags], { stdio: "ignore" });
}

/** Syncs all pending changes once. Returns the duration and the sync client's peak memory. */
async function sendAll(source: LocalClusterState, port: number): Promise<{ seconds: number; mb: number }> {
  const sinceMs = performance.now();
  const sender = startSender(source, port, "--once");
  let mb = 0;
  const timer = setInterval(() => {
    if (sender.exitCode === null) mb = Math.max(mb, rssMb(sender.pid ?? 0));
  }, 100);
  const [code] = (await once(sender, "exit")) as [number];
  clearInterval(timer);
  if (code !== 0) throw new Error(`the sync client exited with code ${code}`);
  return { seconds: (performance.now() - sinceMs) / 1000, mb };
}

/** Workload passes per round. */
const PASSES = 4;

/** Sends the same rows alternately with the client library and with a sync client. */
async function backlog(source: LocalClusterState, target: LocalClusterState) {
  const data = generate();
  const here = await Loader.open("ingest", data, addressesOf(source));
  const there = await Loader.open("query", data, addressesOf(target));
  const endpoints = target.nodes.map(({ sync = "" }) => addressOf(sync).port);
  const shares: number[] = [];
  const memory: number[] = [];
  let rate = 0;
  let byteShare = 0;
  for (let turn = 0; turn < turns; turn++) {
    const filesBefore = fileBytes(source);
    for (let pass = 0; pass < PASSES; pass++) await here.pass(turn * PASSES + pass);
    const sinceMs = performance.now();
    const before = there.points;
    for (let pass = 0; pass < PASSES; pass++) await there.pass(turn * PASSES + pass);
    const seconds = (performance.now() - sinceMs) / 1000;
    const link = turn === 0 ? await Link.to(endpoints) : undefined;
    const sent = await sendAll(source, link?.port ?? endpoints[0] ?? 0);
    memory.push(sent.mb);
    if (link === undefined) {
      shares.push(seconds / sent.seconds);
      rate = (there.points - before) / sent.seconds;
    } else {
      byteShare = link.sentBytes / (fileBytes(source) - filesBefore);
      await link.close();
    }
  }
  for (const loader of [here, there]) await loader.close();
  return { speedToClient: round(median(shares)), pointsPerSecond: Math.round(rate), byteShare, senderMb: memory };
}

function fileBytes({ nodes }: LocalClusterState): number {
  return diskBytes(nodes[0]?.dataDirectory ?? "", (path) => path.endsWith(".tsfile") && !path.includes("sync-client"));
}

/** Writes single rows to the source cluster, alternately without and with a running sync client. */
async function singleRows(source: LocalClusterState, port: number) {
  const session = await connect({ addresses: addressesOf(source) });
  const results: Record<"with" | "without", { cpuMicros: number; loop: LoopResult }[]> = { with: [], without: [] };
  for (let turn = 0; turn < 2 * turns; turn++) {
    const name = turn % 2 === 0 ? "without" : "with";
    const sender = name === "with" ? startSender(source, port, "--sync_period_in_second", "10") : undefined;
    const before = cpuOf(source);
    const put = async (i: number) => {
      await session.execute(`INSERT INTO root.rows.d${i % 50}(time, a, b) VALUES (${Date.now() - 1e9 + i}, ${i}, 1.5)`);
    };
    // The warm-up excludes the sync client's startup.
    const loop = await closedLoop({ outstanding: 16, warmUpMs: 6000, measureMs, put });
    results[name].push({ cpuMicros: ((cpuOf(source) - before) * 1e6) / loop.acknowledged, loop });
    if (sender !== undefined) {
      sender.kill("SIGTERM");
      await once(sender, "exit");
    }
  }
  await session.close();
  const share = (of: (one: { cpuMicros: number; loop: LoopResult }) => number) =>
    round(median(results.with.map(of)) / median(results.without.map(of)));
  return { cpuShare: share(({ cpuMicros }) => cpuMicros), p99Share: share(({ loop }) => loop.p99Ms) };
}

const PERIODS_SECONDS = [10, 60, 600, 3600];
const PLANT_DEVICES = 100;

/** Returns the bytes per point of one round, by period. Each device has ten series and a row per second. */
async function bytesByPeriod(directory: string, port: number): Promise<Record<number, number>> {
  const plant = await Plant.start(`${directory}/plant`, { nodes: 1, flags: { cluster_name: "plant" } });
  const link = await Link.to(port);
  const sendRows = async (rows: number) => {
    const before = link.sentBytes;
    await plant.write(PLANT_DEVICES, rows);
    await sendAll(plant.state, link.port);
    return (link.sentBytes - before) / (PLANT_DEVICES * SERIES_NAMES.length * rows);
  };
  await sendRows(1); // sends the schema
  const bytes: Record<number, number> = {};
  for (const seconds of PERIODS_SECONDS) bytes[seconds] = await sendRows(seconds);
  await link.close();
  await plant.end();
  return bytes;
}

async function run(directory: string): Promise<void> {
  const source = await start(directory, "edge", 1);
  const target = await start(directory, "centre", 3);
  const sent = await backlog(source, target);
  const { port } = addressOf(target.nodes[0]?.sync ?? "");
  const rows = await singleRows(source, port);
  const bytesPerPoint = await bytesByPeriod(directory, port);
  printTable([
    ["backlog rate, relative to the client library", String(sent.speedToClient)],
    ["backlog rate", `${round(sent.pointsPerSecond / 1e6)} M points/s`],
    ["bytes transferred, relative to the data files", String(round(sent.byteShare))],
    ["sync client peak memory, per round", `${sent.senderMb.join(", ")} MiB`],
    ["source CPU time per single row, relative to no sync", String(rows.cpuShare)],
    ["single-row p99, relative to no sync", String(rows.p99Share)],
    [
      `bytes per point at periods of ${PERIODS_SECONDS.join(", ")} s`,
      Object.values(bytesPerPoint).map(round).join(", "),
    ],
    ["machine load at the end", loadAverage()],
  ]);
  if (args.json) console.log(JSON.stringify({ ...header, ...sent, ...rows, bytesPerPoint }));
}

await inRunDirectory(args.dir, run, end);
