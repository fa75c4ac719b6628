import { SEED } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { TestRunner } from "vitest";
import { PROJECT } from "../scripts.ts";
import { onSetupTime } from "./setup-time.ts";
import type { TimedTestMeta } from "./time-report.ts";

onSetupTime((ms) => {
  const meta = TestRunner.getCurrentTest()?.meta as TimedTestMeta | undefined;
  if (meta !== undefined) meta.setupMs = (meta.setupMs ?? 0) + ms;
});

// fast-check would draw a new seed for each run.
fc.configureGlobal({ seed: SEED });

// Enable the compile cache for the programs that tests start, as sbin/lib.sh does. The worker itself must start without
// it: a worker can crash when vitest makes it flush the cache, and vitest then waits a minute for it.
process.env["NODE_COMPILE_CACHE"] = `${PROJECT}/node_modules/.cache/compiled`;
