/* Results that depend on their run. The reference is a cluster that has had the final rows from the start. */

import { describe, expect, it } from "vitest";
import { EPOCH_MS } from "../src/index.ts";
import { amount, SeededRandom, seeds } from "../src/testing/index.ts";
import { create, running } from "./support/continuous.ts";

type Site = Awaited<ReturnType<typeof running>>;

const INFLUXQL = {
  slope: ["EVERY 5s FOR 20s", "derivative(mean(v))", ""],
  linear: ["FOR 40s", "mean(v)", "fill(linear)"],
  previous: ["FOR 30s", "mean(v)", "fill(previous)"],
  straddling: ["EVERY 15s FOR 15s", "cumulative_sum(mean(v))", ""],
  total: ["EVERY 20s FOR 50s", "cumulative_sum(mean(v))", ""],
} as const;

const SQL = {
  old: ["EVERY 10s FOR 30s", "v", `WHERE v * 1000 < now() - ${EPOCH_MS} - 20000`],
  points: ["EVERY 10s FOR 30s", `v + (now() - ${EPOCH_MS})`, ""],
  frequent: ["EVERY 5s FOR 20s", `sum(v) + (now() - ${EPOCH_MS})`, "GROUP BY time(10s)"],
  filled: ["EVERY 10s FOR 20s", "integral(v)", "GROUP BY time(10s) FILL(previous)"],
  area: ["EVERY 20s FOR 30s", "integral(v)", "GROUP BY time(10s)"],
} as const;

const at = (second: number): number => EPOCH_MS + second * 1000;

async function insert(site: Site, seconds: readonly number[]): Promise<void> {
  for (const second of seconds)
    await site.sql(`INSERT INTO root.raw.m.h:a(time, v) VALUES (${at(second)}, ${second}.5)`);
}

async function remove(site: Site, seconds: readonly number[]): Promise<void> {
  for (const second of seconds) await site.sql(`DELETE FROM root.raw.m.h:a.v WHERE time = ${at(second)}`);
}

async function withQueries(rows: readonly number[], createdAt = 12): Promise<Site> {
  const site = await running();
  await site.sql("CREATE DATABASE root.out");
  // With an earlier point, no deletion is a trim.
  await insert(site, [-500, ...rows]);
  await site.runUntil(at(createdAt));
  for (const [name, [resample, item, fill]] of Object.entries(INFLUXQL)) {
    const select = `SELECT ${item} INTO out.autogen.${name} FROM raw.autogen.m GROUP BY time(10s), h ${fill}`;
    await site.createInfluxql("raw", name, `RESAMPLE ${resample} BEGIN ${select} END`);
  }
  for (const [name, [resample, item, clauses]] of Object.entries(SQL)) {
    const select = `SELECT ${item} INTO root.out.${name}.::(v) FROM root.raw.m.* ${clauses} ALIGN BY DEVICE`;
    await site.sql(create(name, select, `RESAMPLE ${resample}`));
  }
  return site;
}

async function results(site: Site, from: number): Promise<readonly string[]> {
  const { session } = await site.during(site.cluster.connect());
  const select = `SELECT ** FROM root.out WHERE time >= ${at(from)} AND time < ${at(150)}`;
  const result = await site.during(session.execute(select));
  return (await site.during(result.toArray())).flatMap(({ time, values }) =>
    values.flatMap((value, i) =>
      value === null ? [] : `${result.columns[i]?.name} ${Number(time) - EPOCH_MS} ${value}`,
    ),
  );
}

async function expectPunctual(site: Site, rows: readonly number[], from = 0): Promise<void> {
  await site.cluster.run(150_000);
  const punctual = await withQueries(rows);
  await punctual.runUntil(at(230));
  const expected = await results(punctual, from);
  expect(expected.length).toBeGreaterThan(5);
  expect(await results(site, from)).toEqual(expected);
  expect(await site.doctor()).not.toContainEqual(expect.stringContaining("unrepaired"));
}

