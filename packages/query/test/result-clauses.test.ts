import type { DialectName } from "@ringtide/session";
import { DataType, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

const { INT32, INT64, DOUBLE, TEXT, BOOLEAN } = DataType;

function series(path: string, type: DataType, values: Readonly<Record<number, Value>>): NaiveSeries {
  const cut = path.lastIndexOf(".");
  const points = Object.entries(values).map(([time, value]) => ({ time: BigInt(time), value }));
  return { device: path.slice(0, cut), measurement: path.slice(cut + 1), type, points };
}

const cluster = TestCluster.naive(
  [
    series("root.a.d1.s", INT32, { 1: 1, 2: 2, 3: 3, 5: 5, 6: -6, 8: 8, 10: 10 }),
    series("root.a.d1.t", TEXT, { 1: "one", 9: "nine" }),
    series("root.a.d2.s", INT32, { 4: 40, 12: 12 }),
    series("root.a.d2.u", DOUBLE, { 3: 0.5, 7: 2.5 }),
    series("root.b.d.n", DOUBLE, { 1: 9 }),
    series("root.b.d.l", INT64, { 2: 10n }),
    series("root.b.d.b", BOOLEAN, { 3: true }),
    series("root.b.d.t", TEXT, { 4: "5" }),
  ],
  ["root.a", "root.b"],
);

async function rows(sql: string, dialect?: DialectName): Promise<unknown[]> {
  const result = await cluster.rows(sql, "UTC", dialect);
  expect(cluster.openStreams).toBe(0);
  return result.rows.map(({ time, values }) => (time === undefined ? values : [Number(time), ...values]));
}

describe("FILL", () => {
  it.each([
    ["previousUntilLast", [5, -6, 8, 10, null, null]],
    ["previous", [5, -6, 8, 10, 10, 10]],
    ["7", [5, -6, 8, 10, 7, 7]],
  ])("with GROUP BY: %s", async (method, expected) => {
    const sql = `SELECT last_value(s) FROM root.a.d1 GROUP BY ([4, 16), 2ms) FILL(int32[${method}])`;
    expect(await rows(sql)).toEqual(expected.map((value, at) => [4 + 2 * at, value]));
  });

  it("previousUntilLast sees points after the range, but not for clients of IoTDB 0.13", async () => {
    const sql = "SELECT last_value(t) FROM root.a.d1 GROUP BY ([0, 6), 2ms) FILL(previousUntilLast)";
    for (const dialect of ["ringtide", "iotdb-0.12"] as const)
      expect(await rows(sql, dialect)).toEqual([0, 2, 4].map((time) => [time, "one"]));
    expect(await rows(sql, "iotdb-0.13")).toEqual([
      [0, "one"],
      [2, null],
      [4, null],
    ]);
  });

  it("with ALIGN BY DEVICE fills each device separately, also from outside the range", async () => {
    expect(
      await rows("SELECT last_value(s) FROM root.a.* GROUP BY ([6, 12), 3ms) FILL(previous) ALIGN BY DEVICE"),
    ).toEqual([
      [6, "root.a.d1", 8],
      [9, "root.a.d1", 10],
      [6, "root.a.d2", 40],
      [9, "root.a.d2", 40],
    ]);
    expect(await rows("SELECT s, u FROM root.a.* WHERE time > 2 FILL(previous) ALIGN BY DEVICE LIMIT 8")).toEqual([
      ...[3, 5, 6, 8, 10].map((time) => [time, "root.a.d1", time === 6 ? -6 : time, null]),
      [3, "root.a.d2", null, 0.5],
      [4, "root.a.d2", 40, 0.5],
      [7, "root.a.d2", 40, 2.5],
    ]);
  });

  it("at a single timestamp, also with ALIGN BY DEVICE", async () => {
    const at = (time: number, method: string) =>
      rows(`SELECT s FROM root.a.* WHERE time = ${time} FILL(${method}) ALIGN BY DEVICE`);
    expect(await at(11, "previous")).toEqual([
      [11, "root.a.d1", 10],
      [11, "root.a.d2", 40],
    ]);
    expect(await at(11, "previousUntilLast")).toEqual([
      [11, "root.a.d1", null],
      [11, "root.a.d2", 40],
    ]);
    expect(await rows("SELECT s, t FROM root.a.d1 WHERE time = 4 FILL(int32[77], text[previous])")).toEqual([
      [4, 77, "one"],
    ]);
    expect(await rows("SELECT s, t FROM root.a.d1 WHERE time = 5 FILL(1.50)")).toEqual([[5, 5, "1.50"]]);
  });

  it("fills every series with a constant", async () => {
    expect(await rows("SELECT s FROM root.a.* WHERE time = 11 FILL(7)")).toEqual([[11, 7, 7]]);
  });

  it("never fills counts, and works without windows", async () => {
    const sql = "SELECT count(s), count(u), max_value(u) FROM root.a.* FILL(0) ALIGN BY DEVICE";
    expect(await rows(sql)).toEqual([
      ["root.a.d1", 7n, null, 0],
      ["root.a.d2", 2n, 2n, 2.5],
    ]);
  });
});

describe("ORDER BY", () => {
  it("accepts series, aliases, expressions, and unselected columns", async () => {
    expect(await rows("SELECT s FROM root.a.d1 ORDER BY s DESC LIMIT 2")).toEqual([
      [10, 10],
      [8, 8],
    ]);
    expect(await rows("SELECT s * s AS q FROM root.a.d1 ORDER BY q DESC LIMIT 2 OFFSET 1")).toEqual([
      [8, 64],
      [6, 36],
    ]);
    expect(await rows("SELECT t FROM root.a.d1 WHERE time < 10 ORDER BY s NULLS FIRST LIMIT 3")).toEqual([
      [9, "nine"],
      [1, "one"],
    ]);
  });

  it("with ALIGN BY DEVICE accepts the device, and the time across all devices as a later key", async () => {
    expect(await rows("SELECT u FROM root.a.* ORDER BY device DESC, time DESC ALIGN BY DEVICE")).toEqual([
      [7, "root.a.d2", 2.5],
      [3, "root.a.d2", 0.5],
    ]);
    const both = "SELECT s FROM root.a.* WHERE time >= 8 ORDER BY time DESC";
    expect(await rows(`${both} ALIGN BY DEVICE`)).toEqual([
      [10, "root.a.d1", 10],
      [8, "root.a.d1", 8],
      [12, "root.a.d2", 12],
    ]);
    const mixed = [
      [12, "root.a.d2", 12],
      [10, "root.a.d1", 10],
      [8, "root.a.d1", 8],
    ];
    expect(await rows(`${both}, device ALIGN BY DEVICE`)).toEqual(mixed);
    expect(await rows(`${both} ALIGN BY DEVICE`, "iotdb-1")).toEqual(mixed);
  });

  it("refuses a key that matches several columns", async () => {
    await expect(rows("SELECT s FROM root.a.d1, root.a.d2 ORDER BY s")).rejects.toThrow(
      /matches 2: use ALIGN BY DEVICE/,
    );
  });
});

describe("WITHOUT NULL", () => {
  it("looks at the filled rows, before LIMIT", async () => {
    expect(await rows("SELECT s, t FROM root.a.d1 FILL(text[previous]) WITHOUT NULL ANY LIMIT 1 OFFSET 6")).toEqual([
      [10, 10, "nine"],
    ]);
    expect(await rows("SELECT * FROM root.a.d1 WITHOUT NULL ANY (t)")).toEqual([
      [1, 1, "one"],
      [9, null, "nine"],
    ]);
  });

  it("accepts one of several columns by its path, also in quotes", async () => {
    const sql = "SELECT s FROM root.a.d1, root.a.d2 WITHOUT NULL ANY";
    const expected = [
      [4, null, 40],
      [12, null, 12],
    ];
    expect(await rows(`${sql} (root.a.d2.s)`)).toEqual(expected);
    expect(await rows(`${sql} (\`root.a.d2.s\`)`, "iotdb-0.13")).toEqual(expected);
  });

  it("refuses a name that is not a column", async () => {
    for (const name of ["t", "root.a.d1.t"])
      await expect(rows(`SELECT s FROM root.a.d1 WITHOUT NULL ANY (${name})`)).rejects.toThrow(
        `${name} is not a column of the result`,
      );
  });
});

describe("SLIMIT and SOFFSET", () => {
  it("choose columns, and with ALIGN BY DEVICE measurements", async () => {
    expect(await rows("SELECT * FROM root.a.d1 SLIMIT 1 SOFFSET 1")).toEqual([
      [1, "one"],
      [9, "nine"],
    ]);
    expect(await rows("SELECT * FROM root.a.* SLIMIT 1 SOFFSET 2 ALIGN BY DEVICE")).toEqual([
      [3, "root.a.d2", 0.5],
      [7, "root.a.d2", 2.5],
    ]);
  });

  it("read only the series of the columns that they choose", async () => {
    const many = Array.from({ length: 600 }, (_, at) => series(`root.a.d${at % 7}.s${at}`, INT32, { 1: at }));
    const wide = TestCluster.naive(many, ["root.a"]);
    wide.maxMemoryBytes = 1 << 20;
    await expect(wide.rows("SELECT * FROM root.a")).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
    const { names, rows: some } = await wide.rows("SELECT max_value(*) FROM root.a SLIMIT 2 SOFFSET 599");
    expect(names).toEqual(["max_value(root.a.d6.s97)"]);
    expect(some).toEqual([{ time: undefined, values: [97] }]);
  });

  it("refuse an offset past the last column", async () => {
    await expect(rows("SELECT * FROM root.a.d1 SOFFSET 2")).rejects.toThrow(
      /SOFFSET 2 is past the last column: the result has 2/,
    );
  });
});

describe("SELECT LAST", () => {
  const last = (rest: string, dialect?: DialectName) => rows(`SELECT LAST * FROM root.b.d ${rest}`, dialect);

  it("finds the last point for which a condition on time holds", async () => {
    const of = (condition: string) => rows(`SELECT LAST s FROM root.a.d1 WHERE ${condition}`);
    expect(await of("time < 8")).toEqual([[6, "root.a.d1.s", "-6", "INT32"]]);
    expect(await of("time < 8 AND time != 6")).toEqual([[5, "root.a.d1.s", "5", "INT32"]]);
    expect(await of("time IN (2, 3, 4)")).toEqual([[3, "root.a.d1.s", "3", "INT32"]]);
    expect(await of("time < 1")).toEqual([]);
  });

  it("leaves out series with a later point for clients of IoTDB 0.12", async () => {
    expect(await rows("SELECT LAST s FROM root.a.d1 WHERE time < 8", "iotdb-0.12")).toEqual([]);
  });

  it("supports ORDER BY, and sorts numbers numerically", async () => {
    const paths = (all: readonly unknown[]) => all.map((row) => String((row as unknown[])[1]).replace("root.b.d.", ""));
    expect(paths(await last("ORDER BY timeseries DESC"))).toEqual(["t", "n", "l", "b"]);
    expect(paths(await last("ORDER BY value"))).toEqual(["b", "n", "l", "t"]);
    expect(paths(await last("ORDER BY value DESC LIMIT 2"))).toEqual(["l", "n"]);
    expect(paths(await last("ORDER BY dataType, time DESC"))).toEqual(["b", "n", "l", "t"]);
    expect(paths(await last("ORDER BY time DESC"))).toEqual(["t", "b", "l", "n"]);
    await expect(last("ORDER BY s")).rejects.toThrow(/there is no column s/);
  });
});

describe("a query that is closed", () => {
  it.each([
    "FILL(linear)",
    "FILL(previous)",
    "WITHOUT NULL ALL",
    "ORDER BY s DESC",
    "ORDER BY s + 1 LIMIT 5",
    "SLIMIT 1",
    "FILL(linear) WITHOUT NULL ALL ORDER BY s, time DESC SLIMIT 2",
  ])("holds nothing, at its start or in its middle: %s", async (clauses) => {
    for (const batches of [0, 1]) {
      const result = await cluster.query(`SELECT * FROM root.a.* WHERE time > 0 ${clauses} ALIGN BY DEVICE`);
      const rest = result.batches[Symbol.asyncIterator]();
      for (let read = 0; read < batches; read++) expect((await rest.next()).done).toBe(false);
      await rest.return?.();
      expect([cluster.openStreams, cluster.memory.usedBytes]).toEqual([0, 0]);
    }
  });
});
