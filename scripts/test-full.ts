/** `npm run test:full` runs all tests at full length, in parts. It records each result, so that it can resume. */
import { execFileSync, spawn } from "node:child_process";
import { createHash, randomInt } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { SEED } from "@ringtide/testkit/testing";
import { asksForHelp, ROOT, VITEST } from "./named-programs.ts";
import { PARTS, type Part } from "./test-full/parts.ts";
import { describePart, lastResult, type PartResult, type Run, remainingParts } from "./test-full/results.ts";

const USAGE = `Usage: npm run test:full -- [--status | PART...]

Without arguments, runs the checks and each part that has not passed on this commit.
With PART, runs only those parts, even if they have passed. --status prints the results.
A run keeps the last seed of its commit, unless SEED is set.

Parts: ${PARTS.map(({ name }) => name).join(", ")}`;

const DIRECTORY = join(ROOT, ".test-full");
const RESULTS = join(DIRECTORY, "results.jsonl");
/** Tests have no time limit at full length, so a part that takes this many times its budget counts as hung. */
const HUNG_FACTOR = 3;

function printLine(text: string): void {
  process.stdout.write(`${text}\n`);
}

function currentCommit(): string {
  const git = (...args: string[]): string =>
    execFileSync("git", args, { cwd: ROOT, encoding: "utf8", maxBuffer: 2 ** 28 });
  const commit = git("rev-parse", "--short=12", "HEAD").trim();
  const untracked = git("ls-files", "--others", "--exclude-standard", "-z").split("\0").filter(Boolean);
  const changes = git("diff", "HEAD") + git("hash-object", "--", ...untracked);
  return changes === "" ? commit : `${commit}-dirty-${createHash("sha256").update(changes).digest("hex").slice(0, 8)}`;
}

function readResults(): PartResult[] {
  if (!existsSync(RESULTS)) return [];
  const lines = readFileSync(RESULTS, "utf8").split("\n").filter(Boolean);
  return lines.map((line) => JSON.parse(line) as PartResult);
}

function currentRun(): Run {
  const commit = currentCommit();
  if (process.env["SEED"]) return { commit, seed: SEED };
  const last = readResults().findLast((result) => result.commit === commit);
  return { commit, seed: last?.seed ?? randomInt(1, 1_000_000_000) };
}

async function runPart(run: Run, { name, files, budgetMinutes, seedSeconds, workers }: Part): Promise<PartResult> {
  const log = join(DIRECTORY, `${run.commit}-${run.seed}-${name}.log`);
  printLine(`Part ${name} has a budget of ${budgetMinutes} min. Its output is also in ${log}`);
  const startMs = performance.now();
  const flags = workers === undefined ? [] : ["--maxWorkers", `${workers}`];
  const child = spawn(process.execPath, [VITEST, "run", ...flags, ...files], {
    cwd: ROOT,
    env: { SEED_SECONDS: `${seedSeconds ?? ""}`, ...process.env, TESTS: "full", SEED: `${run.seed}` },
    stdio: ["ignore", "pipe", "pipe"],
    timeout: HUNG_FACTOR * budgetMinutes * 60_000,
    // The watchdog of the test run then kills the remaining processes.
    killSignal: "SIGKILL",
  });
  const terminate = (): void => {
    child.kill("SIGKILL");
    process.exit(1);
  };
  process.once("SIGTERM", terminate);
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk: Buffer) => {
      process.stdout.write(chunk);
      appendFileSync(log, chunk);
    });
  const [code] = await once(child, "close");
  process.off("SIGTERM", terminate);
  const failure = child.killed ? "timed out" : "failed";
  const seconds = Math.round((performance.now() - startMs) / 1000);
  return { ...run, part: name, result: code === 0 ? "passed" : failure, seconds, endedAt: new Date().toISOString() };
}

async function runParts(run: Run, parts: readonly Part[]): Promise<void> {
  mkdirSync(DIRECTORY, { recursive: true });
  for (const part of parts) {
    const result = await runPart(run, part);
    if (currentCommit() !== run.commit) {
      process.stderr.write(
        `The source changed while part ${part.name} ran, so its result is not recorded. Start again.\n`,
      );
      process.exit(1);
    }
    appendFileSync(RESULTS, `${JSON.stringify(result)}\n`);
    printLine(describePart(part, result));
  }
}

async function checksPass(): Promise<boolean> {
  const [code] = await once(spawn(process.execPath, ["scripts/check.ts"], { cwd: ROOT, stdio: "inherit" }), "close");
  return code === 0;
}

/** Returns the exit code. */
async function main(args: readonly string[]): Promise<number> {
  if (asksForHelp(args)) {
    printLine(USAGE);
    return 0;
  }
  const unknown = args.find((arg) => arg !== "--status" && !PARTS.some(({ name }) => name === arg));
  if (unknown !== undefined) {
    process.stderr.write(`unknown part or option '${unknown}'\n\n${USAGE}\n`);
    return 2;
  }
  const run = currentRun();
  const named = PARTS.filter(({ name }) => args.includes(name));
  if (args.length === 0) {
    if (!(await checksPass())) return 1;
    await runParts(run, remainingParts(readResults(), run, PARTS));
  } else if (!args.includes("--status")) await runParts(run, named);

  const results = readResults();
  const hasResults = PARTS.some((part) => lastResult(results, run, part) !== undefined);
  printLine(`\nCommit ${run.commit}${hasResults ? `, SEED=${run.seed}` : ""}`);
  for (const part of PARTS) printLine(describePart(part, lastResult(results, run, part)));
  return remainingParts(results, run, named.length > 0 ? named : PARTS).length === 0 ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2));
