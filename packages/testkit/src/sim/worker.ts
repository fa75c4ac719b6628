import { flushCompileCache } from "node:module";
import { createDigest } from "@ringtide/tsfile";
import { exitUnlessApplied } from "../mutations/register.ts";
import { dropLeftListeners, rememberListeners } from "./left-listeners.ts";
import { runSeed } from "./run-seed.ts";
import { scenarioNamed } from "./scenarios.ts";

const isTraced = process.argv.includes("--trace");
// The reader of the trace has closed the pipe.
process.stdout.on("error", () => process.exit());

/** Runs the seeds that the parent process sends, one after the other, and sends back their results. */
async function serve(): Promise<void> {
  const run = await scenarioNamed(process.argv[2]).load();
  exitUnlessApplied();
  // This process ends by SIGKILL, so the next one would have to compile everything again.
  flushCompileCache();
  rememberListeners();
  // Load this code now: within a seed, it would arrive at a time that depends on the real machine.
  await createDigest();
  // Simulated nodes refuse many requests, and stacks are expensive. A trace of the seed shows them.
  if (!isTraced) Error.stackTraceLimit = 0;
  process.on("unhandledRejection", (error) => {
    const message = error instanceof Error ? `${error.message}\n${error.stack}` : String(error);
    process.send?.({ unhandled: message });
  });
  process.on("message", (seed: number) => {
    runSeed(run, seed, isTraced ? (line) => process.stdout.write(`${line}\n`) : undefined).then(
      (result) => {
        dropLeftListeners();
        process.send?.({ result });
      },
      (error: unknown) => process.send?.({ unhandled: String(error) }),
    );
  });
  process.send?.({ ready: true });
}

await serve();
