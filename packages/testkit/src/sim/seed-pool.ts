import { type ChildProcess, type ForkOptions, fork } from "node:child_process";
import { HEAP_FLAGS } from "../testing/heap-flags.ts";
import { SEED_BUDGET_MS } from "../testing/timed-seeds.ts";
import type { SeedResult } from "./run-seed.ts";
import type { ScenarioName } from "./scenarios.ts";

export interface SeedPoolOptions {
  readonly firstSeed: number;
  readonly seeds: number;
  readonly jobs: number;
  /** Name of a bug to inject. */
  readonly mutation: string | undefined;
  /** End the run after the first failure. */
  readonly stopAtFailure: boolean;
  /** Print a line for each event. */
  readonly trace?: boolean;
  readonly scenario?: ScenarioName;
  readonly onResult: (result: SeedResult) => void;
}

interface Reply {
  readonly ready?: boolean;
  readonly result?: SeedResult;
  /** Set when a rejected promise was not handled, or when the seed could not be run at all. */
  readonly unhandled?: string;
}

/**
 * A seed that takes this long counts as hanging, which is a failure. Seeds take 3 to 15 seconds.
 *
 * The time is counted in seconds of this process, so that a run may be suspended. There is no limit for a traced seed:
 * its reader sees that no more lines come.
 */
const SEED_LIMIT_SECONDS = 180;
/** Each seed leaks some memory, so a worker process is replaced after this many seeds. */
const SEEDS_A_PROCESS = 250;
const WORKER = new URL("./worker.ts", import.meta.url);
const HOOK = new URL("../mutations/load-hook.ts", import.meta.url);

/**
 * Runs seeds in parallel processes. Rejects when a process does not even start, because that says nothing about a seed.
 */
export async function runSeeds(options: SeedPoolOptions): Promise<void> {
  let next = options.firstSeed;
  let end = options.firstSeed + options.seeds;
  let failed = false;
  const endMs = performance.now() + SEED_BUDGET_MS;
  const take = (): number | undefined => (next < end && !(failed && options.stopAtFailure) ? next++ : undefined);
  const report = (result: SeedResult): void => {
    failed ||= result.failure !== undefined;
    if (performance.now() >= endMs) end = next;
    options.onResult(result);
  };
  const workers = Array.from({ length: Math.min(options.jobs, options.seeds) }, () =>
    runWorker(options, take, report).catch((error: unknown) => {
      // The other workers end after their current seeds.
      end = next;
      throw error;
    }),
  );
  // Wait for all workers, so that none is left behind.
  for (const worker of await Promise.allSettled(workers)) if (worker.status === "rejected") throw worker.reason;
}

/** Returns the options that start a process with the bug injected. */
function planted(mutation: string | undefined): Pick<ForkOptions, "execArgv" | "env"> {
  if (mutation === undefined) return { execArgv: [...HEAP_FLAGS] };
  return { execArgv: [...HEAP_FLAGS, "--import", HOOK.href], env: { ...process.env, MUTATION: mutation } };
}

function startWorker({ mutation, trace = false, scenario = "cluster" }: SeedPoolOptions): ChildProcess {
  const stdout = trace ? "inherit" : "ignore";
  const flags = [scenario, ...(trace ? ["--trace"] : [])];
  return fork(WORKER, flags, { ...planted(mutation), stdio: ["ignore", stdout, "inherit", "ipc"] });
}

/** Runs seeds in one process after another. A process that a seed has broken is replaced. */
async function runWorker(
  options: SeedPoolOptions,
  take: () => number | undefined,
  report: (result: SeedResult) => void,
): Promise<void> {
  for (let seed = take(); seed !== undefined; ) {
    const child = startWorker(options);
    try {
      const limitSeconds = options.trace === true ? Number.POSITIVE_INFINITY : SEED_LIMIT_SECONDS;
      seed = await drive(child, seed, limitSeconds, take, report);
    } finally {
      child.kill("SIGKILL");
    }
  }
}

/**
 * Runs seeds in one process. Resolves with the next seed for a new process, or with undefined when no seed is left.
 * Rejects when the process did not start.
 */
function drive(
  child: ChildProcess,
  first: number,
  limitSeconds: number,
  take: () => number | undefined,
  report: (result: SeedResult) => void,
): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    let seed = first;
    let done = 0;
    let isReady = false;
    let timer: NodeJS.Timeout | undefined;
    const fail = (invariant: string, message: string) => {
      clearInterval(timer);
      child.removeAllListeners();
      report(brokenSeed(seed, invariant, message));
      resolve(take());
    };
    const send = () => {
      let seconds = 0;
      timer = setInterval(() => {
        if (++seconds >= limitSeconds) fail("every seed ends", `not done after ${limitSeconds} s of real time`);
      }, 1000);
      child.send(seed);
    };
    child.on("message", ({ ready, result, unhandled }: Reply) => {
      if (ready === true) {
        isReady = true;
        send();
      } else if (unhandled !== undefined) fail("no unhandled error", unhandled);
      else if (result !== undefined) {
        clearInterval(timer);
        report(result);
        const following = take();
        if (following === undefined || ++done === SEEDS_A_PROCESS) {
          child.removeAllListeners();
          resolve(following);
        } else {
          seed = following;
          send();
        }
      }
    });
    const end = (how: string) => {
      if (isReady) fail("the program runs on", how);
      else reject(new Error(`the program did not start: ${how}`));
    };
    child.on("exit", (code, signal) => end(`the process ended with ${signal ?? code}`));
    child.on("error", (error) => end(error.message));
  });
}

function brokenSeed(seed: number, invariant: string, message: string): SeedResult {
  return {
    seed,
    virtualMs: 0,
    events: 0,
    operations: 0,
    traceHash: "",
    coverage: {},
    failure: { seed, invariant, message },
  };
}
