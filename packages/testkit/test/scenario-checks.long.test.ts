import { join } from "node:path";
import { expect, it } from "vitest";
import { mutationNamed } from "../src/mutations/catalogue.ts";
import { runSimulator } from "../src/mutations/run-simulator.ts";

const MAIN = join(import.meta.dirname, "../src/sim/main.ts");

it.each(["--heal", "--scans", "--reads"])("%s catches an acknowledgment before the entry is durable", async (flag) => {
  const mutation = mutationNamed("acknowledged-before-it-is-durable");
  const outcome = await runSimulator(mutation, { command: [process.execPath, MAIN, flag], seeds: 1, timeoutMs: 0 });
  expect(outcome).toMatchObject({ kind: "caught", invariant: "committed means durable on a quorum" });
});
