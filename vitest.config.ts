import { availableParallelism } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { defineConfig } from "vitest/config";

/** As sbin/lib.sh has it: of the programs that tests start. */
const env = { NODE_COMPILE_CACHE: join(import.meta.dirname, "node_modules/.cache/compiled") };

/** What the processes of integration tests load first. As a URL, because NODE_OPTIONS ends a path at a blank. */
const loadedFirst = pathToFileURL(join(import.meta.dirname, "test/support/bundled/start.mjs")).href;

/** More than there are processors: most tests wait for elections, timers and disks of real nodes. */
const maxWorkers = 2 * availableParallelism();
/** Fewer, because each of these files runs several nodes, and nodes that starve miss their time limits. */
const maxClusters = Math.ceil(1.5 * availableParallelism());

/**
 * Unit tests are beside their packages; integration tests start real processes; the simulator takes all cores, so it waits
 * for the unit tests. Files share the modules that they load (`isolate`), and no test changes what others load: loading was
 * a third of the work of unit tests.
 */
export default defineConfig({
  test: {
    projects: [
      {
        test: {
          name: "unit",
          env,
          include: ["packages/*/test/**/*.test.ts"],
          isolate: false,
          maxWorkers,
          testTimeout: 120_000,
        },
      },
      {
        test: {
          name: "integration",
          env: { ...env, NODE_OPTIONS: `--import=${loadedFirst}` },
          globalSetup: ["test/support/installed.ts", "test/support/bundled/setup.ts"],
          include: ["test/**/*.test.ts"],
          exclude: ["test/simulator.test.ts"],
          isolate: false,
          maxWorkers: maxClusters,
          sequence: { groupOrder: 1 }, // vitest runs projects together only when they have as many workers
          testTimeout: 180_000,
          hookTimeout: 120_000,
        },
      },
      { test: { name: "simulator", env, include: ["test/simulator.test.ts"], fileParallelism: false } },
    ],
  },
});
