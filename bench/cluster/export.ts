/** Measures the export to Parquet: CPU time and file size relative to DuckDB, memory, and the effect on ingest. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { destroyCluster, type LocalClusterState, startCluster } from "@ringtide/cli";
import type { ExportsReport } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import { readersPython } from "../../test/robustness/support/table-readers.ts";
import { rpcAddresses } from "../../test/support/cluster.ts";
import { ExportPrograms } from "../../test/support/export/programs.ts";
import type { Script } from "../../test/support/scripts.ts";
import { percentile, printTable, round } from "../support/figures.ts";
import { printHeader } from "../support/header.ts";
import { generate, Loader } from "../support/load.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { cpuSeconds, cpuSecondsOfAll, diskBytes, loadAverage } from "../support/usage.ts";

const { values: args } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    turns: { type: "string", default: "3" },
    json: { type: "boolean", default: false },
  },
});
const PATIENCE_MS = 600_000;
/** The steady ingest rate, at which a pass takes 11 s. */
const POINTS_A_SECOND = 1e6;
const INTERVAL_MS = 5000;

const header = printHeader();
const ends: (() => Promise<unknown>)[] = [];
const pidOf = ({ child }: Script) => child.pid ?? 0;
const mostMb = (script: Script) =>
  Math.round(Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pidOf(script)}/status`, "utf8"))?.[1]) / 1024);

async function startBoth(programs: ExportPrograms, { directory }: LocalClusterState) {
  const collector = programs.collector(0, "--data_dirs", directory);
  const tool = programs.tool(1, { commit_interval_ms: String(INTERVAL_MS) });
  await eventually(
    "both are running",
    async () => collector.out.includes("collecting") && tool.out.includes("now active"),
    {
      limitMs: PATIENCE_MS,
    },
  );
  return { collector, tool };
}

async function order(programs: ExportPrograms, ...words: readonly string[]): Promise<string> {
  const { code, out, err } = await programs.helper(...words);
  if (code !== 0) throw new Error(`${out}${err}`);
  return out;
}

/** Exports all rows with a newly started collector and SyncTool. */
async function fullExport(programs: ExportPrograms, state: LocalClusterState, lake: string) {
  const { collector, tool } = await startBoth(programs, state);
  const before = cpuSeconds(pidOf(tool));
  await order(programs, "create", "-t", "root", "-m", "0", "-d", lake);
  await eventually(
    "the export ends",
    async () => {
      await new Promise((wake) => setTimeout(wake, 2000));
      return (JSON.parse(await order(programs, "status", "--json")) as ExportsReport).tasks.length === 0;
    },
    { limitMs: PATIENCE_MS },
  );
  const used = { seconds: cpuSeconds(pidOf(tool)) - before, toolMb: mostMb(tool), collectorMb: mostMb(collector) };
  for (const { child } of [collector, tool]) child.kill("SIGTERM");
  await Promise.all([collector.finished(), tool.finished()]);
  return { ...used, bytes: diskBytes(lake, (path) => path.endsWith(".parquet")) };
}

/** Ingests at a steady rate, alternately without and with an incremental export task. */
async function besideIngest(programs: ExportPrograms, state: LocalClusterState, loader: Loader, firstPass: number) {
  const { collector } = await startBoth(programs, state);
  const cpu = () => cpuSecondsOfAll([...state.nodes.map(({ pid }) => pid), pidOf(collector)]);
  const shares = { cpu: [] as number[], p99: [] as number[] };
  loader.pointsPerSecond = POINTS_A_SECOND;
  let pass = firstPass;
  const measured = async () => {
    const before = cpu();
    loader.measure();
    await loader.pass(pass++);
    return { cpu: cpu() - before, p99: percentile(loader.latenciesMs, 0.99) };
  };
  const follow = ["create", "-t", "root", "-m", "1", "-ts", "1700000000000", "-d", `${programs.lake}/steady`];
  for (let turn = 0; turn < Number(args.turns); turn++) {
    const without = await measured();
    await order(programs, ...follow);
    await eventually(
      "the tables have caught up",
      async () => {
        const [task] = (JSON.parse(await order(programs, "status", "--json")) as ExportsReport).tasks;
        return task?.subtasks.every(({ lagSeconds = Infinity }) => lagSeconds * 1000 <= INTERVAL_MS) === true;
      },
      { limitMs: PATIENCE_MS },
    );
    const beside = await measured();
    await order(programs, "delete", "-t", "root");
    for (const figure of ["cpu", "p99"] as const) shares[figure].push(beside[figure] / without[figure]);
  }
  return { cpuShare: round(percentile(shares.cpu, 0.5)), p99Share: round(percentile(shares.p99, 0.5)) };
}

async function start(directory: string) {
  const state = await startCluster({ directory, nodes: 3, replicas: 3, basePort: undefined, flags: {} });
  const programs = await ExportPrograms.of(state);
  ends.push(async () => {
    await programs.end();
    await destroyCluster(state.directory);
  });
  return { state, programs, loader: await Loader.open("ingest", generate(), rpcAddresses(state)) };
}

async function end(): Promise<void> {
  for (const act of ends.splice(0)) await act();
}

async function run(directory: string): Promise<void> {
  const python = readersPython();
  const { state, programs, loader } = await start(`${directory}/full`);
  await loader.pass(0);
  const small = await fullExport(programs, state, `${programs.lake}/small`);
  for (let pass = 1; pass < 10; pass++) await loader.pass(pass);
  const large = await fullExport(programs, state, `${programs.lake}/large`);
  const script = [
    `${import.meta.dirname}/../support/duckdb_copy.py`,
    `${programs.lake}/large`,
    `${directory}/duckdb.parquet`,
  ];
  const duckdb = JSON.parse(execFileSync(python, script, { encoding: "utf8" })) as { seconds: number; bytes: number };
  await loader.close();
  await end();
  const steady = await start(`${directory}/steady`);
  await steady.loader.pass(0);
  const beside = await besideIngest(steady.programs, steady.state, steady.loader, 1);
  await steady.loader.close();
  printTable([
    [
      "SyncTool CPU time for 109 M points, relative to DuckDB",
      `${round(large.seconds / duckdb.seconds)} (${round(large.seconds)} s)`,
    ],
    ["file size, relative to DuckDB", String(round(large.bytes / duckdb.bytes))],
    ["SyncTool peak memory, 10.9 M / 109 M points", `${small.toolMb} / ${large.toolMb} MiB`],
    ["collector peak memory, 10.9 M / 109 M points", `${small.collectorMb} / ${large.collectorMb} MiB`],
    ["steady ingest: node and collector CPU, relative to no export", String(beside.cpuShare)],
    ["steady ingest: tablet p99, relative to no export", String(beside.p99Share)],
    ["machine load at the end", loadAverage()],
  ]);
  if (args.json) console.log(JSON.stringify({ ...header, small, large, duckdb, ...beside }));
}

await inRunDirectory(args.dir, run, end);
