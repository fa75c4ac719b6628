import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { resolve } from "node:path";
import { VERSION } from "@ringtide/common";
import { asDiskError } from "@ringtide/common/node";
import { commandLine, EXIT_INTERRUPTED, quoted, runProgram, say, sayLines } from "@ringtide/program";
import { quickstartDirectory } from "../installation.ts";
import { destroyCluster, killNode, restartNode, startCluster } from "../local-cluster/local-cluster.ts";
import { type LocalNode, nodeOf, portOf } from "../local-cluster/state.ts";
import { heading, out, runCommand } from "./commands.ts";
import { readStations } from "./dataset.ts";
import { loadStations } from "./load.ts";
import { refuseForeign } from "./ownership.ts";

/** The five queries: raw rows, filter, aggregate, downsample, last values. Each answer fits in 120 columns. */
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
    out(`a cluster of an earlier run is in ${directory}: it is stopped and removed first`);
    await destroyCluster(directory);
  }
  heading(`Starting ${NODES} nodes in ${directory}`);
  const state = await startCluster({
    directory,
    nodes: NODES,
    replicas: NODES,
    basePort: undefined,
    // Also when conf/ says otherwise: nobody has made certificates for these nodes.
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

  heading(`Killing node ${VICTIM} with SIGKILL: queries and inserts go on`);
  await killNode(directory, VICTIM);
  sql(first, "INSERT INTO root.weather.seattle(time, temp_max, temp_min) VALUES (2016-01-01, 7.2, 1.1)");
  sql(first, "SELECT temp_max, temp_min FROM root.weather.seattle WHERE time >= 2015-12-30");

  heading(`Starting node ${VICTIM} again: it catches up by itself`);
  const restarted = nodeOf(await restartNode(directory, VICTIM), VICTIM);
  sql(restarted, "SELECT count(wind) FROM root.weather.*, root.normals.*", "--consistency", "weak");

  heading("The cluster runs. Go on with");
  const commands = [
    [`sbin/start-cli.sh -p ${portOf(first.rpc)}`, "the SQL shell"],
    [`sbin/nodetool.sh -p ${portOf(first.rpc)} status`, "the state of the cluster"],
    [command(directory, "--stop"), "stop it and remove its data"],
  ] as const;
  const longest = Math.max(...commands.map(([typed]) => typed.length));
  for (const [typed, what] of commands) out(`  ${typed.padEnd(longest)}  ${what}`);
}

/** The command line that runs this script for the directory. */
function command(directory: string, ...flags: readonly string[]): string {
  const dir = directory === DEFAULT_DIRECTORY ? [] : ["--dir", quoted(directory)];
  return ["sbin/quickstart.sh", ...dir, ...flags].join(" ");
}

async function stop(directory: string): Promise<void> {
  if (!existsSync(`${directory}/cluster.json`)) {
    out(`nothing to stop: there is no cluster in ${directory}`);
    return;
  }
  await destroyCluster(directory);
  out(`stopped; its data in ${directory} is removed`);
}

async function run(argv: readonly string[]): Promise<void> {
  const args = await commandLine("quickstart.sh", argv)
    .usage("$0 [--dir DIR] [--stop]\n\nThree nodes with real data on this machine; can be run again at any time.")
    .option("dir", { type: "string", default: DEFAULT_DIRECTORY, describe: "directory of the cluster" })
    .option("stop", {
      type: "boolean",
      default: false,
      describe: "stop what an earlier run started, and remove its data",
    })
    .example("$0", "a first look")
    .example("$0 --stop", "what comes after it")
    .strict()
    .demandCommand(0, 0)
    // sbin/quickstart.sh answers --help itself, because yargs may not be installed yet.
    .help("help")
    .alias("help", "h")
    .showHelpOnFail(false, "sbin/quickstart.sh --help explains all")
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
    "What now:",
    `  the nodes' logs are ${directory}/node-*/node.log`,
    `  ${command(directory, "--stop")} ends what runs and removes it`,
    `  ${command(directory)} does that too, and begins again`,
  ];
  for (const line of lines) say(line);
}

void runProgram(run, ON_ERROR);
