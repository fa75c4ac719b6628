import { describe, expect, it } from "vitest";
import { refusal } from "../../../test/support/backing-up.ts";
import { EPOCH_MS } from "../src/index.ts";
import { SimCluster } from "../src/sim/sim-cluster.ts";
import { SimSender } from "../src/sim/sync/sim-sender.ts";
import { amount, SeededRandom, seeds } from "../src/testing/index.ts";
import { create, running, summing } from "./support/continuous.ts";

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];
const START = EPOCH_MS + 20_000;
/** One poll, and the repairs of a chain. */
const REPAIR_MS = 25_000;
/** No query computes it, so a result that keeps this value was not recomputed. */
const MARK = -1;

type Site = Awaited<ReturnType<typeof running>>;

/** Returns one text for each value in a database, without its name. */
async function pointsIn(at: Site, database: string, range = `time >= ${START}`): Promise<readonly string[]> {
  await at.sql(`INSERT INTO root.${database}.none(time, none) VALUES (1, 1)`);
  const { session } = await at.during(at.cluster.connect());
  const result = await at.during(session.execute(`SELECT ** FROM root.${database} WHERE ${range}`));
  const names = result.columns.map(({ name }) => name.slice(`root.${database}.`.length));
  const text = (value: unknown) => (typeof value === "number" ? Number(value.toFixed(6)) : value);
  return (await at.during(result.toArray())).flatMap(({ time, values }) =>
    values.flatMap((value, i) => (value === null ? [] : `${names[i]} ${Number(time) - START} ${text(value)}`)),
  );
}

const DEVICES = ["root.raw.m.h:a", "root.raw.m.h:a.k:1", "root.raw.m.h:b", "root.raw.m.k:2"];

/** Writes, overwrites, deletes and restores random rows until `endMs`, from the past as well as on time. */
async function changeAtRandom(at: Site, random: SeededRandom, endMs: number): Promise<void> {
  const undoable: string[] = [];
  while (at.nowMs() < endMs) {
    const time = Math.floor(random.between(START - 5000, at.nowMs()) / 250) * 250;
    const device = random.pick(DEVICES);
    const value = () => random.pick([random.below(10), random.below(10), random.below(10), random.below(10), "NaN"]);
    const deletion = random.pick([
      `DELETE FROM ${device}.* WHERE time >= ${time} AND time < ${time + random.pick([1000, 9000])}`,
      `DELETE FROM root.raw.**.v WHERE time >= ${time} AND time < ${time + 5000}`,
      `DELETE FROM ${device}.v WHERE v = ${random.below(10)} AND time >= ${START}`,
    ]);
    if (random.chance(0.12)) undoable.push(...(/UNDO DELETION \d+/.exec(await at.notes(deletion)) ?? []));
    else if (undoable.length > 0 && random.chance(0.04)) await at.sql(undoable.pop() as string);
    else if (random.chance(0.3)) await at.sql(`INSERT INTO ${device}(time, w) VALUES (${time}, ${random.below(3)})`);
    else await at.sql(`INSERT INTO ${device}(time, v, c) VALUES (${time}, ${random.below(10)}, ${value()})`);
    await at.cluster.run(random.between(0, 500));
  }
}

async function withDevices(): Promise<Site> {
  const at = await running();
  // With an earlier point, no deletion is a trim.
  for (const device of DEVICES)
    await at.sql(`INSERT INTO ${device}(time, v, w, c) VALUES (${EPOCH_MS}, 1.5, 1.5, 1.5)`);
  return at;
}

