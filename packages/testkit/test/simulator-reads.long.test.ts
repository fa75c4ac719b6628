import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(1, 200);

it("seeds read at the default level what was acknowledged", () => expectSeedsToPass(SEEDS, "--reads"));
