import { databasePath } from "@ringtide/common";
import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { SeriesType } from "@ringtide/tsfile";
import { describe, expect, it, vi } from "vitest";
import { ExportFile } from "../src/lines/export-file.ts";
import { NameCache } from "../src/lines/name-cache.ts";
import { converted } from "../src/rows/conversion.ts";
import { parsed } from "./parsed.ts";

it.each([
  ["cpu,host=web1,cpu=cpu0 idle=98.2 5", "root.db.cpu.cpu:cpu0.host:web1.idle", 5n, 98.2],
  ['a\\ b,k\\==1.5,p:=% x:\\"=-3i', 'root.db."a b"."k=:1.5".p%3A:%."x%3A"""', 7n, -3n],
  ["\uFEFF  m  v=T \t-5 \r\n", "root.db.m.v", -5n, true],
  ['m v="a\\"\\\\\\n\nb"\r\n', "root.db.m.v", 7n, 'a"\\\\n\nb'],
  ["m v=1,v=9223372036854775807u", "root.db.m.v", 7n, 2n ** 63n - 1n],
  ["m time=1", "root.db.m.time_", 7n, 1],
  ["m v=-.5e+1 9223372036854775806", "root.db.m.v", 2n ** 63n - 2n, -5],
])("parses %j", (line, path, time, value) => {
  expect(parsed(line)).toMatchObject({ points: [[path, time, value, 1]], refusals: [] });
});

it.each([
  ["m", "missing fields"],
  [",t=1 v=1", "missing measurement"],
  ["m,t v=1", "missing tag value"],
  ["m,t=a=b v=1", "invalid tag format"],
  ["m,t=1,t=2 v=1", "duplicate tags"],
  ["m,time=1 v=1", "invalid tag key"],
  ["m v=1,", "invalid field format"],
  ["m v=", "missing field value"],
  ["m v=NaN", "invalid number"],
  ["m v=1e999", "too large"],
  ["m v=yes", "double quotes"],
  ["m v=9223372036854775808i", "64 bits"],
  ["m v=9223372036854775808u", "too large for INT64"],
  ["m v=1 1.5", "bad timestamp"],
  ["m v=1 9223372036854775807", "time outside range"],
  ['m v="open 1', "unbalanced quotes"],
  [`m,t=${"x".repeat(16_380)} v=1`, "the limit is 16384"],
  [`m v="${"x".repeat(2 ** 20)}"`, "longer than 1 MiB"],
  [`m ${Array.from({ length: 4097 }, (_, i) => `f${i}=1`).join()}`, "more than 4096 fields"],
])("refuses bad line %#, and only that line", (line, problem) => {
  const { points, refusals } = parsed(`# it's "a comment\n${line}\nn v=1 1\nn s="x" 2`);
  expect(refusals).toMatchObject([{ origin: 2, message: expect.stringContaining(problem) }]);
  expect(points).toEqual([
    ["root.db.n.v", 1n, 1, 3],
    ["root.db.n.s", 2n, "x", 4],
  ]);
});

it("does not take the content of a bad line's string for lines", () => {
  const { points, refusals } = parsed('m bad=,s="\nevil v=1\n"\nn v=1');
  expect([points, refusals.length]).toEqual([[["root.db.n.v", 7n, 1, 4]], 1]);
});

it("refuses names and strings that are not UTF-8", () => {
  const { points, refusals } = parsed(Buffer.from('caf\xe9 v=1\nm s="\xe9"\nm \xe9=1', "latin1"));
  expect([points, refusals.map(({ message }) => /UTF-8/.test(message))]).toEqual([[], [true, true, true]]);
});

it("rounds floats as Number does", () => {
  const random = new SeededRandom(SEED);
  const digits = (count: number): string => Array.from({ length: count }, () => random.below(10)).join("");
  for (let round = 0; round < amount(5, 2000); round++) {
    const texts = Array.from({ length: 1000 }, () =>
      random.chance(0.5)
        ? String(random.unit() * 10 ** random.between(-4, 15))
        : `${digits(1 + random.below(18))}.${digits(random.below(24))}`,
    ).concat("4503599627370496.5", "4503599627370497.5", "9007199254740993");
    const { points } = parsed(texts.map((text) => `m v=${text}`).join("\n"));
    expect(texts.filter((text, i) => points[i]?.[2] !== Number(text))).toEqual([]);
  }
});

it.each([
  ["ns", "1700000000123456789", 1700000000123n],
  ["ns", "-1", -1n],
  ["us", "999", 0n],
  ["m", "2", 120_000n],
  ["h", "-2", -7_200_000n],
  ["auto", "1700000000", 1700000000000n],
  ["auto", "1700000000123", 1700000000123n],
  ["auto", "1700000000123456", 1700000000123n],
  ["auto", "1700000000123456789", 1700000000123n],
] as const)("converts %s %s to milliseconds", (unit, text, time) => {
  expect(parsed(`m v=1 ${text}`, { unit, precision: "ms" }).points[0]?.[1]).toBe(time);
});

