import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

/** Coverage is judged only from 100 seeds on. */
const SEEDS = amount(1, 500);

it("seeds of the simulator keep every invariant", () => expectSeedsToPass(SEEDS));
