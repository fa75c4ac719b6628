import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(1, 100);

it("consumers converge in all seeds", () => expectSeedsToPass(SEEDS, "--subscriptions"));