describe("overlapping runs give the results of punctual rows", () => {
  it.each([
    ["a late row", [33, 43, 77, 83, 93, 103], [57], []],
    ["a deletion in a window that had not ended at a run", [33, 43, 57, 77, 93, 103], [], [57]],
    ["the deletion of a row that earlier windows were filled toward", [33, 63], [], [63]],
  ] as const)("after %s", async (_, rows, late: readonly number[], deleted: readonly number[]) => {
    const site = await withQueries(rows);
    await site.runUntil(at(180));
    await insert(site, late);
    await remove(site, deleted);
    await expectPunctual(
      site,
      [...rows, ...late].filter((second) => !deleted.includes(second)),
    );
  });

  it("after an outage that begins with a run without results", async () => {
    const site = await withQueries([35, 125, 135]);
    await site.runUntil(at(38));
    await site.switchOff(100_000);
    await expectPunctual(site, [35, 125, 135]);
  });

  it("after a REFRESH of the time before the queries were created", async () => {
    const rows = [63, 68, 75, 103, 118, 135];
    const site = await withQueries(rows, 172);
    for (const name of [...Object.keys(SQL), ...Object.keys(INFLUXQL).map((one) => `\`raw.${one}\``)])
      await site.sql(`REFRESH CQ ${name} FROM ${at(70)} TO now()`);
    await expectPunctual(site, rows, 70);
    expect(await results(site, 0)).toEqual(await results(site, 70));
  });

  it.each(seeds(amount(1, 10)))("after random changes and outages: seed %i", async (seed) => {
    const random = new SeededRandom(seed);
    const second = (): number => 20 + random.below(120);
    const rows = new Set(Array.from({ length: 8 }, second));
    const site = await withQueries([...rows]);
    while (site.nowMs() < at(200)) {
      const changed = random.chance(0.4) ? random.pick([...rows]) : second();
      await site.cluster.run(random.between(0, 40_000));
      if (rows.delete(changed)) await remove(site, [changed]);
      else {
        rows.add(changed);
        await insert(site, [changed]);
      }
      if (random.chance(0.2)) await site.switchOff(random.between(1000, 60_000));
    }
    await site.cluster.run(150_000);
    await expectPunctual(site, [...rows]);
  });
});

it("a repair removes no result that it would write again", async () => {
  const site = await withQueries([33, 63, 93]);
  await site.runUntil(at(180));
  const times = () => site.rows("SELECT mean * 0 FROM root.out.linear.h:a");
  const before = await times();
  await insert(site, [95]);
  expect(before).toHaveLength(7);
  while (site.nowMs() < at(205)) {
    expect(await times()).toEqual(before);
    await site.cluster.run(10);
  }
  expect(await site.rows(`SELECT mean FROM root.out.linear.h:a WHERE time = ${at(90)}`)).toEqual([`${at(90)} 94.5`]);
});

it("a REFRESH from 1970 ends soon, and keeps an imported result whose run lacks rows", async () => {
  const site = await running();
  const imported = [-90, -50].map((second) => `(${at(second)}, 777.5)`).join();
  await site.sql(`INSERT INTO root.out.slope.h:a(time, derivative) VALUES ${imported}`);
  await insert(site, [-92, -85, -75, -65, -55, -45]);
  const select = "SELECT derivative(mean(v)) INTO out.autogen.slope FROM raw.autogen.m GROUP BY time(10s), h";
  await site.createInfluxql("raw", "slope", `RESAMPLE FOR 30s BEGIN ${select} END`);
  await site.sql(
    create("q", "SELECT integral(v) INTO root.q.d(v) FROM root.raw.m.h:a GROUP BY time(10s) FILL(previous)"),
  );
  await site.sql("REFRESH CQ `raw.slope` FROM 1 TO now()", "REFRESH CQ q FROM 1 TO now()");
  await site.cluster.run(30_000);
  expect(await site.notes("SHOW CQS")).not.toContain("REFRESH");
  expect(await site.rows(`SELECT count(v) FROM root.q.d WHERE time < ${EPOCH_MS}`)).toEqual(["6"]);
  expect(await site.rows("SELECT derivative FROM root.out.slope.h:a")).toEqual([
    `${at(-90)} 777.5`,
    ...[-80, -70, -60, -50].map((second) => `${at(second)} 10`),
  ]);
});

