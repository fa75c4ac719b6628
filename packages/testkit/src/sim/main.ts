import { availableParallelism } from "node:os";
import yargs from "yargs";
import { MUTATIONS, mutationNamed } from "../mutations/catalogue.ts";
import { runMain } from "../run-main.ts";
import { Coverage } from "./coverage.ts";
import type { SeedFailure, SeedResult } from "./run-seed.ts";
import { SCENARIOS, type ScenarioName, scenarioNamed } from "./scenarios.ts";
import { runSeeds } from "./seed-pool.ts";

const DEFAULT_SEEDS = 500;
/** Exit code for a usage error or an error in the simulator. Exit code 1 means that a seed failed. */
const EXIT_MISTAKE = 2;

const MODE_NAMES = SCENARIOS.map(({ name }) => name);
const MODE_FLAGS = Object.fromEntries(
  SCENARIOS.map(({ name, description }) => [name, { type: "boolean", describe: description }]),
) as Record<ScenarioName, { type: "boolean"; describe: string }>;

const args = yargs(process.argv.slice(2))
  .scriptName("npm run sim --")
  .usage("$0 [options]\n\nSimulates one cluster per seed under faults and checks its invariants.")
  .option("seeds", { type: "number", describe: "number of seeds to run", default: DEFAULT_SEEDS })
  .option("first-seed", { type: "number", describe: "first seed to run", default: 1 })
  .option("seed", { type: "number", describe: "replay this seed only" })
  .option("trace", { type: "boolean", describe: "with --seed: print a line for each event", default: false })
  .options(MODE_FLAGS)
  .conflicts(Object.fromEntries(MODE_NAMES.map((name, i) => [name, MODE_NAMES.slice(i + 1)])))
  .option("jobs", { type: "number", describe: "number of seeds to run concurrently", default: availableParallelism() })
  .option("mutation", { type: "string", describe: "inject this bug; exit code 1 means that it was caught" })
  .option("list-mutations", { type: "boolean", describe: "list the bugs that can be injected", default: false })
  .option("json", { type: "boolean", describe: "print a JSON summary as the last line", default: false })
  .epilogue("Exit code: 0 success, 1 a seed failed or coverage was too low, 2 the simulator could not run.")
  .requiresArg(["seeds", "first-seed", "seed", "jobs", "mutation"])
  .strict()
  .check(({ seeds, firstSeed, seed, jobs, trace }) => {
    for (const [flag, value] of Object.entries({ seeds, "first-seed": firstSeed, seed: seed ?? 1, jobs }))
      if (!Number.isSafeInteger(value) || Number(value) < 1) throw new Error(`--${flag} must be a positive integer`);
    if (trace && seed === undefined) throw new Error("--trace requires --seed");
    return true;
  })
  .fail((message, error) => {
    process.stderr.write(`${message || error.message}\nRun npm run sim -- --help for usage.\n`);
    process.exit(EXIT_MISTAKE);
  })
  .parseSync();

const flagged = MODE_NAMES.find((name) => args[name] === true);

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function sayFailure({ seed, invariant, message }: SeedFailure): void {
  say(`seed ${seed} failed: ${invariant}: ${message}`);
  if (!args.trace) say(`  replay: npm run sim -- ${flagged ? `--${flagged} ` : ""}--seed ${seed} --trace`);
}

/** Runs one seed or many. A replay uses the same worker processes, so its verdict is the same. */
async function run(): Promise<readonly SeedResult[]> {
  const results: SeedResult[] = [];
  const { seed, mutation } = args;
  if (mutation !== undefined) mutationNamed(mutation);
  await runSeeds({
    firstSeed: seed ?? args.firstSeed,
    seeds: seed === undefined ? args.seeds : 1,
    jobs: args.jobs,
    mutation,
    stopAtFailure: mutation !== undefined,
    trace: args.trace,
    scenario: flagged ?? "cluster",
    onResult: (result) => {
      results.push(result);
      if (result.failure !== undefined) sayFailure(result.failure);
    },
  });
  return results;
}

/** Prints the same text in every replay: it contains nothing that depends on the real machine. */
function sayReplayed({ seed, virtualMs, events, operations, traceHash }: SeedResult): void {
  const virtualSeconds = (virtualMs / 1000).toFixed(1);
  const trace = traceHash === "" ? "it did not end" : `trace ${traceHash}`;
  say(`seed ${seed}: ${virtualSeconds} virtual s, ${events} events, ${operations} operations, ${trace}`);
}

/** Prints the coverage table. Returns whether every event happened often enough. */
function sayCoverage(results: readonly SeedResult[]): boolean {
  const coverage = new Coverage(scenarioNamed(flagged).floors);
  for (const result of results) coverage.merge(result.coverage);
  say(coverage.table(results.length));
  const missing = coverage.belowFloor(results.length);
  if (missing.length > 0) say(`below the minimum count: ${missing.join(", ")}`);
  return missing.length === 0;
}

/** Resolves with the exit code. */
async function main(): Promise<number> {
  if (args.listMutations) {
    for (const { name } of MUTATIONS) say(name);
    return 0;
  }
  const results = await run();
  const failures = results.flatMap(({ failure }) => (failure === undefined ? [] : [failure]));
  const virtualHours = results.reduce((sum, { virtualMs }) => sum + virtualMs, 0) / 3_600_000;
  const events = results.reduce((sum, result) => sum + result.events, 0);
  let isWell = failures.length === 0;
  if (args.seed !== undefined) for (const result of results) sayReplayed(result);
  else {
    if (args.mutation === undefined) isWell = sayCoverage(results) && isWell;
    const operations = results.reduce((sum, result) => sum + result.operations, 0);
    const seconds = process.uptime().toFixed(1);
    say(
      `${results.length} seeds, ${virtualHours.toFixed(2)} virtual hours, ${events} events, ${operations} operations, ${failures.length} failures, ${seconds} s`,
    );
  }
  if (args.json) say(JSON.stringify({ seeds: results.length, virtualHours, events, failures }));
  return isWell ? 0 : 1;
}

// The reader of the trace has closed the pipe: end.
process.stdout.on("error", () => process.exit(EXIT_MISTAKE));
runMain(main);
