import type { DialectName } from "@ringtide/session";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, seeds } from "@ringtide/testkit/testing";
import { DataType, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

type Cell = number | null;

function series(device: string, measurement: string, type: DataType, cells: readonly (Value | null)[]): NaiveSeries {
  const points = cells.flatMap((value, i) => (value === null ? [] : [{ time: BigInt(i), value }]));
  return { device, measurement, type, points };
}

const SMALL = [
  series("root.a.d1", "s", DataType.INT32, [5, 7, 1, 7, null, 7]),
  series("root.a.d1", "t", DataType.TEXT, ["a", null, "c", "d", "e", "f"]),
  series("root.b.d2", "s", DataType.INT32, [1, 9]),
];

describe("aggregates of several columns, or with parameters", () => {
  it.each<[sql: string, expected: string[], dialect?: DialectName]>([
    [
      "SELECT max_by(t, s), min_by(t, s) FROM root.a.d1",
      ["max_by(root.a.d1.t, root.a.d1.s) min_by(root.a.d1.t, root.a.d1.s)", "  c"],
    ],
    ["SELECT max_by(t, s) FROM root.a.d1 WHERE time > 1", ["max_by(root.a.d1.t, root.a.d1.s)", " d"]],
    [
      "SELECT max_by(time, s), count_time(*) FROM root.a.d1, root.b.d2 ALIGN BY DEVICE",
      ["Device max_by(Time, s) count_time(*)", " root.a.d1 1 6", " root.b.d2 1 2"],
    ],
    ["SELECT count_time(*.*.*) FROM root GROUP BY ([0, 6), 4ms)", ["count_time(*.*.*)", "0 4", "4 2"]],
    [
      "SELECT count_if(s > 4, 'ignoreNull'='true'), count_if(s > 4, 1), count_if(s > 4, KEEP < 2) FROM root.a.d1",
      [
        'count_if(root.a.d1.s > 4, "ignoreNull"="true") count_if(root.a.d1.s > 4, 1) count_if(root.a.d1.s > 4, KEEP<2)',
        " 2 2 0",
      ],
    ],
    [
      "SELECT count_if(s > 4, 1), max_by(time, s), min_by(time, s) FROM root.*.* GROUP BY LEVEL = 0",
      ["count_if(root.*.*.s > 4, 1) max_by(Time, root.*.*.s) min_by(Time, root.*.*.s)", " 3 1 0"],
    ],
    ["SELECT count_if(s > 4, 2, 'ignoreNull'='false') AS n, count(t) AS c FROM root.a.d1", ["n c", " 1 5"]],
    ["SELECT max_by(t, s) AS m FROM root.a.d1 GROUP BY COUNT(t, 2) ORDER BY TIME DESC", ["m", "3 d", "0 a"]],
    ["SELECT max_by(t, s) AS m FROM root.a.d1 GROUP BY COUNT(t, 2) ORDER BY TIME DESC", ["m", "4 f", "2 d"], "iotdb-1"],
  ])("%s", async (sql, expected, dialect) => {
    const { names, rows } = await TestCluster.naive(SMALL, ["root.a", "root.b"], 2).rows(sql, "UTC", dialect);
    expect([names.join(" "), ...rows.map(({ time, values }) => [time, ...values].join(" "))]).toEqual(expected);
  });

  it.each([
    ["SELECT min_by(s, t) FROM root.a.d1", "min_by needs numbers: root.a.d1.t is TEXT"],
    ["SELECT count_if(s > 4, s > 3) FROM root.a.d1", "count_if takes a number of consecutive rows"],
    ["SELECT count_time(*) FROM root.a.* GROUP BY LEVEL = 1", "count_time counts the rows of all series together"],
  ])("refuses %s", async (sql, message) => {
    await expect(async () => await TestCluster.naive(SMALL, ["root.a"], 2).rows(sql)).rejects.toThrow(message);
  });

  it("matches a row-by-row evaluation for random queries", async () => {
    for (const seed of seeds(amount(100, 1000))) {
      const dice = new Dice(seed);
      const cells = (): Cell[] => Array.from({ length: 40 }, () => (dice.chance(0.2) ? null : dice.below(6)));
      const [x, y] = [cells(), cells()];
      const all = [
        series(
          "root.a.d1",
          "x",
          DataType.INT64,
          x.map((one) => (one === null ? null : BigInt(one))),
        ),
        series("root.a.d1", "y", DataType.DOUBLE, y),
      ];
      const keep = 1 + dice.below(3);
      const size = dice.pick([7, 40]);
      const sql = `SELECT max_by(x, y), min_by(x, y), count_if(x > 2, ${keep}), count_time(*) FROM root.a.d1 GROUP BY ([0, 40), ${size}ms)`;
      const { rows } = await TestCluster.naive(all, ["root.a"], 1 + dice.below(15)).rows(sql);
      const expected = Array.from({ length: Math.ceil(40 / size) }, (_, window) => {
        const at = (list: readonly Cell[]) => list.slice(window * size, window * size + size);
        return [by(at(x), at(y), 1), by(at(x), at(y), -1), runsOf(at(x), keep), filled(at(x), at(y))];
      });
      expect(
        rows.map(({ values }) => values),
        `seed ${seed}: ${sql}`,
      ).toEqual(expected);
    }
  });
});

function by(x: readonly Cell[], y: readonly Cell[], sign: 1 | -1): bigint | null {
  const numbers = y.flatMap((one) => (one === null ? [] : [one * sign]));
  const value = x[y.findIndex((one) => one !== null && one * sign === Math.max(...numbers))];
  return value === undefined || value === null ? null : BigInt(value);
}

function runsOf(x: readonly Cell[], keep: number): bigint {
  const tests = x.flatMap((one) => (one === null ? [] : [one > 2 ? "y" : "n"]));
  return BigInt(
    tests
      .join("")
      .split("n")
      .filter((run) => run.length >= keep).length,
  );
}

function filled(x: readonly Cell[], y: readonly Cell[]): bigint {
  return BigInt(x.filter((one, at) => one !== null || y[at] !== null).length);
}
