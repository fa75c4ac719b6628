import { basename } from "node:path";
import { assert } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { EPOCH_MS, SimCluster } from "../src/index.ts";
import { create, running, summing } from "./support/continuous.ts";

const [HOUR, DAY] = [3_600_000, 86_400_000];
const REPAIR_MS = 25_000;
/** No query computes it, so a result that keeps this value was not recomputed. */
const MARK = -1;

describe("deleting raw rows by the month changes no result", () => {
  const day = (number: number) => EPOCH_MS + number * DAY;
  const month = (number: number) => `time >= ${day(30 * number)} AND time < ${day(30 * number + 30)}`;

  it.each([
    ["out of order", [month(1), month(0)], day(0)],
    ["if a month's first row stays", [month(0).replace(">=", ">"), month(1)], day(0)],
    ["if a month's last day stays", [`time >= ${day(0)} AND time <= ${day(29)}`, month(1)], day(0)],
    ["after a row from a clock that was not set", [month(0), month(1)], 1],
    ["or by the day, after such a row", [0, 1].map((first) => `time >= ${day(first)} AND time < ${day(first + 1)}`), 1],
  ])("%s", async (_, conditions, firstTime) => {
    const at = await running();
    await at.fill("root.raw.d", firstTime, 1);
    await at.fill("root.raw.d", day(0), 2 * 61, 12 * HOUR);
    await at.sql(summing("q", "raw", "1d"));
    await at.switchOff(61 * DAY);
    const before = await at.values("q");
    expect(before).toEqual(Array.from({ length: 61 }, () => 2));
    for (const condition of conditions) {
      await at.sql(`DELETE FROM root.raw.d.v WHERE ${condition}`);
      await at.cluster.run(REPAIR_MS);
      expect(await at.values("q")).toEqual(before);
    }
  });
});

describe("an old range of less than a month that is deleted", () => {
  const day = (number: number) => EPOCH_MS + number * DAY;
  const days = (from: number, to: number) => `time >= ${day(from)} AND time < ${day(to)}`;
  const ALL = Array.from({ length: 35 }, () => 4);

  async function resultsAfter(conditions: readonly string[]): Promise<readonly number[]> {
    const at = await running();
    await at.fill("root.raw.d", day(0), 4 * 35, 6 * HOUR);
    await at.sql(summing("q", "raw", "1d"));
    await at.switchOff(35 * DAY);
    for (const condition of conditions) {
      await at.sql(`DELETE FROM root.raw.d.v WHERE ${condition}`);
      await at.cluster.run(12_000);
    }
    return await at.values("q");
  }

  it("keeps its results if the older rows were deleted before", async () => {
    expect(await resultsAfter([days(0, 1), days(1, 2), days(2, 9), days(9, 16)])).toEqual(ALL);
  });

  it.each([
    ["one reading", `time = ${day(3)}`, ALL.with(3, 3)],
    ["a day and a half", days(3, 4.5), ALL.toSpliced(3, 2, 2)],
    ["a faulty day", days(3, 4), ALL.slice(1)],
    ["a faulty week", days(7, 14), ALL.slice(7)],
  ])("corrects its results otherwise: %s", async (_, condition, expected) => {
    expect(await resultsAfter([condition])).toEqual(expected);
  });
});

