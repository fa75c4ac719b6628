import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(1, 100);

it("callers are served during a fault, and doctor tells the truth", () => expectSeedsToPass(SEEDS, "--availability"));
