import { expect, it } from "vitest";
import { ResampleSchedule } from "../src/continuous/resample-schedule.ts";

const MINUTE = 60_000n;

/** Returns the first runs of a query that is created at 08:10 UTC on the day before Berlin's clocks go back. */
function runs(interval: bigint, every: bigint, span: bigint, offset = 0n, zone = "UTC"): string[] {
  const windows = { interval: { months: 0, ticks: interval * MINUTE }, offset: offset * MINUTE, zone };
  const created = BigInt(Date.parse("2026-10-24T08:10:00Z"));
  const schedule = new ResampleSchedule({ windows, every: every * MINUTE, span: span * MINUTE }, created, "ms");
  const text = (time: bigint): string => new Date(Number(time)).toISOString().slice(11, 16);
  const second = schedule.after(schedule.first);
  return [schedule.first, second, schedule.after(second)].map((time) => {
    const { start, end } = schedule.windowsOf(time);
    return start >= end ? text(time) : `${text(time)} ${text(start)}-${text(end)}`;
  });
}

it("runs compute InfluxDB's windows", () => {
  expect(runs(60n, 60n, 60n)).toEqual(["08:10", "09:00 08:00-09:00", "10:00 09:00-10:00"]);
  expect(runs(60n, 60n, 180n)).toEqual(["08:10 06:00-08:00", "09:00 06:00-09:00", "10:00 07:00-10:00"]);
  expect(runs(60n, 30n, 60n)).toEqual(["08:10", "08:30 08:00-09:00", "09:00 08:00-09:00"]);
  expect(runs(60n, 120n, 120n)).toEqual(["08:10 07:00-08:00", "10:00 08:00-10:00", "12:00 10:00-12:00"]);
  expect(runs(60n, 60n, 60n, 15n)).toEqual(["08:10", "08:15 07:15-08:15", "09:15 08:15-09:15"]);
});

it("every window is computed after its end", () => {
  expect(runs(60n, 45n, 60n)).toEqual(["08:10", "08:15", "09:00 08:00-09:00"]);
  expect(runs(60n, 50n, 60n, 0n).at(-1)).toContain(" 08:00-");
  expect(runs(1440n, 1440n, 1440n, 0n, "Europe/Berlin")).toEqual(["08:10", "22:00 22:00-22:00", "23:00 22:00-23:00"]);
});

it("the hour that the clock repeats is computed", () => {
  const at = (hour: number): bigint => BigInt(Date.UTC(2026, 9, 25, hour));
  const windows = { interval: { months: 0, ticks: 60n * MINUTE }, offset: 0n, zone: "Europe/Berlin" };
  const schedule = new ResampleSchedule({ windows, every: 120n * MINUTE, span: 120n * MINUTE }, 0n, "ms");
  expect(schedule.windowsOf(schedule.after(at(0)))).toEqual({ start: at(0), end: at(3) });
});
