import type { DialectName } from "@ringtide/session";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { SEED } from "@ringtide/testkit/testing";
import { DataType, type Value } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const { INT32, DOUBLE } = DataType;

const DEVICES = ["root.f.a", "root.f.b", "root.f.c", "root.f.d"];

/** Each device has its own points, and shares some timestamps with others. */
const fleet = TestCluster.naive(
  DEVICES.map((device, i) => ({
    device,
    measurement: "v",
    type: INT32,
    points: [1, 10 + i, 20, 30 - i].map((time) => ({ time: BigInt(time), value: 100 * i + time })),
  })),
  ["root.f"],
);

async function rowsOf(sql: string, dialect: DialectName = "iotdb-1", cluster = fleet) {
  const { rows } = await cluster.rows(sql, "UTC", dialect);
  return rows.map(({ time, values }) => [Number(time), ...values]);
}

/** Returns all rows ordered by time, then by device. */
function byTime(descending: boolean): readonly (readonly [time: number, device: string, value: number])[] {
  const rows = DEVICES.flatMap((device, i) =>
    [1, 10 + i, 20, 30 - i].map((time) => [time, device, 100 * i + time] as const),
  );
  return rows.sort(([a, one], [b, other]) => (descending ? b - a : a - b) || (one < other ? -1 : 1));
}

describe("ORDER BY TIME with ALIGN BY DEVICE, for clients of IoTDB from 1.0 on", () => {
  it("sorts the rows of all devices together", async () => {
    expect(await rowsOf("SELECT v FROM root.f.* ORDER BY TIME DESC LIMIT 3 ALIGN BY DEVICE")).toEqual(
      byTime(true).slice(0, 3),
    );
    expect(await rowsOf("SELECT v FROM root.f.* ORDER BY TIME DESC ALIGN BY DEVICE")).toEqual(byTime(true));
    expect(await rowsOf("SELECT v FROM root.f.* ORDER BY TIME LIMIT 5 OFFSET 2 ALIGN BY DEVICE")).toEqual(
      byTime(false).slice(2, 7),
    );
    expect(await rowsOf("SELECT v FROM root.f.* WHERE v > 200 ORDER BY TIME ASC ALIGN BY DEVICE")).toEqual(
      byTime(false).filter(([, , value]) => value > 200),
    );
  });

  it("also sorts windows", async () => {
    const sql = "SELECT count(v) FROM root.f.* GROUP BY ([0, 30), 15ms) ORDER BY TIME DESC ALIGN BY DEVICE";
    expect((await rowsOf(sql)).map(([time, device]) => [time, device])).toEqual(
      [15, 0].flatMap((time) => DEVICES.map((device) => [time, device])),
    );
  });

  it("does not apply without the clause, or to other clients", async () => {
    const devices = async (sql: string, dialect?: DialectName) =>
      (await rowsOf(sql, dialect)).map(([, device]) => device);
    const sorted = DEVICES.flatMap((device) => [1, 2, 3, 4].map(() => device));
    expect(await devices("SELECT v FROM root.f.* ALIGN BY DEVICE")).toEqual(sorted);
    for (const dialect of ["ringtide", "iotdb-0.12", "iotdb-0.13"] as const)
      expect(await devices("SELECT v FROM root.f.* ORDER BY TIME DESC ALIGN BY DEVICE", dialect)).toEqual(sorted);
  });

  it("equals a plain sort, whatever the times are", async () => {
    const dice = new Dice(SEED);
    for (let run = 0; run < 40; run++) {
      const series = Array.from({ length: 1 + dice.below(12) }, (_, i) => {
        const times = new Set(Array.from({ length: dice.below(40) }, () => BigInt(dice.below(60))));
        // Distant timestamps are stored in another era.
        if (dice.chance(0.3)) times.add(2n ** 60n + BigInt(dice.below(5))).add(-(2n ** 60n) - BigInt(dice.below(5)));
        const points = [...times].sort((a, b) => (a < b ? -1 : 1)).map((time) => ({ time, value: i }));
        return { device: `root.r.d${10 + i}`, measurement: "v", type: DOUBLE, points };
      });
      const descending = dice.chance(0.5);
      const [limit, offset] = [1 + dice.below(80), dice.below(30)];
      const sorted = series
        .flatMap(({ device, points }) => points.map(({ time, value }) => ({ time, values: [device, value as Value] })))
        .sort((a, b) => (a.time === b.time ? 0 : a.time < b.time !== descending ? -1 : 1));
      const cluster = TestCluster.naive(series, ["root.r"], 1 + dice.below(9));
      const order = `ORDER BY TIME ${descending ? "DESC" : "ASC"}`;
      const sql = `SELECT v FROM root.r.* ${order} LIMIT ${limit} OFFSET ${offset} ALIGN BY DEVICE`;
      const { rows } = await cluster.rows(sql, "UTC", "iotdb-1");
      expect(rows, `seed ${SEED}, run ${run}: ${sql}`).toEqual(sorted.slice(offset, offset + limit));
    }
  });

  it("buffers only the needed rows", async () => {
    const points = Array.from({ length: 20_000 }, (_, time) => ({ time: BigInt(time), value: time }));
    const series = Array.from({ length: 60 }, (_, i) => {
      return { device: `root.m.d${10 + i}`, measurement: "v", type: DOUBLE, points };
    });
    const cluster = TestCluster.naive(series, ["root.m"], 4096);
    cluster.maxMemoryBytes = 4 << 20;
    const sql = "SELECT v FROM root.m.* ORDER BY TIME DESC LIMIT 1000 ALIGN BY DEVICE";
    const times = (await rowsOf(sql, "iotdb-1", cluster)).map(([time]) => time);
    expect(times).toEqual(Array.from({ length: 1000 }, (_, i) => 19_999 - Math.floor(i / 60)));
    await expect(rowsOf(sql.replace("LIMIT 1000", ""), "iotdb-1", cluster)).rejects.toMatchObject({
      code: "QUERY_TOO_LARGE",
    });
  });
});

