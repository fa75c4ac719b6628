import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { QUERY_MUTATIONS } from "../src/mutations/catalogue/queries.ts";
import { amount } from "../src/testing/index.ts";

const ROOT = join(import.meta.dirname, "../../..");
const HOOK = "./packages/testkit/src/mutations/load-hook.ts";
const QUESTIONS = "packages/query/test/support/ask-questions.ts";

it.each(QUERY_MUTATIONS.slice(0, amount(1, QUERY_MUTATIONS.length)).map(({ name, what }) => [name, what] as const))(
  "random queries find the injected bug %s: %s",
  async (name) => {
    const env = { ...process.env, MUTATION: name };
    const run = promisify(execFile)(process.execPath, ["--import", HOOK, QUESTIONS, "1", "500"], { cwd: ROOT, env });
    await expect(run).rejects.toMatchObject({ code: 1, stderr: expect.stringMatching(/SEED=\d/) });
  },
);