describe("with a result in every window", () => {
  async function withQuery(resample: string, item: string, createdAt: number) {
    const site = await running();
    await site.fill("root.raw.m", at(-60), 400);
    await site.sql("CREATE DATABASE root.out");
    await site.runUntil(at(createdAt));
    const select = `SELECT ${item} AS v INTO out.autogen.m FROM raw.autogen.m GROUP BY time(10s)`;
    await site.createInfluxql("raw", "q", `RESAMPLE ${resample} BEGIN ${select} END`);
    const between = (from: number, to: number) =>
      site.rows(`SELECT v FROM root.out.m WHERE time >= ${at(from)} AND time < ${at(to)}`);
    return { ...site, between };
  }

  it("restarts remove no result of a query WITHOUT REPAIR", async () => {
    const site = await withQuery("FOR 60s", "derivative(mean(v))", 12);
    await site.runUntil(at(92));
    const before = await site.between(0, 90);
    await site.sql(
      "ALTER CQ `raw.q` WITHOUT REPAIR",
      `DELETE FROM root.raw.m.v WHERE time >= ${at(40)} AND time < ${at(60)}`,
    );
    for (const forMs of [3000, 80_000, 3000]) await site.switchOff(forMs);
    await site.cluster.run(30_000);
    expect(before).toHaveLength(9);
    expect(await site.between(0, 90)).toEqual(before);
  });

  it("a REFRESH goes on after a first run without windows", async () => {
    const site = await withQuery("EVERY 15s FOR 15s", "cumulative_sum(mean(v))", 27);
    await site.runUntil(at(95));
    const before = await site.between(50, 60);
    await site.sql(`DELETE FROM root.out.m.v WHERE time = ${at(50)}`, `REFRESH CQ \`raw.q\` FROM ${at(-30)} TO now()`);
    await site.cluster.run(30_000);
    expect(before).toHaveLength(1);
    expect(await site.between(50, 60)).toEqual(before);
  });

  it("a late row removes no backfilled result", async () => {
    const site = await withQuery("FOR 30s", "moving_average(mean(v), 3)", 22);
    await site.runUntil(at(25));
    await site.sql(`REFRESH CQ \`raw.q\` FROM ${at(-30)} TO now()`);
    await site.runUntil(at(95));
    await site.fill("root.raw.m", at(21.5), 1);
    await site.cluster.run(30_000);
    expect(await site.between(-10, 50)).toHaveLength(6);
  });
});

it("a REFRESH ends although every run has an empty range", async () => {
  const site = await running();
  await insert(site, [-5]);
  // With months of 30 days, the range would have two days.
  const select = "SELECT integral(v) INTO root.out.q(v) FROM root.raw.m.h:a GROUP BY (1d, 7d)";
  await site.sql(create("q", select, "RESAMPLE EVERY 7d RANGE 362d, 12mo"), "REFRESH CQ q FROM 2021-01-01 TO now()");
  await site.cluster.run(30_000);
  expect(await site.notes("SHOW CQS")).not.toContain("REFRESH");
});

it("a skipped target gets the result of the last run of each window", async () => {
  const site = await running();
  for (const device of ["a", "b"]) await site.fill(`root.raw.${device}`, EPOCH_MS, 200);
  await site.sql("CREATE TIMESERIES root.q.b.v BOOLEAN");
  const select = `SELECT count(v) + (now() - ${EPOCH_MS}) INTO root.q.\${2}(v) FROM root.raw.* GROUP BY time(10s) ALIGN BY DEVICE`;
  await site.sql(create("q", select, "RESAMPLE FOR 30s"));
  await site.runUntil(at(85));
  await site.sql("DELETE TIMESERIES root.q.b.v");
  await site.runUntil(at(400));
  const rowsOf = (device: string) => site.rows(`SELECT v FROM root.q.${device} WHERE time < ${at(100)}`);
  expect(await rowsOf("a")).toContain(`${at(20)} 50010`);
  expect(await rowsOf("b")).toEqual(await rowsOf("a"));
  expect(await site.doctor()).toEqual([]);
});