describe("REFRESH keeps imported results whose rows the cluster never had", () => {
  it.each([
    ["sum(v)", "::(v)", ""],
    ["count(v)", "::(v)", ""],
    ["count(v)", "::(v)", "ALIGN BY DEVICE"],
    ["sum(v)", "d(v)", "ALIGN BY TAGS(host)"],
  ])("%s INTO %s %s", async (item, target, clauses) => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS - 25_000, 25);
    const imported = [-50_000, -40_000, -30_000, -20_000].map((offsetMs) => `(${EPOCH_MS + offsetMs}, 77)`);
    await at.sql(`INSERT INTO root.q.d(time, v) VALUES ${imported.join()}`);
    await at.sql(create("q", `SELECT ${item} INTO root.q.${target} FROM root.raw.* GROUP BY time(10s) ${clauses}`));
    await at.runUntil(EPOCH_MS + 12_000);
    await at.sql(`REFRESH CQ q FROM ${EPOCH_MS - 50_000} TO ${EPOCH_MS}`);
    await at.cluster.run(5000);
    expect((await at.values("q")).slice(0, 5)).toEqual([77, 77, 77, 10, 10]);
    expect((await at.show())[0]?.["last error"]).toMatch(/59:10\S+ to \S+59:30\S+ may be wrong: .*imported/);
  });

  it("but removes the query's own results of deleted rows", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS, 30);
    await at.sql(summing("q", "raw", "10s"), "ALTER CQ q WITHOUT REPAIR");
    await at.runUntil(EPOCH_MS + 35_000);
    await at.sql(`DELETE FROM root.raw.d.v WHERE time >= ${EPOCH_MS + 10_000} AND time < ${EPOCH_MS + 21_000}`);
    await at.sql(`REFRESH CQ q FROM ${EPOCH_MS} TO now()`);
    await at.cluster.run(5000);
    expect(await at.values("q")).toEqual([10, 9]);
  });
});

it.each(["sum(v)", "consumption(v) + 10"])(
  "after a restore, old results that differ from their rows are reported, and stay: %s",
  async (item) => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS - 10_000, 50);
    await at.fill("root.raw.d", EPOCH_MS + 50_000, 20);
    await at.sql(create("q", `SELECT ${item} INTO root.q.d(v) FROM root.raw.d GROUP BY time(10s)`));
    await at.runUntil(EPOCH_MS + 75_000);
    await at.sql(`DELETE FROM root.raw.d.v WHERE time < ${EPOCH_MS + 5000}`, "FLUSH");
    await at.sql(
      `INSERT INTO root.q.d(time, v) VALUES (${EPOCH_MS + 20_000}, ${MARK}), (${EPOCH_MS + 40_000}, ${MARK})`,
    );
    await at.cluster.run(80_000);
    const results = `SELECT v FROM root.q.d WHERE time < ${EPOCH_MS + 60_000}`;
    const before = await at.rows(results);
    await at.backUp();
    const restored = await at.restored(1);
    await restored.run(REPAIR_MS);
    expect(await (await at.connect(restored)).rows(results)).toEqual(before);
    const texts = (await at.problems(restored)).map(({ text }) => text);
    expect(texts).toContainEqual(
      expect.stringMatching(/from \S+00:00:20\S+ to \S+00:00:40\S+ may be wrong: .*restore/),
    );
  },
);

it("a silent meter does not make each new reading recompute the results since its last one", async () => {
  const at = await running();
  const readings = (from: number, to: number) =>
    Array.from({ length: to - from }, (_, i) => `(${EPOCH_MS + (from + i) * 1000}, ${1000 + from + i})`).join();
  await at.sql(`INSERT INTO root.raw.d(time, silent) VALUES ${readings(0, 15)}`);
  await at.sql(`INSERT INTO root.raw.d(time, v) VALUES ${readings(0, 95)}`);
  await at.sql(create("q", "SELECT consumption(*) INTO root.q.::(::) FROM root.raw.d GROUP BY time(10s)"));
  await at.runUntil(EPOCH_MS + 105_000);
  await at.sql(`INSERT INTO root.q.d(time, v) VALUES (${EPOCH_MS + 30_000}, ${MARK})`);
  await at.sql(`INSERT INTO root.raw.d(time, v) VALUES ${readings(105, 106)}`);
  await at.cluster.run(REPAIR_MS);
  expect((await at.values("q")).slice(0, 10)).toEqual([10, 10, 10, MARK, 10, 10, 10, 10, 10, 10]);
});

