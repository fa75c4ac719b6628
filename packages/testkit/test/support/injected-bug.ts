import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "vitest";

const ROOT = join(import.meta.dirname, "../../../..");
const HOOK = join(ROOT, "packages/testkit/src/mutations/load-hook.ts");
/** A failure prints the whole difference from the expected rows, which can be megabytes. */
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

/** Runs the tests of `file` whose names match `test` with an injected bug, and expects one of them to fail. */
export async function expectTestToCatch(mutation: string, file: string, test: string): Promise<void> {
  const env = { ...process.env, MUTATION: mutation, NODE_OPTIONS: `--import=${HOOK}`, NO_COLOR: "1" };
  const args = ["node_modules/vitest/vitest.mjs", "run", file, "-t", test];
  const run = promisify(execFile)(process.execPath, args, { cwd: ROOT, env, maxBuffer: MAX_OUTPUT_BYTES });
  await expect(run).rejects.toMatchObject({ stderr: expect.stringMatching(new RegExp(`FAIL .*${test}`)) });
}
