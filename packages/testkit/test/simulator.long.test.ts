import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

/** Coverage is judged only from 100 seeds on, which `npm run test:full` runs. */
const SEEDS = amount(3, 500);

it(`${SEEDS} seeds of the simulator keep every invariant`, () => expectSeedsToPass(SEEDS));