it("keeps the cache of names within its size, and databases apart", () => {
  const cache = new NameCache(10_000);
  const body = Array.from({ length: 500 }, (_, i) => `m,d=${i} f${i % 70}=1`).join("\n");
  expect(parsed(body, { cache }).points.map(([path]) => path)).toEqual(
    Array.from({ length: 500 }, (_, i) => `root.db.m.d:${i}.f${i % 70}`),
  );
  expect(cache.usedBytes).toBeLessThan(11_000);
  parsed("m v=1\nm v=1", { cache });
  expect(parsed("m v=1", { cache, database: "root.other" }).points[0]?.[0]).toBe("root.other.m.v");
});

describe("a name cache that is smaller than the fleet", () => {
  const DEVICES = 4000;
  const fleet = (name: string): string[] => Array.from({ length: DEVICES }, (_, i) => `${name},device=${i} v=${i} 1`);

  function cacheFor(share: number): NameCache {
    const whole = new NameCache(4_000_000);
    parsed(fleet("m").join("\n"), { cache: whole });
    return new NameCache(share * whole.usedBytes);
  }

  /** Sends the lines several times, and returns the hit rate of the last time. */
  function hitRate(cache: NameCache, rounds: number, lines: () => readonly string[]): number {
    const misses = vi.spyOn(cache, "add");
    for (let round = 0; round < rounds; round++) {
      misses.mockClear();
      const { points } = parsed(lines().join("\n"), { cache });
      expect(points.filter(([path, , value]) => !path.endsWith(`.device:${value}.v`))).toEqual([]);
      expect(points.length).toBe(DEVICES);
    }
    return 1 - misses.mock.calls.length / DEVICES;
  }

  it.each([0.25, 0.5, 0.9])("hits in proportion to its size of %d, in order and shuffled", (share) => {
    const random = new SeededRandom(SEED);
    const shuffled = (lines: string[]): string[] =>
      lines
        .map((line) => ({ line, rank: random.unit() }))
        .sort((a, b) => a.rank - b.rank)
        .map(({ line }) => line);
    expect(hitRate(cacheFor(share), 4, () => fleet("m"))).toBeGreaterThan(0.75 * share);
    // A name that has just been admitted is not needed again in its round, which costs more in a random order.
    expect(hitRate(cacheFor(share), 4, () => shuffled(fleet("m")))).toBeGreaterThan(0.6 * share);
  });

  it("replaces devices that no longer report", () => {
    const cache = cacheFor(1.2);
    hitRate(cache, 2, () => fleet("old"));
    expect(hitRate(cache, 20, () => fleet("m"))).toBeGreaterThan(0.85);
  });
});

it("tells apart names that differ in one byte, at any position", () => {
  for (let length = 1; length < 30; length++) {
    const names = Array.from({ length }, (_, i) => `${"a".repeat(i)}b${"a".repeat(length - i - 1)}`);
    const lines = names.flatMap((name) => ["a".repeat(length), "a".repeat(length), name]);
    const { points } = parsed(lines.map((name) => `${name} v=1\nm ${name}=1`).join("\n"));
    expect(points.map(([path]) => path)).toEqual(lines.flatMap((name) => [`root.db.${name}.v`, `root.db.m.${name}`]));
  }
});

it("does not take the bytes of -0 for a name of NUL bytes", () => {
  const line = (last: string): string => `measure:${"\0".repeat(7)}${last}suffix v=1\n`;
  const { points, refusals } = parsed(Buffer.from(line("\0") + line("\0") + line("\x80"), "latin1"));
  expect([points.length, refusals]).toMatchObject([2, [{ origin: 3, message: "a name is not valid UTF-8" }]]);
});

it("gives a database with its retention policy the path of the bucket", () => {
  expect([databasePath("a", "week"), databasePath("a/week")]).toEqual(["root.a/week", "root.a/week"]);
  expect([databasePath("a", "autogen"), databasePath("a/autogen"), databasePath("a/")]).toEqual(
    Array(3).fill("root.a"),
  );
});

it.each([
  [3n, "DOUBLE", 3],
  [2n ** 53n + 1n, "DOUBLE", undefined],
  [3, "INT64", 3n],
  [1.5, "INT64", undefined],
  [2 ** 63, "INT64", undefined],
  [2n ** 31n, "INT32", undefined],
  [-(2 ** 31), "INT32", -(2 ** 31)],
  [98.2, "FLOAT", Math.fround(98.2)],
  [98.20000001, "FLOAT", undefined],
  [1e39, "FLOAT", undefined],
  [20240230n, "DATE", undefined],
  [true, "INT64", undefined],
  ["1", "DOUBLE", undefined],
] as const)("converts %s to %s only if nothing is lost", (value, type, stored) => {
  expect(converted(value, SeriesType[type])).toBe(stored);
});

describe("an exported file", () => {
  it.each([
    ["db", "", "root.db/year"],
    ["db", "old", "root.db/old"],
    ["db/year", "", "root.db/year"],
    ["db/autogen", "", "root.db"],
  ])("of the policy year, sent to %s with the policy '%s', goes to %s", (database, policy, path) => {
    const file = new ExportFile(database, policy);
    file.takes("# CONTEXT-RETENTION-POLICY:year", 1);
    expect(file.path).toBe(path);
  });
});
