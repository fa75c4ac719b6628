import { expect, it } from "vitest";
import { fixTime, parse, parseTimestamp, type SelectStatement, singleTime } from "../src/index.ts";
import { errorOf } from "./helpers.ts";

const OPTIONS = { precision: "ns", zone: "Europe/Berlin" } as const;
/** A Tuesday, two days after the clocks went forward. */
const NOW = parseTimestamp("2026-03-31T10:20:30.123456789", OPTIONS);
const select = (rest: string) => parse(`SELECT avg(s) FROM root.a.d ${rest}`, OPTIONS) as SelectStatement;

it.each([
  ["today()", "2026-03-31"],
  ["TODAY() - 3d", "2026-03-28"],
  ["today() - 72h", "2026-03-27T23:00"],
  ["today() + 6h - 1w", "2026-03-24T06:00"],
  ["now() - 3d", "2026-03-28T09:20:30.123456789"],
  ["now() - 1mo", "2026-02-28T10:20:30.123456789"],
  ["now() + 1d - 1y", "2025-04-01T10:20:30.123456789"],
  ["2024-01-31 + 1mo", "2024-02-29"],
  ["date_trunc('second', now())", "2026-03-31T10:20:30"],
  ["date_trunc('week', now()) - 1w", "2026-03-23"],
  ["date_trunc('MONTH', now() - 1mo)", "2026-02-01"],
  ["date_trunc('quarter', today() + 40d)", "2026-04-01"],
  ["date_trunc('year', -1)", "1970-01-01"],
  ["date_trunc('day', '2026-03-30 12:00') - 1d", "2026-03-29"],
  ["date_trunc('hour', 2026-10-25T02:30+01:00)", "2026-10-25T02:00+01:00"],
  ["today()-interval '1 Day 30 minutes'", "2026-03-29T23:30"],
  ["today() + INTERVAL '2' MONTH", "2026-05-31"],
])("%s is %s, in WHERE and in the range of GROUP BY", (text, expected) => {
  const times = [
    singleTime(select(`WHERE time = ${text}`).where),
    select(`GROUP BY ([${text}, now() + 9w), 1d)`).groupBy?.start,
  ];
  for (const time of times) expect(time && fixTime(time, NOW)).toBe(parseTimestamp(expected, OPTIONS));
});

it.each([
  "SET TTL TO root.a #",
  "CREATE DATABASE root.a WITH TTL=#",
  "SELECT locf(s, #) FROM root.a.d",
  "SELECT avg(s) FROM root.a.d GROUP BY time(#, -#) FILL(previous, #)",
  "SELECT avg(s) FROM root.a.d GROUP BY SESSION(#)",
  "DELETE FROM root.a.d.s WHERE time >= today() - # AND time < today()",
  "CREATE CQ q RESAMPLE EVERY # FOR # BEGIN SELECT s INTO root.b.d(s) FROM root.a.d END",
])("an interval is a duration in %s", (sql) => {
  const interval = "interval '2 days'";
  const short = "2d".padEnd(interval.length);
  const tree = (duration: string) => parse(sql.replaceAll("#", duration), OPTIONS);
  expect(tree(interval)).toEqual(tree(short));
});

it.each([
  "CREATE USER interval '1 day'",
  "SELECT today, interval INTO root.b.today(date_trunc, interval) FROM root.a.d WHERE interval = '1 day'",
])("the new words remain names in %s", (sql) => {
  expect(() => parse(sql, OPTIONS)).not.toThrow();
});

it.each([
  ["WHERE time > now() - interval '1.5 days'", "whole numbers with units"],
  ["WHERE time > now() - interval '1'", "whole numbers with units"],
  ["WHERE time - interval '1 day' > 5", "only to a constant time"],
  ["WHERE (interval '1 day' > 5)", "needs time or a series"],
  ["WHERE time > today(1)", "no arguments"],
  ["WHERE time > date_trunc('shift', now())", "must be one of"],
  ["WHERE hour(time, 'zone'='Mars') = 1", "not a time zone"],
  ["WHERE hour(time - 6h) = 1", "GROUP BY time(1d, 6h)"],
  ["WHERE time > 2200-01-01 + 100y", "64 bits"],
  [`WHERE time > now()${" - 1mo".repeat(17)}`, "at most 16"],
])("explains what is wrong with %s", (rest, message) => {
  expect(errorOf(() => select(rest)).message).toContain(message);
});

it("limits the nesting of date_trunc in a range", () => {
  expect(errorOf(() => select(`GROUP BY ([${"date_trunc('day', ".repeat(5000)}`)).message).toContain("nested deeper");
});

it("DELETE does not guess which of two calendar times is earlier", () => {
  const sql = "DELETE FROM root.a.d.s WHERE time < now() - 1mo AND time < now() - 1d";
  expect(errorOf(() => parse(sql, OPTIONS)).code).toBe("SQL_SEMANTIC");
});

it("INTO cannot derive a target from a column without a series", () => {
  const sql = "SELECT hour(), s INTO root.b.::(::) FROM root.a.d";
  expect(errorOf(() => parse(sql, OPTIONS)).message).toContain("name the measurements");
});