it("a deletion from before a host joined the fleet makes no result of a tag set final", async () => {
  const at = await running();
  await at.fill("root.raw.m.h:a", EPOCH_MS, 40);
  await at.fill("root.raw.m.h:b", EPOCH_MS + 30_000, 10);
  const select = "SELECT sum(v) INTO root.q.d(v) FROM root.raw.m.* GROUP BY time(10s) ALIGN BY TAGS(site)";
  await at.sql("FLUSH", create("q", select));
  await at.runUntil(EPOCH_MS + 45_000);
  await at.sql(`DELETE FROM root.raw.** WHERE time >= ${EPOCH_MS + 15_000} AND time < ${EPOCH_MS + 20_000}`);
  await at.cluster.run(REPAIR_MS);
  expect([await at.values("q"), await at.doctor()]).toEqual([[10, 5, 10, 20], []]);
});

describe.each(["SQL", "InfluxQL"])("a query of tag sets in %s", (language) => {
  const start = async (...statements: readonly string[]) => {
    const at = await running();
    await at.sql("CREATE DATABASE root.q");
    for (const device of ["host:a.site:1", "host:b.site:1", "host:c.site:2"])
      await at.fill(`root.raw.m.${device}`, EPOCH_MS, 15, 2000);
    for (const statement of statements) await at.sql(statement);
    if (language === "SQL")
      await at.sql(
        create("q", "SELECT sum(v) INTO root.q.d(v) FROM root.raw.m.** GROUP BY time(10s) ALIGN BY TAGS(site)"),
      );
    else {
      const select = "SELECT sum(v) AS v INTO q.autogen.d FROM raw.autogen.m GROUP BY time(10s), site";
      await at.createInfluxql("raw", "q", `BEGIN ${select} END`);
    }
    await at.runUntil(EPOCH_MS + 45_000);
    const sums = async (site: number) =>
      (
        await at.rows(`SELECT v FROM root.q.d.site:${site} WHERE time >= ${EPOCH_MS} AND time < ${EPOCH_MS + 30_000}`)
      ).map((row) => Number(row.split(" ")[1]));
    return { ...at, sums };
  };

  it.each([
    ["by a trim", `DELETE FROM root.raw.m.host:a.site:1.v WHERE time < ${EPOCH_MS + 25_000}`],
    ["with their device", "DELETE TIMESERIES root.raw.m.host:a.site:1.v"],
  ])("makes only the windows of one set final if rows are removed %s", async (_, removal) => {
    const at = await start();
    await at.sql(removal);
    await at.fill("root.raw.m.host:c.site:2", EPOCH_MS + 1000, 1);
    await at.cluster.run(REPAIR_MS);
    expect([await at.sums(1), await at.sums(2), await at.doctor()]).toEqual([[10, 10, 10], [6, 5, 5], []]);
    for (const device of ["host:b.site:1", "host:c.site:2"]) await at.fill(`root.raw.m.${device}`, EPOCH_MS + 3000, 1);
    await at.cluster.run(REPAIR_MS);
    expect([await at.sums(1), await at.sums(2)]).toEqual([
      [10, 10, 10],
      [7, 5, 5],
    ]);
    expect(await at.doctor()).toEqual([expect.stringContaining("were not recomputed")]);
  });

  const MOVED = "root.raw.m.host:a.site:1";
  const TRIM = `DELETE FROM ${MOVED}.v WHERE time < ${EPOCH_MS + 25_000}`;
  const DROP = `DELETE TIMESERIES ${MOVED}.v`;

  it.each([
    ["a trim", [TRIM]],
    ["a trim and another tag", [TRIM, `ALTER DEVICE ${MOVED} UPSERT TAGS(site = '3')`]],
    ["its removal", [DROP]],
    ["its return without the tag", [DROP, `INSERT INTO ${MOVED}(time, v) VALUES (now(), 1)`]],
  ])("keeps the results of the set to which a stored tag has moved a device, after %s", async (_, statements) => {
    const at = await start(`ALTER DEVICE ${MOVED} UPSERT TAGS(site = '2')`);
    await at.sql(...statements, "FLUSH");
    await at.switchOff(1000);
    await at.fill("root.raw.m.host:c.site:2", EPOCH_MS + 1000, 1);
    await at.cluster.run(REPAIR_MS);
    expect(await at.sums(2)).toEqual([10, 10, 10]);
  });

  it("writes the windows of a skipped target once it can, also after a restart", async () => {
    const at = await start("CREATE TIMESERIES root.q.d.site:2.v BOOLEAN");
    expect([await at.sums(1), await at.sums(2)]).toEqual([[10, 10, 10], []]);
    await at.cluster.run(REPAIR_MS);
    await at.switchOff(1000);
    await at.sql("DELETE TIMESERIES root.q.d.site:2.v");
    await at.cluster.run(2 * REPAIR_MS);
    expect([await at.sums(1), await at.sums(2)]).toEqual([
      [10, 10, 10],
      [5, 5, 5],
    ]);
    expect(at.cluster.node(0).node?.cluster.metaState.continuousQueries[0]?.progress.unwritten).toBeUndefined();
  });
});

