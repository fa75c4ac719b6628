import { sql } from "@ringtide/client";
import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { amount, SEED } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { beforeAll, describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";

const DAY_MS = 86_400_000;
const MONTHS = "January February March April May June July August September October November December".split(" ");

async function start(precision: Precision) {
  const at = await backingUp({ nodes: 1, flags: { timestamp_precision: precision } });
  const { session } = await at.during(at.cluster.connect({ zone: "Europe/Berlin" }));
  const run = (statement: Parameters<typeof session.execute>[0]) =>
    at.during(session.execute(statement).then((result) => result.toArray()));
  const values = async (statement: Parameters<typeof run>[0]) =>
    (await run(statement)).map((row) => Number(row.values[0]));
  return { at, run, values };
}

/** The ways to write a day, a time of that day, or its month or year. */
function spellingsOf(date: Date): readonly string[] {
  const [yyyy = "", mm = "", dd = ""] = date.toISOString().slice(0, 10).split("-");
  const [yy, m, d, name = ""] = [yyyy.slice(2), String(Number(mm)), String(Number(dd)), MONTHS[date.getUTCMonth()]];
  const short = name.slice(0, 3);
  const orders = [yyyy, yy].flatMap((y) => [
    [y, mm, dd],
    [dd, mm, y],
    [mm, dd, y],
  ]);
  const packed = orders.map((parts) => parts.join(""));
  const others = [yyyy, yy].flatMap((y) => [
    [y, m, d],
    [d, m, y],
    [m, d, y],
    [d, short, y],
    [short, d, y],
    [y, mm],
    [mm, y],
    [m, y],
  ]);
  const days = [...orders, ...others, [dd, mm]].flatMap((parts) =>
    ["-", "/", ".", "_", " ", " - ", "\u2013"].map((separator) => parts.join(separator)),
  );
  const clocks = ["", "", "", " 10:30", "T10:30:00", "-10", "+01", " + 1h"];
  return [
    ...days.flatMap((day) => clocks.map((clock) => day + clock)),
    ...Array.from({ length: 40 }, () => [
      ...packed,
      ...["10", "1030", "103000", "103000000", "-1030", "T1030"].map((clock) => yyyy + mm + dd + clock),
      ...[yyyy, yyyy + mm, mm + yyyy, `${yy}${mm}${dd}103000`, `${name} ${d}, ${yyyy}`, `${d}. ${name} ${yyyy}`],
      ...[1e-3, 1, 1e3, 1e6].map((perMs) => String(BigInt(date.getTime() * perMs))),
    ]).flat(),
  ];
}

/** Each condition, and the side of the date that it must leave. */
const CONDITIONS: readonly (readonly [condition: string, keeps: "earlier" | "later"])[] = [
  ["time > ?", "earlier"],
  ["time>=?", "earlier"],
  ["? < time", "earlier"],
  ["NOT (time < ?)", "earlier"],
  ["time BETWEEN ? AND 2099-01-01", "earlier"],
  ["time NOT BETWEEN 0 AND ?", "earlier"],
  ["time > ? AND v >= 0", "earlier"],
  ["time > to_timestamp(?)", "earlier"],
  ["time > date_trunc('day', ?)", "earlier"],
  ["time > cast(? AS TIMESTAMP)", "earlier"],
  ["time < ?", "later"],
  ["? >= time", "later"],
  ["NOT (time > ?)", "later"],
  ["time BETWEEN 1971-01-01 AND ?", "later"],
];

describe.each(["ms", "us", "ns"] as const)("with timestamps in %s", (precision) => {
  let db: Awaited<ReturnType<typeof start>>;
  const perMs = TICKS_PER_MS[precision];

  beforeAll(async () => {
    db = await start(precision);
    await db.run("INSERT INTO root.p.d(time, v) VALUES (2026-05-01, 1), (2026-05-30, 2)");
  });

  it("deletes no row on the other side of a date, however it is written", async () => {
    const written = fc.integer({ min: Date.UTC(2020, 1) / DAY_MS, max: Date.UTC(2039, 0) / DAY_MS }).chain((day) => {
      const spellings = spellingsOf(new Date(day * DAY_MS));
      return fc.record({
        day: fc.constant(day),
        at: fc.nat(spellings.length - 1).map((at) => spellings[at] as string),
      });
    });
    const quotes = fc.constantFrom("", "", "", "'", '"');
    let accepted = 0;
    const property = fc.asyncProperty(written, quotes, fc.constantFrom(...CONDITIONS), async (date, mark, form) => {
      const [condition, keeps] = form;
      // A year or a month begins before the day, so the earlier row is in the year before.
      const year = new Date(date.day * DAY_MS).getUTCFullYear();
      const later = new Date((date.day + 2) * DAY_MS).toISOString();
      await db.run("DELETE FROM root.a.**");
      await db.run(`INSERT INTO root.a.d(time, v) VALUES (${year - 1}-12-30, 0), (${later}, 1)`);
      const outcome = await refusal(
        db.run(`DELETE FROM root.a.d.v WHERE ${condition.replace("?", mark + date.at + mark)}`),
      );
      if (outcome === "no error") accepted++;
      else expect(outcome).toMatch(/^(?:SQL_|PATH_|TYPE_|TIME_|VALUE_)/);
      expect(await db.values("SELECT v FROM root.a.d")).toContain(keeps === "earlier" ? 0 : 1);
    });
    await fc.assert(property, { seed: SEED, numRuns: Number(process.env["SQL_RUNS"] ?? amount(200, 3000)) });
    expect(accepted).toBeGreaterThan(0);
  });

  it.each([
    ["seconds", 1_780_028_800n, "s"],
    ["milliseconds", 1_780_028_800_000n, "ms"],
    ["microseconds", 1_780_028_800_000_000n, "us"],
    ["nanoseconds", 1_780_028_800_000_000_000n, "ns"],
  ])("accepts a number of %s only if that is the precision", async (name, number, unit) => {
    if (unit === precision) {
      expect(await db.values(`SELECT v FROM root.p.d WHERE time > ${number}`)).toEqual([2]);
      return;
    }
    for (const statement of [
      `SELECT v FROM root.p.d WHERE time > ${number}`,
      `SELECT v FROM root.p.d WHERE time > ${number} - 60`,
      `SELECT v FROM root.p.d WHERE time IN (5, '${number}')`,
      `SELECT count(v) FROM root.p.d GROUP BY ([${number}, now()), 1y)`,
      `SELECT count(v) FROM root.p.d HAVING max_time(v) > ${number}`,
      `DELETE FROM root.p.d WHERE time < ${number}`,
      `INSERT INTO root.p.d(time, v) VALUES (${number}, 3)`,
    ]) {
      const error = await refusal(db.run(statement));
      expect(error, statement).toContain(`looks like ${name} since 1970`);
      expect(error).toContain(`write ${1_780_028_800_000n * perMs} or 2026-05-29T04:26:40Z`);
    }
  });

  const usual = String(1_779_000_000_000n * perMs);
  const starts = ["46384", "30", usual.slice(0, -1), usual.slice(0, -2)];
  const hour = 3_600_000n * perMs;
  const computedFrom = (date: string, sign: string) => [
    `time ${sign} cast('${date}' AS TIMESTAMP)`,
    `time ${sign} date_trunc('day', cast('${date}' AS TIMESTAMP))`,
    `time ${sign} ${date} + ${hour}`,
    `time ${sign} ${hour} + ${date} AND v > 0`,
    `NOT ${date} - 24 * ${hour} ${sign} time`,
    `time - ${date} ${sign} ${hour}`,
    `time + ${hour} ${sign} ${date}`,
    `date_trunc('day', time) ${sign} ${date}`,
    `to_timestamp(time) ${sign} '${date}'`,
  ];
  const ends = precision === "ns" ? ["2206-05-15"] : [`${usual}0`, "2206-05-15", "'3026-05-15 10:00'"];

  it.each([
    ...[...starts, ...(precision === "ns" ? [] : ["0026-12-28", "'0226-12-28'", "1026-01-01"])].flatMap((start) => [
      `time > ${start}`,
      `${start} <= time AND time < now() + 1000d`,
      `NOT time < ${start}`,
      `time BETWEEN ${start} AND 2026-05-15`,
      `time > ${start} AND v > 0`,
      `v = 7 OR (time > ${start} AND v > 0)`,
    ]),
    ...ends.flatMap((end) => [`time < ${end}`, `time > 2026-05-15 AND time <= ${end}`, `time = 1 OR time < ${end}`]),
    ...starts.flatMap((start) => [`time > to_timestamp(${start})`, `time >= date_trunc('day', ${start}) + 6h`]),
    ...[`${usual.slice(0, -1)} + 1000`, `${usual.slice(0, -4)} * 1000`].flatMap((start) => [
      `time > ${start}`,
      `time > cast(${start} AS TIMESTAMP)`,
      `NOT (to_timestamp(${start}) > time OR v = 7)`,
      `time BETWEEN ${start} AND now() + 1000d`,
    ]),
    ...(precision === "ns" ? [] : ["time > 0026-12-28 + 1d", `time < ${usual}0 - 1000`]),
    ...(precision === "ns" ? [] : ["0026-12-28"]).flatMap((date) => computedFrom(date, ">")),
    ...computedFrom("2206-05-15", "<"),
    ...starts.flatMap((start) => [
      `time > to_timestamp(${start}) + ${hour}`,
      `time > cast('${start}' AS INT64)`,
      `time BETWEEN ${start} AND ${usual} + 1000`,
      `time BETWEEN to_timestamp(${start}) AND ${usual} + 1000`,
    ]),
    "time > now() / 1000",
    `time BETWEEN ${usual} - 1000 AND 2206-05-15`,
    `NOT time NOT BETWEEN ${usual} - 1000 AND 2206-05-15`,
    "time < 2206-05-15 + 1d",
    ...(precision === "ns" ? [] : ["time > 0997-12-28", "time < 2997-12-28"]),
    "time < date_trunc('month', '2206-05-15')",
  ])("refuses to delete the points of 2026 WHERE %s", async (condition) => {
    for (const statement of ["DELETE", "EXPLAIN DELETE"])
      expect(await refusal(db.run(`${statement} FROM root.p.d WHERE ${condition}`))).toMatch(
        /^SQL_SEMANTIC.*(?:probably mistyped|looks like)/,
      );
    expect(await db.values("SELECT v FROM root.p.d")).toEqual([1, 2]);
  });

  it.each([
    ["time < 46384", [2, 3, 4]],
    ["time > 5 AND time < 46384", [2, 3, 4]],
    ["time IN (1000, 5000)", [2, 3, 4]],
    ["time < 46384 OR time > 2206-05-15", [2, 3]],
    ["time > 1975-01-01 AND time < 2027-01-01", [1, 4]],
    ["time > +46384", [1]],
    ["time > 0 AND time < 2100-01-01", [4]],
    ["time < 9223372036854775807", []],
    ["time < 2199-12-31", [4]],
    ["time < 2262-04-11", []],
    ["time < cast('2199-12-31' AS TIMESTAMP)", [4]],
    ["time > cast('1970-01-01' AS TIMESTAMP)", []],
    ["time > cast('2206-05-15' AS TIMESTAMP)", [1, 2, 3]],
    [`time > 1975-01-01 + ${hour}`, [1]],
    [`time > to_timestamp(+46384) + ${hour}`, [1]],
    [`time - ${usual} > ${hour}`, [1, 2, 3]],
    [`time BETWEEN 0 AND ${usual} + 1000`, [4]],
    ["date_trunc('day', time) < 2026-01-01", [3, 4]],
    ["v > 46384 OR v = 3", [1, 2, 4]],
    ["time > to_timestamp(+46384)", [1]],
    ["time < to_timestamp(46384) + 1d", [2, 3, 4]],
    ["time > to_timestamp(1000) + 50y", [1, 2]],
    [`time > ${usual.slice(0, -3)} * 1000 - 1000`, [1, 2, 3]],
    [`time < ${usual.slice(0, -1)} + 1000`, [2, 3, 4]],
    // The series has a point from the years after this bound.
    [`time > ${usual.slice(0, -1)}`, [1]],
  ])("deletes WHERE %s", async (condition, left) => {
    await db.run(
      "INSERT INTO root.p.mixed(time, v) VALUES (1000, 1), (1980-01-01, 2), (2026-05-01, 3), (2250-01-01, 4)",
    );
    await db.run(`DELETE FROM root.p.mixed WHERE ${condition}`);
    expect(await db.values("SELECT v FROM root.p.mixed")).toEqual(left);
  });

  it.each([
    ["a calculation with a sign", `DELETE FROM root.p.meant WHERE time > +${usual.slice(0, -1)} + 1000`],
    ["a Date in 1980", sql`DELETE FROM root.p.meant WHERE time > ${new Date("1980-01-01")}`],
    ["a Date in 1970", sql`DELETE FROM root.p.meant WHERE time > ${new Date("1970-01-01T05:00Z")}`],
  ])("deletes the points of 2026 from %s", async (_, statement) => {
    await db.run("INSERT INTO root.p.meant(time, v) VALUES (2026-05-01, 1)");
    await db.run(statement);
    expect(await db.values("SELECT v FROM root.p.meant")).toEqual([]);
  });

  it("deletes from a small number on if the series are counted from 0", async () => {
    await db.run("INSERT INTO root.p.ticks(time, v) VALUES (46384, 1), (46385, 2)");
    await db.run("DELETE FROM root.p.ticks WHERE time > 46384");
    expect(await db.values("SELECT v FROM root.p.ticks")).toEqual([1]);
  });

  it("takes any timestamp with a plus sign, as a date, or as a parameter", async () => {
    const ticks = 1_780_028_800n * perMs;
    await db.run(`INSERT INTO root.p.early(time, v) VALUES (+${ticks}, 1), (+2026, 2), (2026-05-01, 3)`);
    const select = "SELECT v FROM root.p.early WHERE time";
    expect(await db.values(`${select} = +${ticks}`)).toEqual([1]);
    expect(await db.values(`${select} = 1970-01-21T14:27:08.800Z`)).toEqual([1]);
    expect(await db.values(sql`SELECT v FROM root.p.early WHERE time = ${new Date(1_780_028_800)}`)).toEqual([1]);
    expect(await db.values(sql`SELECT v FROM root.p.early WHERE time = ${sql.time(2026, precision)}`)).toEqual([2]);
    expect(await db.values(`${select} < 5`)).toEqual([]);
    expect(await db.values(`${select} > 1780028800 * ${1000n * perMs}`)).toEqual([]);
    for (const limit of ["9223372036854775807", "999999999999999999"].slice(0, precision === "ns" ? 1 : 2))
      expect(await db.values(`${select} < ${limit}`)).toHaveLength(3);
  });
});

describe("in Berlin", () => {
  let db: Awaited<ReturnType<typeof start>>;

  beforeAll(async () => {
    db = await start("ms");
    await db.run("INSERT INTO root.p.d(time, v) VALUES (2026-05-01, 1), (2026-05-30, 2)");
  });

  it.each([
    ...["28-12-2026", "28/12/2026", "28.12.2026", "12-28-2026", "28 - 12 - 2026", "28-Dec-2026", "28.12.26"],
    ...["'28.12.2026'", "'December 28, 2026'", "28 Dec 2026", "20261228", "'20261228'", "28122026"],
  ])("says how to write %s, wherever it stands", async (date) => {
    for (const statement of [
      `DELETE FROM root.p.d WHERE time > ${date}`,
      `EXPLAIN DELETE FROM root.p.d WHERE time BETWEEN 0 AND ${date}`,
      `SELECT v FROM root.p.d WHERE time > ${date}`,
      `SELECT v FROM root.p.d WHERE time IN (${date})`,
      `SELECT CASE WHEN time > ${date} THEN v END FROM root.p.d`,
      `SELECT count(v) FROM root.p.d GROUP BY ([2026-01-01, ${date}), 1d)`,
      `INSERT INTO root.p.d(time, v) VALUES (${date}, 3)`,
      `CREATE CQ c RESAMPLE EVERY 1h BOUNDARY ${date} BEGIN SELECT count(v) INTO root.q.d(v) FROM root.p.d GROUP BY time(1h) END`,
      `CREATE ALERT a ON root.p.d WHEN max_time(v) > ${date} OVER 1m`,
    ])
      expect(await refusal(db.run(statement)), statement).toMatch(/write .*2026-12-28/);
  });

  it("refuses a short number that spells a date, unless the series are counted from 0", async () => {
    await db.run("INSERT INTO root.p.counted(time, v) VALUES (2025, 1), (2026, 2), (261229, 3)");
    for (const path of ["root.p.d.v", "root.p.d", "root.p.*.v", "root.p.**", "root.p"])
      expect(await refusal(db.run(`DELETE FROM ${path} WHERE time > 2026`)), path).toContain("write 2026-01-01");
    for (const from of ["root.p.d", "root.p.*", "root.**", "(SELECT v FROM root.p.d)"])
      expect(await refusal(db.run(`SELECT v FROM ${from} WHERE time < 202612`)), from).toContain("write 2026-12-01");
    expect(await db.values("SELECT v FROM root.p.counted WHERE time >= 2026")).toEqual([2, 3]);
    await db.run("DELETE FROM root.p.counted WHERE time > 261228");
    expect(await db.values("SELECT v FROM root.p.counted")).toEqual([1, 2]);
  });

  it.each([
    [
      "2026-03-29 02:30",
      "does not exist in Europe/Berlin, because the clocks go forward: add its offset, +01:00 or +02:00",
    ],
    [
      "2026-10-25T02:00:00",
      "occurs twice in Europe/Berlin, because the clocks go back: add its offset, +02:00 or +01:00",
    ],
  ])("neither writes nor deletes at %s", async (time, message) => {
    for (const statement of [
      `INSERT INTO root.p.clock(time, v) VALUES (2026-01-01, 1), ('${time}', 2)`,
      `INSERT INTO root.p.clock(time, v) VALUES (2026-01-01, ${time})`,
      `DELETE FROM root.p.d WHERE time > ${time}`,
      `EXPLAIN DELETE FROM root.p.d WHERE time < '${time}' OR v = 1`,
    ])
      expect(await refusal(db.run(statement)), statement).toContain(message);
    expect(await refusal(db.run("SELECT v FROM root.p.clock"))).toContain("PATH_NOT_FOUND");
    expect(await db.values(`SELECT v FROM root.p.d WHERE time = ${time}`)).toEqual([]);
  });

  it("writes the times around a change of clocks, and those with an offset", async () => {
    const times = [
      "03-29 01:59:59.999",
      "03-29 03:00",
      "10-25 01:59",
      "10-25 02:30+02:00",
      "10-25 02:30+01:00",
      "10-25 03:00",
    ];
    await db.run(`INSERT INTO root.p.around(time, v) VALUES ${times.map((time, at) => `(2026-${time}, ${at})`)}`);
    expect(await db.values("SELECT v FROM root.p.around")).toEqual([0, 1, 2, 3, 4, 5]);
  });
});
