import { mustHold, numberOf, readArguments, runCommand } from "./support/arguments.ts";
import { ProtocolCluster } from "./support/protocol-cluster.ts";
import { type ProtocolRunResult, protocolRun } from "./support/protocol-run.ts";
import { machineLoad } from "./support/summary.ts";

const USAGE = `Usage: npm run robustness -- protocols [--minutes N] [--rate N]

Writes line protocol as Telegraf does and MQTT as a QoS 1 bridge does, while nodes are killed, groups split and disks
are full. Then checks that every node has each point once and nothing else, and that the senders dropped nothing.
Exit code 1 if an invariant is violated; 2 if the test could not run.`;

function linesOf({ seconds, kills, splitGroups, line, mqtt, foundPoints }: ProtocolRunResult): string[] {
  const statuses = Object.entries(line.statuses).map(([status, count]) => `${count} x ${status}`);
  const { load1, cores } = machineLoad();
  return [
    `${seconds} s, ${kills} kills, ${splitGroups} groups split; load of the machine: ${load1} on ${cores} cores`,
    `line protocol: ${line.acknowledgedPoints} points acknowledged, ${line.droppedPoints} dropped; responses: ${statuses.join(", ")}; ${line.networkErrors} network errors, ${line.timeouts} timeouts; slowest response ${line.slowestMs} ms`,
    `MQTT: ${mqtt.acknowledgedPoints} points acknowledged, ${mqtt.droppedPoints} dropped; ${mqtt.networkErrors} reconnects; slowest acknowledgement ${mqtt.slowestMs} ms`,
    `points found through each node: ${foundPoints.join(", ")}`,
  ];
}

async function main(): Promise<void> {
  const args = readArguments(USAGE, {
    minutes: { value: "N", help: "duration (default: 5)" },
    rate: { value: "N", help: "rows per second of each of the four senders (default: 50)" },
    seed: { value: "N", help: "random seed (default: random)" },
  });
  if (args === undefined) return;
  const runMs = 60_000 * numberOf(args.values["minutes"], 5, "minutes");
  const rowsPerSecond = numberOf(args.values["rate"], 50, "rate");
  const seed = numberOf(args.values["seed"], 1 + Math.floor(Math.random() * 1e6), "seed");
  const nodes = await ProtocolCluster.start(args.settings);
  try {
    console.log(`seed ${seed}`);
    await mustHold(async () => {
      const result = await protocolRun(nodes, { runMs, rowsPerSecond, seed, note: console.log });
      console.log(linesOf(result).join("\n"));
      if (args.isJson) console.log(JSON.stringify(result));
      if (result.problems.length > 0) throw new Error(result.problems.join("\n"));
    });
    if (process.exitCode === 1)
      for (const node of nodes.cluster.nodes) console.error(`node ${node.number}:\n${node.logTail(30)}`);
  } finally {
    await nodes.cluster.end();
  }
}

runCommand(main);
