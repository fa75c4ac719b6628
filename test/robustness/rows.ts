import { mustHold, numberOf, readArguments, runCommand } from "./support/arguments.ts";
import { Cluster } from "./support/cluster.ts";
import { rowRun } from "./support/row-run.ts";
import { machineLoad } from "./support/summary.ts";

const USAGE = `Usage: npm run robustness -- rows [--seconds N]

Writes single rows, one per device per second, through the client library's writer, while the nodes are killed and
restarted in turn. Then checks every row.
Exit code 1 if a row is missing or was not written; 2 if the test could not run.`;

runCommand(async () => {
  const args = readArguments(USAGE, {
    seconds: { value: "N", help: "duration (default: 60)" },
    devices: { value: "N", help: "number of devices (default: 50)" },
    sensors: { value: "N", help: "sensors per device (default: 10)" },
  });
  if (args === undefined) return;
  const runMs = numberOf(args.values["seconds"], 60, "seconds") * 1000;
  const devices = numberOf(args.values["devices"], 50, "devices");
  const sensors = numberOf(args.values["sensors"], 10, "sensors");
  const before = machineLoad();
  const cluster = await Cluster.start({ program: "server", settings: args.settings });
  await mustHold(async () => {
    const result = await rowRun(cluster, { runMs, devices, sensors });
    const { kills, writtenRows, failedRows, unknownRows, foundRows, longestPauseMs, examples } = result;
    console.log(`${devices} devices with ${sensors} sensors, ${runMs / 1000} s, ${kills} kills`);
    console.log(`rows written: ${writtenRows}; failed: ${failedRows}, unknown: ${unknownRows}`);
    console.log(`rows found: ${foundRows}`);
    console.log(`longest pause without an acknowledgement: ${longestPauseMs} ms`);
    const machine = { before, after: machineLoad() };
    console.log(`load of the machine: ${before.load1} before, ${machine.after.load1} after, on ${before.cores} cores`);
    for (const example of examples) console.log(example);
    if (args.isJson) console.log(JSON.stringify({ devices, sensors, settings: args.settings, ...result, machine }));
    if (foundRows < writtenRows) process.exitCode = 1;
  });
  await cluster.end();
});
