import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, it, onTestFinished } from "vitest";

it("a program with a small budget frees the garbage of a burst once it is idle", async () => {
  const module = new URL("../src/node/garbage-collection.ts", import.meta.url).href;
  const script = `
    import { releaseMemoryWhenIdle } from ${JSON.stringify(module)};
    releaseMemoryWhenIdle(0);
    globalThis.burst = Array.from({ length: 1e6 }, (_, i) => ({ i }));
    gc();
    globalThis.registry = new FinalizationRegistry(() => process.exit(7));
    registry.register(burst, "burst");
    globalThis.burst = undefined;
    process.stdin.resume();
  `;
  // V8's own collections in idle time would let the test pass too.
  const flags = ["--no-memory-reducer", "--expose-gc", "--input-type=module"];
  const program = spawn(process.execPath, [...flags, "-e", script], { stdio: ["pipe", "inherit", "inherit"] });
  onTestFinished(() => void program.kill("SIGKILL"));
  expect(await once(program, "exit")).toEqual([7, null]);
});
