import { resolve } from "node:path";
import { numberOf, readArguments, runCommand, wordsOf } from "./support/arguments.ts";
import { HELD_FAULTS } from "./support/failover/faults.ts";
import { CLUSTERS, measureClusters } from "./support/failover/launch.ts";
import { missedTargets, printReport } from "./support/failover/report.ts";
import { machineLoad } from "./support/summary.ts";

const USAGE = `Usage: npm run robustness -- failover [--fault A,B] [--clusters A,B] [--seconds N] [--side-by-side]

Holds each fault on a leader, in clusters whose nodes run in network namespaces. Callers write through every healthy
node with every protocol. Prints their stalls and latencies, and whether Ringtide meets its targets.
Exit code 1 if Ringtide loses an acknowledged row or does not recover; 2 if the test could not run.`;

runCommand(async () => {
  const args = readArguments(USAGE, {
    fault: { value: "A,B", help: `some of ${HELD_FAULTS.join(", ")}, or all (default)` },
    clusters: { value: "A,B", help: "some of 3, 4 (nodes of Ringtide) and etcd, or all (default)" },
    seconds: { value: "N", help: "how long each fault is held (default: 60)" },
    after: { value: "N", help: "seconds that the callers continue after each recovery (default: 3)" },
    "side-by-side": { help: "run the clusters at the same time, instead of in turns" },
    logs: { value: "DIR", help: "copy the nodes' logs to this directory" },
  });
  if (args === undefined) return;
  const { values, settings, switches } = args;
  const seconds = numberOf(values["seconds"], 60, "seconds");
  const before = machineLoad();
  const reports = await measureClusters(wordsOf(values["clusters"], CLUSTERS, "clusters"), {
    faults: wordsOf(values["fault"], HELD_FAULTS, "fault"),
    holdMs: seconds * 1000,
    afterMs: numberOf(values["after"], 3, "after") * 1000,
    isSideBySide: switches.has("side-by-side"),
    logDirectory: values["logs"] === undefined ? undefined : resolve(values["logs"]),
    settings,
  });
  for (const report of reports) printReport(report);
  const own = reports.filter(({ name }) => name !== "etcd");
  const missed = own.flatMap(missedTargets);
  for (const text of missed) console.log(`TARGET MISSED: ${text}`);
  if (own.length > 0 && missed.length === 0) console.log("Ringtide meets all targets");
  if (own.some(({ faults, problem }) => problem !== undefined || faults.some(({ lostRows }) => lostRows > 0)))
    process.exitCode = 1;
  else if (reports.some(({ problem }) => problem !== undefined)) process.exitCode = 2;
  const machine = { before, after: machineLoad() };
  console.log(`load of the machine: ${before.load1} before, ${machine.after.load1} after, on ${before.cores} cores`);
  if (args.isJson) console.log(JSON.stringify({ seconds, settings, clusters: reports, missed, machine }));
});
