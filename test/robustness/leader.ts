import { mustHold, numberOf, readArguments, runCommand, wordsOf } from "./support/arguments.ts";
import { Cluster } from "./support/cluster.ts";
import { FAULTS, type LeaderFault, type LeaderLoss, loseLeaders } from "./support/leader-loss.ts";
import { machineLoad, summarise, summaryText } from "./support/summary.ts";

const USAGE = `Usage: npm run robustness -- leader [--fault A,B] [--runs N]

Fails the leader of data groups in a cluster under load, N times. Prints the time until all of its groups had a new
leader, and the longest write stall.
Exit code 1 if an acknowledged row is lost or no leader is elected; 2 if the test could not run.`;

runCommand(async () => {
  const args = readArguments(USAGE, {
    fault: { value: "A,B", help: `some of ${FAULTS.join(", ")}, or all (default)` },
    runs: { value: "N", help: "runs per fault (default: 5)" },
  });
  if (args === undefined) return;
  const runs = numberOf(args.values["runs"], 5, "runs");
  const wanted = wordsOf(args.values["fault"], FAULTS, "fault");
  const before = machineLoad();
  const report: Record<string, unknown> = {};
  for (const fault of wanted) {
    const cluster = await Cluster.start({ program: "failpoints", settings: args.settings });
    await mustHold(async () => {
      const faults = Array(runs).fill(fault) as LeaderFault[];
      const losses = await loseLeaders(cluster, faults, {}, (loss) => console.log(lineOf(loss)));
      const otherLeads = summarise(losses.map((loss) => loss.otherLeadsMs));
      const pauses = summarise(losses.map((loss) => loss.longestPauseMs));
      console.log(`${fault}: another node led after ${summaryText(otherLeads)}; writers waited ${summaryText(pauses)}`);
      report[fault] = { otherLeadsMs: otherLeads, longestPauseMs: pauses };
    });
    await cluster.end();
  }
  const machine = { before, after: machineLoad() };
  console.log(`load of the machine: ${before.load1} before, ${machine.after.load1} after, on ${before.cores} cores`);
  if (args.isJson) console.log(JSON.stringify({ runs, settings: args.settings, ...report, machine }));
});

function lineOf({ fault, node, groups, otherLeadsMs, longestPauseMs }: LeaderLoss): string {
  return `${fault} of node ${node}, leader of ${groups.join(", ")}: others led after ${Math.round(otherLeadsMs)} ms, a writer waited ${Math.round(longestPauseMs)} ms`;
}
