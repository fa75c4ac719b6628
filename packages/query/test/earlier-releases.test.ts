import type { DialectName } from "@ringtide/session";
import { DataType, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

/* Where IoTDB 0.12 returns a result, the expected result is that of a 0.12.0 server with the same points. */

const { INT32, TEXT, BOOLEAN } = DataType;

function series(path: string, type: DataType, values: Readonly<Record<number, Value>>): NaiveSeries {
  const at = path.lastIndexOf(".");
  const points = Object.entries(values).map(([time, value]) => ({ time: BigInt(time), value }));
  return { device: path.slice(0, at), measurement: path.slice(at + 1), type, points };
}

const SERIES = [
  series("root.plant.boiler.t", INT32, { 1: 10, 9: 90, 21: 210 }),
  series("root.plant.boiler.p", INT32, { 1: 11 }),
  series("root.plant.boiler.valve.o", INT32, { 2: 5 }),
  series("root.plant.pump.t", INT32, { 1: 7, 2: 8 }),
  series("root.plant.pump.x", TEXT, { 1: "b", 2: "c", 3: "a" }),
  series("root.plant.pump.b", BOOLEAN, { 1: false, 2: true, 3: false }),
  series("root.plant.fan.x", TEXT, { 1: "d" }),
  series("root.plant.fan.b", BOOLEAN, { 1: false }),
  series("root.plant.s", INT32, { 3: 3 }),
  series("root.year.d.v", INT32, {
    [Date.UTC(2023, 10, 5)]: 1,
    [Date.UTC(2024, 1, 10)]: 4,
    [Date.UTC(2024, 6, 31, 23)]: 9,
  }),
  series("root.ends.d.v", INT32, { [Date.UTC(2024, 1, 29)]: 1 }),
  series("root.ends.d.w", INT32, { [Date.UTC(2024, 2, 29)]: 0, [Date.UTC(2024, 2, 31)]: 0, [Date.UTC(2024, 3, 1)]: 0 }),
];
// With batches of two rows, gaps span batch boundaries.
const cluster = TestCluster.naive(SERIES, ["root.plant", "root.year", "root.ends"], 2);

/** Returns the columns and rows as texts, or the error code. */
async function ask(sql: string, dialect: DialectName = "iotdb-0.12", zone = "UTC") {
  const answer = await cluster.rows(sql, zone, dialect).then(
    ({ names, rows }) => ({
      names: names.join(" ").replaceAll("root.plant.", ""),
      rows: rows.map(({ values }) => values.map((value) => String(value ?? "-")).join(",")).join(" "),
    }),
    ({ code }: { code: string }) => ({ names: code, rows: code }),
  );
  expect(cluster.openStreams).toBe(0);
  return answer;
}

describe("a path that is not a series, for clients of 0.12", () => {
  const BOILER = "boiler.p boiler.t boiler.valve.o";
  const ROWS = "11,10,- -,-,5 -,90,- -,210,-";

  it.each([
    ["boiler FROM root.plant", BOILER, ROWS],
    ["boiler FROM root.*", BOILER, ROWS],
    ["bo* FROM root.plant", BOILER, ROWS],
    ["*.valve FROM root.plant", "boiler.valve.o", "5"],
    ["s, boiler.valve, none FROM root.plant", "s boiler.valve.o", "-,5 3,-"],
    ["count(boiler) FROM root.plant", "count(boiler.p) count(boiler.t) count(boiler.valve.o)", "1,3,1"],
    ["count(boiler) FROM root.plant GROUP BY LEVEL = 1", "count(*.p) count(*.t) count(*.*.o)", "1,3,1"],
    ["boiler.valve AS b FROM root.plant", "b", "5"],
    ["boiler AS b FROM root.plant", "SQL_SEMANTIC", "SQL_SEMANTIC"],
    ["abs(boiler.valve) FROM root.plant", "abs(boiler.valve.o)", "5"],
    ["boiler FROM root.plant SLIMIT 1 SOFFSET 1", "boiler.t", "10 90 210"],
    ["boiler FROM root.plant WHERE time = 5 FILL(int32[previous])", BOILER, "11,10,5"],
    ["pump.t FROM root.plant WHERE boiler.valve > 1", "pump.t", "8"],
    ["boiler FROM root.plant WHERE none > 1", "PATH_NOT_FOUND", "PATH_NOT_FOUND"],
    ["LAST boiler.valve FROM root.plant", "timeseries value dataType", "root.plant.boiler.valve.o,5,INT32"],
    ["count(t) FROM root.plant ALIGN BY DEVICE", "Device count(t)", "root.plant.boiler,3 root.plant.pump,2"],
  ])("selects the series below it: SELECT %s", async (sql, names, rows) => {
    expect(await ask(`SELECT ${sql}`)).toEqual({ names, rows });
  });

  it("finds nothing in other dialects", async () => {
    expect((await ask("SELECT boiler FROM root.plant", "iotdb-0.13")).names).toBe("");
    expect((await ask("SELECT boiler FROM root.plant", "ringtide")).names).toBe("PATH_NOT_FOUND");
  });

  it.each(["t, p", "LAST t", "max_value(t)"])("costs nothing where all names are series: SELECT %s", async (items) => {
    const messagesOf = async (dialect: DialectName) => {
      const own = TestCluster.naive(SERIES, ["root.plant"]);
      for (let i = 0; i < 2; i++) await own.rows(`SELECT ${items} FROM root.plant.boiler`, "UTC", dialect);
      return own.messages;
    };
    expect(await messagesOf("iotdb-0.12")).toBe(await messagesOf("iotdb-0.13"));
  });
});

describe("a string literal in SELECT, for clients of 0.12", () => {
  it.each([
    ["t, 'a', '11', 'a' FROM root.plant.pump", "Device t 'a' '11' 'a'", "7,'a','11','a' 8,'a','11','a'"],
    ["'a.b \"c\"', t FROM root.plant.pump WHERE t > 7", "Device 'a.b \"c\"' t", "'a.b \"c\"',8"],
    ["'a', t FROM root.plant.pump SLIMIT 1", "Device 'a'", "'a' 'a'"],
    ["'a', t FROM root.plant.pump WHERE time = 5 FILL(int32[previous])", "Device 'a' t", "'a',8"],
    ["'a' FROM root.plant.pump", "Device 'a'", ""],
  ])("is a column by device: SELECT %s", async (sql, names, rows) => {
    const answer = await ask(`SELECT ${sql} ALIGN BY DEVICE`);
    expect({ ...answer, rows: answer.rows.replaceAll("root.plant.pump,", "") }).toEqual({ names, rows });
  });

  it("is left out of other results, and refused in other dialects", async () => {
    expect(await ask("SELECT 'a', t FROM root.plant.pump")).toEqual({ names: "pump.t", rows: "7 8" });
    for (const dialect of ["iotdb-0.13", "ringtide"] as const)
      expect((await ask("SELECT 'a', t FROM root.plant.pump ALIGN BY DEVICE", dialect)).rows).toBe("SQL_SEMANTIC");
  });
});

describe("the least and the greatest TEXT or BOOLEAN", () => {
  it.each([
    ["max_value(x), min_value(x), max_value(b), min_value(b), count(x) FROM root.plant.pump", "c,a,true,false,3"],
    ["max_value(*) FROM root.plant.pump", "true,8,c"],
    ["max_value(x) FROM root.plant.pump WHERE t < 8", "b"],
    ["max_value(x), min_value(x) FROM root.plant.pump GROUP BY ([0, 6), 2ms)", "b,b c,a -,-"],
    ["max_value(x), max_value(b) FROM root.plant.* ALIGN BY DEVICE", "root.plant.fan,d,false root.plant.pump,c,true"],
    ["max_value(x), min_value(x), max_value(b), min_value(b) FROM root.plant.* GROUP BY LEVEL = 1", "d,a,true,false"],
    ["max_value(fan) FROM root.plant", "false,d"],
    ["max_value(x), avg(x) FROM root.plant.pump", "SQL_SEMANTIC"],
  ])("are found for clients of 0.12: SELECT %s", async (sql, rows) => {
    expect((await ask(`SELECT ${sql}`)).rows).toBe(rows);
  });

  it.each(["iotdb-0.13", "iotdb-1", "ringtide"] as const)("are refused for %s", async (dialect) => {
    expect((await ask("SELECT max_value(x) FROM root.plant.pump", dialect)).rows).toBe("SQL_SEMANTIC");
  });
});

describe("FILL of windows", () => {
  async function expectFilled(dialect: DialectName, clauses: string, rows: string, item = "last_value(t)") {
    const sql = `SELECT ${item} FROM root.plant.boiler ${clauses}`;
    expect((await ask(sql, dialect)).rows).toBe(rows);
    expect((await ask(`${sql} ORDER BY TIME DESC`, dialect)).rows).toBe(rows.split(" ").reverse().join(" "));
  }

  it.each([
    ["GROUP BY ([4, 16), 2ms) FILL(int32[previousUntilLast])", "10 10 90 90 90 90"],
    ["GROUP BY ([4, 8), 2ms) FILL(int32[previousUntilLast])", "10 10"],
    ["GROUP BY ([16, 26), 2ms) FILL(int32[previousUntilLast])", "90 90 210 - -"],
    ["GROUP BY ((4, 16], 2ms) FILL(int32[previousUntilLast])", "10 10 90 90 90 90"],
    ["GROUP BY ([4, 16), 2ms) FILL(int32[previousUntilLast, 2ms])", "- - 90 90 90 90"],
    ["GROUP BY ([4, 16), 2ms) FILL(int32[previousUntilLast, 3ms])", "10 10 90 90 90 90"],
    ["GROUP BY ([4, 16), 2ms) FILL(int32[previous, 3ms])", "10 10 90 90 90 90"],
    ["GROUP BY ([4, 16), 2ms) FILL(int32[previous, 1ms])", "- - 90 - - -"],
    ["GROUP BY ([16, 26), 2ms) FILL(double[previous])", "90 90 210 - -"],
    ["WHERE time > 3 GROUP BY ([4, 16), 2ms) FILL(int32[previous])", "10 10 90 90 90 90"],
    ["WHERE time > 3 AND time < 16 GROUP BY ([4, 16), 2ms) FILL(int32[previousUntilLast])", "10 10 90 90 90 90"],
    ["WHERE t > 50 GROUP BY ([4, 16), 2ms) FILL(int32[previousUntilLast])", "10 10 90 90 90 90"],
    ["WHERE t < 100 GROUP BY ([16, 26), 2ms) FILL(int32[previousUntilLast])", "90 90 90 - -"],
  ])("follows the points of the series for clients of 0.12: %s", (clauses, rows) =>
    expectFilled("iotdb-0.12", clauses, rows),
  );

  it("ends at the last point of each series for clients of 0.12", () =>
    expectFilled(
      "iotdb-0.12",
      "GROUP BY ([4, 8), 2ms) FILL(ALL[previousUntilLast])",
      "-,10,- -,10,-",
      "last_value(*)",
    ));

  it.each([
    ["GROUP BY ([0, 16), 2ms) FILL(previousUntilLast)", "10 10 10 10 90 - - -"],
    ["GROUP BY ([4, 16), 2ms) FILL(int32[previousUntilLast])", "- - 90 - - -"],
    ["GROUP BY ([4, 16), 2ms) FILL(previousUntilLast, 4ms)", "10 - 90 - - -"],
    ["GROUP BY ([10, 16), 2ms) FILL(previousUntilLast, 1s)", "- - -"],
    ["GROUP BY ((0, 16], 4ms) FILL(previousUntilLast)", "10 10 90 -"],
  ])("ends at the last value within the range for clients of 0.13: %s", (clauses, rows) =>
    expectFilled("iotdb-0.13", clauses, rows),
  );

  it("counts later points, and obeys WHERE and distances, in our own dialect", async () => {
    await expectFilled("ringtide", "GROUP BY ([4, 16), 2ms) FILL(previousUntilLast, 4ms)", "10 - 90 90 90 -");
    await expectFilled("ringtide", "WHERE time > 3 GROUP BY ([4, 12), 2ms) FILL(previous)", "- - 90 90");
  });
});

it("previousUntilLast at a single timestamp needs no later point before release 1.0", async () => {
  const sql = "SELECT t FROM root.plant.boiler WHERE time = 50 FILL(int32[previousUntilLast])";
  for (const dialect of ["iotdb-0.12", "iotdb-0.13"] as const) expect((await ask(sql, dialect)).rows).toBe("210");
  expect((await ask(sql, "ringtide")).rows).toBe("-");
});

describe.each(["iotdb-0.13", "ringtide"] as const)("FILL with a distance of months, for %s,", (dialect) => {
  const MONTHS = "SELECT last_value(v) FROM root.year.d GROUP BY ([2024-01-01T00:00:00, 2024-09-01T00:00:00), 1mo)";

  it.each([
    ["previous, 2mo", "1 4 4 4 - - 9 9"],
    ["previous, 1mo", "- 4 4 - - - 9 9"],
    ["int32[previousUntilLast, 2mo]", "1 4 4 4 - - 9 -"],
    ["linear, 2mo, 3mo", "2 4 - 5 - - 9 -"],
    ["linear, 4mo, 40d", "2 4 - - - 8 9 -"],
  ])("counts calendar months from each window: %s", async (method, rows) => {
    expect((await ask(`${MONTHS} FILL(${method})`, dialect)).rows).toBe(rows);
    const { rows: descending } = await ask(`${MONTHS} FILL(${method}) ORDER BY TIME DESC`, dialect);
    expect(descending).toBe(rows.split(" ").reverse().join(" "));
  });

  it("counts them in the session's zone", async () => {
    expect((await ask(`${MONTHS} FILL(previous, 2mo)`, dialect, "Europe/Berlin")).rows).toBe("1 4 4 4 - - - 9");
  });

  it("also fills raw rows: a month before March 31 is the end of February", async () => {
    const { rows } = await ask("SELECT v, w FROM root.ends.d FILL(previous, 1mo)", dialect);
    expect(rows).toBe("1,- 1,0 1,0 -,0");
  });
});
