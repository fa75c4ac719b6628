import { EachDevice } from "@ringtide/testkit/sql-model/devices/each-device";
import { randomMachines } from "@ringtide/testkit/sql-model/devices/random-machines";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { STORAGE_GROUPS } from "@ringtide/testkit/sql-model/random-series";
import { amount, TimedSeeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { answerOf } from "./support/questions.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** QUERY_TEST_RUNS sets the number of seeds. */
const SEEDS = new TimedSeeds(Number(process.env["QUERY_TEST_RUNS"] ?? amount(4, 1000)));
const STATEMENTS_PER_SEED = 15;

it("a statement over several devices equals the same statement for each device alone", async () => {
  const outcomes = new EachDevice();
  for (const seed of SEEDS) {
    const dice = new Dice(seed);
    const machines = randomMachines(dice);
    const cluster = TestCluster.naive(machines.series, STORAGE_GROUPS, dice.pick([3, 7, 300]));
    for (let number = 0; number < STATEMENTS_PER_SEED; number++) {
      cluster.computesHere = dice.chance(0.2);
      // Levels are then streamed, as they are for a large fleet.
      cluster.maxFleetColumns = dice.chance(0.3) ? 0 : undefined;
      await outcomes.check(dice, machines, (sql) => answerOf(cluster, sql, machines.zone), `SEED=${seed}`);
    }
    expect([cluster.openStreams, cluster.memory.usedBytes], `SEED=${seed}`).toEqual([0, 0]);
  }
  console.log(`each device: ${SEEDS.summary}, ${outcomes}`);
  expect(outcomes.differences.toSorted((a, b) => a.length - b.length).slice(0, 10)).toEqual([]);
  expect(outcomes.refused + outcomes.empty).toBeLessThan(outcomes.statements / 10 + 10);
});
