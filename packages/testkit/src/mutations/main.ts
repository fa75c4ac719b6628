import { execFileSync } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { runMain } from "../run-main.ts";
import { MUTATIONS, mutationNamed } from "./catalogue.ts";
import type { Mutation } from "./mutation.ts";
import { type Finding, Results } from "./results.ts";
import { type Outcome, passes, runSimulator } from "./run-simulator.ts";
import { type Row, renderPage, renderTable, seedsInTable } from "./table.ts";

const PAGE = new URL("./README.md", import.meta.url);
const SIMULATOR = [process.execPath, fileURLToPath(new URL("../sim/main.ts", import.meta.url))];
const USAGE = `usage: npm run mutations:table -- [--seeds N] [--jobs N] [--timeout-minutes N] [--results FILE] [NAME ...]

Runs the simulator with each injected bug and writes the results to packages/testkit/src/mutations/README.md.
The seed that the page lists for a bug runs first. Each seed that catches a bug is also run without it.
NAME: run only these mutations, and print the table to standard output.
--results: save each outcome in FILE and skip those already there, so that a full run (two to five CPU hours) can be resumed.
Exit code: 0 if every bug was caught by a seed that passes without it, otherwise 1.
`;

function parse(argv: readonly string[]) {
  const { values, positionals } = parseArgs({
    args: [...argv],
    allowPositionals: true,
    options: {
      seeds: { type: "string", default: "200" },
      jobs: { type: "string", default: "2" },
      "timeout-minutes": { type: "string", default: "30" },
      results: { type: "string" },
      help: { type: "boolean", default: false },
    },
  });
  return {
    help: values.help,
    seeds: count("--seeds", values.seeds),
    jobs: count("--jobs", values.jobs),
    timeoutMs: count("--timeout-minutes", values["timeout-minutes"]) * 60_000,
    results: new Results(values.results),
    mutations: positionals.length > 0 ? positionals.map(mutationNamed) : MUTATIONS,
    isWhole: positionals.length === 0,
  };
}

function count(option: string, text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1) throw new Error(`${option} must be a positive integer, not '${text}'`);
  return value;
}

/** Runs at most `jobs` mutations at a time. The rows have the order of `mutations`. */
async function runAll(
  mutations: readonly Mutation[],
  jobs: number,
  results: Results,
  run: (mutation: Mutation) => Promise<Finding>,
): Promise<Row[]> {
  const rows: Row[] = [];
  const waiting = mutations.entries();
  const worker = async (): Promise<void> => {
    for (const [i, mutation] of waiting) {
      const finding = results.of(mutation) ?? (await run(mutation));
      rows[i] = { mutation, ...finding };
      results.keep(mutation, finding);
      process.stderr.write(`${mutation.name}: ${JSON.stringify(finding)}\n`);
    }
  };
  await Promise.all(Array.from({ length: jobs }, worker));
  return rows;
}

function simulatorFor({ scenario }: Mutation): readonly string[] {
  return scenario === undefined ? SIMULATOR : [...SIMULATOR, `--${scenario}`];
}

/** Runs without a bug, by scenario and seed. The first few seeds catch most bugs, so each runs only once. */
const cleanRuns = new Map<string, Promise<boolean>>();

/** A seed that also fails without the bug has not caught it. */
async function isFair(mutation: Mutation, outcome: Outcome): Promise<boolean> {
  if (outcome.kind !== "caught") return true;
  const key = `${mutation.scenario} ${outcome.seed}`;
  const cleanRun = cleanRuns.get(key) ?? passes(simulatorFor(mutation), outcome.seed);
  cleanRuns.set(key, cleanRun);
  return await cleanRun;
}

async function main(argv: readonly string[]): Promise<number> {
  const { help, seeds, jobs, timeoutMs, results, mutations, isWhole } = parse(argv);
  if (help) {
    process.stdout.write(USAGE);
    return 0;
  }
  const commit = execFileSync("git", ["rev-parse", "--short", "HEAD"], { encoding: "utf8" }).trim();
  const recordedSeeds = seedsInTable(await readFile(PAGE, "utf8"));
  const rows = await runAll(mutations, jobs, results, async (mutation) => {
    const likelySeed = recordedSeeds.get(mutation.name);
    const outcome = await runSimulator(mutation, { command: simulatorFor(mutation), seeds, timeoutMs, likelySeed });
    return { outcome, commit, isFair: await isFair(mutation, outcome) };
  });
  if (isWhole) await writeFile(PAGE, renderPage(rows));
  else process.stdout.write(`${renderTable(rows)}\n`);
  return rows.every(({ outcome, isFair }) => outcome.kind === "caught" && isFair) ? 0 : 1;
}

runMain(main);
