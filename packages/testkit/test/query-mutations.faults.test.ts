import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { QUERY_MUTATIONS } from "../src/mutations/catalogue/queries.ts";
import { amount } from "../src/testing/index.ts";

const ROOT = join(import.meta.dirname, "../../..");
const HOOK = "./packages/testkit/src/mutations/load-hook.ts";
const QUESTIONS = "packages/query/test/support/ask-questions.ts";
const run = promisify(execFile);

it.each(QUERY_MUTATIONS.slice(0, amount(1, QUERY_MUTATIONS.length)).map(({ name, what }) => [name, what] as const))(
  "random queries find the injected bug %s: %s",
  async (name) => {
    const env = { ...process.env, MUTATION: name };
    const { stderr } = await run(process.execPath, ["--import", HOOK, QUESTIONS, "1", "500"], { cwd: ROOT, env }).catch(
      (failure: { stderr: string }) => failure,
    );
    const seed = /SEED=(\d+)/.exec(stderr)?.[1];
    expect(seed, stderr).toBeDefined();
    // Otherwise the seed has failed for another reason.
    const withoutBug = run(process.execPath, [QUESTIONS, seed as string, "1"], { cwd: ROOT });
    await expect(withoutBug).resolves.toMatchObject({ stdout: expect.stringContaining("compared") });
  },
);
