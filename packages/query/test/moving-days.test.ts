import { DataType, type Point } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const HALF_HOUR = 1_800_000;

/** Runs a GROUP BY over nine days with a point every half hour, and returns lines of `time count`. */
async function windows(zone: string, day: string, groupBy: string, rest = ""): Promise<string[]> {
  const first = Date.parse(`${day}T00:00:00Z`) - 96 * HALF_HOUR;
  const points = Array.from({ length: 9 * 48 }, (_, i): Point => ({ time: BigInt(first + i * HALF_HOUR), value: i }));
  const series = { device: "root.sg.d", measurement: "s", type: DataType.INT32, points };
  const { rows } = await TestCluster.naive([series], ["root.sg"]).rows(
    `SELECT count(s) FROM root.sg.d GROUP BY (${groupBy}) ${rest}`,
    zone,
  );
  return rows.map(({ time, values }) => `${new Date(Number(time)).toISOString().slice(0, 16)} ${values[0]}`);
}

it.each([
  ["Europe/Berlin", "2024-03-29"],
  ["Europe/Berlin", "2024-10-25"],
  ["Africa/Cairo", "2024-04-24"],
  ["America/Havana", "2024-11-01"],
  ["Australia/Lord_Howe", "2024-10-04"],
  ["Pacific/Apia", "2011-12-28"],
])("day windows that slide by hours have 24 hours per day, and distinct timestamps: %s, %s", async (zone, day) => {
  const from = Date.parse(`${day}T00:00:00Z`);
  for (const days of [1, 2])
    for (const bounds of [`[${from}, ${from + 240 * HALF_HOUR})`, `(${from}, ${from + 240 * HALF_HOUR}]`]) {
      const rows = await windows(zone, day, `${bounds}, ${days}d, 1h`);
      const isLate = bounds.startsWith("(");
      const expected = Array.from({ length: 120 }, (_, i) => {
        const time = from + (2 * i + (isLate ? 48 * days : 0)) * HALF_HOUR;
        return `${new Date(time).toISOString().slice(0, 16)} ${Math.min(48 * days, 240 - 2 * i)}`;
      });
      expect(rows).toEqual(expected);
    }
});

it("day windows that slide by minutes may be very numerous, even across clock changes", async () => {
  expect(await windows("Europe/Berlin", "2024-03-29", "[2024-01-01, 2024-04-01), 1d, 1m", "LIMIT 1")).toHaveLength(1);
});

it("a day that a zone skips has no window", async () => {
  const expected = ["2011-12-28T10:00 48", "2011-12-29T10:00 48", "2011-12-30T10:00 48", "2011-12-31T10:00 48"];
  expect(await windows("Pacific/Apia", "2011-12-28", "[2011-12-28, 2012-01-02), 1d")).toEqual(expected);
  expect(await windows("Pacific/Apia", "2011-12-28", "(2011-12-28, 2012-01-02], 1d")).toEqual([
    "2011-12-29T10:00 48",
    "2011-12-30T10:00 48",
    "2011-12-31T10:00 48",
    "2012-01-01T10:00 48",
  ]);
});

it("a month window that slides by hours never ends before its predecessor", async () => {
  const rows = await windows("UTC", "2024-11-29", "(2024-10-30T08:00:00, 2024-11-01T08:00:00], 1mo, 8h");
  expect(rows.map((row) => row.slice(5, 13))).toEqual([
    "11-30T08",
    "11-30T16",
    "11-30T16",
    "11-30T16",
    "11-30T16",
    "12-01T00",
  ]);
});
