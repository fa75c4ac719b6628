import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(1, 100);

it("seeds write row batches among deletions, expiry, splits and elections", () =>
  expectSeedsToPass(SEEDS, "--batches"));
