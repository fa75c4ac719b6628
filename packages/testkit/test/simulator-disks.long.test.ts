import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(1, 100);

it("seeds move replicas between disks, and add and lose disks", () => expectSeedsToPass(SEEDS, "--disks"));
