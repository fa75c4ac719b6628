import { killNode, type LocalClusterState, type LocalNode } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { ALL_TIME } from "@ringtide/testkit/sql-model/held/held-query";
import { expectedRows, firstDifference, type HeldRow } from "@ringtide/testkit/sql-model/held/held-results";
import { type Plant, randomPlant, SPRING } from "@ringtide/testkit/sql-model/held/random-plant";
import { heldSql, mayBeRefused, randomHeldQuery } from "@ringtide/testkit/sql-model/held/random-queries";
import { amount, HANG_LIMIT_MS, SEED } from "@ringtide/testkit/testing";
import { columnAt, timeAt, valueAt } from "@ringtide/tsfile";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { connectPinned } from "../../robustness/support/pinned-session.ts";
import {
  caughtUp,
  endTestCluster,
  ledAtHome,
  NO_TIMEOUTS,
  rpcAddresses,
  startTestCluster,
} from "../../support/cluster.ts";
import { groupOfDevice } from "../../support/long-results.ts";
import { writePlant } from "../../support/write-plant.ts";

const METER = "root.long.meter";
/** The result must exceed the buffers between the replica and the client, so that the replica is still sending it. */
const READINGS = 1_000_000;
const TABLET_ROWS = 50_000;
/** Each reading spans two windows, and none is at a window's start, so a resumed read has to look back. */
const WINDOW_MS = 2;
const readingTime = (number: number): number => 4 * number + 1;

let cluster: LocalClusterState;
beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 3, replicas: 3 });
  await ledAtHome(rpcAddresses(cluster));
});
afterAll(() => endTestCluster(cluster));

async function expectModelRows(session: Session, dice: Dice, plant: Plant): Promise<void> {
  for (let left = amount(30, 500); left > 0; ) {
    const query = randomHeldQuery(dice, plant);
    // Without an upper bound, the result depends on the node's clock.
    if (query.range.to === ALL_TIME.to || mayBeRefused(query, false)) continue;
    const sql = heldSql(plant, query);
    const rows = (await (await session.execute(sql)).toArray()).map(({ time, values }) => ({
      time: time === undefined ? undefined : BigInt(time),
      values: values as HeldRow["values"],
    }));
    expect(firstDifference(query, rows, expectedRows(plant, query)), `SEED=${SEED}: ${sql}`).toBeUndefined();
    left--;
  }
}

/** The readings are random, so that results do not compress. Half of them are resets. */
async function writeMeter(session: Session, dice: Dice): Promise<readonly number[]> {
  const readings = Array.from({ length: READINGS }, () => dice.next() / 3);
  for (let from = 0; from < READINGS; from += TABLET_ROWS) {
    const values = readings.slice(from, from + TABLET_ROWS);
    const times = values.map((_, at) => readingTime(from + at));
    await session.insert({ device: METER, times, columns: [{ name: "kwh", type: "DOUBLE", values }] });
  }
  return readings;
}

/** Returns the mean and the increase of a window. */
function meterWindow(readings: readonly number[], window: number): readonly number[] {
  const value = readings[window >> 1] as number;
  const previous = readings[(window >> 1) - 1] ?? value;
  if (window % 2 === 1) return [value, 0];
  return [(previous + value) / 2, value < previous ? value : value - previous];
}

it("held values and counters are right before, while and after a replica is killed", async () => {
  const dice = new Dice(SEED);
  const addresses = rpcAddresses(cluster);
  const plant = randomPlant(dice, SPRING, BigInt(Date.now()));
  const session = await connect({ addresses: [...addresses], zone: plant.zone, ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  await writePlant(session, plant);
  const readings = await writeMeter(session, dice);
  await caughtUp(addresses);
  await expectModelRows(session, dice, plant);

  const { leader } = await groupOfDevice(addresses[0] as string, METER);
  const victim = cluster.nodes.find(({ rpc }) => rpc === leader) as LocalNode;
  const coordinator = cluster.nodes.find((node) => node !== victim) as LocalNode;
  const pinned = await connectPinned(coordinator.rpc, 10 * HANG_LIMIT_MS);
  onTestFinished(() => pinned.close());
  const sql = `SELECT time_weighted_avg(kwh), increase(kwh) FROM ${METER} GROUP BY ([0, ${4 * READINGS}), ${WINDOW_MS}ms)`;
  const result = await pinned.execute(sql, { consistency: "strong", timeoutMs: 10 * HANG_LIMIT_MS });
  let window = 0;
  for await (const batch of result.batches()) {
    if (window === 0) await killNode(cluster.directory, victim.number);
    expect(batch.times && timeAt(batch.times, 0)).toBe(BigInt(window * WINDOW_MS));
    for (let row = 0; row < batch.rows; row++, window++)
      for (const [at, expected] of meterWindow(readings, window).entries()) {
        const actual = valueAt(columnAt(batch, at), row);
        // A call of `expect` for each value would take minutes.
        if (actual !== expected) expect(actual, `window ${window}`).toBe(expected);
      }
  }
  expect(window).toBe(2 * READINGS);
  const metrics = await (await fetch(`http://${coordinator.http}/metrics`)).text();
  expect(metrics).toMatch(/^ringtide_read_resumptions_total\S* [1-9]/m);

  await expectModelRows(session, dice, plant);
});