describe("after late rows, overwrites, deletions and UNDO", () => {
  const WINDOWS = "GROUP BY time(4s)";
  const BY_DEVICE = `${WINDOWS} ALIGN BY DEVICE`;
  const QUERIES = [
    ["sum(v)", "::(::)", "", WINDOWS],
    ["count(*)", "::(::)", "", BY_DEVICE],
    ["min(v), max(w)", "::(a, b)", "v > 3", BY_DEVICE],
    ["sum(v)", "::(v)", "", `${WINDOWS} HAVING sum(v) < 9 ALIGN BY DEVICE`],
    ["v * 2", "::(v)", "v > 3", "ALIGN BY DEVICE"],
    ["coalesce(w, v)", "::(v)", "", "ALIGN BY DEVICE"],
    ["sum(v)", "m(v)", "", `${WINDOWS} ALIGN BY TAGS(h)`],
    ["sum(v)", "m(v)", "", `${WINDOWS} ALIGN BY TAGS(k)`],
    ["sum(v)", "m(a, b)", "", `${WINDOWS}, LEVEL = 1`],
    ["w, count(v)", "::(n)", "", `${WINDOWS}, w ALIGN BY DEVICE`],
    ["time_weighted_avg(c)", "::(v)", "", BY_DEVICE],
    ["duration_if(w = 1)", "m(v)", "", `${WINDOWS} ALIGN BY TAGS(h)`],
    ["increase(c)", "::(v)", "", BY_DEVICE],
    ["increase(v)", "::(v)", "w > 0", BY_DEVICE],
    ["consumption(c)", "::(v)", "", BY_DEVICE],
    ["difference(sum(v))", "::(v)", "", BY_DEVICE],
    ["lag(v, 2)", "::(v)", "", "ALIGN BY DEVICE"],
    ["max(v)", "::(v)", "", `${WINDOWS} FILL(previous) ALIGN BY DEVICE`],
  ] as const;

  it.each(seeds(amount(1, 20)))("each target equals one SELECT: seed %i", async (seed) => {
    const at = await withDevices();
    const text = ([items, target, filter, clauses]: (typeof QUERIES)[number], name: string, range = "") => {
      const where = [filter, range].filter((part) => part !== "").join(" AND ");
      return `SELECT ${items} INTO root.${name}.${target} FROM root.raw.m.** ${where && `WHERE ${where}`} ${clauses}`;
    };
    for (const [i, query] of QUERIES.entries())
      expect(await at.notes(create(`q${i}`, text(query, `q${i}`), "RESAMPLE EVERY 8s")), query.join(" ")).not.toContain(
        "fail",
      );
    const end = START + 60_000;
    await changeAtRandom(at, new SeededRandom(seed), end);
    await at.cluster.run(REPAIR_MS);
    const range = `time >= ${START} AND time < ${end}`;
    for (const [i, query] of QUERIES.entries()) {
      await at.sql(text(query, `whole${i}`, `time >= ${EPOCH_MS} AND time < ${end + 8000}`));
      const whole = await pointsIn(at, `whole${i}`, range);
      expect.soft(whole.length, query.join(" ")).toBeGreaterThan(3);
      expect.soft(await pointsIn(at, `q${i}`, range), query.join(" ")).toEqual(whole);
    }
    expect(await at.doctor()).toEqual([]);
  });

  // These results depend on their runs, so the reference is a query that has had the final rows from the start.
  it.each(seeds(amount(1, 20)))("InfluxQL and now() give the results of punctual rows: seed %i", async (seed) => {
    const select = (name: string, item: string, rest: string, from = "raw.autogen.m") =>
      `BEGIN SELECT ${item} INTO out.autogen.${name} FROM ${from} ${rest} END`;
    const createAll = async (at: Site): Promise<void> => {
      await at.sql("CREATE DATABASE root.out");
      await at.runUntil(START - 3000);
      for (const [name, rest] of Object.entries({
        sets: select("every_set", "mean(*)", "GROUP BY time(4s), *"),
        host: select("host", "sum(v)", "WHERE v > 3 GROUP BY time(4s), h"),
        none: `RESAMPLE EVERY 2s ${select("total", "count(v)", "GROUP BY time(8s)")}`,
        top: select("best", "top(v, k, 1)", "GROUP BY time(4s), h"),
        slope: `RESAMPLE FOR 12s ${select("slope", "derivative(mean(v))", "GROUP BY time(4s), h")}`,
        filled: `RESAMPLE FOR 12s ${select("filled", "max(v)", "GROUP BY time(4s), * fill(previous)")}`,
        chained: select("chained", "max(sum)", "GROUP BY time(8s)", "out.autogen.host"),
      }))
        await at.createInfluxql("raw", name, rest);
      const recent = `SELECT count(v) INTO root.out.now.::(n) FROM root.raw.m.** WHERE v < (now() - ${START}) / 6000 GROUP BY time(4s) ALIGN BY DEVICE`;
      await at.sql(create("now", recent, "RESAMPLE FOR 8s"));
    };
    const end = START + 60_000;
    const late = await withDevices();
    await createAll(late);
    await changeAtRandom(late, new SeededRandom(seed), end);
    await late.runUntil(end + REPAIR_MS);
    const punctual = await withDevices();
    for (const point of await pointsIn(late, "raw", `time > ${EPOCH_MS}`)) {
      const [, device, name, time, value] = /(.*)\.(\w+) (\S+) (\S+)/.exec(point) ?? [];
      await punctual.sql(`INSERT INTO root.raw.${device}(time, ${name}) VALUES (${START + Number(time)}, ${value})`);
    }
    await createAll(punctual);
    await punctual.runUntil(end + REPAIR_MS);
    const range = `time >= ${START + 4000} AND time < ${end}`;
    const expected = await pointsIn(punctual, "out", range);
    expect(new Set(expected.map((point) => point.split(".")[0])).size).toBe(8);
    // Overlapping runs are repeated one by one, and the queries take turns, so the last changes may still be waiting.
    for (let wait = 0; wait < 4 && (await pointsIn(late, "out", range)).join() !== expected.join(); wait++)
      await late.cluster.run(REPAIR_MS);
    expect(await pointsIn(late, "out", range)).toEqual(expected);
    expect(await late.doctor()).toEqual([]);
  });
});

