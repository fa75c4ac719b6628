import { expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";
import { EPOCH_MS } from "../src/index.ts";
import { Dice } from "../src/sql-model/dice.ts";
import { faultyMeter } from "../src/sql-model/held/faulty-meter.ts";

const START_MS = EPOCH_MS + 24_000;
const END_MS = START_MS + 144_000;

function numbersOf(rows: readonly string[]): number[] {
  return rows.flatMap((row) => row.split(" ").map((cell) => Number(cell) || 0));
}

it("continuous queries end up with the true consumption, although readings come after their windows", async () => {
  const at = await backingUp({ nodes: 1 });
  const { cluster } = at;
  const { sql, rows } = await at.connect(cluster, { zone: "UTC" });
  const runUntil = (time: number) => cluster.run(Math.max(0, time - EPOCH_MS - cluster.world.nowMs));
  const dice = new Dice(1);
  const meters = [
    faultyMeter(dice, { start: START_MS, interval: 410, readings: 300 }),
    faultyMeter(dice, { start: START_MS, interval: 1300, readings: 100 }),
  ];
  // This meter is silent for several windows of the downstream query, and then reads 0 for as long.
  const rare = [8120, 8121, 8150, 0, 0, 8200].map((value, i) => ({ time: START_MS + i * 26_500, value, truth: 80 }));
  const queries = {
    each: "SELECT consumption(*) INTO root.NAME.::(::) FROM root.hall.m0, root.hall.m1 GROUP BY time(4s)",
    rare: "SELECT consumption(kwh) INTO root.NAME.all(kwh) FROM root.hall.m2 GROUP BY time(4s) ALIGN BY TAGS()",
    chained: "SELECT sum(kwh) INTO root.NAME.all(kwh) FROM root.rare.all GROUP BY time(12s)",
  };
  for (const [name, text] of Object.entries(queries))
    await sql(`CREATE CQ ${name} BEGIN ${text.replace("NAME", name)} END`);
  await sql(...[0, 1, 2].map((number) => `CREATE TIMESERIES root.hall.m${number}.kwh WITH DATATYPE=DOUBLE`));
  for (let now = START_MS + 500; now < END_MS; now += 2000) {
    await runUntil(now);
    for (const [number, readings] of [...meters, rare].entries()) {
      const values = readings
        .filter(({ time }) => time > now - 2000 && time <= now)
        .map(({ time, value }) => `(${time}, ${Number.isFinite(value) ? value : "NaN"})`);
      if (values.length > 0) await sql(`INSERT INTO root.hall.m${number}(time, kwh) VALUES ${values.join()}`);
    }
  }
  await runUntil(END_MS + 14_000);

  const stored = async (name: string) =>
    numbersOf(await rows(`SELECT ** FROM root.${name} WHERE time >= ${START_MS} AND time < ${END_MS}`));
  for (const [name, text] of Object.entries(queries)) {
    await sql(text.replace("NAME", `whole_${name}`));
    const whole = await stored(`whole_${name}`);
    expect(await stored(name), name).toEqual(whole.map((value) => expect.closeTo(value, 6)));
  }
  const totals = numbersOf(await rows("SELECT sum(kwh) FROM root.each.m0, root.each.m1, root.chained.all"));
  for (const [number, readings] of [...meters, rare].entries())
    expect(Math.abs(Number(totals[number]) / Number(readings.at(-1)?.truth) - 1)).toBeLessThan(0.01);
  expect((await rows("SHOW CONTINUOUS QUERIES")).join()).toContain("consumption ignored");
});
