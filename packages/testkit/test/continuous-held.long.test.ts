import { describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";
import { EPOCH_MS } from "../src/index.ts";

const HOUR = 3_600_000;
const DAY = 24 * HOUR;

async function plant(flags: Record<string, string> = {}) {
  const at = await backingUp({ nodes: 1, flags });
  const { cluster } = at;
  await cluster.run(2000);
  const session = await at.connect(cluster, { zone: "Europe/Berlin" });
  const untilMs = (time: number) => time - EPOCH_MS - cluster.world.nowMs;
  return {
    ...session,
    runUntil: (time: number) => cluster.run(untilMs(time)),
    switchOffUntil: async (time: number) => {
      cluster.node(0).kill();
      await cluster.run(untilMs(time));
      await cluster.form();
      await at.confirmTime();
      await cluster.run(8000);
    },
    /** Writes two machines, whose counters reset, and whose states change rarely and at other times. */
    write: async (start: number, stepMs: number) => {
      for (const machine of [1, 2]) {
        const device = `root.hall.line:a.m${machine}`;
        const counts = Array.from({ length: 60 }, (_, i) => `(${start + i * stepMs * machine}, ${(i * 3) % 20})`);
        const states = Array.from({ length: 9 }, (_, i) => `(${start + i * 7 * stepMs + machine}, 's${i % 2}')`);
        await session.sql(
          `INSERT INTO ${device}(time, kwh) VALUES ${counts.join()}`,
          `INSERT INTO ${device}(time, state) VALUES ${states.join()}`,
        );
      }
    },
    stored: (name: string, range: string) => session.rows(`SELECT ** FROM root.${name} WHERE ${range}`),
  };
}

describe("held values in continuous queries", () => {
  it("give the same points as one SELECT INTO, also after a late point", async () => {
    const at = await plant();
    await at.write(EPOCH_MS - 10_000, 1300);
    const windows = "GROUP BY time(2s)";
    const queries = [
      ["increase(*)", "::(::)", "", windows],
      ["time_weighted_avg(*)", "::(::)", "", `${windows} ALIGN BY DEVICE`],
      ["duration(*, 1s)", "::(::)", "", windows],
      ["rate(kwh), duration_if(state = 's1')", "all(r, d)", "", `${windows} ALIGN BY TAGS(line)`],
      ["time_weighted_avg(kwh)", "all(v)", "", `${windows}, LEVEL = 1`],
      ["avg(kwh)", "::(v)", "locf(state) = 's1'", `${windows} FILL(previous) ALIGN BY DEVICE`],
      ["time_weighted_avg(kwh)", "::(v)", "state = 's1'", `${windows} FILL(previous) ALIGN BY DEVICE`],
      ["difference(increase(kwh))", "::(v)", "hour(time) = 1", `${windows} ALIGN BY DEVICE`],
      ["max(locf(kwh)), first(locf(state)), integral(locf(kwh), 1ms)", "::(m, f, i)", "", `${windows} ALIGN BY DEVICE`],
      ["locf(*)", "::(::)", "", "ALIGN BY DEVICE"],
      ["difference(locf(kwh)), state", "::(v, s)", "", "ALIGN BY DEVICE"],
      ["time_difference(locf(state)), kwh", "::(t, v)", "", "ALIGN BY DEVICE"],
      ["hour(time), increase(kwh)", "all(h, m1, m2)", "", windows],
      ["minute(time), kwh", "::(m, v)", "", "ALIGN BY DEVICE"],
    ] as const;
    const text = ([items, target, filter, clauses]: (typeof queries)[number], name: string, range = "") => {
      const where = [filter, range].filter((part) => part !== "").join(" AND ");
      return `SELECT ${items} INTO root.${name}.${target} FROM root.hall.*.* ${where && `WHERE ${where}`} ${clauses}`;
    };
    for (const [i, query] of queries.entries())
      await at.sql(`CREATE CQ q${i} RESAMPLE EVERY 2s FOR 6s BEGIN ${text(query, `q${i}`)} END`);
    await at.runUntil(EPOCH_MS + 21_000);
    await at.sql(`INSERT INTO root.hall.line:a.m2(time, kwh) VALUES (${EPOCH_MS + 17_900}, 50)`);
    await at.runUntil(EPOCH_MS + 31_000);
    const range = `time >= ${EPOCH_MS + 10_000} AND time < ${EPOCH_MS + 30_000}`;
    for (const [i, query] of queries.entries()) {
      await at.sql(text(query, `whole${i}`, `time >= ${EPOCH_MS - 10_000}`));
      const whole = await at.stored(`whole${i}`, range);
      expect.soft(whole.length, query[0]).toBeGreaterThanOrEqual(10);
      expect.soft(await at.stored(`q${i}`, range), query[0]).toEqual(whole);
    }
  });

  it("test each device and level by itself, and weight the mean of locf", async () => {
    const at = await plant();
    const start = EPOCH_MS + 10_000;
    await at.sql(
      `INSERT INTO root.h.a(time, temp, kw) VALUES (${start}, 100, 1), (${start + 2500}, 20, 2)`,
      `INSERT INTO root.h.b(time, temp, kw) VALUES (${start}, 20, 10), (${start + 2500}, 99, 20)`,
      `INSERT INTO root.w.station(time, wind) VALUES (${start}, 3), (${start + 2500}, 6)`,
    );
    const windows = "GROUP BY time(2s)";
    const queries = [
      ["kw", "::(v)", "WHERE temp > 95", "1 -, - 20"],
      ["kw", "::(v)", "WHERE temp > 50 AND root.w.station.wind > 5", "20"],
      ["temp * kw", "a(v), root.q2.b(v)", "", "100 200, 40 1980"],
      ["sum(kw)", "::(v)", `${windows} HAVING max(temp) > 95`, "1 -, - 20"],
      ["sum(temp * kw)", "all(v)", `WHERE temp > 95 ${windows}, LEVEL = 1`, "100, 1980"],
      ["avg(locf(kw))", "::(v)", windows, "1 10, 1.75 17.5"],
    ];
    for (const [i, [items, target, clauses]] of queries.entries())
      await at.sql(
        `CREATE CQ q${i} RESAMPLE EVERY 2s BEGIN SELECT ${items} INTO root.q${i}.${target} FROM root.h.* ${clauses} END`,
      );
    await at.runUntil(start + 7000);
    for (const [i, [items, , clauses, expected]] of queries.entries()) {
      const rows = await at.stored(`q${i}`, `time < ${start + 4000}`);
      const values = rows.map((row) =>
        row
          .split(" ")
          .slice(1)
          .map((cell) => cell || "-")
          .join(" "),
      );
      expect.soft(values.join(", "), `${items} ${clauses}`).toBe(expected);
    }
  });

  it("keep a result after the point before its window has expired", async () => {
    const at = await plant();
    const rows = Array.from({ length: 60 }, (_, i) => `(${EPOCH_MS + i * 1000}, ${i})`);
    await at.sql(
      `INSERT INTO root.hall.m(time, kwh) VALUES ${rows.join()}`,
      "SET TTL TO root.hall 8500ms",
      "CREATE CQ q RESAMPLE FOR 12s BEGIN SELECT increase(kwh) INTO root.q.m(v) FROM root.hall.m GROUP BY time(2s) END",
    );
    await at.runUntil(EPOCH_MS + 31_000);
    const stored = await at.stored("q", `time >= ${EPOCH_MS + 10_000}`);
    expect(stored.map((row) => row.split(" ")[1])).toEqual(Array(10).fill("2"));
  });

  it("are computed for a fleet whose series are too many to list", async () => {
    const at = await plant({ query_memory_bytes: "1048576" });
    const names = Array.from({ length: 20 }, (_, i) => `c${i}`);
    const row = (offsetMs: number, value: number) => `(${EPOCH_MS + offsetMs}, ${names.map(() => value).join()}, 'on')`;
    for (let device = 0; device < 60; device++)
      await at.sql(
        `INSERT INTO root.hall.m${device}(time, ${names.join()}, state) VALUES ${row(-DAY, 1)}, ${row(25_000, 4)}`,
      );
    for (const name of ["increase", "time_weighted_avg"])
      await at.sql(
        `CREATE CQ ${name} BEGIN SELECT ${name}(*) INTO root.${name}.::(::) FROM root.hall.* GROUP BY time(10s) END`,
      );
    await at.runUntil(EPOCH_MS + 35_000);
    const total = (name: string) =>
      at.rows(`SELECT sum(c7) FROM root.${name}.* WHERE time = ${EPOCH_MS + 20_000} GROUP BY LEVEL = 1`);
    expect(await total("increase")).toEqual(["180"]);
    expect(await total("time_weighted_avg")).toEqual(["150"]);
  });
});

describe("WITH LOCAL TIME", () => {
  it.each([
    ["2026-03-29T06:00+02:00", 7],
    ["2026-10-25T06:00+01:00", 9],
  ])("stores the night shift that ends at %s when it ends, with %i hours", async (date, hours) => {
    const end = Date.parse(date);
    const at = await plant();
    await at.switchOffUntil(end - DAY);
    await at.write(end - 3 * DAY, 2.5 * HOUR);
    const queries = [
      ["", "duration(kwh) / 3600", "time(8h, 6h)"],
      ["RESAMPLE EVERY 1h FOR 2h", "increase(kwh)", "time(8h, -2h)"],
      ["RESAMPLE RANGE 8h, 30m", "difference(increase(kwh))", "time(4h, 150m)"],
      ["", "max(kwh)", "time(2h) FILL(previous)"],
      ["", "rate(kwh)", "time(interval '1 day', 6h)"],
    ] as const;
    const text = ([, item, windows]: readonly string[], name: string, where = "") =>
      `SELECT ${item} INTO root.${name}.m(v) FROM root.hall.line:a.m2 ${where} GROUP BY ${windows}`;
    for (const [i, query] of queries.entries())
      await at.sql(`CREATE CQ q${i} ${query[0]} WITH LOCAL TIME BEGIN ${text(query, `q${i}`)} END`);
    await at.sql(
      `CREATE CQ elapsed RESAMPLE BOUNDARY ${end - (hours + 16) * HOUR} BEGIN ${text(["", "max(kwh)", "time(8h)"], "elapsed")} END`,
    );
    await at.switchOffUntil(end);
    expect((await at.stored("q0", "time > 0")).at(-1)).toBe(`${end - hours * HOUR} ${hours}`);
    await at.switchOffUntil(end + DAY);
    const range = `time >= ${end - DAY} AND time < ${end + 12 * HOUR}`;
    for (const [i, query] of queries.entries()) {
      await at.sql(text(query, `whole${i}`, "WHERE time <= now()"));
      expect.soft(await at.stored(`q${i}`, range), query[2]).toEqual(await at.stored(`whole${i}`, range));
    }
    // Without the clause, windows remain elapsed time.
    expect(await at.stored("elapsed", `time = ${end + (8 - hours) * HOUR}`)).toHaveLength(1);
  });

  it("needs GROUP BY time()", async () => {
    const at = await plant();
    const sql = "CREATE CQ q RESAMPLE EVERY 1h WITH LOCAL TIME BEGIN SELECT v INTO root.q.m(v) FROM root.hall.m END";
    expect(await refusal(at.sql(sql))).toContain("needs windows such as GROUP BY time(8h, 6h)");
  });
});

it("SELECT INTO stores episodes, and takes time and device in the select list", async () => {
  const at = await plant();
  const range = "FROM root.m.* WHERE time >= 0 AND time < 5000";
  await at.sql(
    "INSERT INTO root.m.d(time, s) VALUES (0, 'run'), (1000, 'stop'), (3000, 'run')",
    `SELECT s, __endTime, duration(s) INTO root.b.::(s, e, d) ${range} GROUP BY device, EPISODE(s)`,
    `SELECT time, device, count(s) INTO root.c.::(n) ${range} GROUP BY time(5s), device`,
    "SELECT time, s INTO root.e.d(s) FROM root.m.d",
  );
  expect(await at.rows("SELECT s, e, d FROM root.b.d")).toEqual([
    "0 run 1000 1",
    "1000 stop 3000 2",
    "3000 run 5000 2",
  ]);
  expect(await at.rows("SELECT n FROM root.c.d")).toEqual(["0 3"]);
  expect(await at.rows("SELECT count(s) FROM root.e.d")).toEqual(["3"]);
});
