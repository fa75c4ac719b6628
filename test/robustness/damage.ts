import { readArguments, runCommand } from "./support/arguments.ts";
import { DAMAGES, type DamageResult, damageRun } from "./support/damage-run.ts";
import { machineLoad } from "./support/summary.ts";

const USAGE = `Usage: npm run robustness -- damage [--only NAME]

Applies each kind of damage to a new three-node cluster under load, and prints what detected and what repaired it.
Then checks that every node has every acknowledged row.
Exit code 1 if a query or write failed permanently, a row is lost, or the damage is not repaired; 2 if the test
could not run.`;

const HEAD = `| damage | when | found by | after | mended by | after | failed queries | failed writes | lost rows |
|---|---|---|--:|---|--:|--:|--:|--:|`;

const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`;

function cellsOf({ foundBy, foundMs, repairedBy, mendedMs, ...rest }: DamageResult): string {
  const { queries, failedQueries, failedWrites, lostRows, acknowledgedRows } = rest;
  const counts = [`${failedQueries.length} of ${queries}`, failedWrites, `${lostRows} of ${acknowledgedRows}`];
  return [foundBy, seconds(foundMs), repairedBy, seconds(mendedMs), ...counts].join(" | ");
}

runCommand(async () => {
  const args = readArguments(USAGE, {
    only: { value: "NAME", help: `only the cases with this name prefix: ${Array.from(DAMAGES.keys()).join(", ")}` },
  });
  if (args === undefined) return;
  const { only = "" } = args.values;
  const chosen = Array.from(DAMAGES).filter(([name]) => name.startsWith(only));
  if (chosen.length === 0) throw new Error(`--only takes the beginning of a name, not '${only}'; see --help`);
  const before = machineLoad();
  const results: Record<string, DamageResult | string> = {};
  console.log(HEAD);
  for (const [name, damage] of chosen) {
    try {
      const result = await damageRun(damage, args.settings);
      results[name] = result;
      console.log(`| ${damage.what} | ${damage.when} | ${cellsOf(result)} |`);
      for (const failure of result.failedQueries.slice(0, 3)) console.log(`PROBLEM: ${name}: ${failure}`);
      if (result.failedQueries.length + result.failedWrites + result.lostRows > 0) process.exitCode = 1;
    } catch (error) {
      const problem = error instanceof Error ? error.message : String(error);
      results[name] = problem;
      console.log(`PROBLEM: ${name}: ${problem}`);
      process.exitCode = 1;
    }
  }
  const machine = { before, after: machineLoad() };
  console.log(`load of the machine: ${before.load1} before, ${machine.after.load1} after, on ${before.cores} cores`);
  if (args.isJson) console.log(JSON.stringify({ results, machine }));
});
