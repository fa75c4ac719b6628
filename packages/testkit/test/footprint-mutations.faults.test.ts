import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");
const HOOK = join(ROOT, "packages/testkit/src/mutations/load-hook.ts");

it.each([
  ["entry-evicted-before-it-is-durable", "raft/test/eviction.test.ts", "until it is durable on the leader"],
  ["small-segments-shorten-retention", "testkit/test/log-space.sim.test.ts", "retains the configured size"],
  ["stalled-leader-with-followers-stays", "cluster/test/nodes/only-voter.sim.test.ts", "has followers steps down"],
  ["undo-into-skips-the-read-privilege", "session/test/undo.long.test.ts", "with INTO to read"],
])("the injected bug %s fails %s", async (name, file, test) => {
  const env = { ...process.env, MUTATION: name, NODE_OPTIONS: `--import=${HOOK}`, NO_COLOR: "1" };
  const args = ["node_modules/vitest/vitest.mjs", "run", `packages/${file}`, "-t", test];
  const run = promisify(execFile)(process.execPath, args, { cwd: ROOT, env });
  await expect(run).rejects.toMatchObject({ stderr: expect.stringMatching(new RegExp(`FAIL .*${test}`)) });
});
