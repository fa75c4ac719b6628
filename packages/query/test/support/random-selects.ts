import { amount, TimedSeeds } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { askRandomly } from "./questions.ts";

export const QUESTIONS_PER_SEED = 20;
/** QUERY_TEST_RUNS sets the number of seeds. */
export const SEED_COUNT = Number(process.env["QUERY_TEST_RUNS"] ?? amount(10, 5000));

/** Runs the random queries of that many seeds, and expects that nearly all could be compared with the model. */
export async function expectModelAnswers(what: string, seedCount: number, ask: typeof askRandomly): Promise<void> {
  const asked = new TimedSeeds(seedCount);
  const { compared, undecided } = await ask(asked, QUESTIONS_PER_SEED);
  console.log(`${what}: ${asked.summary}, ${compared} answers compared, ${undecided} not judged`);
  // Each query runs twice: the second time, all steps run on the coordinator.
  expect(compared + undecided).toBe(2 * asked.count * QUESTIONS_PER_SEED);
  expect(undecided).toBeLessThanOrEqual(compared / 100);
}
