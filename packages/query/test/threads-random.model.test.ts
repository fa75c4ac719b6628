import { amount, TimedSeeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { askStored } from "./support/questions.ts";
import { askFleets } from "./support/questions-of-fleets.ts";
import { expectModelAnswers, QUESTIONS_PER_SEED } from "./support/random-selects.ts";
import { eagerThreads } from "./support/test-cluster.ts";

/** THREADS_TEST_RUNS sets the number of data sets. */
const SEED_COUNT = Number(process.env["THREADS_TEST_RUNS"] ?? amount(1, 300));

it("random queries in small tasks answer what a plain evaluation of each row answers", async () => {
  const threads = eagerThreads(32);
  await expectModelAnswers("threads", SEED_COUNT, (asked, perSeed) => askStored(asked, perSeed, threads));
  expect(threads.tasks()).toBeGreaterThan(0);
});

it("random queries over fleets in small tasks answer what a plain evaluation answers", async () => {
  const threads = eagerThreads(1000);
  const fleets = new TimedSeeds(Math.ceil(SEED_COUNT / 2));
  const { compared, refused } = await askFleets(fleets, QUESTIONS_PER_SEED, threads);
  console.log(`fleets on threads: ${fleets.summary}`);
  expect(refused).toBeLessThan(compared);
  expect(threads.tasks()).toBeGreaterThan(0);
});
