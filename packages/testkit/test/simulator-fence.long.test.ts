import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(2, 100);

it(`${SEEDS} seeds lose no write when nodes return after force-quorum`, () => expectSeedsToPass(SEEDS, "--fence"));
