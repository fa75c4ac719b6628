import { SEED } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { runBatch } from "../e2e/model/batch.ts";
import { Coverage } from "../e2e/model/history.ts";

it("smoke: all features equal the model after short random histories", async () => {
  const coverage = new Coverage();
  // These seeds need only one kind of export, and have continuous queries in both languages.
  await runBatch({ seeds: [SEED, SEED + 2, SEED + 4], nodes: 1, rounds: 1, coverage });
  expect(coverage.get("points in restore --into")).toBeGreaterThan(0);
});
