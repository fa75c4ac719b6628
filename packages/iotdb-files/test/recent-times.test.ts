import { expect, it } from "vitest";
import { Encoding } from "../src/encodings/values.ts";
import { RecentTimes } from "../src/file/chunk.ts";
import { markOf, type Statistics } from "../src/file/statistics.ts";

const plain = (...times: readonly number[]) => Uint8Array.from(times.flatMap((time) => [0, 0, 0, 0, 0, 0, 0, time]));
const said = (count: number, first: bigint, last: bigint) => ({ count, timesMark: markOf(first, last) }) as Statistics;

it("shares only equal times, and compares them with the statistics of each page", () => {
  const recent = new RecentTimes(Encoding.PLAIN);
  const first = recent.of(0, plain(1, 2, 4), said(3, 1n, 4n));
  expect(recent.of(0, plain(1, 2, 4), said(3, 1n, 4n))).toBe(first);
  expect(() => recent.of(0, plain(1, 2, 4), said(2, 1n, 4n))).toThrow("its statistics report 2");
  expect(() => recent.of(0, plain(1, 2, 4), said(3, 1n, 5n))).toThrow("first and last timestamps");
  expect([...recent.of(0, plain(1, 3, 4), said(3, 1n, 4n))]).toEqual([1n, 3n, 4n]);
  expect([...first]).toEqual([1n, 2n, 4n]);
});
