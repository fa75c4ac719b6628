import { expect, it } from "vitest";
import { calendarRange, calendarWindow, clockWindow } from "../../src/plot/calendar.ts";

const nanos = (time: string): bigint => BigInt(Date.parse(time)) * 1_000_000n;
const rangeOf = (from: string, to: string) => ({ from: nanos(from), to: nanos(to) });

it.each([
  ["day", "Europe/Berlin", "2026-10-25T02:30+01:00", "2026-10-25T00:00+02:00", "2026-10-26T00:00+01:00"],
  // Santiago skips this midnight, and Havana has this one twice.
  ["day", "America/Santiago", "2026-09-06T12:00-03:00", "2026-09-06T01:00-03:00", "2026-09-07T00:00-03:00"],
  ["day", "America/Havana", "2026-11-01T00:30-05:00", "2026-11-01T00:00-04:00", "2026-11-02T00:00-05:00"],
  ["week", "Europe/Berlin", "2026-03-29T23:00+02:00", "2026-03-23T00:00+01:00", "2026-03-30T00:00+02:00"],
  ["month", "America/New_York", "2026-03-31T23:00-04:00", "2026-03-01T00:00-05:00", "2026-04-01T00:00-04:00"],
  ["year", "Pacific/Auckland", "2026-07-01T00:00+12:00", "2026-01-01T00:00+13:00", "2027-01-01T00:00+13:00"],
] as const)("the %s in %s around %s is from %s to %s", (unit, zone, time, from, to) => {
  expect(calendarWindow(nanos(time), unit, { zone, precision: "ns" })).toEqual(rangeOf(from, to));
});

it("an hour follows the local clock", () => {
  const window = clockWindow(nanos("2026-01-01T10:20+05:45"), 3_600_000, { zone: "Asia/Kathmandu", precision: "ns" });
  expect(window).toEqual(rangeOf("2026-01-01T10:00+05:45", "2026-01-01T11:00+05:45"));
});

it("today lasts until its last second is over, and yesterday ends where it begins", () => {
  const clock = { zone: "Europe/Berlin", precision: "ns" } as const;
  const end = "2026-03-31T00:00+02:00";
  expect(calendarRange("today", nanos(end), clock)).toEqual(rangeOf("2026-03-30T00:00+02:00", end));
  expect(calendarRange("yesterday", nanos(end), clock)).toEqual(
    rangeOf("2026-03-29T00:00+01:00", "2026-03-30T00:00+02:00"),
  );
});
