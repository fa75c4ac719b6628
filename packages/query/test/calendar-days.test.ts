import { DataType, type Point } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const HOUR = 3_600_000;
/** One point per hour for three years. */
const first = Date.parse("2023-12-31T00:00:00Z");
const points = Array.from({ length: 3 * 366 * 24 }, (_, i): Point => ({ time: BigInt(first + i * HOUR), value: i }));
const cluster = TestCluster.naive(
  [{ device: "root.sg.d", measurement: "s", type: DataType.INT32, points }],
  ["root.sg"],
  1000,
);

async function windows(zone: string, groupBy: string): Promise<string[]> {
  const { rows } = await cluster.rows(`SELECT count(s) FROM root.sg.d GROUP BY (${groupBy})`, zone);
  const format = new Intl.DateTimeFormat("sv", { timeZone: zone, dateStyle: "short", timeStyle: "short" });
  return rows.map(({ time, values }) => `${format.format(Number(time))} ${values[0]}`);
}

describe("day windows across clock changes", () => {
  it("begin at local midnight, and have 23 or 25 hours where clocks change", async () => {
    expect(await windows("Europe/Berlin", "[2024-03-30, 2024-04-02), 1d")).toEqual([
      "2024-03-30 00:00 24",
      "2024-03-31 00:00 23",
      "2024-04-01 00:00 24",
    ]);
    expect(await windows("America/New_York", "[2024-11-02, 2024-11-05), 1d")).toEqual([
      "2024-11-02 00:00 24",
      "2024-11-03 00:00 25",
      "2024-11-04 00:00 24",
    ]);
  });

  it("follow the calendar for weeks, for sliding steps, and for both kinds of bounds", async () => {
    expect(await windows("Europe/Berlin", "[2024-03-25, 2024-04-08), 1w")).toEqual([
      "2024-03-25 00:00 167",
      "2024-04-01 00:00 168",
    ]);
    expect(await windows("Europe/Berlin", "[2024-03-30, 2024-04-03), 2d, 1d")).toEqual([
      "2024-03-30 00:00 47",
      "2024-03-31 00:00 47",
      "2024-04-01 00:00 48",
      "2024-04-02 00:00 24",
    ]);
    expect(await windows("Europe/Berlin", "[2024-03-30, 2024-04-02), 6h, 1d")).toEqual([
      "2024-03-30 00:00 6",
      "2024-03-31 00:00 6",
      "2024-04-01 00:00 6",
    ]);
    expect(await windows("Europe/Berlin", "(2024-03-30, 2024-04-01], 1d")).toEqual([
      "2024-03-31 00:00 24",
      "2024-04-01 00:00 23",
    ]);
  });

  it("add the hours of `1d12h` after the calendar day", async () => {
    expect(await windows("Europe/Berlin", "[2024-03-30, 2024-04-02), 1d12h")).toEqual([
      "2024-03-30 00:00 36",
      "2024-03-31 13:00 35",
    ]);
  });

  it("begin an hour later on a day without midnight, and at the first midnight of a day with two", async () => {
    expect(await windows("Africa/Cairo", "[2024-04-25, 2024-04-28), 1d")).toEqual([
      "2024-04-25 00:00 24",
      "2024-04-26 01:00 23",
      "2024-04-27 00:00 24",
    ]);
    expect(await windows("America/Havana", "[2024-11-02, 2024-11-05), 1d")).toEqual([
      "2024-11-02 00:00 24",
      "2024-11-03 00:00 25",
      "2024-11-04 00:00 24",
    ]);
    expect((await windows("America/Havana", "[2024-01-01, 2024-11-05), 1d")).slice(-2)).toEqual([
      "2024-11-03 00:00 25",
      "2024-11-04 00:00 24",
    ]);
  });

  it("have 24 hours when GROUP BY says 24h", async () => {
    expect(await windows("Europe/Berlin", "[2024-03-30, 2024-04-02), 24h")).toEqual([
      "2024-03-30 00:00 24",
      "2024-03-31 00:00 24",
      "2024-04-01 01:00 23",
    ]);
  });

  it("may be very numerous if they slide by minutes", async () => {
    const answer = await cluster.rows(
      "SELECT count(s) FROM root.sg.d GROUP BY ([2024-01-01, 2024-04-01), 1d, 1m) LIMIT 1",
      "Asia/Shanghai",
    );
    expect(answer.rows).toEqual([{ time: BigInt(Date.parse("2023-12-31T16:00:00Z")), values: [24n] }]);
  });
});
