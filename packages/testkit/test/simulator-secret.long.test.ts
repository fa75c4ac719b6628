import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(2, 100);

it(`${SEEDS} seeds lock no member out while the secret changes`, () => expectSeedsToPass(SEEDS, "--secret"));
