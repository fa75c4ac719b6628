import { execFile, fork } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";

const SIM = join(import.meta.dirname, "../src/sim");

it("a program that does not start fails the run, not a seed", async () => {
  const script = `
    import { runSeeds } from ${JSON.stringify(join(SIM, "seed-pool.ts"))};
    const results = [];
    const options = { firstSeed: 1, seeds: 9, jobs: 2, mutation: "unknown", stopAtFailure: true };
    const run = runSeeds({ ...options, onResult: (result) => results.push(result) });
    const said = await run.then(() => "passed", (error) => error.message);
    process.stdout.write(JSON.stringify({ said, results }));`;
  const stdout = await new Promise<string>((resolve) => {
    execFile(process.execPath, ["--input-type=module", "-e", script], (_, printed) => resolve(printed));
  });
  expect(JSON.parse(stdout)).toEqual({ said: "the program did not start: the process ended with 1", results: [] });
});

it("a worker that has not loaded the injected bug never becomes ready", async () => {
  const register = pathToFileURL(join(SIM, "../mutations/register.ts")).href;
  const plant = `
    import { registerMutation } from ${JSON.stringify(register)};
    registerMutation({ name: "unseen", file: "packages/cli/src/none.ts", pattern: "", replacement: "", what: "" });`;
  const execArgv = ["--import", `data:text/javascript,${encodeURIComponent(plant)}`];
  const worker = fork(join(SIM, "worker.ts"), { execArgv, stdio: ["ignore", "ignore", "pipe", "ipc"] });
  const messages: unknown[] = [];
  worker.on("message", (message) => messages.push(message));
  const code = await new Promise((resolve) => worker.on("exit", resolve));
  expect({ code, messages }).toEqual({ code: 3, messages: [] });
});
