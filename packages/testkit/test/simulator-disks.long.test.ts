import { it } from "vitest";
import { amount } from "../src/testing/index.ts";
import { expectSeedsToPass } from "./support/simulator.ts";

const SEEDS = amount(3, 100);

it(`${SEEDS} seeds move replicas between disks, and add and lose disks`, () => expectSeedsToPass(SEEDS, "--disks"));