it("devices are ordered by name from 1.0 on, and by FROM path before", async () => {
  const sql = "SELECT v FROM root.f.c, root.f.a WHERE time = 1 ALIGN BY DEVICE";
  expect((await rowsOf(sql, "iotdb-1")).map(([, device]) => device)).toEqual(["root.f.a", "root.f.c"]);
  expect((await rowsOf(sql, "iotdb-0.13")).map(([, device]) => device)).toEqual(["root.f.c", "root.f.a"]);
});

describe("FILL for IoTDB clients", () => {
  const sparse = TestCluster.naive(
    [
      { device: "root.s.d", measurement: "v", type: INT32, points: [point(3, 3), point(24, 24), point(60, 60)] },
      { device: "root.s.d", measurement: "w", type: INT32, points: [point(10, 0)] },
    ],
    ["root.s"],
  );
  const firstValues = async (sql: string, dialect: DialectName) =>
    (await rowsOf(sql, dialect, sparse)).map(([, value]) => value);
  const windows = (fill: string) => `SELECT last_value(v) FROM root.s.d GROUP BY ([10, 40), 10ms) FILL(${fill})`;

  it("looks outside of the range in 0.12, in 0.13 within a given distance only, and later never", async () => {
    expect(await firstValues(windows("ALL[previous]"), "ringtide")).toEqual([3, 24, 24]);
    expect(await firstValues(windows("int32[previous]"), "iotdb-0.12")).toEqual([3, 24, 24]);
    expect(await firstValues(windows("previous"), "iotdb-0.13")).toEqual([null, 24, 24]);
    expect(await firstValues(windows("previous, 10ms"), "iotdb-0.13")).toEqual([3, 24, 24]);
    expect(await firstValues(windows("previous"), "iotdb-1")).toEqual([null, 24, 24]);
    expect(await firstValues(windows("previous, 10ms"), "iotdb-1")).toEqual([null, 24, 24]);
  });

  it("does the same for linear fills", async () => {
    expect(await firstValues(windows("linear"), "ringtide")).toEqual([13, 24, 33]);
    expect(await firstValues(windows("linear"), "iotdb-0.13")).toEqual([null, 24, null]);
    expect(await firstValues(windows("linear, 10ms, 30ms"), "iotdb-0.13")).toEqual([13, 24, 33]);
    expect(await firstValues(windows("linear"), "iotdb-1")).toEqual([null, 24, null]);
  });

  it("returns a row at a timestamp without a point before 1.0, and later fills only result rows", async () => {
    const sql = "SELECT v, w FROM root.s.d WHERE time = 10 FILL(previous)";
    expect(await rowsOf(sql, "iotdb-0.13", sparse)).toEqual([[10, 3, 0]]);
    expect(await rowsOf(sql, "iotdb-1", sparse)).toEqual([[10, null, 0]]);
    expect(await rowsOf(sql.replace("10", "11"), "iotdb-0.13", sparse)).toEqual([[11, 3, 0]]);
    expect(await rowsOf(sql.replace("10", "11"), "iotdb-1", sparse)).toEqual([]);
  });
});

function point(time: number, value: number) {
  return { time: BigInt(time), value };
}
