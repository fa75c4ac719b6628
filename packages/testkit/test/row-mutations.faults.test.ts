import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");
const HOOK = join(ROOT, "packages/testkit/src/mutations/load-hook.ts");
const TESTS = "packages/engine/test/row-buffer.long.test.ts";

it.each([
  ["blocks-cut-by-true-memory", "by the weight of values"],
  ["page-reused-under-a-read", "a read keeps its rows"],
])("the tests of the row buffer find the injected bug %s", async (name, test) => {
  const env = { ...process.env, MUTATION: name, NODE_OPTIONS: `--import=${HOOK}`, NO_COLOR: "1" };
  const args = ["node_modules/vitest/vitest.mjs", "run", TESTS, "-t", test];
  const run = promisify(execFile)(process.execPath, args, { cwd: ROOT, env });
  await expect(run).rejects.toMatchObject({ stderr: expect.stringMatching(new RegExp(`FAIL .*${test}`)) });
});
