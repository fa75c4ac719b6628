import { randomInt } from "node:crypto";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { HANG_LIMIT_MS, HEAP_FLAGS, isFull } from "@ringtide/testkit/testing";
import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import { NOT_IN_CI } from "./test/support/run/not-in-ci.ts";

/** The test tiers. CONTRIBUTING.md says what belongs in each, and which ones a change needs. */

if (isFull) {
  process.env["SEED"] ||= String(randomInt(1, 1_000_000_000));
  process.stderr.write(`SEED=${process.env["SEED"]}\n`);
}

/** What the programs that tests start load first. As a URL, because NODE_OPTIONS ends a path at a space. */
const USE_BUNDLES = pathToFileURL(join(import.meta.dirname, "test/support/bundled/start.mjs")).href;

/**
 * Only there to end a hang, so it is several times what the longest test takes on a slow machine. It is above the limit of
 * `eventually`, whose failure names the condition. At full length some tests take an hour, so they get no limit.
 */
const TEST_LIMIT_MS = isFull ? 0 : 3 * HANG_LIMIT_MS;

/** Capped, because each worker reserves one of 32 blocks of ports and may run several nodes. */
const MAX_WORKERS = Math.min(availableParallelism(), 8);

/** Short tests end before most optimized code has paid for its compilation, and the workers already use all cores. */
const SHORT_RUN_FLAGS = [
  "--invocation-count-for-maglev=1500",
  "--invocation-count-for-turbofan=100000",
  "--single-threaded-gc",
];

const RULES = ["test/rules/*.test.ts", "packages/*/test/{generated,mutations}.test.ts"];

type Tier = NonNullable<TestProjectInlineConfiguration["test"]>;

function inProcess(name: string, include: string[], exclude: string[] = []): Tier {
  return {
    name,
    include,
    exclude: process.env["TESTS"] === "ci" ? [...exclude, ...NOT_IN_CI] : exclude,
    setupFiles: ["test/support/run/each-worker.ts"],
    // Node runs the sources itself, as in production, and the files of a worker share the modules that they load.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    isolate: false,
    execArgv: [...HEAP_FLAGS, ...(isFull ? [] : SHORT_RUN_FLAGS)],
    maxWorkers: MAX_WORKERS,
    testTimeout: TEST_LIMIT_MS,
    hookTimeout: TEST_LIMIT_MS,
    expect: { poll: { timeout: HANG_LIMIT_MS } },
  };
}

function withProcesses(name: string, ...folders: string[]): Tier {
  const include = [name, ...folders].map((folder) => `test/${folder}/**/*.test.ts`);
  return {
    ...inProcess(name, [...include, `packages/*/test/**/*.${name}.test.ts`]),
    env: { NODE_OPTIONS: `--import=${USE_BUNDLES}` },
    globalSetup: ["test/support/run/installed.ts", "test/support/bundled/setup.ts"],
  };
}

/** In the order in which they run. In a package, the name of a file says its tier: `scrub.long.test.ts`. */
const TIERS: readonly Tier[] = [
  inProcess("rules", RULES),
  // Unit, model and simulated tests share their workers, because each new worker needs seconds to load the sources.
  inProcess("in-process", ["packages/*/test/**/*.test.ts"], [...RULES, "**/*.{long,e2e,faults,machine}.test.ts"]),
  withProcesses("smoke"),
  inProcess("long", ["packages/*/test/**/*.long.test.ts"]),
  withProcesses("upgrade"),
  // One file at a time, because these two tiers assert bounds on real time.
  { ...withProcesses("faults", "robustness"), maxWorkers: 1 },
  { ...withProcesses("machine"), maxWorkers: 1 },
  // Last, because its shared clusters run until the end of the run.
  withProcesses("e2e"),
];

export default defineConfig({
  test: {
    globalSetup: ["test/support/run/run-directory.ts"],
    reporters: [
      "default",
      "./test/support/run/time-report.ts",
      "./test/support/run/failure-file.ts",
      ...(isFull ? ["./test/support/run/early-failures.ts"] : []),
    ],
    projects: TIERS.map((tier, groupOrder) => ({ test: { ...tier, sequence: { groupOrder } } })),
  },
});