it("writes the windows of a skipped target while another target is still skipped", async () => {
  const at = await running();
  await at.sql("CREATE TIMESERIES root.q.early.v BOOLEAN", "CREATE TIMESERIES root.q.late.v BOOLEAN");
  await at.fill("root.raw.early", EPOCH_MS + 10_000, 1);
  await at.fill("root.raw.late", EPOCH_MS + 3 * HOUR, 2);
  await at.fill("root.raw.always", EPOCH_MS + 10_000, 4 * 60, 60_000);
  await at.sql(create("q", "SELECT sum(v) INTO root.q.::(v) FROM root.raw.* GROUP BY (10s) ALIGN BY DEVICE"));
  await at.switchOff(4 * HOUR);
  await at.cluster.run(REPAIR_MS);
  const sums = (device: string) => at.rows(`SELECT sum(v) FROM root.q.${device}`);
  await at.sql("DELETE TIMESERIES root.q.late.v");
  await at.cluster.run(10 * REPAIR_MS);
  expect(await sums("late")).toEqual(["2"]);
  await at.sql("DELETE TIMESERIES root.q.early.v");
  await at.cluster.run(20 * REPAIR_MS);
  expect([await sums("early"), await sums("always")]).toEqual([["1"], ["240"]]);
  expect(at.cluster.node(0).node?.cluster.metaState.continuousQueries[0]?.progress.unwritten).toBeUndefined();
});

it("keeps the results that differ after a restore while it fills in a skipped target", async () => {
  const at = await running();
  await at.sql("CREATE TIMESERIES root.q.other.v BOOLEAN");
  for (const device of ["d", "other"]) await at.fill(`root.raw.${device}`, EPOCH_MS, 60);
  await at.sql(create("q", "SELECT sum(v) INTO root.q.::(v) FROM root.raw.* GROUP BY (10s) ALIGN BY DEVICE"));
  await at.runUntil(EPOCH_MS + 75_000);
  await at.sql("FLUSH");
  await at.cluster.run(80_000);
  await at.sql(`INSERT INTO root.q.d(time, v) VALUES (${EPOCH_MS + 20_000}, ${MARK})`);
  await at.backUp();
  const restored = await at.restored(1);
  const there = await at.connect(restored);
  await there.sql("DELETE TIMESERIES root.q.other.v");
  await restored.run(4 * REPAIR_MS);
  expect([
    await there.rows("SELECT min(v) FROM root.q.d"),
    await there.rows("SELECT sum(v) FROM root.q.other"),
  ]).toEqual([[`${MARK}`], ["60"]]);
});

