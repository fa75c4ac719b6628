import { SEED } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { PROJECT } from "../scripts.ts";

// fast-check would draw a new seed for each run.
fc.configureGlobal({ seed: SEED });

// As in sbin/lib.sh, for the programs that tests start. It is not in the worker's own environment from its start: a
// worker can crash when vitest makes it flush the cache, and vitest then waits a minute for its answer.
process.env["NODE_COMPILE_CACHE"] = `${PROJECT}/node_modules/.cache/compiled`;
