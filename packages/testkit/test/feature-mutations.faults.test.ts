import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");
const HOOK = join(ROOT, "packages/testkit/src/mutations/load-hook.ts");
const ARCHIVE = "packages/export/test/archive.long.test.ts";
const LIVE = "packages/server/test/live.long.test.ts";

it.each([
  ["expiry-ignores-archives", "waits for a stopped exporter", ARCHIVE],
  ["expiry-ignores-paused-archives", "waits between two runs", ARCHIVE],
  ["archive-gets-whole-deletions", "remove only visible rows", ARCHIVE],
  ["archive-loses-dropped-series", "of series remove nothing", ARCHIVE],
  ["live-compares-only-timestamps", "reports new, overwritten", LIVE],
  ["live-checks-privileges-once", "ends after REVOKE", LIVE],
  ["live-checks-the-login-once", "ends after ALTER USER", LIVE],
])("the injected bug %s fails the test '%s'", async (name, test, file) => {
  const env = { ...process.env, MUTATION: name, NODE_OPTIONS: `--import=${HOOK}`, NO_COLOR: "1" };
  const args = ["node_modules/vitest/vitest.mjs", "run", file, "-t", test];
  const run = promisify(execFile)(process.execPath, args, { cwd: ROOT, env });
  await expect(run).rejects.toMatchObject({ stderr: expect.stringMatching(new RegExp(`FAIL .*${test}`)) });
});