describe("a repair recomputes no more than it must", () => {
  it.each([
    ["devices", "SELECT sum(v) INTO root.out.::(v) FROM root.raw.m.* GROUP BY time(1m) ALIGN BY DEVICE"],
    ["series", "SELECT sum(*) INTO root.out.::(::) FROM root.raw.** GROUP BY time(1m)"],
    ["tag sets", "SELECT sum(v) INTO root.out.m(v) FROM root.raw.m.* GROUP BY time(1m) ALIGN BY TAGS(h)"],
    ["InfluxQL's series", "SELECT sum(v) AS v INTO out.autogen.m FROM raw.autogen.m GROUP BY time(1m), *"],
  ])("only the late one of many %s", async (_, select) => {
    const count = Number(process.env["DEVICES"] ?? 50);
    const at = await running({ nodes: 1, changes: {}, flags: {} });
    const { session } = await at.during(at.cluster.connect());
    const writeAll = async (database: string, time: number, value: number) => {
      const columns = [{ name: "v", type: "DOUBLE", values: [value] }] as const;
      for (let first = 0; first < count; first += 1000) {
        const devices = Array.from(
          { length: Math.min(1000, count - first) },
          (_, i) => `root.${database}.m.h:${first + i}`,
        );
        const rows = devices.map((device) => ({ device, times: [time], columns }));
        await at.during(session.insert(rows));
      }
    };
    await writeAll("raw", START, 1.5);
    await at.sql("CREATE DATABASE root.out");
    if (select.includes("autogen")) await at.createInfluxql("raw", "q", `BEGIN ${select} END`);
    else await at.sql(create("q", select));
    await at.runUntil(EPOCH_MS + MINUTE + 15_000);
    expect(await at.rows("SELECT sum(v) FROM root.out.m.* GROUP BY LEVEL = 1")).toEqual([String(1.5 * count)]);
    await writeAll("out", EPOCH_MS, MARK);
    await at.sql(`INSERT INTO root.raw.m.h:7(time, v) VALUES (${START + 1}, 2)`);
    await at.cluster.run(REPAIR_MS);
    expect(await at.rows(`SELECT v FROM root.out.m.* WHERE v != ${MARK} ALIGN BY DEVICE`)).toEqual([
      `${EPOCH_MS} root.out.m.h:7 3.5`,
    ]);
  });

  it("nothing for punctual rows, except for meters", async () => {
    const at = await running({ nodes: 3 });
    const items = ["sum(v)", "increase(v)", "time_weighted_avg(v)", "difference(max(v))", "consumption(v)"];
    await at.sql(`INSERT INTO root.raw.d(time, v) VALUES (${EPOCH_MS - 1000}, 1000.5)`, "CREATE DATABASE root.influx");
    for (const [i, item] of items.entries())
      await at.sql(create(`q${i}`, `SELECT ${item} INTO root.q${i}.d(v) FROM root.raw.d GROUP BY time(30s)`));
    await at.createInfluxql(
      "raw",
      "q",
      "BEGIN SELECT sum(v) AS v INTO influx.autogen.d FROM raw.autogen.d GROUP BY time(30s) END",
    );
    const names = [...items.map((_, i) => `q${i}`), "influx"];
    for (let second = 15; second < 115; second++) {
      await at.runUntil(EPOCH_MS + second * 1000 + 700);
      await at.sql(`INSERT INTO root.raw.d(time, v) VALUES (${at.nowMs()}, ${1000 + second})`);
      for (const name of second === 60 || second === 90 ? names : [])
        await at.sql(`INSERT INTO root.${name}.d(time, v) VALUES (${EPOCH_MS + (second - 30) * 1000}, ${MARK})`);
    }
    const marks: number[] = [];
    for (const name of names) marks.push((await at.values(name)).filter((value) => value === MARK).length);
    expect(marks).toEqual([2, 2, 2, 2, 0, 2]);
  });
});

