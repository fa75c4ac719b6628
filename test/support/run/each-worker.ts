import { SEED } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { PROJECT } from "../scripts.ts";

// fast-check would draw a new seed for each run.
fc.configureGlobal({ seed: SEED });

// Enable the compile cache for the programs that tests start, as sbin/lib.sh does. The worker itself must start without
// it: a worker can crash when vitest makes it flush the cache, and vitest then waits a minute for it.
process.env["NODE_COMPILE_CACHE"] = `${PROJECT}/node_modules/.cache/compiled`;
