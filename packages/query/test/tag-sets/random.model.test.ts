import { amount, TimedSeeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { askRandomly, QUERIES_PER_SEED } from "./ask-sets.ts";

/** SET_TEST_RUNS sets the number of seeds. */
const SEED_COUNT = Number(process.env["SET_TEST_RUNS"] ?? amount(5, 3000));
/** One seed has one data set, which may be too sparse for most queries to have rows. */
const MIN_SEEDS = 3;

it.each([
  ["ALIGN BY TAGS", "simple readers", SEED_COUNT],
  ["ALIGN BY TAGS", "real storage", Math.max(MIN_SEEDS, Math.ceil(SEED_COUNT / 5))],
  ["GROUP BY time()", "simple readers", Math.ceil(SEED_COUNT / 3)],
  ["GROUP BY time()", "real storage", Math.ceil(SEED_COUNT / 15)],
] as const)(
  "random queries with %s over %s return the model's rows, and release all they hold",
  async (form, storage, seedCount) => {
    const asked = new TimedSeeds(seedCount);
    const outcomes = await askRandomly(asked, { form, storage });
    console.log(`${form}, ${storage}: ${asked.summary}, ${JSON.stringify(outcomes)}`);
    const { compared, withRows, undecided, refused } = outcomes;
    expect(compared + undecided + refused).toBe(2 * asked.count * QUERIES_PER_SEED);
    expect(undecided).toBeLessThanOrEqual(Math.max(4, compared / 100));
    expect(withRows).toBeGreaterThan(compared / 4);
  },
);
