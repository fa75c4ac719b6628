import { connect } from "@ringtide/client";
import { EachDevice } from "@ringtide/testkit/sql-model/devices/each-device";
import { randomMachines } from "@ringtide/testkit/sql-model/devices/random-machines";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { writeSeries } from "@ringtide/testkit/sql-model/write-series";
import { amount, seeds } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { answerOf } from "../../support/ask-nodes.ts";
import { rpcAddresses, statusOf } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

const STATEMENTS_PER_SEED = 100;
const SEED_COUNT = amount(3, 50);

it("on three nodes, a statement over several devices equals the same statement for each device alone", async () => {
  const addresses = rpcAddresses(await sharedCluster());
  const sessions = await Promise.all(addresses.map((address) => connect({ addresses: [address], zone: "UTC" })));
  for (const session of sessions) onTestFinished(() => session.close());
  const outcomes = new EachDevice();
  for (const seed of seeds(SEED_COUNT)) {
    const dice = new Dice(seed);
    const machines = randomMachines(dice);
    await writeSeries(dice, sessions, machines);
    for (let number = 0; number < STATEMENTS_PER_SEED; number++) {
      const session = dice.pick(sessions);
      await outcomes.check(dice, machines, (sql) => answerOf(session, sql, "strong"), `SEED=${seed}`);
    }
  }
  console.log(`each device on three nodes: ${outcomes}`);
  expect(outcomes.differences.toSorted((a, b) => a.length - b.length).slice(0, 10)).toEqual([]);
  expect(outcomes.refused + outcomes.empty).toBeLessThan(outcomes.statements / 10);
  const { groups } = await statusOf(addresses);
  expect(groups.length, "the meta group and several data groups").toBeGreaterThan(2);
});
