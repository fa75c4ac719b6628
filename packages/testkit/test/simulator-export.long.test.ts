import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(1, 200);

it("seeds with collectors and SyncTools bring every row into the tables, once", () =>
  expectSeedsToPass(SEEDS, "--export"));
