import { amount, seeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { askRandomly, QUERIES_PER_SEED } from "./ask-sets.ts";

/** SET_TEST_RUNS sets the number of seeds. */
const SEEDS = seeds(Number(process.env["SET_TEST_RUNS"] ?? amount(15, 3000)));
const everyNth = (nth: number) => SEEDS.filter((_, at) => at % nth === 0);

it.each([
  ["ALIGN BY TAGS", "simple readers", SEEDS],
  ["ALIGN BY TAGS", "real storage", everyNth(5)],
  ["GROUP BY time()", "simple readers", everyNth(3)],
  ["GROUP BY time()", "real storage", everyNth(15)],
] as const)(
  "random queries with %s over %s return the model's rows, and release all they hold",
  async (form, storage, asked) => {
    const outcomes = await askRandomly(asked, { form, storage });
    console.log(`${form}, ${storage}: seeds ${asked[0]} to ${asked.at(-1)}, ${JSON.stringify(outcomes)}`);
    const { compared, withRows, undecided, refused } = outcomes;
    expect(compared + undecided + refused).toBe(2 * asked.length * QUERIES_PER_SEED);
    expect(undecided).toBeLessThanOrEqual(Math.max(4, compared / 100));
    expect(withRows).toBeGreaterThan(compared / 4);
  },
);