describe("while a target is skipped, the other targets keep", () => {
  const SKIP = "CREATE TIMESERIES root.q.other.v BOOLEAN";
  const COUNTING = create("q", "SELECT count(v) INTO root.q.::(v) FROM root.raw.* GROUP BY (10s) ALIGN BY DEVICE");
  const RESULTS = [50, 50, 50, 50, 50, 50];

  async function start(): Promise<Awaited<ReturnType<typeof running>>> {
    const at = await running();
    await at.sql(SKIP, "CREATE DATABASE root.raw");
    for (const device of ["d", "other"]) await at.fill(`root.raw.${device}`, EPOCH_MS, 300, 200);
    await at.sql("FLUSH");
    return at;
  }

  it("the results whose rows were deleted WITHOUT REPAIR", async () => {
    const at = await start();
    await at.sql(COUNTING);
    await at.runUntil(EPOCH_MS + 75_000);
    await at.sql("ALTER CQ q WITHOUT REPAIR");
    await at.sql(`DELETE FROM root.raw.d.v WHERE time >= ${EPOCH_MS + 20_000} AND time < ${EPOCH_MS + 35_000}`);
    await at.cluster.run(3 * REPAIR_MS);
    await at.sql("ALTER CQ q WITH REPAIR");
    await at.cluster.run(4 * REPAIR_MS);
    expect((await at.values("q")).slice(0, RESULTS.length)).toEqual(RESULTS);
  });

  // The repair retries every 30 s while the file is damaged, and may come before the poll that reports the loss.
  it.each([100, 110, 120])("the results of a damaged file whose loss is accepted after %i s", async (seconds) => {
    const at = await start();
    const { disk } = at.cluster.node(0).machine;
    const files = disk.files("/data/groups").filter(({ path }) => path.endsWith(".tsfile"));
    const { path } = files.reduce((largest, one) => (one.sizeBytes > largest.sizeBytes ? one : largest));
    await at.sql(COUNTING);
    await at.runUntil(EPOCH_MS + 75_000);
    disk.flipBit(path, 60);
    await at.switchOff(1000);
    await at.cluster.run(1000 * seconds);
    const losses = at.cluster.node(0).node?.cluster.losses;
    assert(losses !== undefined, "the node is running");
    const loss = { file: basename(path), losesOthers: false };
    const { lossId } = await at.cluster.runFor(losses.accept({ ...loss, lossId: undefined }), REPAIR_MS);
    await at.cluster.runFor(losses.accept({ ...loss, lossId }), REPAIR_MS);
    await at.cluster.run(3 * REPAIR_MS);
    expect(await at.rows("SELECT count(v) FROM root.raw.d")).toEqual(["0"]);
    expect((await at.values("q")).slice(0, RESULTS.length)).toEqual(RESULTS);
  });
});

it.each([6, 7])("notes the windows of a skipped target only from cluster version 7 on: version %i", async (version) => {
  const cluster = new SimCluster({ seed: 1, nodes: 1, flags: { default_replica_num: "1" } });
  cluster.node(0).startsPreviousRelease = version === 6;
  await cluster.form();
  await cluster.run(2000);
  const { session } = await cluster.runFor(cluster.connect(), REPAIR_MS);
  const execute = (sql: string) => cluster.runFor(session.execute(sql), REPAIR_MS);
  const values = async (name: string) => {
    const rows = await cluster.runFor((await execute(`SELECT ${name} FROM root.q.d`)).toArray(), REPAIR_MS);
    return rows.map((row) => row.values.join()).join();
  };
  await execute("CREATE TIMESERIES root.q.raw.s DOUBLE");
  await execute("CREATE TIMESERIES root.q.d.n BOOLEAN");
  await execute(create("q", "SELECT sum(s), max(s) INTO root.q.d(s, n) FROM root.q.raw GROUP BY (1s)"));
  await execute("INSERT INTO root.q.raw(time, s) VALUES (now() + 2s, 7)");
  await cluster.run(REPAIR_MS);
  const state = cluster.node(0).node?.cluster.metaState;
  const isNoted = state?.continuousQueries[0]?.progress.unwritten !== undefined;
  expect([state?.clusterVersion, await values("s"), isNoted]).toEqual([version, "7", version === 7]);
  await execute("DELETE TIMESERIES root.q.d.n");
  await cluster.run(REPAIR_MS);
  expect(await values("*")).toBe(version === 7 ? "7,7" : "7");
});

