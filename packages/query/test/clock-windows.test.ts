import { formatTimestamp, type GroupByClock, parse, type SelectStatement } from "@ringtide/sql";
import { describe, expect, it } from "vitest";
import { windowGrid } from "../src/operators/window-grid.ts";
import { clockWindows } from "../src/plan/clock.ts";

const MINUTE = 60_000;
const ticks = (time: string) => BigInt(Date.parse(time));

function specOf(clock: GroupByClock, zone: string, from: string, to: string) {
  const options = { precision: "ms", zone, now: 0n } as const;
  return clockWindows(clock, { from: ticks(from), to: ticks(to) }, options).spec;
}

function clockOf(written: string): GroupByClock {
  const sql = `SELECT count(s) FROM root.a.d GROUP BY time(${written})`;
  return (parse(sql, { precision: "ms", zone: "Z" }) as SelectStatement).groupByClock as GroupByClock;
}

/** Returns the starts of the windows on the local clock, as `10-27T02:00+02:00`. */
function starts(clock: GroupByClock, zone: string, from: string, to: string): string {
  const grid = windowGrid(specOf(clock, zone, from, to));
  const times = Array.from({ length: grid.count }, (_, window) => formatTimestamp(grid.label(window), "ms", zone));
  return times.map((time) => time.slice(5, 16) + time.slice(23)).join(" ");
}

describe("in the session's time zone", () => {
  // biome-ignore format: one case per line
  it.each([
    ["1h", "2024-10-26T23:30Z", "2024-10-27T02:00Z", "10-27T01:00+02:00 10-27T02:00+02:00 10-27T02:00+01:00 10-27T03:00+01:00"],
    ["2h", "2024-10-27T01:30Z", "2024-10-27T03:00Z", "10-27T02:00+02:00 10-27T04:00+01:00"],
    ["2h", "2024-03-30T23:00Z", "2024-03-31T02:00Z", "03-31T00:00+01:00 03-31T03:00+02:00 03-31T04:00+02:00"],
    ["1d, 6h", "2024-03-31T00:00Z", "2024-04-01T04:00Z", "03-30T06:00+01:00 03-31T06:00+02:00 04-01T06:00+02:00"],
    ["1d, -2h", "2024-10-27T00:00Z", "2024-10-28T00:00Z", "10-26T22:00+02:00 10-27T22:00+01:00"],
    ["1w", "2024-03-27T00:00Z", "2024-04-02T00:00Z", "03-25T00:00+01:00 04-01T00:00+02:00"],
    ["1w", "1969-12-25T00:00Z", "1970-01-01T00:00Z", "12-22T00:00+01:00 12-29T00:00+01:00"],
    ["1mo", "2024-02-29T23:00Z", "2024-03-31T22:00Z", "03-01T00:00+01:00 04-01T00:00+02:00"],
    ["3mo, -1d", "1969-11-05T00:00Z", "1970-02-01T00:00Z", "09-30T00:00+01:00 12-31T00:00+01:00"],
    ["1y, 3mo", "2024-02-01T00:00Z", "2024-05-01T00:00Z", "04-01T00:00+02:00 04-01T00:00+02:00"],
  ])("time(%s) from %s to %s follows the clock in Berlin", (written, from, to, expected) => {
    expect(starts(clockOf(written), "Europe/Berlin", from, to)).toBe(expected);
  });

  it("a day that the zone skips has no window", () => {
    expect(starts(clockOf("1d"), "Pacific/Apia", "2011-12-30T00:00Z", "2011-12-31T00:00Z")).toBe(
      "12-29T00:00-10:00 12-31T00:00+14:00",
    );
  });

  it.each([
    ["1d", "2024-04-02", "2024-10-20", "regular"],
    ["1m", "2020-01-01", "2025-01-01", "regular"],
    ["1d", "2024-01-01", "2025-01-01", "listed"],
  ])("time(%s) from %s to %s is %s", (written, from, to, kind) => {
    expect(specOf(clockOf(written), "Europe/Berlin", from, to).kind).toBe(kind);
  });

  it.each([
    ["1s", /more than 10000000 windows from 2020-01-01T01:00:00.000\+01:00 to .*: use a longer interval/],
    ["7m", /more than 100000 windows of varying length/],
  ])("too many windows of %s are refused", (written, message) => {
    expect(() => specOf(clockOf(written), "Europe/Berlin", "2020-01-01", "2022-01-01")).toThrow(message);
  });
});

// The expected windows are those with points in InfluxDB 1.6.7.
// biome-ignore format: one case per line
it.each([
  [1440, 360, "Europe/Berlin", "2024-03-31T00:00Z", "2024-04-01T04:00Z", "03-30T06:00+01:00 03-31T07:00+02:00 04-01T06:00+02:00"],
  [120, 0, "America/New_York", "1965-10-31T04:00Z", "1965-10-31T07:00Z", "10-31T00:00-04:00 10-31T02:00-05:00"],
  [120, 0, "Europe/Berlin", "2024-10-27T01:10Z", "2024-10-27T03:00Z", "10-27T02:00+01:00 10-27T04:00+01:00"],
  [60, -15, "Asia/Kolkata", "1969-12-31T20:00Z", "1969-12-31T21:00Z", "01-01T00:45+05:30 01-01T01:45+05:30"],
  [60, 0, "Australia/Lord_Howe", "2024-04-06T14:00Z", "2024-04-06T16:00Z", "04-07T01:00+11:00 04-07T02:00+10:30"],
  [10_080, 0, "UTC", "1969-12-31T00:00Z", "1970-01-02T00:00Z", "12-25T00:00Z 01-01T00:00Z"],
])("%i minutes with an offset of %i in their own zone %s follow InfluxDB", (minutes, offset, zone, from, to, expected) => {
  const clock = { interval: { months: 0, ticks: BigInt(minutes * MINUTE) }, offset: BigInt(offset * MINUTE), zone };
  expect(starts(clock, zone, from, to)).toBe(expected);
});
