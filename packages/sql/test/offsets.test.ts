import { describe, expect, it } from "vitest";
import { formatTimestamp, parseTimestamp } from "../src/index.ts";
import { errorOf, MS, tree } from "./helpers.ts";

/** Offsets as ISO 8601 and databases write them after a time of day, in seconds. */
const OFFSETS: readonly [string, number][] = [
  ["Z", 0],
  ["z", 0],
  ["+01", 3600],
  ["+0100", 3600],
  ["+01:00", 3600],
  ["-0330", -12_600],
  ["-03:30", -12_600],
  ["\u22120330", -12_600],
  ["+00", 0],
  ["-00:00", 0],
  ["+051730", 19_050],
  ["+05:17:30", 19_050],
];
const LOCAL = Date.UTC(2023, 1, 10, 15, 45, 31);

describe.each(OFFSETS)("the offset %s", (offset, seconds) => {
  const expected = BigInt(LOCAL - seconds * 1000);

  it.each(["", " "])("may come after a time of day, with '%s' between", (blank) => {
    for (const date of ["2023-02-10 15:45:31", "2023-02-10T15:45:31.000", "2023/02/10 15:45:31.0"]) {
      const text = `${date}${blank}${offset}`;
      expect(parseTimestamp(text, { precision: "ms", zone: "+08:00" }), text).toBe(expected);
      for (const written of [text, `'${text}'`]) {
        expect(tree(`INSERT INTO root.h.d(time, v) VALUES (${written}, 1)`), written).toMatchObject({
          rows: [{ time: { kind: "ticks", value: expected } }],
        });
        expect(tree(`SELECT v FROM root.h.d WHERE time >= ${written} AND v > 1`), written).toMatchObject({
          where: ["and", [">=", { kind: "time" }, { value: expected }], [">", "v", { value: 1n }]],
        });
      }
    }
  });

  it("can be used as a time zone", () => {
    expect(parseTimestamp("2023-02-10 15:45:31", { precision: "ms", zone: offset })).toBe(expected);
    expect(parseTimestamp(formatTimestamp(expected, "ms", offset), MS)).toBe(expected);
  });
});

it("a duration after a time is not taken for an offset", () => {
  for (const [span, ms] of [
    ["-10m", -600_000],
    [" -10d", -864_000_000],
    ["+1000ms", 1000],
    [" - 10s", -10_000],
  ] as const) {
    expect(tree(`SELECT v FROM root.h WHERE time > 2023-02-10 15:45:31${span}`), span).toMatchObject({
      where: [">", { kind: "time" }, { value: BigInt(LOCAL + ms) }],
    });
  }
});

it("after a date alone, a short offset is refused: it could be an hour", () => {
  for (const text of ["2023-02-10-02", "2023-02-10+02", "2023-02-10 -0200"])
    expect(
      errorOf(() => parseTimestamp(text, MS)),
      text,
    ).toMatchObject({ code: "SQL_SYNTAX" });
  expect(parseTimestamp("2023-02-10+02:00", MS)).toBe(BigInt(Date.UTC(2023, 1, 9, 22)));
  expect(errorOf(() => parseTimestamp("2023-02-10 15:45:31+19", MS))).toMatchObject({ code: "CONFIG_INVALID_VALUE" });
});
