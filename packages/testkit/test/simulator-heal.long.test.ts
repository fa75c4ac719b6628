import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

/** Seven seeds run each story once. */
const SEEDS = amount(7, 100);

it(`${SEEDS} seeds replace dead nodes, and no others`, () => expectSeedsToPass(SEEDS, "--heal"));
