import { mkdirSync, openSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { type Consistency, type Operation, toJsonLines } from "@ringtide/testkit";
import { numberOf, readArguments, runCommand, wordOf } from "./support/arguments.ts";
import { FAULT_NAMES } from "./support/faults.ts";
import { type MixedResult, mixedRun } from "./support/mixed-run.ts";
import { machineLoad } from "./support/summary.ts";

const USAGE = `Usage: npm run robustness -- [--minutes N] [--history FILE]

Runs clients against a cluster of real processes under mixed faults. Checks that their history is linearizable, that
no acknowledged row is lost, and that replicas have identical files.
Exit code 1 if a check fails; 2 if the test could not run.`;

const MINUTE_MS = 60_000;

runCommand(async () => {
  const args = readArguments(USAGE, {
    minutes: { value: "N", help: "duration (default: 1)" },
    history: { value: "FILE", help: "write the clients' history to this file, one JSON object per line" },
    consistency: {
      value: "LEVEL",
      help: "read consistency: strong (default), mid or weak; the history is checked only at strong",
    },
    faults: { value: "LIST", help: `comma-separated list of ${FAULT_NAMES.join(", ")} (default: all)` },
    seed: { value: "N", help: "random seed of the faults and the clients (default: random)" },
  });
  if (args === undefined) return;
  const seed = numberOf(args.values["seed"], 1 + Math.floor(Math.random() * 1e6), "seed");
  const runMs = numberOf(args.values["minutes"], 1, "minutes") * MINUTE_MS;
  const consistency = wordOf(args.values["consistency"], ["strong", "mid", "weak"], "strong", "consistency");
  const faults = args.values["faults"]?.split(",").map((name) => wordOf(name, FAULT_NAMES, "kill", "faults"));
  const onHistory = historyWriter(args.values["history"]);
  const before = machineLoad();
  console.log(`seed ${seed}, reads at ${consistency}`);
  const { settings } = args;
  const result = await mixedRun({ runMs, seed, consistency, faults: faults ?? FAULT_NAMES, settings, onHistory });
  const machine = { before, after: machineLoad() };
  print(result, consistency);
  console.log(`load of the machine: ${before.load1} before, ${machine.after.load1} after, on ${before.cores} cores`);
  if (args.isJson) console.log(JSON.stringify({ seed, consistency, settings, ...summary(result), machine }));
  if (result.problems.length > 0) process.exitCode = 1;
});

/** Opens the file immediately, so that a wrong path fails at the start and not after many minutes. */
function historyWriter(path: string | undefined): (operations: readonly Operation[]) => void {
  if (path === undefined) return () => undefined;
  mkdirSync(dirname(path), { recursive: true });
  const file = openSync(path, "w");
  return (operations) => writeFileSync(file, toJsonLines(operations));
}

function summary({ operations, faults, tally, acknowledgedRows, problems }: MixedResult) {
  const unknown = operations.filter((operation) => operation.return === null).length;
  return {
    faults: Object.fromEntries(faults),
    operations: operations.length,
    unknown,
    tally,
    acknowledgedRows,
    problems,
  };
}

function print(result: MixedResult, consistency: Consistency): void {
  const { faults, operations, unknown, tally, acknowledgedRows, problems } = summary(result);
  const { verdict } = result;
  console.log(`faults: ${JSON.stringify(faults)}`);
  console.log(`${operations} operations, ${unknown} of unknown outcome; requests: ${JSON.stringify(tally)}`);
  if (verdict === undefined) console.log(`history not judged: reads at ${consistency} are not linearizable`);
  else if (verdict.ok) console.log(`linearizable: ${verdict.operations} operations on ${verdict.keys} points`);
  console.log(`${acknowledgedRows} rows acknowledged`);
  if (problems.length === 0) console.log("none is lost, and replicas have the same files");
  for (const problem of problems) console.log(`PROBLEM: ${problem}`);
}
