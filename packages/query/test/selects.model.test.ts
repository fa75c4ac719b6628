import { amount, TimedSeeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { askStored } from "./support/questions.ts";
import { askFleets } from "./support/questions-of-fleets.ts";
import { expectModelAnswers, QUESTIONS_PER_SEED, SEED_COUNT } from "./support/random-selects.ts";

/** Real storage takes longer. */
const STORED_SEED_COUNT = Math.ceil(SEED_COUNT / 10);

it("random queries over real storage answer what a plain evaluation of each row answers", () =>
  expectModelAnswers("real storage", STORED_SEED_COUNT, askStored));

/** FLEET_TEST_RUNS sets the number of fleets. */
const FLEET_SEEDS = new TimedSeeds(Number(process.env["FLEET_TEST_RUNS"] ?? amount(1, 500)));

it("random queries over fleets answer what a plain evaluation answers, or are refused for lack of memory", async () => {
  const outcomes = await askFleets(FLEET_SEEDS, QUESTIONS_PER_SEED);
  console.log(`fleets: ${FLEET_SEEDS.summary}, ${JSON.stringify(outcomes)}`);
  const { compared, undecided, refused, scanned, scannedInParts, streamedLast } = outcomes;
  // A fleet is queried at two stages, and each query runs twice.
  expect(compared + undecided + refused).toBe(4 * FLEET_SEEDS.count * QUESTIONS_PER_SEED);
  expect(undecided).toBeLessThanOrEqual(Math.max(4, compared / 100));
  expect(refused).toBeLessThan(compared);
  expect(scanned).toBeGreaterThan(compared / 4);
  // A single fleet may miss these.
  if (FLEET_SEEDS.count >= 10) expect(Math.min(scannedInParts, streamedLast)).toBeGreaterThan(0);
});
