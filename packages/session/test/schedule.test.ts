import { formatTimestamp, type ParseOptions, parse, parseTimestamp } from "@ringtide/sql";
import { describe, expect, it } from "vitest";
import { Schedule } from "../src/continuous/schedule.ts";
import { DIALECTS, type DialectName } from "../src/index.ts";

function scheduleOf(resample: string, created: string, dialect: DialectName = "ringtide", more = {}) {
  const options: ParseOptions = { precision: "ms", zone: "Europe/Berlin", syntax: DIALECTS[dialect].syntax, ...more };
  const statement = parse(`CREATE CQ q RESAMPLE ${resample} BEGIN SELECT s INTO t FROM root.a.d END`, options);
  if (statement.kind !== "createContinuousQuery") throw new Error("no continuous query");
  const schedule = new Schedule(statement, parseTimestamp(created, options), options);
  const borders = [schedule.first];
  for (let i = 0; i < 2; i++) borders.push(schedule.after(borders[i] ?? 0n));
  const text = (time: bigint) => formatTimestamp(time, options.precision, options.zone).slice(0, 16);
  return { schedule, borders, text, at: (time: string) => parseTimestamp(time, options) };
}

describe("the runs of a continuous query", () => {
  it.each([
    ["EVERY 1h", "2026-01-01T10:20", ["2026-01-01T11:00", "2026-01-01T12:00", "2026-01-01T13:00"]],
    ["EVERY 1h", "2026-01-01T10:00", ["2026-01-01T10:00", "2026-01-01T11:00", "2026-01-01T12:00"]],
    ["EVERY 1d", "2026-03-28T10:00", ["2026-03-29T00:00", "2026-03-30T00:00", "2026-03-31T00:00"]],
    ["EVERY 1w", "2026-01-01T10:00", ["2026-01-05T00:00", "2026-01-12T00:00", "2026-01-19T00:00"]],
    ["EVERY 1mo BOUNDARY 1900-01-31", "2026-01-02", ["2026-01-31T00:00", "2026-02-28T00:00", "2026-03-31T00:00"]],
    ["EVERY 1h BOUNDARY 2030-01-01T00:30", "2026-01-01", ["2030-01-01T00:30", "2030-01-01T01:30", "2030-01-01T02:30"]],
  ])("%s, created at %s", (resample, created, expected) => {
    for (const precision of ["ms", "us"]) {
      const { borders, text } = scheduleOf(resample, created, "ringtide", { precision });
      expect(borders.map(text)).toEqual(expected);
    }
  });

  it("read ranges that follow each other, also on a day of 23 hours", () => {
    const { schedule, borders } = scheduleOf("EVERY 1d", "2026-03-28T10:00");
    expect(schedule.rangeOf(borders[1] ?? 0n)).toEqual({ start: borders[0], end: borders[1] });
  });

  it("begin in release 0.13 with the range that starts at the boundary", () => {
    const { schedule, at } = scheduleOf("EVERY 1h FOR 3h", "2026-01-01T10:20", "iotdb-0.13");
    expect(schedule.rangeOf(schedule.first)).toEqual({ start: at("2026-01-01T10:20"), end: at("2026-01-01T13:20") });
  });

  it("are counted, and found by what they read", () => {
    const { schedule, at } = scheduleOf("EVERY 1m RANGE 10m, 5m", "2026-01-01T10:00", "iotdb-1");
    expect(schedule.runsBetween(schedule.first, schedule.upTo(at("2026-01-02T10:00:59")))).toBe(1440);
    expect(schedule.firstReading(at("2026-01-01T12:00"))).toBe(at("2026-01-01T12:06"));
  });
});
