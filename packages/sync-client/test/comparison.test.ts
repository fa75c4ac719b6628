import { expect, it } from "vitest";
import { type DaySum, differences, unexplained } from "../src/comparison.ts";

function day(number: number, count: number, values: Partial<DaySum> = {}): DaySum {
  const usual = { first: "1", last: "2", sum: "3", largest: "2", firstTime: String(100 - count) };
  return { series: "root.d.s", day: number, count, ...usual, ...values };
}

const daysOf = (found: ReturnType<typeof differences>) => found.map((one) => one.day);

it("finds days that are missing, have other counts or other values", () => {
  const here = [day(1, 2), day(2, 2), day(3, 2), day(4, 2), day(5, 2)];
  const there = [day(1, 2), day(2, 3), day(3, 2, { last: "3" }), day(5, 2, { sum: "3.1" }), day(6, 1)];
  expect(daysOf(differences(here, there, false))).toEqual([2, 3, 4, 5, 6]);
  expect(differences(here, here, false)).toEqual([]);
  expect(daysOf(differences(here, [], false))).toEqual([1, 2, 3, 4, 5]);
});

it("treats sums as equal if they differ only by the order of addition", () => {
  // 1e16 and the rest cancel each other out, so the small numbers may be lost or not.
  const numbers = [1e16, 1, -1e16, 0.1, 1e16, 0.3, -1e16, 7];
  const sumOf = (all: readonly number[]) => String(all.reduce((sum, one) => sum + one, 0));
  const given = { largest: "1e16" };
  const [a, b] = [sumOf(numbers), sumOf(numbers.toSorted((x, y) => x - y))];
  expect(a).not.toBe(b);
  expect(differences([day(1, 8, { ...given, sum: a })], [day(1, 8, { ...given, sum: b })], false)).toEqual([]);
  expect(differences([day(1, 8, { sum: "3.5" })], [day(1, 8, { sum: "3.500001" })], false)).toHaveLength(1);
});

it("treats a FLOAT as equal to its DOUBLE on the target", () => {
  const there = String(Math.fround(0.1));
  expect(differences([day(1, 1, { first: "0.1" })], [day(1, 1, { first: there })], false)).toEqual([]);
  expect(differences([day(1, 1, { first: "a" })], [day(1, 1, { first: "b" })], false)).toHaveLength(1);
});

it("allows older rows on the target if the source has a TTL", () => {
  const [here, there] = [
    [day(5, 2), day(6, 9)],
    [day(1, 9), day(5, 9), day(6, 9)],
  ];
  expect(differences(here, there, true)).toEqual([]);
  expect(daysOf(differences(here, there, false))).toEqual([5, 1]);
  expect(differences([day(5, 2)], [day(5, 1)], true)).toHaveLength(1);
});

it("tolerates rows written while the two clusters were being read", () => {
  const [before, after] = [
    [day(1, 2), day(2, 5)],
    [day(1, 2), day(2, 9)],
  ];
  expect(unexplained(before, [day(1, 2), day(2, 7)], after, false)).toEqual([]);
  expect(daysOf(unexplained(before, [day(1, 1), day(2, 4)], after, false))).toEqual([1, 2]);
  expect(daysOf(unexplained(before, [day(1, 2), day(2, 10)], after, false))).toEqual([2]);
});
