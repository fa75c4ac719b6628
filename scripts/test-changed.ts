/** `npm run test:changed` runs the slow tests of what has changed, and prints those that it omits. */
import { spawnSync } from "node:child_process";
import { globSync } from "node:fs";
import { parseArgs } from "node:util";
import { NOT_IN_CI, SLOW_TESTS } from "../test/support/run/not-in-ci.ts";
import { ROOT, VITEST } from "./named-programs.ts";
import { affectedTests, changedFiles, recentBase } from "./test-changed/selection.ts";

const USAGE = `Usage: npm run test:changed -- [--base COMMIT] [--seconds N] [--list]

Runs the files in test/support/run/not-in-ci.ts that have changed, or whose packages have.

--base     the commit to compare with. Default: CI_BASE, or the last commit that is four hours older than HEAD
--seconds  starts no further file after this time
--list     prints the files instead of running them
`;

const OPTIONS = {
  base: { type: "string" },
  seconds: { type: "string", default: "Infinity" },
  list: { type: "boolean" },
  help: { type: "boolean", short: "h" },
} as const;

/** Vitest orders files by tier and size, so a time limit needs several runs to keep the order of relevance. */
const FILES_PER_RUN = 4;

function printFiles(title: string, files: readonly string[]): void {
  process.stdout.write(`${title}: ${files.length} files\n${files.map((file) => `  ${file}\n`).join("")}`);
}

/** Returns false if a test has failed. */
function runWithin(seconds: number, files: readonly string[]): boolean {
  const waiting = [...files];
  const failures: { readonly cause: string; readonly batch: readonly string[] }[] = [];
  while (waiting.length > 0 && process.uptime() < seconds) {
    const batch = waiting.splice(0, Number.isFinite(seconds) ? FILES_PER_RUN : waiting.length);
    const run = spawnSync(process.execPath, [VITEST, "run", ...batch], { cwd: ROOT, stdio: "inherit" });
    if (run.error !== undefined) throw run.error;
    if (run.status !== 0) failures.push({ cause: run.signal ?? `exit code ${run.status}`, batch });
  }
  printFiles("Omitted for lack of time", waiting);
  // A run that crashes, or fails in its teardown, has no failed test to report.
  for (const { cause, batch } of failures) printFiles(`A run ended with ${cause}`, batch);
  return failures.length === 0;
}

/** Returns the exit code. */
function main(): number {
  const { values } = parseArgs({ options: OPTIONS });
  if (values.help) {
    process.stdout.write(USAGE);
    return 0;
  }
  const seconds = Number(values.seconds);
  if (!(seconds >= 0)) {
    process.stderr.write(`--seconds is '${values.seconds}': use a number of at least 0\n`);
    return 2;
  }
  const base = values.base ?? (process.env["CI_BASE"] || recentBase(ROOT));
  const affected = affectedTests(ROOT, SLOW_TESTS, changedFiles(ROOT, base));
  const unaffected = globSync(NOT_IN_CI, { cwd: ROOT }).filter((file) => !affected.includes(file));
  printFiles(`Affected by the changes since ${base}`, affected);
  printFiles("Omitted because their packages have not changed", unaffected.sort());
  return values.list || runWithin(seconds, affected) ? 0 : 1;
}

process.exitCode = main();