it("keeps the results of a site whose removed device had its own tag with the same key", async () => {
  const at = await running();
  for (const device of ["host:a.site:x", "host:b"]) await at.fill(`root.site:1.raw.m.${device}`, EPOCH_MS, 15, 2000);
  const select = "SELECT sum(v) INTO root.q.d(v) FROM root.site:1.raw.m.** GROUP BY time(10s) ALIGN BY TAGS(site)";
  await at.sql(create("q", select));
  await at.runUntil(EPOCH_MS + 45_000);
  await at.sql("DELETE TIMESERIES root.site:1.raw.m.host:a.site:x.v");
  await at.fill("root.site:1.raw.m.host:b", EPOCH_MS + 1000, 1);
  await at.cluster.run(REPAIR_MS);
  expect(await at.rows("SELECT sum(v) FROM root.q.d.site:1")).toEqual(["30"]);
});

it.each([1, 2, 3])("a trim just after a repair's read %i of the horizons changes no result", async (read) => {
  const at = await running();
  await at.fill("root.raw.d", EPOCH_MS, 30);
  await at.sql(summing("q", "raw", "10s"));
  await at.runUntil(EPOCH_MS + 45_000);
  const changes = at.cluster.node(0).node?.cluster.changes;
  assert(changes !== undefined, "the node runs");
  const { session } = await at.during(at.cluster.connect());
  const horizons = changes.horizons.bind(changes);
  let reads = 0;
  changes.horizons = async (patterns, how) => {
    const found = await horizons(patterns, how);
    if (++reads === read) await session.execute(`DELETE FROM root.raw.d.v WHERE time < ${EPOCH_MS + 25_000}`);
    return found;
  };
  await at.fill("root.raw.d", EPOCH_MS + 15_000, 10);
  await at.cluster.run(REPAIR_MS);
  expect(await at.rows("SELECT count(v) FROM root.raw.d")).toEqual(["5"]);
  expect(await at.values("q")).toEqual([10, 10, 10]);
});

it.each([
  ["a sum that differs only in its last digit stays", "sum(v)", 0.30000000000000004, 0.3, 0.30000000000000004],
  ["a sum of whole numbers is exact", "sum(v)", 2e15, 2e15 + 1, 2e15 + 1],
  ["a selected value is exact", "max(v)", 0.30000000000000004, 0.3, 0.3],
])("in a repair, %s", async (_, item, before, after, expected) => {
  const at = await running();
  const insert = (value: number) => at.sql(`INSERT INTO root.raw.d(time, v) VALUES (${EPOCH_MS + 5000}, ${value})`);
  await at.sql("CREATE TIMESERIES root.raw.d.v DOUBLE");
  await insert(before);
  await at.sql(create("q", `SELECT ${item} INTO root.q.d(v) FROM root.raw.d GROUP BY time(10s)`));
  await at.runUntil(EPOCH_MS + 15_000);
  await insert(after);
  await at.cluster.run(REPAIR_MS);
  expect(await at.values("q")).toEqual([expected]);
});

it("a restart reports no repaired change whose rows were trimmed soon afterward", async () => {
  const at = await running();
  await at.fill("root.raw.d", EPOCH_MS, 15, 2000);
  await at.sql(summing("q", "raw", "10s"));
  await at.runUntil(EPOCH_MS + 32_000);
  await at.fill("root.raw.d", EPOCH_MS + 1000, 1);
  await at.cluster.run(REPAIR_MS);
  await at.sql(`DELETE FROM root.raw.d.v WHERE time < ${EPOCH_MS + 20_000}`);
  await at.switchOff(1000);
  await at.cluster.run(REPAIR_MS);
  expect([await at.values("q"), await at.doctor()]).toEqual([[6, 5, 5], []]);
});
