import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { resolve } from "node:path";
import { VERSION } from "@ringtide/common";
import { asDiskError, shellQuoted } from "@ringtide/common/node";
import { commandLine, EXIT_INTERRUPTED, runProgram, say, sayLines } from "@ringtide/program";
import { quickstartDirectory } from "../installation.ts";
import {
  consoleUrlOf,
  dataAddressesOf,
  destroyCluster,
  killNode,
  restartNode,
  startCluster,
} from "../local-cluster/local-cluster.ts";
import { type LocalClusterState, type LocalNode, nodeOf, portOf } from "../local-cluster/state.ts";
import { heading, out, runCommand } from "./commands.ts";
import { readStations } from "./dataset.ts";
import { loadStations } from "./load.ts";
import { refuseForeign } from "./ownership.ts";

/** The demo queries and their titles. Each result fits in 120 columns. */
const QUERIES: readonly (readonly [string, string])[] = [
  ["raw rows", "SELECT temp_max, weather FROM root.weather.seattle WHERE time >= 2012-07-01 AND time < 2012-07-06"],
  ["filter by value", "SELECT temp_max, wind FROM root.weather.seattle WHERE temp_max > 34"],
  ["aggregate", "SELECT count(temp_max), avg(temp_max), max_value(wind) FROM root.weather.seattle"],
  [
    "downsample to months",
    "SELECT avg(temperature), max_value(wind) FROM root.normals.seattle GROUP BY ([2010-01-01, 2011-01-01), 1mo)",
  ],
  ["last values", "SELECT LAST * FROM root.weather"],
];

const NODES = 3;
const DEFAULT_DIRECTORY = quickstartDirectory(homedir());
const VICTIM = 2;
const ON_ERROR = { convert: asDiskError, say: sayLines };

function sql(node: LocalNode, statement: string, ...flags: readonly string[]): void {
  runCommand("sql", ["-p", portOf(node.rpc), ...flags, "-e", statement]);
}

async function quickstart(directory: string): Promise<void> {
  if (existsSync(`${directory}/cluster.json`)) {
    out(`stopping and removing the cluster of an earlier run in ${directory}`);
    await destroyCluster(directory);
  }
  heading(`Starting ${NODES} nodes in ${directory}`);
  const state = await startCluster({
    directory,
    nodes: NODES,
    replicas: NODES,
    basePort: undefined,
    // Overrides conf/, because these nodes have no certificates.
    flags: { tls: "off" },
    madeBy: "quickstart",
  });
  for (const node of state.nodes)
    out(`node ${node.number}: pid ${node.pid}, clients on ${node.rpc}, log in ${node.logFile}`);
  const first = nodeOf(state, 1);

  heading("Loading weather measurements (npm package vega-datasets)");
  const { rows, points } = await loadStations(
    state.nodes.map((node) => node.rpc),
    readStations(),
  );
  out(`${rows} rows, ${points} points, each on the disks of at least two nodes before it was acknowledged`);

  heading("The cluster");
  runCommand("nodetool", ["-p", portOf(first.rpc), "status"]);
  runCommand("nodetool", ["-p", portOf(first.rpc), "ring"]);

  for (const [title, statement] of QUERIES) {
    heading(`Query: ${title}`);
    sql(first, statement);
  }

  heading(`Killing node ${VICTIM} with SIGKILL: queries and inserts continue`);
  await killNode(directory, VICTIM);
  sql(first, "INSERT INTO root.weather.seattle(time, temp_max, temp_min) VALUES (2016-01-01, 7.2, 1.1)");
  sql(first, "SELECT temp_max, temp_min FROM root.weather.seattle WHERE time >= 2015-12-30");

  heading(`Restarting node ${VICTIM}: it catches up automatically`);
  const restarted = nodeOf(await restartNode(directory, VICTIM), VICTIM);
  sql(restarted, "SELECT count(wind) FROM root.weather.*, root.normals.*", "--consistency", "weak");

  showPorts(state);
  heading("The cluster is running. Next steps");
  const commands = [
    [`sbin/start-cli.sh -p ${portOf(first.rpc)}`, "open the SQL shell"],
    [`sbin/nodetool.sh -p ${portOf(first.rpc)} status`, "show the cluster status"],
    [command(directory, "--stop"), "stop the cluster and remove its data"],
  ] as const;
  const longest = Math.max(...commands.map(([typed]) => typed.length));
  for (const [typed, what] of commands) out(`  ${typed.padEnd(longest)}  ${what}`);
  showFirstRequests(state, first);
}