describe("results outlive their rows", () => {
  async function trimmed(item: string, clauses = "") {
    const at = await running();
    const rows = Array.from({ length: 60 }, (_, i) => `(${EPOCH_MS + 500 + i * 2000}, ${100 + i})`);
    await at.sql(`INSERT INTO root.raw.d(time, v) VALUES ${rows.slice(0, 20).concat(rows.slice(30)).join()}`);
    await at.sql(create("q", `SELECT ${item} INTO root.q.d(v) FROM root.raw.d GROUP BY time(10s) ${clauses}`));
    await at.runUntil(EPOCH_MS + 115_000);
    const results = () => at.rows(`SELECT round(v * 1000) FROM root.q.d WHERE time < ${EPOCH_MS + 110_000}`);
    return { ...at, results, before: await results() };
  }

  it.each([
    "DELETE FROM root.raw.d.v WHERE time < END",
    `DELETE FROM root.raw.** WHERE time >= ${EPOCH_MS} AND time < END`,
    "DELETE FROM root.raw.d.*",
    "DELETE TIMESERIES root.raw.d.v",
    "DROP DATABASE root.raw",
  ])("after %s, a late row replaces no result, and is reported for a week", async (statement) => {
    const at = await trimmed("sum(v)");
    await at.sql(statement.replace("END", String(EPOCH_MS + 35_000)));
    await at.cluster.run(REPAIR_MS);
    expect(await at.doctor()).not.toContainEqual(expect.stringContaining("unrepaired"));
    await at.sql(`INSERT INTO root.raw.d(time, v) VALUES (${EPOCH_MS + 31_000}, 7)`);
    await at.cluster.run(REPAIR_MS);
    expect(await at.results()).toEqual(at.before);
    const range = /results from \S+00:00:30\S+ to \S+00:00:40\S+ may be wrong/;
    expect((await at.show())[0]?.["last error"]).toMatch(range);
    expect(await at.doctor()).toContainEqual(expect.stringMatching(range));
    // A restart repeats the repairs of the last minute.
    await at.cluster.run(MINUTE);
    await at.switchOff(7 * DAY);
    expect(await at.doctor()).not.toContainEqual(expect.stringContaining("unrepaired"));
  });

  it.each([
    ["increase(v)", ""],
    ["consumption(v)", ""],
    ["time_weighted_avg(v)", ""],
    ["difference(max(v))", ""],
    ["moving_average(max(v), 2)", ""],
    ["max(v)", "FILL(previous)"],
  ])("%s %s keeps the results that need a removed point, also in a REFRESH", async (item, clauses) => {
    const at = await trimmed(item, clauses);
    await at.sql(`DELETE FROM root.raw.d.v WHERE time < ${EPOCH_MS + 40_000}`);
    await at.sql(`INSERT INTO root.q.d(time, v) VALUES (${EPOCH_MS + 90_000}, ${MARK})`);
    await at.sql(`REFRESH CQ q FROM ${EPOCH_MS} TO now()`);
    await at.cluster.run(5000);
    expect(await at.results()).toEqual(at.before);
  });

  it("a new query keeps an imported result whose rows had begun to expire before it was created", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS - 14_000, 14);
    await at.sql(`INSERT INTO root.q.d(time, v) VALUES (${EPOCH_MS - 20_000}, 10.5)`, "SET TTL TO root.raw 15s");
    await at.sql(summing("q", "raw", "10s", "RESAMPLE FOR 1m"), `REFRESH CQ q FROM ${EPOCH_MS - MINUTE} TO now()`);
    await at.cluster.run(REPAIR_MS);
    await at.sql(`REFRESH CQ q FROM ${EPOCH_MS - MINUTE} TO now()`);
    await at.cluster.run(5000);
    expect(await at.values("q")).toEqual([10.5, 10]);
    expect(await at.doctor()).toEqual([]);
  });

  it("a deletion in the middle removes results, says so, and its UNDO restores them", async () => {
    const at = await trimmed("sum(v)");
    const notes = await at.notes(
      `DELETE FROM root.raw.d.v WHERE time >= ${EPOCH_MS + 20_000} AND time < ${EPOCH_MS + 30_000}`,
    );
    expect(notes).toMatch(/continuous queries read these series \(q\).*recompute/);
    await at.cluster.run(REPAIR_MS);
    expect(await at.results()).toEqual(at.before.filter((row) => !row.startsWith(`${EPOCH_MS + 20_000}`)));
    expect(await at.rows("SHOW DELETIONS")).toHaveLength(1);
    expect(await at.notes("UNDO DELETION 1")).toContain("continuous queries recompute");
    await at.cluster.run(REPAIR_MS);
    expect(await at.results()).toEqual(at.before);
  });

  it("a result that another query may have written is reported instead of removed", async () => {
    const at = await trimmed("sum(v)");
    await at.sql(create("other", "SELECT max(v) INTO root.q.d(v) FROM root.other.d GROUP BY time(1h)"));
    await at.sql(`DELETE FROM root.raw.d.v WHERE time >= ${EPOCH_MS + 20_000} AND time < ${EPOCH_MS + 30_000}`);
    await at.cluster.run(REPAIR_MS);
    expect(await at.results()).toEqual(at.before);
    expect(await at.doctor()).toContainEqual(expect.stringMatching(/query q .*another continuous query/));
  });

  it("the owner needs no privilege to read or delete the results", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS, 30);
    await at.sql(
      "CREATE DATABASE root.q",
      "CREATE USER u 'password'",
      "GRANT USER u PRIVILEGES CREATE_CONTINUOUS_QUERY ON root",
      "GRANT USER u PRIVILEGES READ_TIMESERIES ON root.raw.d.v",
      "GRANT USER u PRIVILEGES INSERT_TIMESERIES ON root.q",
    );
    const own = await at.connect(at.cluster, { user: "u", password: "password" });
    await own.sql(create("q", "SELECT increase(v) + sum(v) INTO root.q.d(v) FROM root.raw.d GROUP BY time(10s)"));
    await at.runUntil(EPOCH_MS + 35_000);
    await at.sql(`DELETE FROM root.raw.d.v WHERE time >= ${EPOCH_MS + 10_000} AND time < ${EPOCH_MS + 21_000}`);
    await at.cluster.run(REPAIR_MS);
    expect(await at.values("q")).toEqual([10, 9]);
  });
});

