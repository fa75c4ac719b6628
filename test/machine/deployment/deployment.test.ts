import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { canTest, skipOrFail } from "../../robustness/support/capabilities.ts";

/** Everything that the test sets up and starts disappears with these namespaces. */
const IN_NAMESPACES = ["--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"];

/** The test takes 20 s on an idle machine. */
const MOST_MS = 600_000;

it.runIf(canTest("docs/deployment.md, followed on three machines", "namespaces"))(
  "the deployment guide yields a cluster that survives a partition and reboots, and accepts a fourth machine",
  async () => {
    const program = [process.execPath, `${import.meta.dirname}/follow.ts`];
    const { stdout } = await promisify(execFile)("unshare", [...IN_NAMESPACES, ...program]);
    console.log(stdout);
    expect(stdout).toContain("rows at the end: 5");
    for (const [, reason = ""] of stdout.matchAll(/SKIPPED: (.*)/g)) skipOrFail("a step of docs/deployment.md", reason);
  },
  MOST_MS,
);
