import type { Operation } from "@ringtide/testkit";
import { SEED } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { FAULT_NAMES } from "./support/faults.ts";
import { mixedRun } from "./support/mixed-run.ts";
import { SHORT_ELECTIONS } from "./support/settings.ts";

const RUN_MS = 10_000;

it("keeps its guarantees while nodes are killed, paused and partitioned", async () => {
  const kept: (readonly Operation[])[] = [];
  const result = await mixedRun({
    runMs: RUN_MS,
    seed: SEED,
    consistency: "strong", // so that the history of the clients is checked too
    faults: FAULT_NAMES,
    settings: SHORT_ELECTIONS,
    onHistory: (operations) => kept.push(operations),
  });
  expect(result.problems, `SEED=${SEED}`).toEqual([]);
  expect(result.operations.length).toBeGreaterThan(50);
  expect(kept).toEqual([result.operations]);
  const clientsOf = new Map<string, Set<number>>();
  for (const { key, client } of result.operations) clientsOf.set(key, (clientsOf.get(key) ?? new Set()).add(client));
  for (const [key, clients] of clientsOf) expect(clients.size, key).toBeGreaterThanOrEqual(3);
});
