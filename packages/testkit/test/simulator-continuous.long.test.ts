import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(1, 200);

it("seeds with continuous queries write each window as the model has it", () =>
  expectSeedsToPass(SEEDS, "--continuous"));