/** These lines come last, and have nothing after the command, so that a user can copy them. cmd.exe has no single quotes. */
function showFirstRequests(state: LocalClusterState, node: LocalNode): void {
  const url = `http://${dataAddressesOf(state, node).http}`;
  out("\nOpen the web console in a browser:");
  out(`  ${consoleUrlOf(state, node)}`);
  out("Write a point in line protocol, and read it as CSV:");
  out(`  curl "${url}/write?db=home" -d "climate,room=kitchen temperature=21.5"`);
  out(`  curl "${url}/sql?format=csv" -d "SELECT * FROM root.home.**"`);
}

function showPorts(state: LocalClusterState): void {
  heading("Ports for other programs, such as curl, Telegraf and MQTT clients");
  for (const node of state.nodes) {
    const { http, influx, mqtt } = dataAddressesOf(state, node);
    out(`node ${node.number}: HTTP on ${http}, InfluxDB clients on ${influx}, MQTT on ${mqtt}`);
  }
}

/** The command line that runs this script for the directory. */
function command(directory: string, ...flags: readonly string[]): string {
  const dir = directory === DEFAULT_DIRECTORY ? [] : ["--dir", shellQuoted(directory)];
  return ["sbin/quickstart.sh", ...dir, ...flags].join(" ");
}

async function stop(directory: string): Promise<void> {
  if (!existsSync(`${directory}/cluster.json`)) {
    out(`nothing to stop: there is no cluster in ${directory}`);
    return;
  }
  await destroyCluster(directory);
  out(`stopped the cluster and removed its data in ${directory}`);
}

async function run(argv: readonly string[]): Promise<void> {
  const args = await commandLine("quickstart.sh", argv)
    .usage(
      "$0 [--dir DIR] [--stop]\n\nStart a three-node demo cluster with real data on this machine. Safe to run again.",
    )
    .option("dir", { type: "string", default: DEFAULT_DIRECTORY, describe: "cluster directory" })
    .option("stop", {
      type: "boolean",
      default: false,
      describe: "stop the demo cluster and remove its data",
    })
    .example("$0", "run the demo")
    .example("$0 --stop", "clean up afterward")
    .strict()
    .demandCommand(0, 0)
    // sbin/quickstart.sh handles --help itself, because yargs may not be installed yet.
    .help("help")
    .alias("help", "h")
    .showHelpOnFail(false, "run 'sbin/quickstart.sh --help' for usage")
    .version(VERSION)
    .parseAsync();
  const directory = resolve(args.dir);
  refuseForeign(directory);
  process.once("SIGINT", () => {
    whatNow(directory);
    process.exit(EXIT_INTERRUPTED);
  });
  await runProgram(() => (args.stop ? stop(directory) : quickstart(directory)), ON_ERROR);
  if (process.exitCode === 1) whatNow(directory);
}

function whatNow(directory: string): void {
  if (!existsSync(`${directory}/cluster.json`)) return; // nothing was started
  const lines = [
    "Next steps:",
    `  the node logs are in ${directory}/node-*/node.log`,
    `  ${command(directory, "--stop")} stops and removes the cluster`,
    `  ${command(directory)} does the same, and starts over`,
  ];
  for (const line of lines) say(line);
}

void runProgram(run, ON_ERROR);
