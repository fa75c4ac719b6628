import type { RowWindows } from "@ringtide/sql";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { cutRows, type PlainRow } from "@ringtide/testkit/sql-model/row-windows";
import { amount, seeds } from "@ringtide/testkit/testing";
import { DataType, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { type ResultRow, TestCluster } from "./support/test-cluster.ts";

function walk(device: string, measurement: string, values: readonly (number | null)[]): NaiveSeries {
  const points = values.flatMap((value, i) => (value === null ? [] : [{ time: BigInt(i * 10), value }]));
  return { device, measurement, type: DataType.DOUBLE, points };
}

function small(): TestCluster {
  return TestCluster.naive(
    [
      walk("root.a.d1", "s", [1, 1, 2, 2, 2, 5, 5, 1]),
      walk("root.a.d1", "t", [1, 2, 3, 4, null, 6, 7, 8]),
      walk("root.a.d2", "s", [1, 1, 1, 9, 9, 9, 9, 9]),
    ],
    ["root.a"],
    3,
  );
}

async function shown(sql: string): Promise<string[]> {
  const { names, rows } = await small().rows(sql);
  return [names.join(" "), ...rows.map(({ time, values }) => [time, ...values].join(" "))];
}

describe("data-driven windows", () => {
  it.each([
    [
      "SELECT __endTime, count(s), sum(t) FROM root.a.d1 GROUP BY VARIATION(s)",
      ["__endTime count(root.a.d1.s) sum(root.a.d1.t)", "0 10 2 3", "20 40 3 7", "50 60 2 13", "70 70 1 8"],
    ],
    [
      "SELECT avg(s) + 1 FROM root.a.d1 GROUP BY CONDITION(s > 1, KEEP >= 2) ORDER BY TIME DESC",
      ["avg(root.a.d1.s) + 1", "20 4.2"],
    ],
    ["SELECT sum(s) FROM root.a.d1 GROUP BY COUNT(s, 3) ORDER BY TIME DESC", ["sum(root.a.d1.s)", "30 9", "0 4"]],
    ["SELECT count(*.s) FROM root.a GROUP BY SESSION(10ms)", ["count(root.a.d1.s) count(root.a.d2.s)", "0 8 8"]],
    [
      "SELECT sum(t), __endTime AS e FROM root.a.d1 GROUP BY COUNT(t, 3) HAVING sum(t) > 6",
      ["sum(root.a.d1.t) e", "30 17 60"],
    ],
    [
      "SELECT count(s) FROM root.a.* GROUP BY CONDITION(s > 1) LIMIT 1 OFFSET 1 ALIGN BY DEVICE",
      ["Device count(s)", "30 root.a.d2 5"],
    ],
  ])("%s", async (sql, expected) => {
    expect(await shown(sql)).toEqual(expected);
  });

  it.each([
    ["SELECT avg(s) FROM root.a.* GROUP BY COUNT(s, 3)", /takes one series, not 2: name one, or use ALIGN BY DEVICE/],
    ["SELECT avg(s) FROM root.a.d1 GROUP BY VARIATION(s > 2, 1)", /needs numbers, not BOOLEAN/],
    ["SELECT avg(s) FROM root.a.d1 GROUP BY CONDITION(abs(s))", /CONDITION needs a condition, and abs\(.*\) is DOUBLE/],
    ["SELECT LAST __endTime FROM root.a.d1 GROUP BY SESSION(1ms)", /SELECT LAST cannot have GROUP BY/],
    [
      "SELECT avg(s) FROM root.a.d1 HAVING last_value(CAST(s AS TEXT))",
      /HAVING needs a condition, and last_value\(.*\) is TEXT/,
    ],
    ["SELECT avg(s) FROM root.a.d1 HAVING avg(sum(s)) > 0", /avg takes series, but sum\(s\) is an aggregate/],
    ["SELECT count_if(s > 1, 'keep'='x1') FROM root.a.d1", /count_if takes a number of consecutive rows/],
    ["SELECT avg(s) FROM root.a.* WITHOUT NULL ANY (device) ALIGN BY DEVICE", /device returns a row per point/],
  ])("refuses %s", async (sql, message) => {
    await expect(small().rows(sql)).rejects.toMatchObject({
      code: "SQL_SEMANTIC",
      message: expect.stringMatching(message),
    });
  });
});

describe("HAVING", () => {
  it.each([
    [
      "SELECT avg(s) AS m FROM root.a.d1 GROUP BY ([0, 80), 20ms) HAVING m > 1 AND sum(t) < 15",
      ["m", "20 2", "40 3.5"],
    ],
    [
      "SELECT sum(s) FROM root.a.* GROUP BY ([0, 80), 20ms), LEVEL = 1 HAVING count(s) = 4 AND max_value(s) > 5",
      ["sum(root.a.*.s)", "20 14", "40 25", "60 24"],
    ],
    [
      "SELECT last_value(s) FROM root.a.d1 GROUP BY ([0, 80), 10ms) HAVING difference(last_value(s)) > 0",
      ["last_value(root.a.d1.s)", "20 2", "50 5"],
    ],
    [
      "SELECT difference(max_value(s)) AS rise FROM root.a.d1 GROUP BY ([0, 80), 10ms) HAVING rise > 0 ORDER BY TIME DESC",
      ["rise", "50 3", "20 1"],
    ],
    [
      "SELECT time_difference(sum(s)) AS since FROM root.a.d1 GROUP BY ([0, 80), 10ms) HAVING sum(s) = 1",
      ["since", "0 ", "10 10", "70 60"],
    ],
    ["SELECT sum(s) FROM root.a.d1 HAVING sum(t) > 1000", ["sum(root.a.d1.s)"]],
    ["SELECT max_time(s) FROM root.a.* HAVING avg(s) > 5 ALIGN BY DEVICE", ["Device max_time(s)", " root.a.d2 70"]],
  ])("%s", async (sql, expected) => {
    expect(await shown(sql)).toEqual(expected);
  });
});

interface Row extends PlainRow {
  readonly value: Value | undefined;
}

/** The rows of a device: those with a value of `s`, or with one of `decider`. */
function rowsOf(all: readonly NaiveSeries[], device: string): Row[] {
  const of = (name: string) => all.find((one) => one.device === device && one.measurement === name)?.points ?? [];
  const times = new Set([...of("s"), ...of("by")].map(({ time }) => time));
  return [...times]
    .sort((a, b) => (a < b ? -1 : 1))
    .map((time) => ({
      time,
      decider: of("by").find((point) => point.time === time)?.value ?? null,
      value: of("s").find((point) => point.time === time)?.value,
    }));
}

function randomClause(dice: Dice): readonly [text: string, windows: RowWindows] {
  const ignoresNull = dice.chance(0.5);
  const rows = 1 + dice.below(4);
  const option = `, ignoreNull=${ignoresNull}`;
  switch (dice.below(4)) {
    case 0:
      return [`VARIATION(by, 1${option})`, { kind: "variation", delta: 1, ignoresNull }];
    case 1:
      return [
        `CONDITION(by > 1, KEEP != ${rows}${option})`,
        { kind: "condition", keep: { comparison: "!=", rows }, ignoresNull },
      ];
    case 2:
      return [`SESSION(${rows}ms)`, { kind: "session", gap: BigInt(rows) }];
    default:
      return [`COUNT(by, ${rows}${option})`, { kind: "count", rows, ignoresNull }];
  }
}

function expectedRows(rows: readonly Row[], windows: RowWindows, device: string | undefined): ResultRow[] {
  const isTested = windows.kind === "condition";
  const seen = rows.map((row) => ({
    ...row,
    decider: isTested && row.decider !== null ? Number(row.decider) > 1 : row.decider,
  }));
  return cutRows(seen, windows).map((window) => {
    const ordered = window.toSorted((a, b) => (a.time < b.time ? -1 : 1));
    const values = ordered.flatMap(({ value }) => value ?? []);
    const own = [BigInt(values.length), values[0] ?? null, ordered.at(-1)?.time ?? null];
    return { time: ordered[0]?.time, values: device === undefined ? own : [device, ...own] };
  });
}

it("the windows of random data match a row-by-row evaluation", async () => {
  const runs = amount(150, 1500);
  let compared = 0;
  for (const seed of seeds(runs)) {
    const dice = new Dice(seed);
    const devices = ["root.a.d1", "root.a.d2", "root.b.d1"];
    const all = devices.flatMap((device) =>
      ["s", "by"].map((name) => {
        const points = Array.from({ length: 60 }, (_, i) => ({ time: BigInt(i), value: dice.below(5) }));
        return { device, measurement: name, type: DataType.INT32, points: points.filter(() => dice.chance(0.6)) };
      }),
    );
    const [clause, windows] = randomClause(dice);
    const descending = dice.chance(0.4);
    const isAligned = dice.chance(0.5);
    const sql = `SELECT count(s), first_value(s), __endTime FROM ${isAligned ? devices.join(", ") : devices[0]} GROUP BY ${clause}${descending ? " ORDER BY TIME DESC" : ""}${isAligned ? " ALIGN BY DEVICE" : ""}`;
    // A session has only the rows with a selected value.
    const needed = windows.kind === "session" ? all.filter(({ measurement }) => measurement === "s") : all;
    const dialect = dice.pick(["ringtide", "iotdb-0.13"] as const);
    const expected = (isAligned ? devices : devices.slice(0, 1)).flatMap((device) => {
      const rows = rowsOf(needed, device);
      // Only for IoTDB clients does the result order affect where windows start.
      const cutsBackwards = descending && dialect !== "ringtide";
      const cut = expectedRows(cutsBackwards ? rows.reverse() : rows, windows, isAligned ? device : undefined);
      return descending && !cutsBackwards ? cut.reverse() : cut;
    });
    const { rows } = await TestCluster.naive(all, ["root.a", "root.b"], 1 + dice.below(20)).rows(sql, "UTC", dialect);
    expect(rows, `seed ${seed}, ${dialect}: ${sql}`).toEqual(expected);
    compared += rows.length;
  }
  console.log(`${runs} seeds: ${compared} windows compared`);
  expect(compared).toBeGreaterThan(runs);
});
