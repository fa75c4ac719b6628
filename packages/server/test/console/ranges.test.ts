import { expect, it } from "vitest";
import { resolveRange } from "../../src/console/dashboards/ranges.ts";

const nanos = (time: string): bigint => BigInt(Date.parse(time)) * 1_000_000n;

it.each([
  ["today", "Europe/Berlin", "2026-10-25T23:59+01:00", "2026-10-25T00:00+02:00"],
  ["today", "Asia/Kathmandu", "2026-01-01T00:00+05:45", "2026-01-01T00:00+05:45"],
  // Santiago skips this midnight, and Havana has this one twice.
  ["today", "America/Santiago", "2026-09-06T12:00-03:00", "2026-09-06T01:00-03:00"],
  ["today", "America/Havana", "2026-11-01T00:30-05:00", "2026-11-01T00:00-04:00"],
  ["thisMonth", "America/New_York", "2026-03-31T23:00-04:00", "2026-03-01T00:00-05:00"],
  ["thisYear", "Pacific/Auckland", "2026-07-01T00:00+12:00", "2026-01-01T00:00+13:00"],
] as const)("%s in %s at %s is from %s until now", (calendar, zone, now, from) => {
  expect(resolveRange({ calendar }, nanos(now), { zone, precision: "ns" })).toEqual({
    from: nanos(from),
    to: nanos(now),
  });
});

it.each([
  ["Europe/Berlin", "2026-03-30T00:30+02:00", 23],
  ["Europe/Berlin", "2026-10-26T23:30+01:00", 25],
  ["Australia/Lord_Howe", "2026-04-06T12:00+10:30", 24.5],
  ["America/Santiago", "2026-09-07T00:00-03:00", 23],
  ["UTC", "2026-01-01T00:00Z", 24],
])("yesterday in %s at %s has %d hours", (zone, now, hours) => {
  const { from, to } = resolveRange({ calendar: "yesterday" }, nanos(now), { zone, precision: "ns" });
  expect([to + 1n, Number(to + 1n - from) / 3600e9]).toEqual([nanos(now.replace(/T\d\d:\d\d/, "T00:00")), hours]);
});
