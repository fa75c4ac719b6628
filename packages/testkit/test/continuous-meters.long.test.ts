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
    await sql(text.replace("NAME", `whole_${name}`).replace("GROUP BY", "WHERE time <= now() GROUP BY"));
    const whole = await stored(`whole_${name}`);
    expect(await stored(name), name).toEqual(whole.map((value) => expect.closeTo(value, 6)));
  }
  const totals = numbersOf(await rows("SELECT sum(kwh) FROM root.each.m0, root.each.m1, root.chained.all"));
  for (const [number, readings] of [...meters, rare].entries())
    expect(Math.abs(Number(totals[number]) / Number(readings.at(-1)?.truth) - 1)).toBeLessThan(0.01);
  expect((await rows("SHOW CONTINUOUS QUERIES")).join()).toContain("consumption ignored");
});

async function hall(nodes = 1) {
  const at = await backingUp({ nodes });
  const runUntil = (second: number) => at.cluster.run(START_MS + second * 1000 - EPOCH_MS - at.cluster.world.nowMs);
  return {
    ...at,
    runUntil,
    /** Waits until a second, and writes a reading at it. */
    read: async (second: number, value: number, device = "root.hall.m") => {
      await runUntil(second);
      await at.sql(`INSERT INTO ${device}(time, kwh) VALUES (${START_MS + second * 1000}, ${value})`);
    },
    total: async () => Number(await at.rows("SELECT sum(kwh) FROM root.out.m")),
    shown: async () => (await at.rows("SHOW CONTINUOUS QUERIES")).join(),
  };
}

const BODY = "SELECT consumption(kwh) INTO root.out.m(kwh) FROM root.hall.m GROUP BY time(1s)";

it("reports a spike that only a rewrite recognizes, which is no problem for doctor", async () => {
  const { sql, read, runUntil, total, shown, problems } = await hall();
  const earlierProblems = await problems();
  await read(0, 8120);
  await sql(`CREATE CQ q BEGIN ${BODY} END`);
  await read(4, 99_999);
  await read(8, 8128);
  await runUntil(11);
  expect(await total()).toBeCloseTo(8);
  expect(await shown()).toContain("spike: 1");
  expect(await problems()).toEqual(earlierProblems);
});

it("rewrites the windows of a reference meter", async () => {
  const { sql, read, runUntil, total } = await hall();
  await read(-1, 5);
  await read(0, 8120, "root.site.main");
  const select = "SELECT consumption(root.site.main.kwh) + count(kwh) INTO root.out.m(kwh) FROM root.hall.m";
  await sql(`CREATE CQ q BEGIN ${select} GROUP BY time(1s) ALIGN BY DEVICE END`);
  await read(8, 8128, "root.site.main");
  await runUntil(11);
  expect(await total()).toBeCloseTo(8);
});

it("completes a step whose earlier reading the TTL only hides", async () => {
  const { sql, read, runUntil, total, problems } = await hall();
  const earlierProblems = await problems();
  await read(0, 8000);
  await sql("SET TTL TO root.hall 20000", `CREATE CQ q BEGIN ${BODY} END`);
  await read(3, 8003);
  await read(30.5, 8030);
  await runUntil(34);
  expect(await total()).toBeCloseTo(30);
  expect(await problems()).toEqual(earlierProblems);
});

it("says that a step is lost if a meter returns after its readings were removed", async () => {
  const { sql, read, runUntil, total, shown } = await hall();
  await read(0, 8000);
  await sql(`CREATE CQ q BEGIN ${BODY} END`);
  await read(3, 8003);
  await runUntil(20);
  await sql(`DELETE FROM root.hall.m.kwh WHERE time < ${START_MS + 10_000}`);
  await read(30.5, 8030);
  await read(33, 8033);
  await runUntil(36);
  // The window of the first remaining reading is final, so it also lacks its part of the next step.
  expect(await total()).toBeCloseTo(5.4);
  expect(await shown()).toMatch(/results from .* may be wrong/);
});

it("another node completes a repair of 10,000 windows", async () => {
  const { cluster, sql, read, runUntil, total, shown, confirmTime } = await hall(3);
  await read(0, 1_000_000);
  await sql(`CREATE CQ q TIMEOUT POLICY DISCARD BEGIN ${BODY} END`);
  await runUntil(3);
  for (const node of cluster.nodes) node.kill();
  await runUntil(10_470);
  await cluster.form();
  await confirmTime();
  await runUntil(10_499);
  const runner = Number(/ active (\d+) /.exec(await shown())?.[1]);
  await read(10_500, 1_010_500);
  for (let polls = 0; polls < 200 && (await total()) === 0; polls++) await cluster.run(20);
  expect(await total()).toSatisfy((sum: number) => sum > 0 && sum < 9000);
  cluster.nodes.find(({ node }) => node?.cluster.self === runner)?.kill();
  await runUntil(10_540);
  expect(await shown()).not.toContain(` active ${runner} `);
  expect(await total()).toBeCloseTo(10_500);
});

it("SHOW ALERTS has the latest note about a meter for a day, and no SHOW reveals its readings", async () => {
  const { cluster, sql, rows, read, runUntil, shown, confirmTime } = await hall();
  const alerts = async () => (await rows("SHOW ALERTS")).join();
  await sql(
    "CREATE ALERT leak ON root.hall.m WHEN consumption(kwh) > 1e6 OVER 4s EVERY 1s NOTIFY ops",
    `CREATE CQ q BEGIN ${BODY} END`,
  );
  for (let second = 0; second < 20; second++) await read(second, second === 3 ? 0 : 500 + 10 * second);
  expect(await alerts()).toMatch(/ active .*consumption ignored 1 reading \(dip: 1\)/);
  await read(20, 4321);
  await runUntil(30);
  for (const text of [await alerts(), await shown()]) {
    expect(text).toContain("warning: consumption may be too high: root.hall.m.kwh at");
    expect(text).not.toContain("4321");
  }
  // The TTL spares the alert an hour of runs that catch up.
  await sql("DROP CQ q", "SET TTL TO root.hall 20000");
  cluster.node(0).kill();
  await runUntil(86_500);
  await cluster.form();
  await confirmTime();
  await cluster.run(10_000);
  expect(await alerts()).not.toContain("warning");
});

it("keeps its total while a meter is widened, and a spike is deleted and restored", async () => {
  const { sql, read, runUntil, total } = await hall();
  await sql("CREATE TIMESERIES root.hall.m.kwh INT32", `CREATE CQ q BEGIN ${BODY} END`);
  await read(0, 8120);
  await read(4, 99_999);
  await runUntil(7);
  await sql(
    `DELETE FROM root.hall.m.kwh WHERE time > ${START_MS}`,
    "ALTER TIMESERIES root.hall.m.kwh SET DATA TYPE DOUBLE",
  );
  await read(10, 8130.5);
  await runUntil(13);
  expect(await total()).toBeCloseTo(10.5);
  await sql("UNDO DELETION 1");
  await read(20, 8140);
  await runUntil(23);
  expect(await total()).toBeCloseTo(20);
});
