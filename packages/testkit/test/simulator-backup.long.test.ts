import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(1, 200);

it("seeds with backups and pruning restore all that was acknowledged", () => expectSeedsToPass(SEEDS, "--backup"));
