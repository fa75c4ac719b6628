import { type ReadMessage, RingtideError } from "@ringtide/common";
import type { QueryCluster } from "@ringtide/query";
import { DataType, type Point, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { collect, TestCluster } from "./support/test-cluster.ts";

const { INT32, INT64, FLOAT, DOUBLE, BOOLEAN, TEXT } = DataType;

function series(device: string, type: DataType, values: Readonly<Record<number, Value>>): NaiveSeries {
  const points = Object.entries(values).map(([time, value]): Point => ({ time: BigInt(time), value }));
  return { device, measurement: "v", type, points };
}

const cluster = TestCluster.naive(
  [
    series("root.a.i", INT32, { 20: 3, 24: 5, 39: 9, 60: 30 }),
    series("root.a.l", INT64, { 20: 3n, 24: 2n ** 60n + 1n, 39: 9n }),
    series("root.a.f", FLOAT, { 24: 0.5, 39: 9 }),
    series("root.a.d", DOUBLE, { 1: 5.5, 39: 9 }),
    series("root.a.b", BOOLEAN, { 24: true, 39: false }),
    series("root.a.t", TEXT, { 24: "on", 39: "off" }),
    series("root.a.never", INT32, {}),
    series("root.a.after", INT32, { 50: 7 }),
    // All points but the first fall between the windows, which start every 10 ticks.
    series("root.gap.d", INT32, {
      0: 1,
      ...Object.fromEntries(Array.from({ length: 3000 }, (_, i) => [5 + 10 * i, i])),
    }),
  ],
  ["root.a", "root.gap"],
);

async function values(sql: string): Promise<unknown[]> {
  const { rows } = await cluster.rows(sql);
  expect(cluster.openStreams).toBe(0);
  return rows.map((row) => (row.values.length === 1 ? row.values[0] : row.values));
}

const fill = (device: string, method: string, rest = "") =>
  `SELECT last_value(v) FROM root.a.${device} GROUP BY ([27, 48), 5ms) FILL(ALL[${method}])${rest}`;

describe("FILL with GROUP BY takes the value before the range", () => {
  it.each([
    ["i", [5, 5, 9, 9, 9]],
    ["l", [2n ** 60n + 1n, 2n ** 60n + 1n, 9n, 9n, 9n]],
    ["f", [0.5, 0.5, 9, 9, 9]],
    ["d", [5.5, 5.5, 9, 9, 9]],
    ["b", [true, true, false, false, false]],
    ["t", ["on", "on", "off", "off", "off"]],
    ["never", [null, null, null, null, null]],
    ["after", [null, null, null, null, null]],
  ])("root.a.%s", async (device, expected) => {
    expect(await values(fill(device, "previous"))).toEqual(expected);
    expect(await values(fill(device, "previous", " ORDER BY TIME DESC"))).toEqual(expected.toReversed());
  });

  it("over several devices and groups, and by level", async () => {
    const sql =
      "SELECT last_value(v), max_value(v) FROM root.a.i, root.a.after, root.a.never GROUP BY ([27, 42), 5ms) FILL(ALL[previous])";
    expect(await values(sql)).toEqual([
      [5, null, null, 5, null, null],
      [5, null, null, 5, null, null],
      [9, null, null, 9, null, null],
    ]);
    const byLevel = "SELECT sum(v) FROM root.a.i, root.a.d GROUP BY ([27, 42), 5ms), LEVEL = 1 FILL(ALL[previous])";
    expect(await values(byLevel)).toEqual([5, 5, 18]);
  });

  it("for computed columns, and for each device", async () => {
    const computed = "SELECT last_value(v) * 2 + 1 FROM root.a.i GROUP BY ([27, 42), 5ms) FILL(previous)";
    expect(await values(computed)).toEqual([11, 11, 19]);
    const ofRows = "SELECT last_value(v * 2) + 1, last_value(v) FROM root.a.i GROUP BY ([27, 42), 5ms) FILL(previous)";
    expect(await values(ofRows)).toEqual([
      [11, 5],
      [11, 5],
      [19, 9],
    ]);
    expect(await values(ofRows.replace("i GROUP", "i WHERE v < 5 GROUP"))).toEqual(Array(3).fill([7, 3]));
    const two = "SELECT last_value(i.v) + last_value(d.v) FROM root.a GROUP BY ([27, 42), 5ms) FILL(previous)";
    expect(await values(two)).toEqual([null, null, 18]);
    for (const item of ["last_value(v) * 2", "last_value(v * 2)"]) {
      const sql = `SELECT ${item} FROM root.a.i, root.a.after GROUP BY ([27, 42), 5ms) FILL(previous) ALIGN BY DEVICE`;
      expect(await values(sql)).toEqual(
        [null, null, null, 10, 10, 18].map((value, at) => [`root.a.${at < 3 ? "after" : "i"}`, value]),
      );
    }
  });

  it("only within the distance of the rule, and only from points that pass the condition", async () => {
    expect(await values(fill("i", "previous, 5ms"))).toEqual([5, null, 9, 9, null]);
    expect(await values(fill("d", "previous, 1h"))).toEqual([5.5, 5.5, 9, 9, 9]);
    expect(await values(fill("i", "previous").replace("GROUP", "WHERE v < 5 GROUP"))).toEqual([3, 3, 3, 3, 3]);
    expect(await values(fill("i", "previous").replace("GROUP", "WHERE time > 24 GROUP"))).toEqual([
      null,
      null,
      9,
      9,
      9,
    ]);
  });
});

it("with sliding windows, the value before the range does not come from points after the range", async () => {
  const sql = "SELECT last_value(v) FROM root.a.i GROUP BY ([27, 30), 30ms, 5ms) FILL(ALL[previous])";
  expect(await values(sql)).toEqual([5]);
});

it("skips points between windows, and finds the next window with a value", async () => {
  const sql = "SELECT last_value(v) FROM root.gap.d GROUP BY ([20000, 20030), 1ms, 10ms) FILL(ALL[previous])";
  expect(await values(sql)).toEqual([1, 1, 1]);
});

describe("linear FILL with GROUP BY", () => {
  it("takes the window before the range and the one after it", async () => {
    // Windows at 22 and 57 have the values 5 and 30, the one at 37 has 9.
    const line = (time: number) =>
      time < 37 ? Math.floor(5 + (4 * (time - 22)) / 15) : Math.floor(9 + (21 * (time - 37)) / 20);
    const expected = [27, 32, 37, 42, 47].map(line);
    expect(await values(fill("i", "linear"))).toEqual(expected);
    expect(await values(fill("i", "linear", " ORDER BY TIME DESC"))).toEqual(expected.toReversed());
    expect(await values(fill("i", "linear, 1h, 5ms"))).toEqual([null, 7, 9, null, null]);
    expect(await values(fill("t", "linear"))).toEqual([null, null, "off", null, null]);
  });
});

it("a group may split before the values outside the range are fetched", async () => {
  const NEW = 1000;
  class Splitting extends TestCluster {
    hasSplit = false;
    override async *run(...[group, fragment, options]: Parameters<TestCluster["run"]>): AsyncGenerator<ReadMessage> {
      if (this.hasSplit) throw new RingtideError("SLOT_NOT_OWNED", `group ${group} has split`);
      yield* super.run(group, fragment, options);
    }
    askLater<T>(ask: (now: QueryCluster) => Promise<T>): Promise<T> {
      return ask({
        groupsOf: (devices) => cluster.groupsOf(devices).map((group) => group + NEW),
        run: (group, fragment, options) => cluster.run(group - NEW, fragment, options),
        storageGroups: () => cluster.storageGroups(),
      });
    }
  }
  const splitting = new Splitting([...cluster.readers.values()], cluster.storageGroups());
  const result = await splitting.query(fill("i", "previous"));
  splitting.hasSplit = true;
  expect((await collect(result)).map((row) => row.values[0])).toEqual([5, 5, 9, 9, 9]);
});

it.each([
  ["one series has no points", "last_value(gap.d.v) + last_value(a.never.v)", [null, null], 12],
  ["one series ends long before the other", "last_value(gap.d.v) * 2 - last_value(a.i.v)", [-16, -16], 40],
])("does not search all windows for a computed column where %s", async (_, item, expected, mostMessages) => {
  const before = cluster.messages;
  expect(await values(`SELECT ${item} FROM root GROUP BY ([29900, 29940), 20ms) FILL(ALL[previous])`)).toEqual(
    expected,
  );
  expect(cluster.messages - before).toBeLessThan(mostMessages);
});

it("fills a computed column from a window that starts before the range and has points only within it", async () => {
  // The greatest `i` of the range is at 60, where `f` has no value. The window from 0 on ends before that.
  const sql = "SELECT max_by(f.v, i.v) FROM root.a GROUP BY ([20, 70), 50ms, 20ms) FILL(ALL[previous])";
  expect(await values(sql)).toEqual([9, 9, 9]);
});
