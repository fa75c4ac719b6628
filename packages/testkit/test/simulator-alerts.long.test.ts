import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(1, 200);

it("seeds deliver the episodes of alerts that the model has", () => expectSeedsToPass(SEEDS, "--alerts"));
