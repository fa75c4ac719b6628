import { RingtideError, VERSION } from "@ringtide/common";
import { asDiskError, shellQuoted } from "@ringtide/common/node";
import { commandLine, isPort, print, runProgram, say, sayLines } from "@ringtide/program";
import { RESTORE_FLAGS } from "../restore/node.ts";
import { requireEngines, TABLES_PORT } from "../tables/flags.ts";
import { addNode, removeNode } from "./elastic.ts";
import { type BackupFlags, fromBackup } from "./from-backup.ts";
import { consoleUrlOf, dataAddressesOf, killNode, restartNode, startCluster, stopCluster } from "./local-cluster.ts";
import { isNodeRunning } from "./processes.ts";
import { type LocalClusterState, nodeOf, portOf } from "./state.ts";
import { startTables } from "./tables.ts";

function show(state: LocalClusterState, json: boolean): void {
  for (const node of state.nodes) {
    const running = isNodeRunning(node) ? `pid ${node.pid}` : "not running";
    const { number, rpc, meta, data, sync = "off", dataDirectory } = node;
    print(`node ${number}  ${running}  clients ${rpc}  meta ${meta}  data ${data}  sync ${sync}  ${dataDirectory}`);
    const { http = "off", influx = "off", mqtt = "off" } = dataAddressesOf(state, node);
    print(`        http ${http}  influx ${influx}  mqtt ${mqtt}  iotdb ${node.iotdb ?? "off"}`);
  }
  const url = state.nodes
    .filter(isNodeRunning)
    .map((node) => consoleUrlOf(state, node))
    .find(Boolean);
  if (url !== undefined) print(`web console: ${url}`);
  const tables = state.tables && isNodeRunning(state.tables) ? state.tables : undefined;
  if (tables !== undefined)
    print(`tables: postgresql://root@${tables.address}/ringtide  CSV files in ${tables.dataDirectory}`);
  if (json) {
    const nodes = state.nodes.map((node) => {
      const { number, pid, dataDirectory, rpc, meta, data, iotdb, sync } = node;
      const web = { ...dataAddressesOf(state, node), console: consoleUrlOf(state, node) };
      return { node: number, pid, dataDirectory, rpc, meta, data, iotdb, sync, ...web };
    });
    print(JSON.stringify({ directory: state.directory, replicas: state.replicas, nodes, tables }));
  }
}

