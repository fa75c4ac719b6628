import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(1, 200);

it("seeds with two clusters bring every row from one to the other", () => expectSeedsToPass(SEEDS, "--sync"));
