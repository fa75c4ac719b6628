import { connect } from "@ringtide/client";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { faultyMeter } from "@ringtide/testkit/sql-model/held/faulty-meter";
import { expect, it, onTestFinished } from "vitest";
import { NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

it("three nodes find the true consumption of faulty meters, and list as many readings as they count", async () => {
  const session = await connect({ addresses: rpcAddresses(await sharedCluster()), ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const dice = new Dice(1);
  let truth = 0;
  for (let number = 0; number < 9; number++) {
    const readings = faultyMeter(dice, { start: number, interval: 60_000, readings: 1000 });
    truth += readings.at(-1)?.truth ?? 0;
    await session.insert({
      device: `root.faulty.m${number}`,
      times: readings.map(({ time }) => time),
      columns: [{ name: "kwh", type: "DOUBLE", values: readings.map(({ value }) => value) }],
    });
  }
  const ask = async (item: string, clauses: string) => {
    const result = await session.execute(`SELECT ${item} FROM root.faulty.* ${clauses}`);
    const sum = (await result.toArray()).reduce((total, { values }) => total + Number(values.at(-1)), 0);
    return { sum, notes: result.notes.join() };
  };

  const whole = await ask("consumption(kwh)", "GROUP BY LEVEL = 1");
  expect(Math.abs(whole.sum / truth - 1)).toBeLessThan(0.01);
  const earlier = await ask("consumption(kwh)", "GROUP BY ([0, 30000000), 7m) ALIGN BY DEVICE");
  const later = await ask("consumption(kwh)", "WHERE time >= 30000000 AND time < 60000000 GROUP BY hour(time), device");
  expect(earlier.sum + later.sum).toBeCloseTo(whole.sum, 5);
  const listed = await ask("count(meter_defect(kwh))", "ALIGN BY DEVICE");
  expect(whole.notes).toContain(`consumption ignored ${listed.sum} readings`);
});
