import { spawn } from "node:child_process";
import type { Mutation } from "./mutation.ts";

/** The result of a simulator run with a mutation. */
export type Outcome =
  | { readonly kind: "caught"; readonly seed: number; readonly invariant: string; readonly seeds: number }
  | { readonly kind: "not caught"; readonly seeds: number }
  /** The run itself went wrong, so it says nothing about the tests. */
  | { readonly kind: "broken"; readonly reason: string };

export interface SimulatorRun {
  /** The program and its first arguments, for example ["node", "packages/testkit/src/sim/main.ts"]. */
  readonly command: readonly string[];
  readonly seeds: number;
  readonly timeoutMs: number;
  /** A seed to try before the search, because it caught the bug at an earlier commit. */
  readonly likelySeed?: number | undefined;
}

const KEPT_BYTES = 1024 * 1024;
const CAUGHT = 1;

/** Runs the simulator with an injected bug until a seed catches it or all seeds have passed. */
export async function runSimulator(mutation: Mutation, run: SimulatorRun): Promise<Outcome> {
  if (run.likelySeed !== undefined && run.likelySeed > 1) {
    const outcome = await runSeeds(mutation, run, ["--seed", String(run.likelySeed)]);
    if (outcome.kind !== "not caught") return outcome;
  }
  return await runSeeds(mutation, run, ["--seeds", String(run.seeds)]);
}

function runSeeds({ name }: Mutation, { command, timeoutMs }: SimulatorRun, seedFlags: string[]): Promise<Outcome> {
  const [program = "node", ...first] = command;
  // One seed at a time, so that every machine finds the same seed.
  const args = [...first, "--mutation", name, ...seedFlags, "--jobs", "1", "--json"];
  return new Promise((resolve) => {
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"], timeout: timeoutMs });
    let stdout = "";
    let stderr = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      stdout = (stdout + text).slice(-KEPT_BYTES);
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      stderr = (stderr + text).slice(-KEPT_BYTES);
    });
    child.on("error", (error) => resolve({ kind: "broken", reason: error.message }));
    child.on("close", (code, signal) => {
      if (signal === null) resolve(outcomeOf(code, stdout, stderr));
      else resolve({ kind: "broken", reason: `ended by ${signal} (the timeout is ${timeoutMs} ms)` });
    });
  });
}

/** True if the seed passes without an injected bug. */
export function passes([program = "node", ...first]: readonly string[], seed: number): Promise<boolean> {
  const child = spawn(program, [...first, "--seed", String(seed)], { stdio: "ignore" });
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => resolve(code === 0));
  });
}

/** Reads the outcome from the exit code and the last line, { seeds, failures: [{ seed, invariant, message }] }. */
export function outcomeOf(exitCode: number | null, stdout: string, stderr: string): Outcome {
  const summary = summaryOf(stdout.trimEnd().split("\n").at(-1) ?? "");
  const failure = summary?.failures[0];
  if (summary !== undefined && exitCode === CAUGHT && failure !== undefined)
    return { kind: "caught", seed: failure.seed, invariant: failure.invariant, seeds: summary.seeds };
  if (summary !== undefined && exitCode === 0 && failure === undefined)
    return { kind: "not caught", seeds: summary.seeds };
  return { kind: "broken", reason: `exit code ${exitCode} without a matching summary: ${complaintOf(stderr)}` };
}

/** Returns the most informative line. For an uncaught error, Node.js prints a stack and its version last. */
function complaintOf(stderr: string): string {
  const lines = stderr.trim().split("\n");
  return lines.find((line) => /Error|mutation/.test(line)) ?? (lines.at(-1) || "nothing on stderr");
}

interface Summary {
  readonly seeds: number;
  readonly failures: readonly { readonly seed: number; readonly invariant: string }[];
}

function summaryOf(line: string): Summary | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(line);
  } catch {
    return undefined;
  }
  if (typeof parsed !== "object" || parsed === null || !("seeds" in parsed) || !("failures" in parsed))
    return undefined;
  const { seeds, failures } = parsed;
  if (typeof seeds !== "number" || !Array.isArray(failures)) return undefined;
  return failures.every(isFailure) ? { seeds, failures } : undefined;
}

function isFailure(value: unknown): value is Summary["failures"][number] {
  if (typeof value !== "object" || value === null || !("seed" in value) || !("invariant" in value)) return false;
  return typeof value.seed === "number" && typeof value.invariant === "string";
}
