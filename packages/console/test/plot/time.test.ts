import { describe, expect, it } from "vitest";
import { type Clock, parseTime, timeMarks, timeText } from "../../src/plot/time.ts";

const BERLIN: Clock = { zone: "Europe/Berlin", precision: "ms" };
const at = (text: string): bigint => BigInt(Date.parse(text));

function labels(from: string, to: string): string[] {
  return timeMarks({ from: at(from), to: at(to) }, 400, BERLIN, false).map(([, label]) => label);
}

describe("the text of a time", () => {
  it.each([
    ["2026-07-01 02:00:00.250", at("2026-07-01T00:00:00.250Z"), BERLIN],
    ["2026-10-25 02:30:00 +02:00", at("2026-10-25T00:30:00Z"), BERLIN],
    ["2026-10-25 02:30:00 +01:00", at("2026-10-25T01:30:00Z"), BERLIN],
    ["1890-01-01 00:53:28", at("1890-01-01T00:00:00Z"), BERLIN],
    ["1969-12-31 23:59:59.999999", -1n, { zone: "UTC", precision: "us" }],
    ["2262-04-11 23:47:16.854775807", 2n ** 63n - 1n, { zone: "UTC", precision: "ns" }],
    ["-9223372036854775807", 1n - 2n ** 63n, BERLIN],
  ] as const)("is %s, which is read back exactly", (text, time, clock) => {
    expect([timeText(time, clock), parseTime(text, clock)]).toEqual([text, time]);
  });

  it.each(["", "yesterday", "2026-02-30", "2026-13-01", "2026-01-01 25:00"])("is not %j", (text) => {
    expect(parseTime(text, BERLIN)).toBeUndefined();
  });
});

describe("a time axis", () => {
  it("keeps round local hours when the clocks change", () => {
    const expected = ["00:00\n2026-03-29", "06:00", "12:00", "18:00"];
    expect(labels("2026-03-28T22:00:00Z", "2026-03-29T20:00:00Z")).toEqual(expected);
  });

  it("follows the calendar", () => {
    expect(labels("1969-06-15", "1970-06-15")).toEqual([
      "Jul\n1969",
      "Aug",
      "Sep",
      "Oct",
      "Nov",
      "Dec",
      "Jan\n1970",
      "Feb",
      "Mar",
      "Apr",
      "May",
      "Jun",
    ]);
    expect(labels("1969-06-15", "1970-12-15")).toEqual(["Jul\n1969", "Oct", "Jan\n1970", "Apr", "Jul", "Oct"]);
    expect(labels("1969-06-15", "1999-06-15")).toEqual(["1970", "1975", "1980", "1985", "1990", "1995"]);
  });
});
