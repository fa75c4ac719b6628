import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");
const HOOK = join(ROOT, "packages/testkit/src/mutations/load-hook.ts");

it.each([
  ["expiry-ignores-archives", "waits for a stopped exporter"],
  ["expiry-ignores-paused-archives", "waits between two runs"],
  ["archive-gets-whole-deletions", "remove only visible rows"],
  ["archive-loses-dropped-series", "of series remove nothing"],
])("the injected bug %s fails the test '%s'", async (name, test) => {
  const env = { ...process.env, MUTATION: name, NODE_OPTIONS: `--import=${HOOK}`, NO_COLOR: "1" };
  const args = ["node_modules/vitest/vitest.mjs", "run", "packages/export/test/archive.long.test.ts", "-t", test];
  const run = promisify(execFile)(process.execPath, args, { cwd: ROOT, env });
  await expect(run).rejects.toMatchObject({ stderr: expect.stringMatching(new RegExp(`FAIL .*${test}`)) });
});
