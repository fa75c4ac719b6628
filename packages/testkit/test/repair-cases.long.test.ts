import { it } from "vitest";
import { SEEDS_FOR_ALL_CASES } from "../src/sim/repair/cases.ts";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(6, SEEDS_FOR_ALL_CASES);

it(`${SEEDS} cases of faulty replicas heal, or doctor names a command that heals them`, () =>
  expectSeedsToPass(SEEDS, "--repair"));
