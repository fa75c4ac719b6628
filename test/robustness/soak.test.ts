import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { SEED } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { canTest } from "./support/capabilities.ts";

/** The run takes about six minutes. This limit only ends a hang. */
const LIMIT_MS = 30 * 60_000;

it.runIf(canTest("the soak test", "namespaces"))(
  "the cluster and its copies equal the model after one round of faults with all features in use",
  { timeout: LIMIT_MS },
  async () => {
    const args = [join(import.meta.dirname, "run.ts"), "soak", "--minutes", "2", "--seed", String(SEED)];
    const run = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
    onTestFinished(() => void run.kill());
    const [output, [code]] = await Promise.all([text(run.stdout), once(run, "exit")]);
    expect(code, output).toBe(0);
  },
);