describe("REFRESH and ALTER", () => {
  it("WITHOUT REPAIR only reports, and a REFRESH then repairs, also before the first run", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS - 20_000, 50);
    await at.sql(summing("q", "raw", "10s"), "ALTER CQ q WITHOUT REPAIR");
    await at.runUntil(EPOCH_MS + 35_000);
    await at.fill("root.raw.d", EPOCH_MS + 10_500, 1);
    await at.cluster.run(REPAIR_MS);
    expect(await at.values("q")).toEqual([10, 10, 10]);
    expect(await at.doctor()).toEqual([expect.stringMatching(/unrepaired: .*00:00:10.*WITHOUT REPAIR/)]);
    expect(await at.notes("SHOW CQS")).toBe("WITHOUT REPAIR is set for q");
    await at.sql("ALTER CQ q WITH REPAIR", `REFRESH CQ q FROM ${EPOCH_MS - 5000} TO now() + 1d`);
    await at.fill("root.raw.d", EPOCH_MS + 20_500, 2);
    await at.cluster.run(REPAIR_MS);
    expect(await at.values("q")).toEqual([10, 10, 11, 12]);
    expect([await at.doctor(), await at.notes("SHOW CQS")]).toEqual([[], ""]);
  });

  it("refuse what they cannot do", async () => {
    const at = await running();
    await at.sql(
      summing("q", "raw", "1h"),
      create("limited", "SELECT v INTO root.l.d(v) FROM root.raw.d LIMIT 1", "RESAMPLE EVERY 1h"),
      "CREATE USER u 'password'",
    );
    const other = await at.connect(at.cluster, { user: "u", password: "password" });
    expect(await refusal(at.sql("REFRESH CQ q FROM 2 TO 2"))).toMatch(/^SQL_SEMANTIC: .*empty/);
    expect(await refusal(at.sql("REFRESH CQ limited FROM 1 TO 2"))).toMatch(/^SQL_SEMANTIC: .*has LIMIT/);
    for (const sql of ["REFRESH CQ NAME FROM 1 TO 2", "ALTER CQ NAME WITHOUT REPAIR"]) {
      expect(await refusal(at.sql(sql.replace("NAME", "none")))).toMatch(/^CONTINUOUS_QUERY_NOT_FOUND/);
      expect(await refusal(other.sql(sql.replace("NAME", "q")))).toMatch(/^NO_PERMISSION/);
    }
  });
});

