import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(1, 100);

it("seeds undo deletions", () => expectSeedsToPass(SEEDS, "--undo"));
