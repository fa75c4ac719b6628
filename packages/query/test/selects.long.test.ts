import { amount, seeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { askStored } from "./support/questions.ts";
import { askFleets } from "./support/questions-of-fleets.ts";
import { expectModelAnswers, QUESTIONS_PER_SEED, SEEDS } from "./support/random-selects.ts";

/** Real storage takes longer. */
const STORED_SEEDS = SEEDS.filter((_, at) => at % 10 === 0);

it("random queries over real storage answer what a plain evaluation of each row answers", () =>
  expectModelAnswers("real storage", STORED_SEEDS, askStored));

/** FLEET_TEST_RUNS sets the number of fleets. */
const FLEET_SEEDS = seeds(Number(process.env["FLEET_TEST_RUNS"] ?? amount(1, 500)));

it("random queries over fleets answer what a plain evaluation answers, or are refused for lack of memory", async () => {
  const outcomes = await askFleets(FLEET_SEEDS, QUESTIONS_PER_SEED);
  console.log(`fleets: seeds ${FLEET_SEEDS[0]} to ${FLEET_SEEDS.at(-1)}, ${JSON.stringify(outcomes)}`);
  const { compared, undecided, refused, scanned, scannedInParts, streamedLast } = outcomes;
  // A fleet is queried at two stages, and each query runs twice.
  expect(compared + undecided + refused).toBe(4 * FLEET_SEEDS.length * QUESTIONS_PER_SEED);
  expect(undecided).toBeLessThanOrEqual(Math.max(4, compared / 100));
  expect(refused).toBeLessThan(compared);
  expect(scanned).toBeGreaterThan(compared / 4);
  // A single fleet may miss these.
  if (FLEET_SEEDS.length >= 10) expect(Math.min(scannedInParts, streamedLast)).toBeGreaterThan(0);
});