describe("after an outage", () => {
  it("a backlog through sync is counted whole, also a meter's", async () => {
    const centre = await running({ nodes: 1, flags: { is_sync_enable: "true", sync_server_port: "5555" } });
    const { world } = centre.cluster;
    const edge = new SimCluster({ seed: 1, world, machineName: "edge", nodes: 1, flags: { default_replica_num: "1" } });
    await edge.form();
    const site = await centre.connect(edge);
    const settings = {
      addresses: [{ host: centre.cluster.node(0).name, port: 5555 }],
      credentials: () => undefined,
      targetPath: "root",
      storageGroups: [],
      sendsDeletions: true,
      maxBytesPerSecond: 0,
      maxFailures: 5,
      periodMs: 2000,
      fromStart: true,
    };
    const sender = new SimSender(
      edge.node(0),
      () => settings,
      () => undefined,
    );
    await centre.sql(
      create("points", "SELECT count(kwh) INTO root.points.::(v) FROM root.hall.* GROUP BY time(10s) ALIGN BY DEVICE"),
      create(
        "energy",
        "SELECT consumption(kwh) INTO root.energy.::(v) FROM root.hall.* GROUP BY time(10s) ALIGN BY DEVICE",
      ),
    );
    for (let reading = 0; reading < 109; reading++) {
      await centre.runUntil(START + reading * 1000);
      await site.sql(
        `INSERT INTO root.hall.d(time, kwh) VALUES (${centre.nowMs()}, ${(8000 + (16 * reading) / 108).toFixed(4)})`,
      );
      if (reading === 0) sender.start();
      if (reading === 30) sender.kill();
    }
    await centre.cluster.run(MINUTE);
    const totals = async () =>
      (await centre.rows("SELECT sum(v) FROM root.points.d, root.energy.d"))[0]?.split(" ").map(Number);
    expect((await totals())?.[0]).toBeLessThan(40);
    sender.start();
    await centre.cluster.run(MINUTE);
    expect(await totals()).toEqual([109, expect.closeTo(16, 6)]);
    expect(await centre.doctor()).toEqual([]);
  });

  it.each(["sum(v)", "count(v)", "increase(n)"])(
    "a confirmation of the clocks after 100 days loses no new row: %s",
    async (item) => {
      const at = await running({ nodes: 1, flags: { expiry_interval_ms: "1000" }, changes: { undoHours: 0 } });
      await at.sql(`INSERT INTO root.raw.d(time, v, n) VALUES (${EPOCH_MS}, 0, 0)`, "SET TTL TO root.raw 30s");
      await at.sql(
        create(
          "q",
          `SELECT ${item} INTO root.q.d(v) FROM root.raw.d GROUP BY time(${item === "sum(v)" ? "1s" : "1m"})`,
        ),
      );
      await at.cluster.run(15_000);
      at.cluster.node(0).kill();
      await at.cluster.run(100 * DAY);
      await at.cluster.form();
      const back = Math.ceil(at.nowMs() / MINUTE) * MINUTE;
      for (let row = 1; row <= 40; row++) {
        await at.runUntil(back + row * 3000);
        await at.sql(`INSERT INTO root.raw.d(time, v, n) VALUES (${at.nowMs()}, 1, ${row})`, "FLUSH");
      }
      await at.confirmTime();
      await at.cluster.run(3 * MINUTE);
      expect(await at.rows(`SELECT sum(v) FROM root.q.d WHERE time >= ${back}`)).toEqual(["40"]);
      expect(await at.show()).toMatchObject([{ state: "active", skipped: 0n }]);
    },
  );

  it("the present comes first, and a downstream query waits for the missed runs", async () => {
    const at = await running();
    await at.fill("root.raw.d", EPOCH_MS + 10_000, 3, HOUR);
    await at.sql(summing("q", "raw", "1s"), summing("hours", "q", "1h"), "ALTER CQ hours WITHOUT REPAIR");
    await at.fill("root.raw.d", EPOCH_MS + 30 * DAY, 60);
    await at.switchOff(30 * DAY);
    expect(await at.values("hours")).toEqual([1, 1, 1]);
    expect((await at.values("q")).length).toBeGreaterThan(6);
    expect(await at.show()).toMatchObject([{ state: "active" }, { state: "active" }]);
  });
});
