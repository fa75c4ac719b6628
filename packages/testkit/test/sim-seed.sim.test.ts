import { createDigest } from "@ringtide/tsfile";
import { beforeAll, describe, expect, it } from "vitest";
import { runDefault } from "../src/sim/default-scenario.ts";
import { runSeed } from "../src/sim/run-seed.ts";
import { isFull, SEED } from "../src/testing/index.ts";

beforeAll(async () => {
  await createDigest();
});

describe("a seed of the simulator", () => {
  // This runs in the test's process, which has loaded the nodes' code already. `simulator.long.test.ts` runs whole seeds.
  it("keeps every invariant through 25 s of faults", async () => {
    const { failure } = await runSeed((context) => runDefault(context, { faultsMs: 25_000 }), SEED);
    expect(failure).toBeUndefined();
  });

  // `sim-command.e2e.test.ts` compares only the hashes of the traces, in every run. This test shows where two traces
  // differ.
  it.runIf(isFull)("runs the same way each time, event by event", async () => {
    const traces: string[][] = [[], []];
    const results = [];
    for (const lines of traces) results.push(await runSeed(runDefault, 3, (line) => lines.push(line)));
    expect(results[0]?.failure).toBeUndefined();
    expect(results[1]).toEqual(results[0]);
    expect(traces[0]?.length).toBeGreaterThan(10_000);
    // Compared as lines of text: the first difference names the first event that differs.
    const different = traces[0]?.findIndex((line, i) => line !== traces[1]?.[i]);
    expect(different).toBe(-1);
    expect(traces[1]).toHaveLength(traces[0]?.length ?? 0);
  });
});
