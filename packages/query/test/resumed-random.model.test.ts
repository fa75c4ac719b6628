import { hasCode } from "@ringtide/common";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { type Asked, differenceOf, randomQuestion, UNDECIDED } from "@ringtide/testkit/sql-model/random-answers";
import { askFixed, randomLast } from "@ringtide/testkit/sql-model/random-last";
import { randomSearch } from "@ringtide/testkit/sql-model/random-searches";
import { sqlOf } from "@ringtide/testkit/sql-model/random-selects";
import { type RandomData, randomData, STORAGE_GROUPS } from "@ringtide/testkit/sql-model/random-series";
import { randomTagGroups } from "@ringtide/testkit/sql-model/random-tag-groups";
import { randomSetData } from "@ringtide/testkit/sql-model/sets/random-set-data";
import { randomSetQuestion } from "@ringtide/testkit/sql-model/sets/random-sets";
import { randomTagList, withTagCondition } from "@ringtide/testkit/sql-model/tag-questions";
import { amount, TimedSeeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { FailingCluster } from "./support/failing-cluster.ts";
import { answerOf } from "./support/questions.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** QUERY_TEST_RUNS sets the number of seeds. */
const SEED_COUNT = Number(process.env["QUERY_TEST_RUNS"] ?? amount(4, 2000));
const QUERIES_PER_SEED = 20;

/** Each group fails up to six times in a query, after one to five messages. */
function failingCluster(dice: Dice, data: RandomData): FailingCluster {
  const naive = TestCluster.naive(data.series, STORAGE_GROUPS, 1 + dice.below(6));
  const cluster = new FailingCluster(naive, (failures) =>
    failures < 6 ? 1 + dice.below(5) : Number.POSITIVE_INFINITY,
  );
  cluster.expiredNow = data.expired.map(({ storageGroup, from }) => ({ path: storageGroup, from }));
  return cluster;
}

async function expectModelAnswer(seed: number, cluster: TestCluster, asked: Asked): Promise<void> {
  const difference = await differenceOf(asked, (sql) => answerOf(cluster, sql, asked.data.zone));
  if (difference !== UNDECIDED) expect(difference, `SEED=${seed}: ${sqlOf(asked.question)}`).toBeUndefined();
  expect([cluster.openStreams, cluster.memory.usedBytes]).toEqual([0, 0]);
}

/** A few random queries need more than the test's little memory, whether or not replicas fail. */
function isTooLargeWithoutFailures(failing: TestCluster, { question, data }: Asked): Promise<boolean> {
  const cluster = new TestCluster([...failing.readers.values()], failing.storageGroups());
  cluster.expiredNow = failing.expiredNow;
  cluster.maxMemoryBytes = failing.maxMemoryBytes;
  return answerOf(cluster, sqlOf(question), data.zone).then(
    () => false,
    // The run with failures reports any other error.
    (error: unknown) => hasCode(error, "QUERY_TOO_LARGE"),
  );
}

it("random queries return the model's rows although their replicas keep failing", async () => {
  let failures = 0;
  const seeds = new TimedSeeds(SEED_COUNT);
  for (const seed of seeds) {
    const dice = new Dice(seed);
    const data = randomData(dice);
    const cluster = failingCluster(dice, data);
    for (const make of [randomLast, randomSearch, randomTagGroups, randomTagList])
      await askFixed(make(dice, data), (sql) => answerOf(cluster, sql, data.zone));
    for (let number = 0; number < QUERIES_PER_SEED; number++) {
      cluster.mixesDevices = dice.chance(0.5);
      const question = withTagCondition(dice, randomQuestion(dice, data), data);
      await expectModelAnswer(seed, cluster, { question, data });
    }
    failures += cluster.failures;
  }
  console.log(`${seeds.summary}, ${failures} replica failures`);
  expect(failures).toBeGreaterThan(seeds.count * QUERIES_PER_SEED);
});

it("so do random queries with ALIGN BY TAGS", async () => {
  let [failures, tooLarge] = [0, 0];
  const seeds = new TimedSeeds(SEED_COUNT);
  for (const seed of seeds) {
    const dice = new Dice(seed);
    const data = randomSetData(dice);
    const cluster = failingCluster(dice, data);
    // A message takes a 64th of the memory, so sets span several.
    cluster.maxMemoryBytes = 200_000;
    for (let number = 0; number < QUERIES_PER_SEED; number++) {
      const asked = randomSetQuestion(dice, data, { knowsNow: true });
      if (await isTooLargeWithoutFailures(cluster, asked)) tooLarge++;
      else await expectModelAnswer(seed, cluster, asked);
    }
    failures += cluster.failures;
  }
  console.log(`${seeds.summary}, ${failures} replica failures`);
  expect(tooLarge).toBeLessThan(0.02 * seeds.count * QUERIES_PER_SEED);
  expect(failures).toBeGreaterThan(seeds.count * QUERIES_PER_SEED);
});