function parse(argv: readonly string[]) {
  return commandLine("local-cluster.sh", argv, { "duplicate-arguments-array": true, "greedy-arrays": false })
    .usage(
      "$0 COMMAND [--dir DIR]\n\nRun a cluster on this machine, with one process per node, for experiments, tests and scripts.",
    )
    .command("start", "start a new cluster, or the existing one in DIR", (y) =>
      y
        .option("nodes", { type: "number", describe: "number of nodes (default: 3)" })
        .option("replicas", { type: "number", describe: "replicas per slot (default: 3, or fewer with fewer nodes)" })
        .option("base-port", { type: "number", describe: "first port (default: any free range)" })
        .option("ports-per-node", {
          type: "number",
          choices: [8, 10],
          implies: "base-port",
          describe: "ports from --base-port; 10 includes the InfluxDB and MQTT ports (default: 8)",
        })
        .option("set", {
          type: "string",
          array: true,
          default: [],
          describe: "set a configuration key on all nodes: KEY=VALUE",
        })
        .option("tables", { type: "boolean", describe: "also start tables.sh, with the CSV files in DIR/files" })
        .option("tables-port", {
          type: "number",
          implies: "tables",
          describe: `its port (default: the previous one or ${TABLES_PORT}, or else any free port)`,
        })
        .option("from", { type: "string", describe: "restore a backup from this directory or s3://bucket/path" })
        .options(RESTORE_FLAGS),
    )
    .command("stop", "stop all nodes cleanly and keep their data (rm -r DIR removes it)")
    .command("kill <node>", "kill one node with SIGKILL", (y) =>
      y.positional("node", { type: "number", demandOption: true }),
    )
    .command("restart <node>", "restart one node", (y) => y.positional("node", { type: "number", demandOption: true }))
    .command("add", "add a node, and wait until it has its share of the replicas")
    .command("remove <node>", "move the replicas of a node to the others, then remove it and its data", (y) =>
      y.positional("node", { type: "number", demandOption: true }),
    )
    .option("dir", { type: "string", default: "ringtide-local", describe: "cluster directory" })
    .option("json", { type: "boolean", default: false, describe: "print one JSON object as the last line" })
    .example("$0 start --dir /tmp/ringtide", "start three nodes on free ports")
    .example("$0 start --dir /tmp/ringtide --json | tail -n 1", "print pids, directories and addresses as JSON")
    .example("$0 start --dir /tmp/look --nodes 1 --from /mnt/backups", "inspect the newest backup")
    .example("$0 kill 2 --dir /tmp/ringtide", "simulate a crash of node 2")
    .example("$0 restart 2 --dir /tmp/ringtide", "bring node 2 back")
    .example("$0 add --dir /tmp/ringtide", "add a node while the others serve reads and writes")
    .example("$0 start --dir d --nodes 1 --set log_level=debug", "start one node with debug logging")
    .demandCommand(1, 1, "specify a command: start, stop, kill, restart, add or remove")
    .check(({ dir }) => {
      if (typeof dir !== "string" || dir === "") throw new Error("--dir must be one directory");
      return true;
    })
    .strict()
    .version(VERSION);
}

function keyValues(pairs: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    pairs.map((pair) => {
      const equals = pair.indexOf("=");
      if (equals < 1) throw new RingtideError("CONFIG_INVALID_VALUE", `--set expects KEY=VALUE, not '${pair}'`);
      return [pair.slice(0, equals), pair.slice(equals + 1)];
    }),
  );
}

async function run(argv: readonly string[]): Promise<void> {
  const args = await parse(argv).parseAsync();
  const given = args as unknown as BackupFlags & {
    from: string | undefined;
    nodes: number | undefined;
    replicas: number | undefined;
    basePort: number | undefined;
    portsPerNode: number | undefined;
    tables: boolean | undefined;
    tablesPort: number | undefined;
    set: string[];
    node: number;
  };
  switch (String(args._[0])) {
    case "start": {
      const { nodes, replicas, basePort, portsPerNode, from, tables, tablesPort } = given;
      if (tablesPort !== undefined && !isPort(tablesPort))
        throw new RingtideError("CONFIG_INVALID_VALUE", "--tables-port must be 1 to 65535");
      if (tables) requireEngines();
      const start = {
        directory: args.dir,
        nodes,
        replicas,
        basePort,
        portsPerNode,
        flags: keyValues(given.set),
        note: say,
      };
      const state = await startCluster(from === undefined ? start : await fromBackup(start, from, given));
      show(tables ? await startTables(state, tablesPort) : state, args.json);
      const { number, rpc, authorities = "" } = nodeOf(state, state.nodes[0]?.number ?? 1);
      const shell = `sbin/start-cli.sh -p ${portOf(rpc)}${authorities && ` --tls-ca ${shellQuoted(authorities)}`}`;
      if (process.stdout.isTTY) process.stderr.write(`to open the SQL shell on node ${number}: ${shell}\n`);
      return;
    }
    case "stop":
      show(await stopCluster(args.dir), args.json);
      return;
    case "kill":
      show(await killNode(args.dir, given.node), args.json);
      return;
    case "restart":
      show(await restartNode(args.dir, given.node, say), args.json);
      return;
    case "add":
      show(await addNode(args.dir), args.json);
      return;
    case "remove":
      show(await removeNode(args.dir, given.node, say), args.json);
  }
}

void runProgram(run, { convert: asDiskError, say: sayLines });
