import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect } from "vitest";
import { isFull, SEED } from "../../src/testing/index.ts";

const MAIN = join(import.meta.dirname, "../../src/sim/main.ts");

/**
 * Runs `npm run sim` with `count` seeds starting at SEED, and expects all to pass.
 *
 * A short run uses one process: the other workers of the test run occupy the other cores, and each process has to load
 * and compile the code again. Each mode has its own test file, so that the workers share the modes.
 */
export async function expectSeedsToPass(count: number, ...flags: readonly string[]): Promise<void> {
  const firstSeed = Math.max(1, SEED); // the simulator has no seed 0
  const jobs = isFull ? [] : ["--jobs", "1"];
  const args = [MAIN, ...flags, "--first-seed", String(firstSeed), "--seeds", String(count), ...jobs];
  const run = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "pipe"] });
  let printed = "";
  for (const stream of [run.stdout, run.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => {
      printed += text;
    });
  const [code] = await once(run, "close");
  expect(code, printed).toBe(0);
  if (isFull) console.log(printed);
}
