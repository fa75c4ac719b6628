import { amount, seeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { askRandomly, askStored } from "./support/questions.ts";

const QUESTIONS_PER_SEED = 20;
/** QUERY_TEST_RUNS sets the number of seeds. */
const SEEDS = seeds(Number(process.env["QUERY_TEST_RUNS"] ?? amount(30, 5000)));
/** Real storage takes longer. */
const STORED_SEEDS = SEEDS.filter((_, at) => at % 10 === 0);

it.each([
  ["simple readers", SEEDS, askRandomly],
  ["real storage", STORED_SEEDS, askStored],
] as const)("random queries over %s answer what a plain evaluation of each row answers", async (what, asked, ask) => {
  const { compared, undecided } = await ask(asked, QUESTIONS_PER_SEED);
  console.log(`${what}: seeds ${asked[0]} to ${asked.at(-1)}, ${compared} answers compared, ${undecided} not judged`);
  // Each query runs twice: the second time, all steps run on the coordinator.
  expect(compared + undecided).toBe(2 * asked.length * QUESTIONS_PER_SEED);
  expect(undecided).toBeLessThanOrEqual(compared / 100);
});
